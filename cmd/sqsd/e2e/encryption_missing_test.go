package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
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

func TestBackupCheckListsRequiredEncryptionKeys(t *testing.T) {
	p, _, id := startEncrypting(t, newEncryptionKey()+newEncryptionKey())
	backup := filepath.Join(t.TempDir(), "backup")
	p.users(t, "backup "+backup)
	if got, want := runCurrent(t, "check", backup), "intact: 1 queue and 1 message\nneeds encryption key "+id+" for 1 message\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
