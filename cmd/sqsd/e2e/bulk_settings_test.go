package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestUserImportSaysWhatItChanges(t *testing.T) {
	p, file := startReady(t, 1, "--access", "enforce"), filepath.Join(t.TempDir(), "users.json")
	p.addUser(t, "gone", "producer")
	p.addUser(t, "same", "producer")
	revoked := p.addUser(t, "shop", "producer").AccessKeyId
	for _, words := range []string{"user export " + file, "user remove gone", "user add later", "key revoke shop", "user policy shop"} {
		p.users(t, words)
	}
	for _, flag := range []string{" --dry-run", ""} {
		p.wantOutput(t, "user import "+file+flag, exitFailed, "gone: new, with 1 access key", "same: exists and is left unchanged\n",
			"shop: exists and is left unchanged; not imported: different policies, access key "+revoked, "deletes no user")
		if list := p.wantOutput(t, "user list", exitOK, "later"); strings.Contains(list, "gone") != (flag == "") {
			t.Errorf("after user import%s: %s", flag, list)
		}
	}
}

func TestQueueFileAtStartupSaysWhatApplyWouldDelete(t *testing.T) {
	file := filepath.Join(t.TempDir(), "queues.yaml")
	must(t, os.WriteFile(file, []byte("- {name: q, attributes: {MessageRetentionPeriod: 60}}"), 0o600))
	args := []string{"--data-dir", t.TempDir(), "--shards", "1", "--admin-listen", "127.0.0.1:0"}
	p := start(t, args...)
	send(t, p.client(), createQueue(t, p.client(), "q"), "order")
	p.stop(t)
	start(t, append(args, "--queues", file)...).waitLog(t, `applyDeletes="every message older than 60 seconds (the queue has 1 message`)
}
