package e2e

import (
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

var kibibyte = strings.Repeat("x", 1<<10)

// fill sends messages of 1 KiB until one is rejected for the queue's size, and returns how many were accepted, at most 20.
func fill(t *testing.T, c *sqs.Client, url *string) (accepted int) {
	t.Helper()
	once := func(o *sqs.Options) { o.Retryer = aws.NopRetryer{} }
	for ; accepted < 20; accepted++ {
		if _, err := c.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: url, MessageBody: &kibibyte}, once); err != nil {
			if !strings.Contains(err.Error(), "StatusCode: 503") || !strings.Contains(err.Error(), "has reached its limit") {
				t.Fatal(err)
			}
			break
		}
	}
	return accepted
}

func TestTagOverridesTheDefaultSizeLimit(t *testing.T) {
	c := start(t, "--data-dir", t.TempDir(), "--max-queue-bytes", "4KiB").client()
	for name, q := range map[string]struct {
		tag  string
		fits int
	}{"default": {"", 4}, "higher": {"8 KiB", 8}, "lower": {"2048", 2}, "none": {"0", 20}, "decimal": {"8KB", 8}} {
		created, err := c.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: &name, Tags: map[string]string{"sqsd:max-bytes": q.tag}})
		must(t, err)
		if got := fill(t, c, created.QueueUrl); got != q.fits {
			t.Errorf("with the tag %q, %d messages were accepted, want %d", q.tag, got, q.fits)
		}
	}
}

func TestFirstRequestToANewServerCanSetADecimalSizeLimit(t *testing.T) {
	c := start(t, "--data-dir", t.TempDir()).client()
	created, err := c.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: new("q"), Tags: map[string]string{"sqsd:max-bytes": "2KB"}})
	must(t, err)
	if got := fill(t, c, created.QueueUrl); got != 2 {
		t.Errorf("%d messages were accepted, want 2", got)
	}
}

func TestInvalidTagKeepsTheSizeLimit(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir())
	p.runQueue(t, exitOK, "create", "q", "--max-bytes", "2KiB")
	wantParts(t, p.runQueue(t, exitFailed, "set", "q", "--tag", "sqsd:max-bytes=unlimited"), "use off")
	if got := fill(t, p.client(), new("q")); got != 2 {
		t.Errorf("%d messages were accepted, want 2", got)
	}
}

func TestDeleteFreesSpaceInFullQueue(t *testing.T) {
	c := start(t, "--data-dir", t.TempDir(), "--max-queue-bytes", "4KiB").client()
	url := createQueue(t, c, "q")
	fill(t, c, url)
	_, err := c.DeleteMessage(t.Context(), &sqs.DeleteMessageInput{QueueUrl: url, ReceiptHandle: receive(t, c, url, 1)[0].ReceiptHandle})
	must(t, err)
	if got := fill(t, c, url); got != 1 {
		t.Errorf("%d messages were accepted after one delete, want 1", got)
	}
}

func TestFullQueueAcceptsDeadLetters(t *testing.T) {
	c := start(t, "--data-dir", t.TempDir(), "--max-queue-bytes", "1KiB").client()
	failed := createQueue(t, c, "failed")
	fill(t, c, failed)
	jobs, err := c.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: new("jobs"), Attributes: map[string]string{
		"VisibilityTimeout": "0", "RedrivePolicy": `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:failed","maxReceiveCount":"1"}`,
	}})
	must(t, err)
	send(t, c, jobs.QueueUrl, "poison")
	for range 2 {
		_, err := c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: jobs.QueueUrl})
		must(t, err)
	}
	if got := receive(t, c, failed, 2); len(got) != 2 || *got[1].Body != "poison" {
		t.Errorf("the dead-letter queue has %d messages, want its own and the dead letter", len(got))
	}
}
