package e2e

import (
	"os"
	"strings"
	"sync"
	"testing"

	"sqsd/node/topology"
)

func TestSingleNodeServerSplitsShards(t *testing.T) {
	skipIfShort(t)
	p := start(t, "--data-dir", shortDir(t), "--shards", "1")
	waitRegistry(t, p.dir)
	if code, said := runShards(t, p.dir, "2"); code != exitOK || !strings.HasSuffix("\n"+said, "\n2 shards\n") {
		t.Errorf("sqsd shards 2 exits with %d and says\n%s", code, said)
	}
	if said, _ := runCLI(t, "doctor", "--data-dir", p.dir); strings.Contains(said, "split is in progress") {
		t.Errorf("after the split, sqsd doctor says\n%s", said)
	}
}

func TestShardSplitWithoutQuorumReportsAnUnknownOutcome(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 3)
	nodes := m.start(t, 1)
	waitRegistry(t, m.Dirs[0])
	for _, c := range nodes[1:] {
		c.end(t, os.Kill)
	}
	if code, said := runShards(t, m.Dirs[0], "2"); code != exitFailed ||
		!strings.Contains(said, "may still take effect: check with sqsd shards") {
		t.Errorf("without a majority sqsd shards 2 exits with %d and says\n%s", code, said)
	}
}

// A queue moves between shards while clients use it. One node is down when the split is requested, and the split completes once it is back.
func TestClusterSplitsShardsUnderLoad(t *testing.T) {
	skipIfShort(t)
	const wanted = 8
	m := newMembership(t, 3)
	nodes := m.start(t, 1)
	l := startLoad(t, nodes[:2])
	l.wantProgress(t)
	before := topology.ShardID(0)
	for next := before; next < wanted; next = topology.NextShard("load", 1, before) {
		before = next
	}
	if before == 0 {
		t.Fatal("the queue stays where it is")
	}
	waitRegistry(t, m.Dirs[0])
	l.wantProgress(t)
	nodes[2].end(t, os.Kill)
	var restarted sync.WaitGroup
	restarted.Go(func() {
		l.wantProgress(t)
		startChild(t, m.BootstrapArgs(3, 3)...)
	})
	defer restarted.Wait()
	if code, out := runShards(t, m.Dirs[0], "8"); code != exitOK || !strings.HasSuffix("\n"+out, "\n8 shards\n") {
		t.Errorf("sqsd shards 8 exits with %d and prints\n%s", code, out)
	}
	l.wantProgress(t)
	if code, _ := runShards(t, m.Dirs[0], "4"); code == exitOK {
		t.Error("there may be fewer shards again")
	}
	l.finish(t)
}
