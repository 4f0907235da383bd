package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// A cluster node with unusable data rebuilds it from its peers after a normal start. Each time it gets a new ID, and its old one is
// removed.
func TestNodeWithUnusableDataRejoinsAutomatically(t *testing.T) {
	skipIfShort(t)
	const shards = 2
	m := newMembership(t, 3)
	third := func() *child { return startChild(t, m.BootstrapArgs(3, 3)...) }
	nodes := m.start(t, shards)
	url := createQueue(t, nodes[0].client(), "q")
	send(t, nodes[0].client(), url, "x")
	dir, backup := m.Dirs[2], filepath.Join(t.TempDir(), "backup")
	for i, c := range []struct {
		name string
		lose func(t *testing.T)
	}{
		{"the state is damaged", func(t *testing.T) { corruptFiles(t, filepath.Join(dir, "state"), "*.sst") }},
		{"the log is damaged", func(t *testing.T) { corruptLog(t, dir) }},
		{"the metadata and its copy are damaged", func(t *testing.T) {
			must(t, os.WriteFile(filepath.Join(dir, metadataName), []byte("{"), 0o600))
			corruptLog(t, dir)
		}},
		{"only the state is left", func(t *testing.T) {
			must(t, os.Remove(filepath.Join(dir, metadataName)))
			must(t, os.RemoveAll(filepath.Join(dir, "log")))
		}},
		{"the disk is empty", func(t *testing.T) { must(t, os.RemoveAll(dir)) }},
		{"the disk has an older copy", func(t *testing.T) {
			copyData(t, backup, dir)
			again := third()
			again.waitReady(t)
			again.end(t, os.Kill)
			must(t, os.RemoveAll(dir))
			copyData(t, dir, backup)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			nodes[2].wantStop(t)
			c.lose(t)
			nodes[2] = third()
			m.waitMembers(t, 1, shards, 1, 2, 4+i)
			nodes[2].waitReady(t)
			nodes[2].waitLog(t, "rejoining the cluster")
			waitGone(t, filepath.Join(dir, "set-aside"))
		})
	}
	nodes[0].end(t, os.Kill)
	if got := bodies(receive(t, nodes[2].client(), url, 1)); got != "x" {
		t.Errorf("received %q, want what was sent before", got)
	}
}

// In the last round no member knows the first node's initial ID, or has one of the IDs that it looks for.
func TestBootstrapMemberRejoinsAfterAllIDsHaveChanged(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 3)
	nodes := m.start(t, 1)
	for i := range 4 {
		place := i % 3
		nodes[place].end(t, os.Kill)
		must(t, os.RemoveAll(m.Dirs[place]))
		nodes[place] = startChild(t, m.BootstrapArgs(place+1, 3, "--shards", "1")...)
		m.waitMembers(t, (place+1)%3+1, 1, i+2, i+3, i+4)
		nodes[place].waitReady(t)
	}
}

func waitGone(t *testing.T, name string) {
	t.Helper()
	for deadline := time.Now().Add(waitLimit); time.Now().Before(deadline); {
		if _, err := os.Stat(name); err != nil {
			return
		}
	}
	t.Errorf("%s is still there", name)
}

func TestSingleNodeServerGrowsIntoACluster(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 3)
	alone := startChild(t, m.Args(1, "--shards", "2")...)
	sent := createQueue(t, alone.client(), "q")
	send(t, alone.client(), sent, "from before")
	alone.wantStop(t)
	first := startChild(t, m.BootstrapArgs(1, 1)...)
	first.waitReady(t)
	others := []*child{startChild(t, m.JoinArgs(2, 1)...), startChild(t, m.JoinArgs(3, 1)...)}
	m.waitMembers(t, 3, 2, 1, 2, 3)
	first.end(t, os.Kill)
	if got := receive(t, others[0].client(), sent, 1); len(got) != 1 || *got[0].Body != "from before" {
		t.Errorf("the others have %v", got)
	}
}

// A cluster grew from node 1, which loses its disk and is started as it was at first. The others find it, and it rejoins.
func TestRebuiltSoleBootstrapMemberRejoins(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 3)
	first := startChild(t, m.BootstrapArgs(1, 1, "--shards", "1")...)
	first.waitReady(t)
	others := []*child{startChild(t, m.JoinArgs(2, 1)...), startChild(t, m.JoinArgs(3, 1)...)}
	m.waitMembers(t, 3, 1, 1, 2, 3) // at first only the leader may know of the change
	first.end(t, os.Kill)
	must(t, os.RemoveAll(m.Dirs[0]))
	startChild(t, m.BootstrapArgs(1, 1, "--shards", "1")...)
	m.waitMembers(t, 3, 1, 2, 3, 4)
	waitGone(t, filepath.Join(m.Dirs[0], "set-aside"))
	others[0].end(t, os.Kill)
	createQueue(t, others[1].client(), "q")
}

// No quorum could restore their data, so they leave it in place.
func TestCorruptMajorityKeepsItsData(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 3)
	nodes := m.start(t, 1)
	for i := range 2 {
		nodes[i].end(t, os.Kill)
		corruptLog(t, m.Dirs[i])
	}
	ports := freeAddresses(t, 2)
	for i := range 2 {
		nodes[i] = launch(t, append(m.BootstrapArgs(i+1, 3), "--listen", ports[i])...)
		nodes[i].endpoint = "http://" + ports[i]
	}
	for i := range 2 {
		nodes[i].waitLog(t, "no leader is known")
		nodes[i].wantLiveButStarting(t)
	}
	for i := range 2 {
		if state := nodes[i].end(t, os.Interrupt); state.ExitCode() != exitOK {
			t.Errorf("node %d ended with %v: %s", i+1, state, nodes[i].stderr)
		}
		if _, err := os.Stat(filepath.Join(m.Dirs[i], "set-aside")); err == nil || strings.Contains(nodes[i].stderr.String(), "panic") {
			t.Errorf("node %d has quarantined its data: %s", i+1, nodes[i].stderr)
		}
	}
}

func TestNodeRejoinsAfterCorruptionAtRuntime(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 3)
	nodes := m.start(t, 1)
	url := createQueue(t, nodes[0].client(), "orders")
	firstBatch := sendLargeMessages(t, nodes[0].client(), url)
	nodes[0].wantStop(t)
	corruptBody(t, m.Dirs[0], firstBatch)
	nodes[0] = startChild(t, m.BootstrapArgs(1, 3)...)
	client := nodes[1].client()
	eventually(t, func() bool { // node 1 reads the messages once it leads again
		_, _ = client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: url, MaxNumberOfMessages: 10, VisibilityTimeout: 1})
		return nodes[0].hasLogged("corrupt data on disk")
	})
	m.waitMembers(t, 2, 1, 2, 3, 4)
	nodes[0].waitLog(t, "queue orders: corrupt data on disk")
}
