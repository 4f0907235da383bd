//go:build browser

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestBrowserPageSendsAndReceivesWithTheSDK(t *testing.T) {
	site := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer site.Close()
	sdk, b := installScript(t, "aws-sdk@2.1693.0", "aws-sdk/dist/aws-sdk.min.js"), openTab(t)
	signed, _ := startSigned(t)
	for name, c := range map[string]struct {
		p    *process
		want string
	}{
		"nobody signs":                   {start(t, "--data-dir", t.TempDir(), "--shards", "1"), "NetworkingError"},
		"nobody signs, and the site may": {start(t, "--data-dir", t.TempDir(), "--shards", "1", "--web-origins", site.URL), "hello from a page"},
		"callers sign":                   {signed, "hello from a page"},
	} {
		t.Run(name, func(t *testing.T) {
			b.open(t, site.URL)
			b.run(t, sdk+";0", nil)
			var got string
			b.run(t, fmt.Sprintf(`(async () => {
				const sqs = new AWS.SQS({endpoint: %q, region: "us-east-1", accessKeyId: %q, secretAccessKey: %q, maxRetries: 0})
				const {QueueUrl} = await sqs.createQueue({QueueName: "jobs"}).promise()
				await sqs.sendMessage({QueueUrl, MessageBody: "hello from a page"}).promise()
				return (await sqs.receiveMessage({QueueUrl, WaitTimeSeconds: 5}).promise()).Messages[0].Body
			})().catch(err => err.code)`, c.p.endpoint, "AKIAWORKER", "wJalrXUtnFEMI/K7MDENG"), &got)
			if got != c.want {
				t.Errorf("the page got %q, want %q", got, c.want)
			}
		})
	}
}
