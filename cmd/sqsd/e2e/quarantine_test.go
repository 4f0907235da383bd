package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/server/datadir"
)

// corruptState makes a stopped node's state store unusable. Its log still has every entry, so an export finds all messages.
func corruptState(t *testing.T, dir string) {
	t.Helper()
	corruptFiles(t, filepath.Join(dir, "state"), "MANIFEST-*")
}

// waitFinding waits until sqsd doctor reports a finding.
func (p *process) waitFinding(t *testing.T, finding string) {
	t.Helper()
	eventually(t, func() bool {
		said, _ := p.tryUsers(t, "doctor")
		return strings.Contains(said, finding)
	})
}

// wantExported exports quarantined data, checks that it has a message body, and returns the backup's path.
func wantExported(t *testing.T, dir, body string) string {
	t.Helper()
	file := filepath.Join(shortDir(t), "saved.jsonl")
	_, stderr := try(t, "export", dir, file)
	if saved, err := os.ReadFile(file); err != nil || !strings.Contains(string(saved), fmt.Sprintf("%q", body)) {
		t.Fatalf("the export of %s lacks %q: %v: %s\n%s", dir, body, err, stderr, saved)
	}
	return file
}

// The only replica of shard 1 is corrupt. Shard 0 keeps its quorum, so the node rejoins before the recovery.
func TestQuarantineBeforeRecovery(t *testing.T) {
	skipIfShort(t)
	m, settings := newMembership(t, 3), []string{"--admin-listen", "127.0.0.1:0", "--replicas", "1"}
	nodes := m.start(t, 2, settings...)
	var home, last int
	eventually(t, func() bool {
		s := nodes[0].shardList(t, "--list")
		if len(s) != 2 || len(s[0].Voters) != 1 || len(s[1].Voters) != 1 {
			return false
		}
		home, last = int(s[0].Voters[0]), int(s[1].Voters[0])
		return home != last
	})
	survivor, quarantine := nodes[home-1], filepath.Join(m.Dirs[last-1], "set-aside")
	url := createQueue(t, survivor.client(), "b") // hashes to shard 1
	send(t, survivor.client(), url, "last copy")
	nodes[last-1].end(t, os.Kill)
	corruptState(t, m.Dirs[last-1])
	rejoined := startChild(t, m.BootstrapArgs(last, 3, settings...)...)
	rejoined.waitLog(t, "the old data is quarantined")

	eventually(t, func() bool {
		said, _ := survivor.tryUsers(t, "recover")
		return strings.Contains(said, "sqsd export "+quarantine)
	})
	eventually(t, func() bool {
		_, code := survivor.tryUsers(t, fmt.Sprintf("recover --lost %d --empty --yes", last))
		return code == exitOK
	})
	book := openRunbook(t, "troubleshoot/data-loss.md").on(survivor.dir).
		replacing(t, "--shard 3 --shard 7", "--shard 1", "sqsd.jsonl.gz", wantExported(t, quarantine, "last copy"))
	book.follow(t, "Shards without a survivor", 1)
	if got := bodies(receive(t, survivor.client(), url, 1)); got != "last copy" {
		t.Errorf("received %q after the import", got)
	}

	rejoined.end(t, os.Kill)
	startChild(t, m.BootstrapArgs(last, 3, settings...)...)
	survivor.waitFinding(t, "node 4: set-aside")
}

// The recovery continues from a lagging replica. A lost node then returns with a corrupt disk, so no handshake tells it that it was lost.
func TestQuarantineAfterRecovery(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 3)
	nodes := m.start(t, 1)
	url := createQueue(t, nodes[0].client(), "jobs")
	nodes[0].wantStop(t)
	send(t, nodes[1].client(), url, "missed")
	nodes[1].end(t, os.Kill)
	nodes[2].end(t, os.Kill)
	survivor := startChild(t, m.BootstrapArgs(1, 3)...)
	survivor.recoveryPlan(t)
	survivor.wantOutput(t, "recover --lost 2,3 --yes", exitOK, "The disks of the lost nodes may hold messages")

	corruptState(t, m.Dirs[1])
	startChild(t, m.BootstrapArgs(2, 3)...)
	m.waitMembers(t, 1, 1, 1, 4)
	survivor.waitFinding(t, "node 4: set-aside")
	wantExported(t, filepath.Join(m.Dirs[1], "set-aside"), "missed")

	t.Run("the survivor still deletes a redundant quarantine", func(t *testing.T) {
		startChild(t, m.BootstrapArgs(3, 3)...)
		m.waitMembers(t, 2, 1, 1, 4, 5)
		m.waitMembers(t, 3, 1, 1, 4, 5)
		survivor.wantStop(t)
		corruptState(t, m.Dirs[0])
		startChild(t, m.BootstrapArgs(1, 3)...)
		m.waitMembers(t, 2, 1, 4, 5, 6)
		waitGone(t, filepath.Join(m.Dirs[0], "set-aside"))
	})
}

// The last checkpoint predates the recovery, so its membership lacks the survivor's new member ID.
func TestExportAfterRecoveryAndCrash(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 3)
	nodes := m.start(t, 2)
	url := createQueue(t, nodes[0].client(), "jobs")
	nodes[1].end(t, os.Kill)
	nodes[2].end(t, os.Kill)
	nodes[0].recoveryPlan(t)
	nodes[0].wantOutput(t, "recover --lost 2,3 --yes", exitOK)
	send(t, nodes[0].client(), url, "last copy")
	nodes[0].end(t, os.Kill)
	wantExported(t, m.Dirs[0], "last copy")

	t.Run("an export includes quarantined data", func(t *testing.T) {
		must(t, os.RemoveAll(filepath.Join(m.Dirs[0], datadir.SocketName)))
		copyData(t, filepath.Join(m.Dirs[1], "set-aside"), m.Dirs[0])
		wantExported(t, m.Dirs[1], "last copy")
	})

	t.Run("a corrupt sole survivor advises an export", func(t *testing.T) {
		corruptState(t, m.Dirs[0])
		launch(t, m.BootstrapArgs(1, 3)...).waitLog(t, "sqsd export")
	})
}

func TestExportWithoutShardsFails(t *testing.T) {
	dir, file := t.TempDir(), filepath.Join(t.TempDir(), "saved.jsonl")
	must(t, os.WriteFile(filepath.Join(dir, "sqsd.json"), []byte(`{"format":1,"node":1,"shards":2,"founders":[1]}`), 0o600))
	code, stderr := try(t, "export", dir, file)
	if _, err := os.Stat(file); code == exitOK || err == nil || !strings.Contains(stderr, "no readable shard") {
		t.Errorf("exit code %d, file written: %t: %s", code, err == nil, stderr)
	}
}
