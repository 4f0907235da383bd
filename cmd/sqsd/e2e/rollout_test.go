//go:build unix

package e2e

import (
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
)

// await returns the first state that contains one of some texts. It closes the listeners that the service stores.
func (m manager) await(t *testing.T, texts ...string) string {
	t.Helper()
	for {
		said, file := m.next(t)
		if file != nil {
			file.Close()
		}
		if slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(said, text) }) {
			return said
		}
	}
}

func TestCatchUpIsShownWithItsProgress(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 2)
	leader := m.bootstrap(t, os.Args[0], 1, 1, "--move-rate", "1MiB", "--admin-listen", "127.0.0.1:0")[0]
	url := createQueue(t, leader.client(), "q")
	for range 30 {
		send(t, leader.client(), url, strings.Repeat("x", 1<<20))
	}
	startChild(t, m.JoinArgs(2, 1)...)
	leader.waitHealth(t, "/metrics", func(_ int, body string) bool {
		return strings.Contains(body, `sqsd_shard_catch_up_remaining_bytes{shard="0",to="2"}`)
	})
	leader.wantOutput(t, "status --wait 10s", exitOK, "CATCHING UP", "snapshot, ", "MiB/s")
	leader.wantOutput(t, "status --wait 10s --output json", exitOK, `"catchUps"`, `"bytesRemaining"`)
	leader.consoleClient(t).sees("cluster", nil, http.StatusOK, "MiB/s")
}

// An exit before READY=1 would fail "systemctl start".
func TestRebuiltNodeRejoinsWithinOneSystemdStart(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 3)
	nodes := m.start(t, 1)
	waitRegistry(t, m.Dirs[0])
	old := nodes[2]
	old.end(t, os.Kill)
	must(t, os.RemoveAll(old.dir))
	systemd := startManager(t)
	t.Setenv("FDSTORE", "1")
	launch(t, m.BootstrapArgs(3, 3, "--shards", "1", "--listen", freeAddresses(t, 1)[0])...)
	port := systemd.keep(t)
	if said := systemd.await(t, "FDSTOREREMOVE=1", "READY=1"); !strings.Contains(said, port.name) {
		t.Fatalf("systemd received %q before the rejoin", said)
	}
	must(t, port.Close())
	systemd.await(t, "READY=1")
	nodes[0].wantOutput(t, "safe-to-stop", exitOK)
}
