package e2e

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/cmd/sqsd/internal/backupfile"
	"sqsd/cmd/sqsd/internal/cli"
	"sqsd/node/backup"
	"sqsd/node/queue"
)

// ledger records when each message was acknowledged, and when its deletion started and finished.
type ledger struct {
	mu                      sync.Mutex
	sent, deleting, deleted map[string]time.Time
	enough                  chan struct{} // closed once there is enough data for a backup
	calls                   atomic.Int64
}

func (l *ledger) note(list map[string]time.Time, body string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if list[body] = time.Now(); len(l.deleted) == 300 && l.enough != nil {
		close(l.enough)
		l.enough = nil
	}
}

// TestBackupUnderLoadHasEachMessageOnce takes a backup through a node that holds a third of the shards, while messages are sent, deleted
// and moved to a dead-letter queue in another shard. It imports the backup twice into a single-node server, and into seven nodes.
func TestBackupUnderLoadHasEachMessageOnce(t *testing.T) {
	skipIfShort(t)
	_, nodes := startPlaced(t, 9, 9)
	c := nodes[0].client()
	createQueue(t, c, "failed")
	_, err := c.CreateQueue(t.Context(),
		&sqs.CreateQueueInput{QueueName: new("jobs"), Tags: map[string]string{"team": "a"}, Attributes: map[string]string{
			"VisibilityTimeout": "0", "RedrivePolicy": `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:failed","maxReceiveCount":"1"}`,
		}})
	must(t, err)

	l := &ledger{sent: map[string]time.Time{}, deleting: map[string]time.Time{}, deleted: map[string]time.Time{}}
	enough := make(chan struct{})
	l.enough = enough
	var working sync.WaitGroup
	over, began := make(chan struct{}), time.Now()
	for worker := range 32 {
		c := nodes[worker%5].client()
		working.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-over:
					return
				default:
					l.work(t, c, fmt.Sprintf("%d of worker %d", i, worker))
				}
			}
		})
	}
	file := filepath.Join(t.TempDir(), "backup.jsonl.gz")
	<-enough
	begun := time.Now()
	said, code := nodes[1].archiveCommand(t, "backup", file)
	ended := time.Now()
	close(over)
	working.Wait()
	t.Logf("%.0f operations a second", float64(l.calls.Load())/time.Since(began).Seconds())
	if code != exitOK {
		t.Fatal(said)
	}
	l.check(t, file, begun, ended)

	other := start(t, "--data-dir", t.TempDir(), "--shards", "3")
	var again string
	for _, p := range []*process{newMembership(t, 7).startInProcess(t)[4], other} {
		for range 2 {
			if said, code := p.archiveCommand(t, "import", file); code != exitOK || !strings.Contains(said, "2 queues") {
				t.Fatal(code, said)
			}
		}
		again = filepath.Join(t.TempDir(), "again.jsonl")
		if said, code := p.archiveCommand(t, "backup", again); code != exitOK {
			t.Fatal(said)
		}
		l.check(t, again, begun, ended)
	}
	other.wantQueueOutput(t, []string{`"maxReceiveCount":1`, "tag team"}, "show", "jobs")

	data, err := os.ReadFile(again)
	must(t, err)
	changed := bytes.Clone(data)
	changed[bytes.Index(data, []byte(`"body":"`))+len(`"body":"`)] ^= 1 // changes one digit
	for name, damaged := range map[string][]byte{"is incomplete": data[:len(data)/2], "is corrupt": changed} {
		must(t, os.WriteFile(again, damaged, 0o600))
		if said, code := other.archiveCommand(t, "import", again); code == exitOK || !strings.Contains(said, name) {
			t.Errorf("import of a damaged file: %d %s, want %q", code, said, name)
		}
	}
}

// work sends a message, and deletes one or leaves it to be moved.
func (l *ledger) work(t *testing.T, c *sqs.Client, body string) {
	url := "jobs"
	l.calls.Add(1)
	if _, err := c.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: &url, MessageBody: &body}); err != nil {
		t.Error(err)
		return
	}
	l.note(l.sent, body)
	if len(body)%2 == 0 {
		url = "failed"
	}
	l.calls.Add(1)
	got, err := c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: &url, VisibilityTimeout: int32(len(body)%3) * 30})
	if err != nil || len(got.Messages) == 0 || len(body)%3 == 0 {
		return
	}
	m := got.Messages[0]
	l.note(l.deleting, *m.Body)
	l.calls.Add(1)
	if _, err := c.DeleteMessage(t.Context(), &sqs.DeleteMessageInput{QueueUrl: &url, ReceiptHandle: m.ReceiptHandle}); err == nil {
		l.note(l.deleted, *m.Body)
	}
}

// check compares a backup with the ledger. A message that was acknowledged before the backup began and not deleted must appear once, and
// one that was deleted before must not appear.
func (l *ledger) check(t *testing.T, file string, begun, ended time.Time) {
	t.Helper()
	f, err := os.Open(file)
	must(t, err)
	defer f.Close()
	has := map[string]int{}
	_, err = backupfile.Read(f, backup.Visitor{Message: func(a *queue.BackupMessage) error {
		has[a.Body]++
		return nil
	}})
	must(t, err)
	sure := 0
	for body, at := range l.sent {
		deleting, touched := l.deleting[body]
		if at.Before(begun) && (!touched || deleting.After(ended)) {
			sure++
			if has[body] != 1 {
				t.Errorf("%s has message %q %d times", file, body, has[body])
			}
		}
	}
	for body, n := range has {
		if deleted, gone := l.deleted[body]; n != 1 || (gone && deleted.Before(begun)) {
			t.Errorf("%s has message %q %d times, deleted: %v", file, body, n, gone)
		}
	}
	if sure < 20 {
		t.Errorf("only %d messages to check", sure)
	}
}

// TestSurvivorsDataSeedsANewCluster loses two of three nodes permanently, and imports the third node's data into a new cluster.
func TestSurvivorsDataSeedsANewCluster(t *testing.T) {
	skipIfShort(t)
	nodes := startCluster(t)
	c := nodes[0].client()
	for i := range 20 {
		createQueue(t, c, fmt.Sprint("q", i))
		send(t, c, new(fmt.Sprint("q", i)), fmt.Sprint("m", i))
	}
	for _, p := range nodes {
		p.stop(t)
	}
	file := filepath.Join(t.TempDir(), "export.jsonl")
	var out strings.Builder
	if code := cli.Run(t.Context(), []string{"export", nodes[2].dir, file}, &out, &out); code != exitOK ||
		!strings.Contains(out.String(), "may be missing") {
		t.Fatal(code, out.String())
	}
	if code := cli.Run(t.Context(), []string{"check", file}, &out, &out); code != exitOK ||
		!strings.Contains(out.String(), "20 queues and 20 messages") {
		t.Fatal(code, out.String())
	}
	other := start(t, "--data-dir", t.TempDir(), "--shards", "2")
	if said, code := other.archiveCommand(t, "import", file); code != exitOK {
		t.Fatal(said)
	}
	for i := range 20 {
		if got := bodies(receive(t, other.client(), new(fmt.Sprint("q", i)), 1)); got != fmt.Sprint("m", i) {
			t.Errorf("queue q%d has %q", i, got)
		}
	}
}

// savedQueues returns a backup of the queue "jobs" with 20 messages, and of the queue "other" with one.
func savedQueues(t *testing.T) (file string) {
	t.Helper()
	p := start(t, "--data-dir", t.TempDir(), "--shards", "1")
	jobs, other := createQueue(t, p.client(), "jobs"), createQueue(t, p.client(), "other")
	for i := range 20 {
		send(t, p.client(), jobs, fmt.Sprint("job ", i))
	}
	send(t, p.client(), other, "x")
	file = filepath.Join(t.TempDir(), "backup.jsonl")
	if said, code := p.archiveCommand(t, "backup", file); code != exitOK {
		t.Fatal(said)
	}
	return file
}

func TestImportCountsNewMessagesAndIsIdempotent(t *testing.T) {
	file := savedQueues(t)
	p := start(t, "--data-dir", t.TempDir(), "--shards", "2")
	p.wantImport(t, file, 2, 21, 0)
	p.wantImport(t, file, 2, 0, 21)
	p.wantImport(t, file, 2, 21, 0, "--again", "--force")
	p.wantImport(t, file, 2, 21, 0, "--again=word", "--force")
	p.wantImport(t, file, 2, 0, 21, "--again=word")
	wantCounters(t, p.client(), new("jobs"), 60, 0)
}

func TestImportCanSelectQueues(t *testing.T) {
	file := savedQueues(t)
	p := start(t, "--data-dir", t.TempDir(), "--shards", "2")
	p.wantImport(t, file, 1, 20, 0, "--queue", "jobs")
	p.wantImport(t, file, 1, 0, 20, "--queue", "jobs", "--queue", "jobs")
	p.wantQueueOutput(t, []string{"jobs"}, "list")
	if said, code := p.queueCommand(t, "show", "other"); code == exitOK {
		t.Errorf("the other queue came, too: %s", said)
	}
	if said, code := p.archiveCommand(t, "import", file, "--queue", "jobs", "--queue", "none"); code == exitOK ||
		!strings.Contains(said, "has no queue none") {
		t.Errorf("import of a queue that is not in the file: exit code %d, %s", code, said)
	}
}

func TestQueueIsRestoredWithoutItsDeadLetterQueue(t *testing.T) {
	old := start(t, "--data-dir", t.TempDir(), "--shards", "1")
	old.wantQueueOutput(t, nil, "create", "jobs", "--dead-letter-queue", "failed")
	old.wantQueueOutput(t, nil, "send", "jobs", "x")
	old.wantQueueOutput(t, nil, "delete", "failed", "--yes")
	file := filepath.Join(t.TempDir(), "backup.jsonl")
	if said, code := old.archiveCommand(t, "backup", file); code != exitOK {
		t.Fatal(said)
	}
	p := start(t, "--data-dir", t.TempDir(), "--shards", "1")
	said, code := p.archiveCommand(t, "import", file)
	if code != exitFailed || !strings.Contains(said, "1 new message ") || !strings.Contains(said, "not restored: queue jobs: ") {
		t.Errorf("exit code %d: %s", code, said)
	}
}

func TestInterruptedImportResumes(t *testing.T) {
	file := savedQueues(t)
	p := start(t, "--data-dir", t.TempDir(), "--shards", "2")
	data, err := os.ReadFile(file)
	must(t, err)
	begin := data[:bytes.Index(data, []byte(`"job 15"`))]
	resp, err := http.Post(p.admin(t).endpoint+"/archive/restore", "", bytes.NewReader(begin))
	must(t, err)
	must(t, resp.Body.Close())
	if resp.StatusCode == http.StatusOK {
		t.Fatal("a part of a file was taken for the whole")
	}
	p.wantImport(t, file, 2, 6, 15)
}
