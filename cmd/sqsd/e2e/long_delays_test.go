package e2e

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

func TestLongDelaysFromCLIAndConsoleEndInTestMode(t *testing.T) {
	p := start(t, "--test")
	queue := func(words ...string) string {
		return runCurrent(t, append([]string{"queue", "--endpoint", p.endpoint}, words...)...)
	}
	queue("create", "jobs", "--max-delay", "1y")
	queue("send", "jobs", "renew", "--delay", "365d")
	console := &consoleClient{t, p.endpoint + "/_sqsd/console/", http.Client{}}
	console.sees("send?name=jobs", formOf(t, "body=remind&delay=30+days"), http.StatusOK, "")
	wantParts(t, queue("peek", "jobs"), "delayed until 20", "renew", "remind")
	for _, step := range []struct {
		days int
		want string
	}{{29, ""}, {1, "remind"}, {334, ""}, {1, "renew"}} {
		p.ask(t, "POST", fmt.Sprint("advance?seconds=", step.days*24*60*60))
		if got := bodies(receive(t, p.client(), new("jobs"), 10)); got != step.want {
			t.Errorf("after %d more days received %q, want %q", step.days, got, step.want)
		}
	}
	wantParts(t, queue("peek", "jobs"), "timeline: sent")
}

func TestLongDelayIsRejectedWithoutTheTag(t *testing.T) {
	c := start(t, "--data-dir", t.TempDir(), "--shards", "1").client()
	url := createQueue(t, c, "jobs")
	_, err := c.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: url, MessageBody: new("m"), DelaySeconds: 901})
	wantParts(t, fmt.Sprint(err), "InvalidParameterValue", "Must be between 0 and 900", "sqsd:max-delay")
	got, err := c.SendMessageBatch(t.Context(), &sqs.SendMessageBatchInput{QueueUrl: url, Entries: []types.SendMessageBatchRequestEntry{
		{Id: new("long"), MessageBody: new("m"), DelaySeconds: 901}, {Id: new("short"), MessageBody: new("m"), DelaySeconds: 900},
	}})
	must(t, err)
	if len(got.Failed) != 1 || *got.Failed[0].Id != "long" || *got.Failed[0].Code != "InvalidParameterValue" {
		t.Errorf("the failed entries are %+v", got.Failed)
	}
}
