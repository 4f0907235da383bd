package e2e

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// A shard of 5 MiB takes five seconds.
func TestReplicaMoveIsRateLimitedAndReported(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 4)
	nodes := m.start(t, 1, "--move-rate", "1MiB")
	url := createQueue(t, nodes[0].client(), "q")
	for range 20 {
		send(t, nodes[0].client(), url, strings.Repeat("x", 256<<10))
	}
	began := time.Now()
	startChild(t, m.JoinArgs(4, 1)...)
	m.waitNodes(t, 2, `\nSHARD +FROM +TO +COPIED\n0 +[123] +4 +[1-9]\d* %\n`)
	copied := regexp.MustCompile(`\nsqsd_shard_copied_ratio{shard="0",to="4"} 0\.\d+\n`)
	eventually(t, func() bool {
		return slices.ContainsFunc(nodes, func(c *child) bool {
			_, body := c.get(t, "/metrics")
			return copied.MatchString(body)
		})
	})
	m.waitMembers(t, 1, 1, 1, 2, 3, 4)
	if took := time.Since(began); took < 4*time.Second {
		t.Errorf("5 MiB have moved in %v", took)
	}
}

// In a five-node cluster, one node is killed and replaced, one is emptied, and one joins.
func TestShardsMoveUnderLoad(t *testing.T) {
	skipIfShort(t)
	const shards = 5
	m := newMembership(t, 6)
	var nodes []*child
	for i := range 5 {
		nodes = append(nodes, startChild(t,
			m.BootstrapArgs(i+1, 5, "--shards", fmt.Sprint(shards), "--replicas", "3", "--replace-after", "2s")...))
	}
	m.waitPlaced(t, 1, shards, 1, 2, 3, 4, 5)
	l := startLoad(t, []*child{nodes[0], nodes[1], nodes[3]})
	l.wantProgress(t)
	nodes[4].end(t, os.Kill)
	m.waitPlaced(t, 1, shards, 1, 2, 3, 4)
	l.wantProgress(t)
	m.want(t, 4, "drain 3 --empty", `node 3 is empty\n$`)
	m.waitPlaced(t, 2, shards, 1, 2, 4)
	l.wantProgress(t)
	nodes = append(nodes, startChild(t, m.JoinArgs(6, 2)...))
	m.waitPlaced(t, 6, shards, 1, 2, 4, 6)
	m.want(t, 1, "remove 3 --yes", `node 3 (is|was) removed\n$`)
	nodes[2].waitLog(t, "this node has been removed from the cluster: stop it")
	l.wantProgress(t)
	l.finish(t)
}

// The node has lost its old ID, so it cannot report that member as gone.
func TestJoinedNodeRegainsItsShardsPromptlyAfterDiskLoss(t *testing.T) {
	skipIfShort(t)
	const shards = 4
	m := newMembership(t, 4)
	m.start(t, shards, "--replicas", "3")
	joined := startChild(t, m.JoinArgs(4, 1)...)
	m.waitPlaced(t, 1, shards, 1, 2, 3, 4)
	joined.end(t, os.Kill)
	must(t, os.RemoveAll(m.Dirs[3]))
	joined = startChild(t, m.JoinArgs(4, 1)...)
	m.waitPlaced(t, 1, shards, 1, 2, 3, 5)
	joined.waitReady(t)
}
