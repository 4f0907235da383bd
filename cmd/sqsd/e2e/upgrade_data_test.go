package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

func TestUpgradeKeepsTheDataDirectoryIntact(t *testing.T) {
	eachRelease(t, func(t *testing.T, r *release) {
		t.Run("of a server that was stopped", func(t *testing.T) { takeOver(t, leaveFixture(t, r, syscall.SIGTERM)) })
		t.Run("of a server that was killed", func(t *testing.T) { takeOver(t, leaveFixture(t, r, syscall.SIGKILL)) })
	})
}

// takeOver starts this version on a data directory of a release.
func takeOver(t *testing.T, e *fixture) {
	p := startChild(t, e.args()...)
	p.waitReady(t)
	c := p.by(e.admin)
	t.Run("everything is as it was", func(t *testing.T) {
		wantLines(t, e.whole, fixtureLines(t, p, c))
	})
	t.Run("a deduplication id is still known", func(t *testing.T) {
		if again := order(t, c, "1"); *again.MessageId != *e.order.MessageId || *again.SequenceNumber != *e.order.SequenceNumber {
			t.Errorf("the same order is message %s, and was %s", *again.MessageId, *e.order.MessageId)
		}
	})
	t.Run("a receive attempt repeats its messages", func(t *testing.T) {
		if again := attempt(t, c); len(again) != 1 || *again[0].MessageId != *e.attempt[0].MessageId {
			t.Errorf("received %q, and before %q", bodies(again), bodies(e.attempt))
		}
	})
	t.Run("receipt handles are still good", func(t *testing.T) {
		_, err := c.DeleteMessage(t.Context(), &sqs.DeleteMessageInput{QueueUrl: new("jobs"), ReceiptHandle: e.flying[0].ReceiptHandle})
		must(t, err)
		changeVisibility(t, c, e.flying[1], 0)
		got := strings.Fields(bodies(receive(t, c, new("jobs"), 10)))
		if !slices.Equal(slices.Sorted(slices.Values(got)), []string{"b", "c", "d"}) {
			t.Errorf("received %q after a was deleted and b was made visible, want b, c and d", got)
		}
	})
	t.Run("a move task goes on", func(t *testing.T) {
		eventually(t, func() bool { return visible(t, c, "retried") == "3" })
		list, err := c.ListMessageMoveTasks(t.Context(), &sqs.ListMessageMoveTasksInput{SourceArn: new(queueARN("parked"))})
		must(t, err)
		if len(list.Results) != 1 || list.Results[0].ApproximateNumberOfMessagesMoved != 3 {
			t.Errorf("the tasks are %+v, want one that has moved 3 messages", list.Results)
		}
	})
}

func TestUpgradeKeepsOldBackupsImportable(t *testing.T) {
	eachRelease(t, func(t *testing.T, r *release) {
		e := leaveFixture(t, r, syscall.SIGTERM)
		p := start(t, "--data-dir", shortDir(t), "--shards", "3")
		p.importWhole(t, e.backup)
		again := filepath.Join(t.TempDir(), "again.jsonl")
		if said, code := p.archiveCommand(t, "backup", again); code != exitOK {
			t.Fatal(said)
		}
		wantLines(t, archived(t, e.backup, "queue", "message"), archived(t, again, "queue", "message"))
		if sends := archived(t, e.backup, "send"); len(sends) > 0 { // deduplication IDs, since release 0.3.0
			wantLines(t, sends, archived(t, again, "send"))
		}
	})
}

// importWhole imports a backup into a new server. Its shards accept deduplication IDs only once they have upgraded their format, a tick
// after the start, so the import is retried while it reports that.
func (p *process) importWhole(t *testing.T, file string) {
	t.Helper()
	eventually(t, func() bool {
		said, code := p.archiveCommand(t, "import", file)
		if code != exitOK && !strings.Contains(said, "not restored: that needs format") {
			t.Fatal(said)
		}
		return code == exitOK
	})
}

// wantLines checks that no line has changed.
func wantLines(t *testing.T, before, now []string) {
	t.Helper()
	if len(before) != len(now) {
		t.Errorf("%d lines have become %d", len(before), len(now))
	}
	for _, line := range before {
		if !slices.Contains(now, line) {
			t.Errorf("this was so, and is not any more: %s", line)
		}
	}
}

// archived returns the records of some types in a backup.
func archived(t *testing.T, file string, kinds ...string) (lines []string) {
	t.Helper()
	text, err := os.ReadFile(file)
	must(t, err)
	for line := range strings.Lines(string(text)) {
		if slices.ContainsFunc(kinds, func(kind string) bool { return strings.HasPrefix(line, `{"`+kind+`"`) }) {
			lines = append(lines, line)
		}
	}
	return lines
}

// fixture is the data directory that a release's server leaves behind.
type fixture struct {
	dir     string
	admin   pair
	backup  string                 // a file, made before messages were moved
	whole   []string               // the result of fixtureLines
	flying  []types.Message        // received from jobs, and neither deleted nor visible
	order   *sqs.SendMessageOutput // to orders.fifo, with a deduplication id
	attempt []types.Message        // received from orders.fifo with a receive attempt id
}

// settled lists the queues whose state does not change by itself.
var settled = []string{"jobs", "failed", "orders.fifo"}

// leaveFixture fills a data directory through the release's server, and stops the server with a signal.
func leaveFixture(t *testing.T, r *release, end os.Signal) *fixture {
	t.Helper()
	e := &fixture{dir: shortDir(t), backup: filepath.Join(t.TempDir(), "backup.jsonl")}
	p := startProgram(t, r.program(), e.args()...)
	p.waitReady(t)
	r.do(t, "user", "add", "root", "--data-dir", e.dir)
	r.do(t, "user", "policy", "root", "admin", "--data-dir", e.dir)
	e.admin = p.makeKey(t, "key create root")
	c := p.by(e.admin)
	e.makeQueues(t, c)
	for _, body := range []string{"a", "b", "c", "d"} {
		send(t, c, new("jobs"), body)
	}
	e.flying = receive(t, c, new("jobs"), 2)
	_, err := c.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: new("jobs"), MessageBody: new("late"), DelaySeconds: 900,
		MessageAttributes: map[string]types.MessageAttributeValue{"kind": {DataType: new("String"), StringValue: new("x")}}})
	must(t, err)
	e.order = order(t, c, "1")
	order(t, c, "2")
	e.attempt = attempt(t, c)
	r.do(t, "backup", e.backup, "--data-dir", e.dir)
	_, err = c.StartMessageMoveTask(t.Context(), &sqs.StartMessageMoveTaskInput{
		SourceArn: new(queueARN("parked")), DestinationArn: new(queueARN("retried")), MaxNumberOfMessagesPerSecond: new(int32(1)),
	})
	must(t, err)
	e.whole = fixtureLines(t, p, c)
	p.end(t, end)
	return e
}

func (e *fixture) args() []string {
	return []string{"--data-dir", e.dir, "--admin-listen", "127.0.0.1:0", "--access", "enforce"}
}

// makeQueues creates the settled queues, with a dead letter in "failed", and the queue "parked", whose messages can be moved to "retried".
func (e *fixture) makeQueues(t *testing.T, c *sqs.Client) {
	t.Helper()
	createQueue(t, c, "failed")
	createQueue(t, c, "parked")
	for name, attributes := range map[string]map[string]string{
		"jobs": {"VisibilityTimeout": "3600", "RedrivePolicy": `{"deadLetterTargetArn":"` + queueARN("failed") + `","maxReceiveCount":"2"}`,
			"Policy": `{"Statement":{"Effect":"Allow","Principal":"*","Action":"sqs:SendMessage","Resource":"` + queueARN("jobs") + `"}}`},
		"retried":     {"RedrivePolicy": `{"deadLetterTargetArn":"` + queueARN("parked") + `","maxReceiveCount":"1"}`},
		"orders.fifo": {"FifoQueue": "true", "VisibilityTimeout": "3600"},
	} {
		_, err := c.CreateQueue(t.Context(), &sqs.CreateQueueInput{
			QueueName: &name, Attributes: attributes, Tags: map[string]string{"team": name[:1]},
		})
		must(t, err)
	}
	send(t, c, new("jobs"), "dead")
	for range 3 {
		got, err := c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: new("jobs")})
		must(t, err)
		for _, m := range got.Messages {
			changeVisibility(t, c, m, 0)
		}
	}
	eventually(t, func() bool { return visible(t, c, "failed") == "1" })
	for _, body := range []string{"x", "y", "z"} {
		send(t, c, new("parked"), body)
	}
}

func changeVisibility(t *testing.T, c *sqs.Client, m types.Message, seconds int32) {
	t.Helper()
	_, err := c.ChangeMessageVisibility(t.Context(), &sqs.ChangeMessageVisibilityInput{
		QueueUrl: new("jobs"), ReceiptHandle: m.ReceiptHandle, VisibilityTimeout: seconds,
	})
	must(t, err)
}

// order sends a message with a deduplication id, to a group of its own.
func order(t *testing.T, c *sqs.Client, id string) *sqs.SendMessageOutput {
	t.Helper()
	out, err := c.SendMessage(t.Context(), &sqs.SendMessageInput{
		QueueUrl: new("orders.fifo"), MessageBody: new("order " + id), MessageGroupId: new("customer-" + id), MessageDeduplicationId: &id,
	})
	must(t, err)
	return out
}

// attempt receives one order, always with the same attempt ID.
func attempt(t *testing.T, c *sqs.Client) []types.Message {
	t.Helper()
	out, err := c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: new("orders.fifo"), ReceiveRequestAttemptId: new("one")})
	must(t, err)
	return out.Messages
}

// fixtureLines lists all attributes, tags, messages and counters of the settled queues, and all users and keys.
func fixtureLines(t *testing.T, c *child, client *sqs.Client) (lines []string) {
	t.Helper()
	socket := c.atSocket()
	counters := ""
	eventually(t, func() bool { // a node that has just started leads its shards a moment later
		_, counters = socket.get(t, "/metrics/queues")
		return !slices.ContainsFunc(settled, func(name string) bool { return !strings.Contains(counters, `queue="`+name+`"`) })
	})
	for _, name := range settled {
		attributes, err := client.GetQueueAttributes(t.Context(), &sqs.GetQueueAttributesInput{
			QueueUrl: &name, AttributeNames: []types.QueueAttributeName{types.QueueAttributeNameAll},
		})
		must(t, err)
		tags, err := client.ListQueueTags(t.Context(), &sqs.ListQueueTagsInput{QueueUrl: &name})
		must(t, err)
		_, messages := socket.get(t, "/queues/"+name+"/messages")
		delete(attributes.Attributes, "SqsManagedSseEnabled") // releases up to 0.8.0 report true without encryption
		lines = append(lines, fmt.Sprint(name, attributes.Attributes), fmt.Sprint(name, tags.Tags), name+" "+messages)
		for _, counter := range regexp.MustCompile(`(?m)^\w+_total\{queue="`+name+`"\} .+`).FindAllString(counters, -1) {
			if !strings.HasPrefix(counter, "sqsd_queue_empty_receives_total") { // the leader counts them since its start
				lines = append(lines, counter)
			}
		}
	}
	_, users := socket.get(t, "/users")
	return append(lines, notStored.ReplaceAllString(users, ""))
}

// notStored matches what is reported with the users but not stored with them: a key's last use, and the account and region.
var notStored = regexp.MustCompile(`,"(lastUsed|unusedSince)":"[^"]*"|,"namespace":\{[^}]*\}`)
