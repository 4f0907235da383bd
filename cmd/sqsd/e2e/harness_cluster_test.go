package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsd/cmd/sqsd/internal/cli"
	"sqsd/jepsen/harness"
)

// membership is a cluster whose nodes a test starts, stops and administers individually.
type membership struct{ *harness.Cluster }

func newMembership(t *testing.T, nodes int) *membership {
	t.Helper()
	c, err := harness.NewCluster(shortDir(t), nodes)
	must(t, err)
	return &membership{c}
}

// bootstrap starts the first size nodes as a new cluster, and waits until they are ready.
func (m *membership) bootstrap(t *testing.T, program string, size, shards int, more ...string) (nodes []*child) {
	t.Helper()
	for i := range size {
		nodes = append(nodes, startProgram(t, program, append(m.BootstrapArgs(i+1, size, more...), "--shards", fmt.Sprint(shards))...))
	}
	for _, c := range nodes {
		c.waitReady(t)
	}
	return nodes
}

// start bootstraps three nodes of this version.
func (m *membership) start(t *testing.T, shards int, more ...string) []*child {
	t.Helper()
	return m.bootstrap(t, os.Args[0], 3, shards, more...)
}

// roll restarts the bootstrap members one by one with this version, while a load makes progress.
func (m *membership) roll(t *testing.T, nodes []*child, l *load, more ...string) {
	t.Helper()
	for i, old := range nodes {
		l.wantProgress(t)
		old.wantStop(t)
		nodes[i] = startChild(t, m.BootstrapArgs(i+1, len(nodes), more...)...)
		nodes[i].waitReady(t)
	}
	l.wantProgress(t)
}

// startPlaced starts a cluster, and waits until each shard has three replicas, evenly spread.
func startPlaced(t *testing.T, nodes, shards int, more ...string) (*membership, []*child) {
	t.Helper()
	m := newMembership(t, nodes)
	all := m.bootstrap(t, os.Args[0], nodes, shards, append(more, "--replicas", "3")...)
	var ids []int
	for i := range nodes {
		ids = append(ids, i+1)
	}
	m.waitPlaced(t, 1, shards, ids...)
	return m, all
}

// startInProcess starts all nodes inside the test's process, and waits until they are ready.
func (m *membership) startInProcess(t *testing.T, more ...string) (nodes []*process) {
	t.Helper()
	more = append([]string{"--shards", "4", "--admin-listen", "127.0.0.1:0"}, more...)
	for i := range m.Dirs {
		nodes = append(nodes, start(t, m.BootstrapArgs(i+1, len(m.Dirs), more...)...))
	}
	for _, p := range nodes {
		p.waitReady(t)
	}
	return nodes
}

// startCluster starts three nodes, perhaps with more arguments, and waits until all are ready.
func startCluster(t *testing.T, args ...string) []*process {
	t.Helper()
	return newMembership(t, 3).startInProcess(t, args...)
}

// ask runs "sqsd members" at a node.
func (m *membership) ask(t *testing.T, id int, words ...string) (code int, stdout, stderr string) {
	t.Helper()
	return runMembers(t, m.Dirs[id-1], words...)
}

func runMembers(t *testing.T, dir string, words ...string) (code int, stdout, stderr string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
	defer cancel()
	out, err := newOutput(), newOutput()
	code = cli.Run(ctx, append(append([]string{"members"}, words...), "--data-dir", dir), out, err)
	return code, out.String(), err.String()
}

// want runs "sqsd members" against a node. The command must succeed and print part.
func (m *membership) want(t *testing.T, id int, words, part string) string {
	t.Helper()
	code, out, stderr := m.ask(t, id, strings.Fields(words)...)
	if code != exitOK || !regexp.MustCompile(part).MatchString(out) {
		t.Fatalf("sqsd members %s at node %d exits with %d, says %q, prints\n%s\nwant %s", words, id, code, stderr, out, part)
	}
	return out
}

// wantFailure runs "sqsd members" against a node. The command must fail with the given reasons.
func (m *membership) wantFailure(t *testing.T, id int, words string, parts ...string) {
	t.Helper()
	code, out, stderr := m.ask(t, id, strings.Fields(words)...)
	for _, part := range parts {
		if code != exitFailed || !strings.Contains(stderr, part) {
			t.Errorf("sqsd members %s at node %d exits with %d, says %q, prints\n%s\nwant %q", words, id, code, stderr, out, part)
		}
	}
}

// waitNodes waits until "sqsd members" prints the expected table, because nodes take a moment to connect.
func (m *membership) waitNodes(t *testing.T, asked int, want string) {
	t.Helper()
	table := regexp.MustCompile(want)
	eventually(t, func() bool {
		_, out, _ := m.ask(t, asked)
		return table.MatchString(out)
	})
}

// waitMembers waits until a node reports the given nodes as voters in all shards, and no other members.
func (m *membership) waitMembers(t *testing.T, asked int, shards int, want ...int) {
	t.Helper()
	var last string
	for deadline := time.Now().Add(waitLimit); time.Now().Before(deadline); <-time.After(harness.PollInterval) {
		var known struct {
			Nodes []struct{ ID, Voter, Learner int }
		}
		code, out, stderr := m.ask(t, asked, "--output", "json")
		if last = out + stderr; code != exitOK {
			continue
		}
		must(t, json.Unmarshal([]byte(out), &known))
		var voters []int
		for _, n := range known.Nodes {
			if n.Voter == shards {
				voters = append(voters, n.ID)
			} else if n.Voter+n.Learner > 0 {
				voters = append(voters, -n.ID)
			}
		}
		if slices.Equal(voters, want) {
			return
		}
	}
	t.Fatalf("the members are never %d, but %s", want, last)
}

// waitPlaced waits until each shard has three replicas, and the replica counts of the given nodes differ by at most one.
func (m *membership) waitPlaced(t *testing.T, asked, shards int, nodes ...int) {
	t.Helper()
	var printed string
	defer func() {
		if t.Failed() {
			t.Logf("at last node %d says %s", asked, printed)
		}
	}()
	eventually(t, func() bool {
		var now struct {
			Nodes []struct{ ID, Voter, Learner int }
		}
		code, out, stderr := m.ask(t, asked, "--output", "json")
		printed = out + stderr
		if code != exitOK {
			return false
		}
		must(t, json.Unmarshal([]byte(out), &now))
		has, all := map[int]int{}, 0
		for _, n := range now.Nodes {
			has[n.ID] = n.Voter
			all += n.Voter + n.Learner
		}
		if all != 3*shards {
			return false
		}
		for _, id := range nodes {
			if least := 3 * shards / len(nodes); has[id] != least && has[id] != least+1 {
				return false
			}
			all -= has[id]
		}
		return all == 0
	})
}

// waitControlGroup waits until a node reports a control group with a leader and five voters.
func (m *membership) waitControlGroup(t *testing.T, asked int) {
	t.Helper()
	eventually(t, func() bool {
		_, out, _ := m.ask(t, asked)
		return strings.Contains(out, "control group: voters 1, 2, 3, 4, 5; leader ")
	})
}

// waitRegistry waits until the cluster has written its node registry, which a shard split needs.
func waitRegistry(t *testing.T, dir string) {
	t.Helper()
	eventually(t, func() bool {
		_, printed := runShards(t, dir)
		number, _, _ := strings.Cut(printed, " ")
		code, _ := runShards(t, dir, number)
		return code == exitOK
	})
}
