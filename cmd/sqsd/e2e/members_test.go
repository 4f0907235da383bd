package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/cmd/sqsd/internal/cli"
)

// shortDir is a new directory whose path leaves room for a socket's name.
func shortDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "sqsd")
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	return dir
}

// membership is a cluster under an operator's hands.
type membership struct {
	addresses []string // of peers' connections, by place in the cluster, from 1
	endpoints []string
	dirs      []string
}

func newMembership(t *testing.T, nodes int) *membership {
	t.Helper()
	free := freeAddresses(t, 2*nodes)
	m := &membership{addresses: free[:nodes], endpoints: free[nodes:]}
	for range nodes {
		m.dirs = append(m.dirs, shortDir(t))
	}
	return m
}

// founder are the arguments of one of the first so many nodes, which start a cluster.
func (m *membership) founder(id, founders int, more ...string) []string {
	var list []string
	for i, a := range m.addresses[:founders] {
		list = append(list, fmt.Sprintf("%d=%s", i+1, a))
	}
	return append(m.place(id), append([]string{"--id", fmt.Sprint(id), "--peers", strings.Join(list, ",")}, more...)...)
}

// joining are the arguments of a node that joins the cluster of another one.
func (m *membership) joining(at, other int, more ...string) []string {
	return append(m.place(at), append([]string{"--join", m.addresses[other-1], "--peer-address", m.addresses[at-1]}, more...)...)
}

func (m *membership) place(at int) []string {
	return []string{"--data-dir", m.dirs[at-1], "--listen", m.endpoints[at-1]}
}

// start starts nodes 1 to 3 as a new cluster, and waits until they are ready.
func (m *membership) start(t *testing.T, shards int, more ...string) []*child {
	t.Helper()
	nodes := make([]*child, 3)
	for i := range nodes {
		nodes[i] = startChild(t, m.founder(i+1, 3, append(more, "--shards", fmt.Sprint(shards))...)...)
	}
	for _, c := range nodes {
		c.waitReady(t)
	}
	return nodes
}

// ask runs "sqsd members" at a node.
func (m *membership) ask(t *testing.T, id int, words ...string) (code int, stdout, stderr string) {
	t.Helper()
	return askMembers(t, m.dirs[id-1], words...)
}

func askMembers(t *testing.T, dir string, words ...string) (code int, stdout, stderr string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
	defer cancel()
	out, err := newOutput(), newOutput()
	code = cli.Run(ctx, append(append([]string{"members"}, words...), "--data-dir", dir), out, err)
	return code, out.String(), err.String()
}

// want runs "sqsd members" at a node, which must succeed and print something.
func (m *membership) want(t *testing.T, id int, words, part string) string {
	t.Helper()
	code, out, stderr := m.ask(t, id, strings.Fields(words)...)
	if code != exitOK || !regexp.MustCompile(part).MatchString(out) {
		t.Fatalf("sqsd members %s at node %d exits with %d, says %q, prints\n%s\nwant %s", words, id, code, stderr, out, part)
	}
	return out
}

// waitNodes waits until the table of nodes that "sqsd members" prints is as wanted: connections take a moment.
func (m *membership) waitNodes(t *testing.T, asked int, want string) {
	t.Helper()
	table := regexp.MustCompile(want)
	eventually(t, func() bool {
		_, out, _ := m.ask(t, asked)
		return table.MatchString(out)
	})
}

// waitMembers waits until a node knows that some nodes vote in all shards, and others are no members.
func (m *membership) waitMembers(t *testing.T, asked int, shards int, want ...int) {
	t.Helper()
	var last string
	for deadline := time.Now().Add(waitLimit); time.Now().Before(deadline); <-time.After(pollPause) {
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

// refuse runs "sqsd members" at a node, which must fail and say why.
func (m *membership) refuse(t *testing.T, id int, words string, parts ...string) {
	t.Helper()
	code, out, stderr := m.ask(t, id, strings.Fields(words)...)
	for _, part := range parts {
		if code != exitFailed || !strings.Contains(stderr, part) {
			t.Errorf("sqsd members %s at node %d exits with %d, says %q, prints\n%s\nwant %q", words, id, code, stderr, out, part)
		}
	}
}

// The commands are those of docs/operations.md. No node is started twice.
func TestAClusterUnderLoadGetsANodeAndLosesOne(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 4)
	nodes := m.start(t, 2)
	l := startLoad(t, nodes[:2])
	l.wantProgress(t)
	nodes = append(nodes, startChild(t, m.joining(4, 2)...))
	m.waitMembers(t, 4, 2, 1, 2, 3, 4)
	m.want(t, 4, "drain 2", `node 2 is drained\n$`)
	m.waitNodes(t, 1, `\n2 .+ 0 +-\n`)
	m.want(t, 1, "undrain 2", `^node 2 can lead shards again\n$`)
	nodes[2].end(t, os.Kill)
	l.wantProgress(t)
	for range 2 { // repeating changes nothing
		m.want(t, 1, "remove 3 --yes", `shard 1: node 3 (is|was) removed\n$`)
	}
	m.waitMembers(t, 1, 2, 1, 2, 4)
	m.waitNodes(t, 1, `\nNODE .+\n1 .+ -\n2 .+ -\n4 .+ -\n$`)
	l.wantProgress(t)
	l.finish(t)
	nodes[3].waitReady(t)
	nodes[3].wantStop(t)
	startChild(t, append(m.place(4), "--peer-address", m.addresses[3])...).waitReady(t) // it knows the others
	nodes[0].end(t, os.Kill)
	m.refuse(t, 2, "remove 2 --yes --timeout 1s", "shard 0: ", "not complete within 1s", "safe to retry")
}

func TestANodeThatMovesIsFoundAgain(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 4)
	nodes := m.start(t, 1)
	nodes[2].wantStop(t)
	moved := startChild(t, m.founder(3, 3, "--peer-address", m.addresses[3])...)
	moved.waitReady(t)
	m.waitNodes(t, 1, `\n3 +`+m.addresses[3]+` .+ -\n`)
	nodes[0].end(t, os.Kill)
	url := createQueue(t, moved.client(), "q") // the other two need each other
	send(t, nodes[1].client(), url, "x")
}

func TestARemovedNodeSaysSoAndPassesOnCalls(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 3)
	nodes := m.start(t, 2)
	m.refuse(t, 1, "remove 9", "there is no node 9 in this cluster")
	if _, asked, _ := m.ask(t, 1, "remove", "3"); !strings.Contains(asked, "lose quorum if 1 of them fail") {
		t.Errorf("before the removal it says %q", asked)
	}
	m.waitMembers(t, 3, 2, 1, 2, 3) // nobody has confirmed it
	m.want(t, 3, "remove 3 --yes", `shard 1: node 3 is removed\n$`)
	nodes[2].waitLog(t, "this node has been removed from the cluster: stop it")
	if status, body := nodes[2].get(t, "/health/ready"); status != http.StatusServiceUnavailable {
		t.Errorf("/health/ready of the removed node answers %d %s", status, body)
	}
	m.want(t, 3, "", "this node .3. was removed from 2 shards")
	m.want(t, 1, "", "node 3 was removed but is still running: stop it")
	nodes[0].waitReady(t)
	createQueue(t, nodes[1].client(), "q")
	got, err := nodes[2].client(func(o *sqs.Options) { o.RetryMaxAttempts = 1 }).ListQueues(t.Context(), &sqs.ListQueuesInput{})
	if err != nil || len(got.QueueUrls) != 1 {
		t.Errorf("the removed node lists %v, %v; want the queue that the others have", got, err)
	}
}

func TestANodeThatDoesNotFitIsRefused(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 3)
	start(t, m.founder(1, 1, "--shards", "1")...).waitReady(t)
	for _, c := range []struct {
		name, says string
		args       []string
	}{
		{"other shards", "the cluster has --shards 1, not 2", m.joining(2, 1, "--shards", "2")},
		{"another account", "the cluster has --account 000000000000, not 111111111111", m.joining(2, 1, "--account", "111111111111")},
		{"nobody to join", "pass one with --join", append(m.place(2), "--peer-address", m.addresses[1])},
	} {
		t.Run(c.name, func(t *testing.T) {
			if code, stderr := try(t, c.args...); code != exitUsage || !strings.Contains(stderr, c.says) {
				t.Errorf("exit code %d: %s", code, stderr)
			}
		})
	}
	t.Run("at the address of another node", func(t *testing.T) {
		p := start(t, m.joining(2, 1)...)
		p.waitReady(t)
		args := append(m.place(3), "--join", m.addresses[0], "--peer-address", m.addresses[1], "--peer-listen", m.addresses[2])
		third := launch(t, args...)
		third.waitLog(t, "node 2 is already at "+m.addresses[1])
		third.end(t, syscall.SIGTERM)
	})
	t.Run("started as if the cluster were new", func(t *testing.T) {
		start(t, m.founder(3, 3, "--shards", "1")...).waitLog(t, "start this node on an empty data directory with --join")
	})
}

func TestANodeAloneHasNoMembers(t *testing.T) {
	dir := shortDir(t)
	start(t, "--data-dir", dir, "--shards", "2")
	if code, out, stderr := askMembers(t, dir); code != exitOK || !strings.Contains(out, "node 1 is a single-node server with 2 shards") {
		t.Errorf("sqsd members exits with %d: %s%s", code, out, stderr)
	}
	for id, says := range map[string]string{"1": "not part of a cluster", "2": "not part of a cluster", "0": "from 1 to 65535"} {
		if code, _, stderr := askMembers(t, dir, "remove", id); code != exitFailed || !strings.Contains(stderr, says) {
			t.Errorf("sqsd members remove %s exits with %d: %s", id, code, stderr)
		}
	}
}

func TestAPathTooLongForASocketIsNoReasonNotToServe(t *testing.T) {
	dir := filepath.Join(shortDir(t), strings.Repeat("long", 30))
	p := start(t, "--data-dir", dir, "--shards", "1")
	p.waitLog(t, "sqsd members will not work with this server")
	createQueue(t, p.client(), "q")
}
