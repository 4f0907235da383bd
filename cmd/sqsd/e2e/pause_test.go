package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"sqsd/node"
	"sqsd/node/codec"
)

const (
	backoffTag = "sqsd:retry-backoff"
	tenSeconds = "initial=10s factor=2 max=15m jitter=0.2"
)

func attributesOf(t *testing.T, c *sqs.Client, queue string, names ...types.QueueAttributeName) map[string]string {
	t.Helper()
	got, err := c.GetQueueAttributes(t.Context(), &sqs.GetQueueAttributesInput{QueueUrl: &queue, AttributeNames: names})
	must(t, err)
	return got.Attributes
}

func backoffFile(t *testing.T) string {
	file := filepath.Join(t.TempDir(), "queues.yaml")
	must(t, os.WriteFile(file, []byte("[{name: jobs, tags: {'sqsd:retry-backoff': 10s}}, {name: mail}]"), 0o600))
	return file
}

// startPaused starts a server whose queue "jobs" is paused and has a retry backoff.
func startPaused(t *testing.T) *process {
	p := start(t, "--data-dir", t.TempDir(), "--queues", backoffFile(t))
	eventually(t, func() bool { return attributesOf(t, p.client(), "jobs", backoffTag)[backoffTag] != "" })
	p.wantQueueOutput(t, []string{"jobs is paused"}, "pause", "jobs")
	return p
}

func TestGetQueueAttributesAllOmitsPauseAndBackoff(t *testing.T) {
	c := startPaused(t).client()
	if got := fmt.Sprint(attributesOf(t, c, "jobs", "All")); strings.Contains(got, "sqsd:") {
		t.Errorf("All returns %s", got)
	}
	got := attributesOf(t, c, "jobs", "All", "sqsd:paused", backoffTag)
	if got["sqsd:paused"] != "true" || got[backoffTag] != tenSeconds || got["VisibilityTimeout"] != "30" {
		t.Errorf("All with their names returns %v", got)
	}
}

func TestAuditLineNamesARemovedSetting(t *testing.T) {
	p := startPaused(t)
	_, err := p.client().UntagQueue(t.Context(), &sqs.UntagQueueInput{QueueUrl: new("jobs"), TagKeys: []string{backoffTag}})
	must(t, err)
	p.waitLogs(t, "["+backoffTag+"=]", 1)
}

func TestAdminAPIAndMetricsShowAPause(t *testing.T) {
	p := startPaused(t).admin(t)
	for path, parts := range map[string][]string{
		"/queues":         {`"paused":true`, `"retryBackoff":"` + tenSeconds},
		"/queues/summary": {`"pausedQueues":[{"name":"jobs"`, `"queuesWithRetryBackoff":1`},
		"/metrics/queues": {
			`sqsd_queue_paused{queue="jobs"} 1`, `sqsd_queue_paused{queue="mail"} 0`, `sqsd_queue_retention_seconds{queue="jobs"} 345600`,
		},
	} {
		_, body := p.get(t, path)
		wantParts(t, body, parts...)
	}
}

func TestQueueIsPausedAndResumedInTheConsole(t *testing.T) {
	p := startPaused(t)
	g, url := p.consoleClient(t), new("jobs")
	send(t, p.client(), url, "m")
	g.sees("queue?name=jobs", nil, http.StatusOK, "<code>"+tenSeconds)
	g.sees("./", nil, http.StatusOK, "<small>paused</small>")
	g.sees("pause?name=jobs", formOf(t, "duration=soon"), http.StatusBadRequest, `value="soon"`)
	g.sees("pause?name=jobs", formOf(t, "duration=5d"), http.StatusOK, `class="paused problem"`) // longer than the retention
	g.sees("pause?name=jobs", formOf(t, "duration="), http.StatusOK, "The queue is paused until resumed.")
	g.sees("pause?name=jobs", formOf(t, "what=resume"), http.StatusOK, "The queue was resumed.")
	p.waitLogs(t, "sqsd:paused=true]", 2) // startPaused and one form
	p.waitLogs(t, "sqsd:paused=false]", 1)
	handle := *receive(t, p.client(), url, 1)[0].ReceiptHandle
	g.sees("message?name=jobs&place=1", map[string][]string{"what": {"release"}, "handle": {handle}}, http.StatusOK, "is visible again")
}

func TestMessageReleaseSkipsBackoffAndRestoresReceiveCount(t *testing.T) {
	p := startPaused(t)
	c, url := p.client(), new("jobs")
	p.consoleClient(t).sees("pause?name=jobs", formOf(t, "what=resume"), http.StatusOK, "The queue was resumed.")
	send(t, c, url, "m")
	entries := []types.ChangeMessageVisibilityBatchRequestEntry{
		{Id: new("1"), ReceiptHandle: receive(t, c, url, 1)[0].ReceiptHandle, VisibilityTimeout: 60},
	}
	_, err := c.ChangeMessageVisibilityBatch(t.Context(), &sqs.ChangeMessageVisibilityBatchInput{QueueUrl: url, Entries: entries},
		sqs.WithAPIOptions(smithyhttp.SetHeaderValue("X-Sqsd-Visibility", "release")))
	must(t, err)
	got, err := c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{
		QueueUrl: url, MessageSystemAttributeNames: []types.MessageSystemAttributeName{"All"},
	})
	if must(t, err); len(got.Messages) != 1 || got.Messages[0].Attributes["ApproximateReceiveCount"] != "1" {
		t.Errorf("got %+v, want a first receive", got.Messages)
	}
}

func TestQueueFileSetsItsBackoffAfterTheFormatUpgrade(t *testing.T) {
	skipIfShort(t)
	m, file := newMembership(t, 3), backoffFile(t)
	args := func(n int, more ...string) []string {
		return m.BootstrapArgs(n, 3, append(more, "--shards", "1", "--queues", file)...)
	}
	first, _, held := startChild(t, args(1)...), startChild(t, args(2)...), startChild(t, args(3, "--max-format", "5")...)
	first.waitReady(t)
	eventually(t, func() bool { // the queue after "jobs" does not wait
		_, err := first.client().GetQueueUrl(t.Context(), &sqs.GetQueueUrlInput{QueueName: new("mail")})
		return err == nil
	})
	held.wantStop(t)
	startChild(t, args(3)...)
	eventually(t, func() bool { return attributesOf(t, first.client(), "jobs", backoffTag)[backoffTag] == tenSeconds })
}

func TestUpgradeLeavesABackoffTagInactiveUntilItIsSetAgain(t *testing.T) {
	eachReleaseSince(t, int(codec.FormatRetryBackoff)-1, func(t *testing.T, r *release) {
		if r.Format >= int(codec.FormatRetryBackoff) {
			t.Skip("this release has retry backoff")
		}
		m := newMembership(t, 3)
		nodes := m.bootstrap(t, r.program(), 3, 1)
		url := createTagged(t, nodes[0].client())
		for i := range nodes {
			wantNoPause(t, m, nodes, i)
			nodes[i].wantStop(t)
			nodes[i] = startChild(t, m.BootstrapArgs(i+1, 3)...)
			nodes[i].waitReady(t)
		}
		p, dir := &nodes[0].process, m.Dirs[0]
		p.waitLog(t, fmt.Sprintf("to %d; older binaries", node.NewestFormat))
		tags := "form=tags&tag=team&tag-value=a&tag=" + backoffTag + "&tag-value=10s" // saving another tag must not activate it
		p.consoleClient(t).sees("settings?name=jobs", formOf(t, tags), http.StatusOK, "The changes were saved.")
		p.consoleClient(t).sees("queue?name=jobs", nil, http.StatusOK, "is not in effect")
		send(t, p.client(), url, "m")
		for range 2 { // the visibility timeout is 0, and no backoff follows
			if got := bodies(receive(t, p.client(), url, 1)); got != "m" {
				t.Fatalf("received %q", got)
			}
		}
		diagnosis, _ := runCLI(t, "doctor", "--data-dir", dir)
		wantParts(t, diagnosis, "is not in effect", "sqsd queue set jobs --retry-backoff '"+tenSeconds+"'")
		wantParts(t, p.runClient(t, exitOK, "queue", "apply", backoffFile(t), "--data-dir", dir), "10s (not in effect)")
		if got := attributesOf(t, p.client(), "jobs", backoffTag)[backoffTag]; got != tenSeconds {
			t.Errorf("after apply, the backoff is %q", got)
		}
	})
}

func createTagged(t *testing.T, c *sqs.Client) *string {
	created, err := c.CreateQueue(t.Context(), &sqs.CreateQueueInput{
		QueueName: new("jobs"), Attributes: map[string]string{"VisibilityTimeout": "0"}, Tags: map[string]string{backoffTag: "10s"},
	})
	must(t, err)
	return created.QueueUrl
}

// wantNoPause checks that every node rejects a pause while only the first ones are upgraded, and that the CLI says why.
func wantNoPause(t *testing.T, m *membership, nodes []*child, upgraded int) {
	t.Helper()
	for i, c := range nodes {
		const oldFormat = "need data format 6"
		cause := "runs release 0.4.0 or earlier"
		if i < upgraded {
			cause = oldFormat
		}
		wantParts(t, c.runClient(t, exitFailed, "queue", "pause", "jobs", "--data-dir", m.Dirs[i]), cause)
		// An old node forwards the tag, which an upgraded leader rejects.
		said := c.runClient(t, exitFailed, "queue", "set", "jobs", "--retry-backoff", "10s", "--data-dir", m.Dirs[i])
		if !strings.Contains(said, oldFormat) {
			wantParts(t, said, cause)
		}
		wantParts(t, c.runClient(t, exitOK, "queue", "list", "--data-dir", m.Dirs[i]), "jobs 0 0 0")
	}
}
