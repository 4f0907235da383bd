package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

const keyIsMissing = "stored messages need an encryption key that is missing"

// startEncrypting starts a server whose queue "jobs" has a message that needs the first of its keys. It returns the ID of that key.
func startEncrypting(t *testing.T, keys string) (p *process, file, id string) {
	t.Helper()
	file = filepath.Join(t.TempDir(), "keys")
	replaceKeys(t, file, keys)
	p = start(t, "--data-dir", shortDir(t), "--shards", "2", "--encryption-keys", file)
	send(t, p.client(), createQueue(t, p.client(), "jobs"), "a")
	return p, file, regexp.MustCompile(`active="(\w+) of`).FindStringSubmatch(p.stderr.String())[1]
}

func replaceKeys(t *testing.T, file, keys string) {
	must(t, os.WriteFile(file+".new", []byte(keys), 0o600))
	must(t, os.Rename(file+".new", file))
}

func (p *process) wantMissingKey(t *testing.T, id string) {
	t.Helper()
	p.waitLog(t, keyIsMissing)
	p.wantOutput(t, "doctor", exitFailed, keyIsMissing, "key "+id+" for queue jobs", "put the key back")
	_, metrics := p.get(t, "/metrics")
	wantParts(t, metrics, "sqsd_encryption_keys_missing 1")
}

func TestEncryptionKeyRemovedAtRuntimeIsReportedUntilRestored(t *testing.T) {
	skipIfShort(t)
	old, rest := newEncryptionKey(), newEncryptionKey()
	p, file, id := startEncrypting(t, old+rest)
	replaceKeys(t, file, rest)
	p.wantMissingKey(t, id)
	replaceKeys(t, file, old+rest)
	p.waitLog(t, "no stored message needs a missing encryption key any more")
	p.wantHealthy(t)
}

func TestRetiredEncryptionKeyIsReportedAfterRestart(t *testing.T) {
	first, rest := newEncryptionKey(), newEncryptionKey()+newEncryptionKey()
	p, file, id := startEncrypting(t, first)
	p.stop(t)
	replaceKeys(t, file, first+rest)
	start(t, "--data-dir", p.dir, "--encryption-keys", file).stop(t)
	replaceKeys(t, file, rest)
	start(t, "--data-dir", p.dir, "--encryption-keys", file).wantMissingKey(t, id)
}

// startWithRemovedKey starts a server whose FIFO queue has a message for a removed key, and then one for the active key in the same group.
// A second counted receive would dead-letter them. restore puts the key back.
func startWithRemovedKey(t *testing.T, timeout string, isForgotten bool) (p *process, restore func()) {
	t.Helper()
	old, rest := newEncryptionKey(), newEncryptionKey()+newEncryptionKey()
	p, file, id := startEncrypting(t, old)
	for _, queue := range []sqs.CreateQueueInput{
		{QueueName: new("failed.fifo"), Attributes: map[string]string{"FifoQueue": "true"}},
		{QueueName: new("jobs.fifo"), Attributes: map[string]string{"FifoQueue": "true", "VisibilityTimeout": timeout,
			"RedrivePolicy": `{"deadLetterTargetArn":"` + queueARN("failed.fifo") + `","maxReceiveCount":"1"}`}},
	} {
		_, err := p.client().CreateQueue(t.Context(), &queue)
		must(t, err)
	}

	sendAndRestart := func(body, keys string, more ...string) {
		_, err := p.client().SendMessage(t.Context(), &sqs.SendMessageInput{
			QueueUrl: new("jobs.fifo"), MessageBody: &body, MessageGroupId: new("g"), MessageDeduplicationId: &body,
		})
		must(t, err)
		p.stop(t)
		replaceKeys(t, file, keys)
		p = start(t, append(more, "--data-dir", p.dir, "--encryption-keys", file)...)
	}
	sendAndRestart("old", old+rest)
	if isForgotten {
		sendAndRestart("new", rest, "--forget-encryption-keys", id)
	} else {
		sendAndRestart("new", rest)
	}
	return p, func() { replaceKeys(t, file, old+rest) }
}

func receiveJobs(t *testing.T, p *process) (*sqs.ReceiveMessageOutput, error) {
	return p.client(oneAttempt).ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{
		QueueUrl: new("jobs.fifo"), MaxNumberOfMessages: 10, WaitTimeSeconds: 10,
	})
}

func TestMessagesWaitForARemovedEncryptionKey(t *testing.T) {
	skipIfShort(t)
	for _, timeout := range []string{"0", "1"} {
		p, restore := startWithRemovedKey(t, timeout, false)
		for range 2 {
			_, err := receiveJobs(t, p)
			wantParts(t, fmt.Sprint(err), "cannot be decrypted")
		}

		restore()
		p.waitLogs(t, "loaded encryption keys", 2)
		got, err := receiveJobs(t, p)
		must(t, err)
		if bodies(got.Messages) != "old new" {
			t.Errorf("with a visibility timeout of %s, received %q once the key was back", timeout, bodies(got.Messages))
		}
	}
}

func TestMessagesOfAForgottenEncryptionKeyBecomeDeadLetters(t *testing.T) {
	p, _ := startWithRemovedKey(t, "0", true)
	_, err := receiveJobs(t, p)
	wantParts(t, fmt.Sprint(err), "cannot be decrypted")

	got, err := receiveJobs(t, p)
	must(t, err)
	if dead := visible(t, p.client(), "failed.fifo"); bodies(got.Messages) != "new" || dead != "1" {
		t.Errorf("received %q, and %s messages are dead letters", bodies(got.Messages), dead)
	}
}

func TestBackupCheckListsRequiredEncryptionKeys(t *testing.T) {
	p, _, id := startEncrypting(t, newEncryptionKey()+newEncryptionKey())
	backup := filepath.Join(t.TempDir(), "backup")
	p.users(t, "backup "+backup)
	if got, want := runCurrent(t, "check", backup), "intact: 1 queue and 1 message\nneeds encryption key "+id+" for 1 message\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
