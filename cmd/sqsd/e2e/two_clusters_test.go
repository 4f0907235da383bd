package e2e

import (
	"net"
	"os"
	"strings"
	"testing"
)

// The only bootstrap member is rebuilt while the rest of its cluster is down, so it cannot know of it.
func TestSplitBrainIsReportedByBothClusters(t *testing.T) {
	skipIfShort(t)
	const finding = "another cluster is running"
	m := newMembership(t, 2)
	args := [][]string{m.BootstrapArgs(1, 1, "--shards", "1"), m.JoinArgs(2, 1)}
	nodes := []*child{startChild(t, args[0]...), startChild(t, args[1]...)}
	m.waitMembers(t, 2, 1, 1, 2)
	for _, n := range nodes {
		n.end(t, os.Kill)
	}
	must(t, os.RemoveAll(m.Dirs[0]))
	second := start(t, args[0]...)
	second.waitReady(t)
	url := createQueue(t, second.client(), "q")
	send(t, second.client(), url, "kept")
	first := start(t, args[1]...)
	for _, p := range []*process{first, second} {
		p.waitLog(t, finding)
		if said, _ := p.tryUsers(t, "doctor"); !strings.Contains(said, finding) {
			t.Errorf("doctor says %s", said)
		}
	}
	wantCounters(t, second.client(), url, 1, 0)

	t.Run("the runbook merges them", func(t *testing.T) {
		book := openRunbook(t, "troubleshoot/data-loss.md").replacing(t, "4,5", "1")
		step := func(part string) string { return book.quote(t, "Two clusters", part) }
		book.on(second.dir).want(t, step("sqsd members"), exitOK, "cluster ")
		book.on(second.dir).want(t, step("sqsd backup"), exitOK)
		second.stop(t)
		must(t, os.Rename(second.dir, second.dir+".old"))
		book.on(first.dir).waitFor(t, book.quote(t, "Disaster recovery", "--lost"))
		joined := startChild(t, append(args[0], step("--join"), m.Peers[1])...)
		joined.waitReady(t)
		book.on(first.dir).want(t, step("sqsd import"), exitOK)
		if got := bodies(receive(t, joined.client(), url, 1)); got != "kept" {
			t.Errorf("the merged cluster delivers %q", got)
		}
	})
}

func TestSignalDuringClusterDiscoveryPreventsBootstrap(t *testing.T) {
	skipIfShort(t)
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer silent.Close()
	n := launch(t, newMembership(t, 1).BootstrapArgs(1, 1, "--join", silent.Addr().String())...)
	n.waitLog(t, "looking for an existing cluster")
	if n.wantStop(t); n.hasLogged("bootstrapping a new one") {
		t.Error(n.stderr)
	}
}
