package e2e

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsd/wire"
)

// newEncryptionKey returns a line for the --encryption-keys file, like one that openssl generates.
func newEncryptionKey() string {
	var secret [32]byte
	rand.Read(secret[:])
	return base64.StdEncoding.EncodeToString(secret[:]) + "\n"
}

// finds returns the texts that occur in any file below a directory.
func finds(t *testing.T, dir string, texts ...string) (found []string) {
	t.Helper()
	must(t, filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		data, err := os.ReadFile(path)
		for _, text := range texts {
			if bytes.Contains(data, []byte(text)) {
				found = append(found, text+" in "+path)
			}
		}
		return err
	}))
	return found
}

// query makes a call in the Query protocol.
func (p *process) query(t *testing.T, action string, parameters url.Values) string {
	t.Helper()
	parameters.Set("Action", action)
	resp, err := http.PostForm(p.endpoint, parameters)
	must(t, err)
	return body(t, resp)
}

// secrets are unique texts, one for each part of a message that can hold user data.
type secrets struct{ body, name, value, query, batch string }

func (s secrets) all() []string {
	hash := sha256.Sum256([]byte(s.body))
	return []string{s.body, s.name, s.value, s.query, s.batch, fmt.Sprintf("%x", hash), string(hash[:])}
}

// sendSecrets sends messages to the queue "jobs" in both protocols, and one to a FIFO queue with content-based deduplication.
func (p *process) sendSecrets(t *testing.T) secrets {
	t.Helper()
	c, s := p.client(), secrets{rand.Text(), rand.Text(), rand.Text(), rand.Text(), rand.Text()}
	createQueue(t, c, "failed")
	_, err := c.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: new("jobs"), Attributes: map[string]string{
		"RedrivePolicy": `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:failed","maxReceiveCount":"1"}`,
	}})
	must(t, err)
	_, err = c.CreateQueue(t.Context(), &sqs.CreateQueueInput{
		QueueName: new("jobs.fifo"), Attributes: map[string]string{"FifoQueue": "true", "ContentBasedDeduplication": "true"},
	})
	must(t, err)
	_, err = c.SendMessage(t.Context(), &sqs.SendMessageInput{
		QueueUrl: new("jobs"), MessageBody: &s.body,
		MessageAttributes: map[string]types.MessageAttributeValue{s.name: {DataType: new("String"), StringValue: &s.value}},
	})
	must(t, err)
	_, err = c.SendMessageBatch(t.Context(), &sqs.SendMessageBatchInput{
		QueueUrl: new("jobs"), Entries: []types.SendMessageBatchRequestEntry{{Id: new("a"), MessageBody: &s.batch}},
	})
	must(t, err)
	p.query(t, "SendMessage", url.Values{"QueueUrl": {"jobs"}, "MessageBody": {s.query}})
	_, err = c.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: new("jobs.fifo"), MessageBody: &s.body, MessageGroupId: new("g")})
	must(t, err)
	return s
}

func TestEncryptionLeavesNoPlaintextOnDiskOrInLogs(t *testing.T) {
	skipIfShort(t)
	dir := t.TempDir()
	plain := start(t, "--data-dir", dir)
	s := plain.sendSecrets(t)
	plain.stop(t)
	if found := finds(t, dir, s.all()...); len(found) < 6 {
		t.Fatalf("without keys only these were found, so the search is no good: %q", found)
	}

	file, keys := filepath.Join(t.TempDir(), "encryption.keys"), newEncryptionKey()+newEncryptionKey()
	must(t, os.WriteFile(file, []byte(keys), 0o600))
	nodes := newMembership(t, 2).startInProcess(t, "--encryption-keys", file, "--log-level", "debug")
	s = nodes[0].sendSecrets(t)
	p := nodes[1]
	p.seesSecrets(t, s)

	backup := filepath.Join(t.TempDir(), "backup.jsonl")
	if said, code := p.archiveCommand(t, "backup", backup); code != exitOK {
		t.Fatal(said)
	}
	for _, node := range nodes {
		node.stop(t)
		must(t, os.WriteFile(filepath.Join(node.dir, "stderr"), []byte(node.stderr.String()), 0o600))
	}
	for _, dir := range []string{nodes[0].dir, nodes[1].dir, filepath.Dir(backup)} {
		if found := finds(t, dir, append(s.all(), strings.Fields(keys)...)...); len(found) > 0 {
			t.Errorf("found %q", found)
		}
	}
	other := start(t, "--data-dir", t.TempDir(), "--encryption-keys", file)
	if said, code := other.archiveCommand(t, "import", backup); code != exitOK {
		t.Fatal(said)
	}
	other.wantQueueOutput(t, []string{s.body, s.name + " (String): " + s.value}, "peek", "failed")
}

// seesSecrets inspects the messages through every interface, receives them, and sends a duplicate.
func (p *process) seesSecrets(t *testing.T, s secrets) {
	t.Helper()
	p.wantQueueOutput(t, []string{s.body, s.name + " (String): " + s.value, s.query, s.batch}, "peek", "jobs")
	p.consoleClient(t).sees("queue?name=jobs&find="+s.name+"%3D"+s.value, nil, http.StatusOK, s.body)
	if _, page := p.get(t, "/_aws/sqs/messages?QueueUrl=jobs"); !strings.Contains(page, s.body) {
		t.Errorf("a look at the queue shows %s", page)
	}
	c := p.client()
	again, err := c.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: new("jobs.fifo"), MessageBody: &s.body, MessageGroupId: new("g")})
	must(t, err)
	got, err := c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{
		QueueUrl: new("jobs.fifo"), MaxNumberOfMessages: 10, MessageSystemAttributeNames: []types.MessageSystemAttributeName{"All"},
	})
	must(t, err)
	known := fmt.Sprintf("%x", sha256.Sum256([]byte(s.body)))
	if len(got.Messages) != 1 || *got.Messages[0].MessageId != *again.MessageId ||
		got.Messages[0].Attributes["MessageDeduplicationId"] != known {
		t.Errorf("received %d messages from the FIFO queue, want one with the id %s: %+v", len(got.Messages), known, got.Messages)
	}

	if answer := p.query(t, "ReceiveMessage", url.Values{
		"QueueUrl": {"jobs"}, "MaxNumberOfMessages": {"10"}, "VisibilityTimeout": {"0"}, "MessageAttributeName.1": {"All"},
	}); !strings.Contains(answer, "<Body>"+s.body) || !strings.Contains(answer, s.value) || !strings.Contains(answer, s.query) {
		t.Errorf("received %s", answer)
	}
	left, err := c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: new("jobs"), MaxNumberOfMessages: 10})
	must(t, err)
	dead, err := c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: new("failed"), MaxNumberOfMessages: 10})
	must(t, err)
	if len(left.Messages) != 0 || len(dead.Messages) != 3 || !strings.Contains(bodies(dead.Messages), s.body) {
		t.Errorf("received %q, and %q as dead letters", bodies(left.Messages), bodies(dead.Messages))
	}
}

func TestEncryptionDoesNotReduceMessageLimits(t *testing.T) {
	file := filepath.Join(t.TempDir(), "encryption.keys")
	must(t, os.WriteFile(file, []byte(newEncryptionKey()), 0o600))
	c := start(t, "--data-dir", t.TempDir(), "--encryption-keys", file).client()
	createQueue(t, c, "jobs")
	waiting := make(chan []types.Message)
	go func() {
		got, _ := c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: new("jobs"), WaitTimeSeconds: 20})
		waiting <- got.Messages
	}()
	largest := strings.Repeat("x", wire.MaxMessageBytes)
	send(t, c, new("jobs"), largest)
	if got := <-waiting; bodies(got) != largest {
		t.Errorf("a receive that waits got %d messages", len(got))
	}
	_, err := c.CreateQueue(t.Context(), &sqs.CreateQueueInput{
		QueueName: new("small"), Attributes: map[string]string{"MaximumMessageSize": "1024"},
	})
	must(t, err)
	send(t, c, new("small"), largest[:1024])
	if _, err = c.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: new("small"), MessageBody: new(largest[:1025])}); err == nil ||
		!strings.Contains(err.Error(), "must be shorter than 1024 bytes") {
		t.Errorf("a message that is too large is answered %v", err)
	}
}

func TestEncryptionKeysRotateWithoutARestart(t *testing.T) {
	skipIfShort(t)
	dir := t.TempDir()
	before := start(t, "--data-dir", dir)
	_, err := before.client().CreateQueue(t.Context(), &sqs.CreateQueueInput{
		QueueName: new("jobs"), Attributes: map[string]string{"VisibilityTimeout": "0"},
	})
	must(t, err)
	send(t, before.client(), new("jobs"), "never-sealed")
	before.stop(t)

	first, file := newEncryptionKey(), filepath.Join(t.TempDir(), "encryption.keys")
	must(t, os.WriteFile(file, []byte(first), 0o600))
	p := start(t, "--data-dir", dir, "--encryption-keys", file)
	c := p.client(func(o *sqs.Options) { o.RetryMaxAttempts = 1 })
	send(t, c, new("jobs"), "by-the-first")
	readings := 1
	replace := func(text string) {
		t.Helper()
		readings++
		must(t, os.WriteFile(file+".new", []byte(text), 0o600))
		must(t, os.Rename(file+".new", file))
		p.waitLogs(t, "loaded encryption keys", readings)
	}
	second := newEncryptionKey() + newEncryptionKey()
	replace(first + second)
	send(t, c, new("jobs"), "by-the-second")
	replace("off\n" + second)
	send(t, c, new("jobs"), "not-sealed")

	all := &sqs.ReceiveMessageInput{QueueUrl: new("jobs"), MaxNumberOfMessages: 10}
	got, err := c.ReceiveMessage(t.Context(), all)
	must(t, err)
	if said := bodies(got.Messages); said != "never-sealed by-the-second not-sealed" {
		t.Errorf("without the first key received %q", said)
	}
	replace("off\n" + first + second)
	got, err = c.ReceiveMessage(t.Context(), all)
	must(t, err)
	if said := bodies(got.Messages); said != "never-sealed by-the-first by-the-second not-sealed" {
		t.Errorf("with all keys received %q", said)
	}
	p.stop(t)

	forget := forgetAdvice.FindString(wantNoStart(t, "--encryption-keys", "--data-dir", dir))
	without := start(t, append(strings.Fields(forget), "--data-dir", dir)...)
	without.wantQueueOutput(t, []string{"never-sealed", "is encrypted with key"}, "peek", "jobs")
	without.consoleClient(t).sees("send?name=jobs&place=2", nil, http.StatusServiceUnavailable, "is encrypted with key")
}
