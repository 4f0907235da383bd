package e2e

import (
	"net/http"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

func TestDisconnectDuringResponseReleasesMessages(t *testing.T) {
	p := startChild(t, "--data-dir", t.TempDir(), "--shards", "1")
	p.waitReady(t)
	client := p.client()
	queue := createQueue(t, client, "scans")
	const count = 10
	for range count {
		send(t, client, queue, strings.Repeat("a", 1_000_000))
	}
	resp, err := http.Post(*queue, "", strings.NewReader("Action=ReceiveMessage&MaxNumberOfMessages=10&VisibilityTimeout=3600"))
	must(t, err)
	wantCounters(t, client, queue, 0, count)
	resp.Body.Close()
	for seen := 0; seen < count; {
		got, err := client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: queue, MaxNumberOfMessages: count, WaitTimeSeconds: 20})
		must(t, err)
		if seen += len(got.Messages); len(got.Messages) == 0 {
			t.Fatalf("only %d of %d messages became visible", seen, count)
		}
	}
}
