package e2e

import (
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// wantQueues checks the names of all queues.
func wantQueues(t *testing.T, c *sqs.Client, want ...string) {
	t.Helper()
	list, err := c.ListQueues(t.Context(), &sqs.ListQueuesInput{})
	must(t, err)
	var got []string
	for _, url := range list.QueueUrls {
		got = append(got, path.Base(url))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the queues are %q, want %q", got, want)
	}
}

func TestElasticMQsURLsAndHealthCheckWork(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir(), "--shards", "1")
	p.waitHealth(t, "/health", func(status int, _ string) bool { return status == http.StatusOK })
	url := createQueue(t, p.client(), "health")
	for _, form := range []string{"/queue/health", "/health"} {
		send(t, p.client(), new(p.endpoint+form), "by URL")
		if status, body := p.get(t, form+"?Action=SendMessage&MessageBody=by+path"); status != http.StatusOK {
			t.Errorf("%s: %d %s", form, status, body)
		}
	}
	if got := p.stored(t, url); got != "4" {
		t.Errorf("%s of 4 messages are stored", got)
	}
}

func TestQueueIsCreatedOnFirstUse(t *testing.T) {
	p := start(t, "--test", "--auto-create-queues")
	c := p.client()
	send(t, c, new(p.endpoint+"/queue/sent"), "hello")
	_, err := c.GetQueueUrl(t.Context(), &sqs.GetQueueUrlInput{QueueName: new("looked-up")})
	must(t, err)
	sent, err := c.SendMessage(t.Context(), &sqs.SendMessageInput{
		QueueUrl: new("orders.fifo"), MessageBody: new("a"), MessageGroupId: new("g"), MessageDeduplicationId: new("d"),
	})
	must(t, err)
	if sent.SequenceNumber == nil {
		t.Error("orders.fifo is not a FIFO queue")
	}
	wantQueues(t, c, "looked-up", "orders.fifo", "sent")
	if got := p.stored(t, new("sent")); got != "1" {
		t.Errorf("the first send stored %s messages", got)
	}
}

func TestDeletesInvalidRequestsAndInspectionCreateNoQueue(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir(), "--shards", "1", "--auto-create-queues")
	p.waitReady(t)
	c := p.client()
	_, err := c.DeleteQueue(t.Context(), &sqs.DeleteQueueInput{QueueUrl: new("deleted")})
	must(t, err)
	_, err = c.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: new("invalid"), MessageBody: new("a"), DelaySeconds: 901})
	wantRefused(t, err, "InvalidParameterValue")
	if said, _ := p.queueCommand(t, "show", "typo"); !strings.Contains(said, "does not exist") {
		t.Errorf("sqsd queue show: %s", said)
	}
	if _, body := p.get(t, "/_aws/sqs/messages?QueueUrl=peeked"); !strings.Contains(body, "NonExistentQueue") {
		t.Errorf("a peek: %s", body)
	}
	wantQueues(t, c)
}

func TestAutoCreateRequiresCreateQueuePermission(t *testing.T) {
	p, _ := startTeam(t, "--auto-create-queues")
	_, err := p.member("producer").SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: new("denied"), MessageBody: new("a")})
	wantRefused(t, err, "AWS.SimpleQueueService.NonExistentQueue")
	if !strings.Contains(err.Error(), "sqs:CreateQueue") {
		t.Errorf("the error does not name the missing permission: %v", err)
	}
	p.postForm(t, "/000000000000/anonymous", "Action=SendMessage&MessageBody=a", "").Body.Close()
	send(t, p.member("operator"), new("allowed"), "a")
	wantQueues(t, p.member("admin"), "allowed", "q")
	p.waitLog(t, "action=CreateQueue queue=allowed") // the audit log
}
