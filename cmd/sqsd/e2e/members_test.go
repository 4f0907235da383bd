package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// The commands come from docs/operate/cluster.md. No node is restarted.
func TestClusterAddsAndRemovesANodeUnderLoad(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 4)
	nodes := m.start(t, 2)
	l := startLoad(t, nodes[:2])
	l.wantProgress(t)
	nodes = append(nodes, startChild(t, m.JoinArgs(4, 2)...))
	m.waitMembers(t, 4, 2, 1, 2, 3, 4)
	m.want(t, 4, "drain 2", `node 2 is drained\n$`)
	m.waitNodes(t, 1, `\n2 .+ 0 +-\n`)
	m.want(t, 1, "undrain 2", `node 2 can lead shards again\n$`)
	nodes[2].end(t, os.Kill)
	l.wantProgress(t)
	for range 2 { // the command is idempotent
		m.want(t, 1, "remove 3 --yes", `shard 1: node 3 (is|was) removed\n$`)
	}
	m.waitMembers(t, 1, 2, 1, 2, 4)
	m.waitNodes(t, 1, `\nNODE .+\n1 .+ -\n2 .+ -\n4 .+ -\n$`)
	l.wantProgress(t)
	l.finish(t)
	nodes[3].waitReady(t)
	nodes[3].wantStop(t)
	startChild(t, m.Args(4, "--peer-address", m.Peers[3])...).waitReady(t) // it remembers its peers
	nodes[0].end(t, os.Kill)
	m.wantFailure(t, 2, "remove 2 --yes --timeout 1s", "shard 0: ", "not complete within 1s", "safe to retry")
}

func TestNodeIsFoundAfterAnAddressChange(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 4)
	nodes := m.start(t, 1)
	nodes[2].wantStop(t)
	moved := startChild(t, m.BootstrapArgs(3, 3, "--peer-address", m.Peers[3])...)
	moved.waitReady(t)
	m.waitNodes(t, 1, `\n3 +`+m.Peers[3]+` .+ -\n`)
	nodes[0].end(t, os.Kill)
	url := createQueue(t, moved.client(), "q") // the quorum needs both remaining nodes
	send(t, nodes[1].client(), url, "x")
}

func TestRemovedNodeReportsItsRemovalAndForwardsRequests(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 3)
	nodes := m.start(t, 2)
	for _, change := range []string{"remove", "drain", "undrain"} {
		m.wantFailure(t, 1, change+" 9", "there is no node 9 in this cluster")
	}
	if _, asked, _ := m.ask(t, 1, "remove", "3"); !strings.Contains(asked, "lose quorum if 1 of them fail") {
		t.Errorf("before the removal it says %q", asked)
	}
	m.waitMembers(t, 3, 2, 1, 2, 3) // the removal was not confirmed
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

func TestIncompatibleNodeIsRejected(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 3)
	start(t, m.BootstrapArgs(1, 1, "--shards", "1")...).waitReady(t)
	for _, c := range []struct {
		name, says string
		args       []string
	}{
		{"other shards", "the cluster has --shards 1, not 2", m.JoinArgs(2, 1, "--shards", "2")},
		{"another account", "the cluster has --account 000000000000, not 111111111111", m.JoinArgs(2, 1, "--account", "111111111111")},
		{"nobody to join", "pass one with --join", m.Args(2, "--peer-address", m.Peers[1])},
	} {
		t.Run(c.name, func(t *testing.T) {
			if code, stderr := try(t, c.args...); code != exitUsage || !strings.Contains(stderr, c.says) {
				t.Errorf("exit code %d: %s", code, stderr)
			}
		})
	}
	t.Run("at the address of another node", func(t *testing.T) {
		p := start(t, m.JoinArgs(2, 1)...)
		p.waitReady(t)
		args := m.Args(3, "--join", m.Peers[0], "--peer-address", m.Peers[1], "--peer-listen", m.Peers[2])
		third := launch(t, args...)
		third.waitLog(t, "node 2 is already at "+m.Peers[1])
		third.end(t, syscall.SIGTERM)
	})
}

func TestBootstrapMemberJoinsExistingCluster(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 2)
	start(t, m.BootstrapArgs(1, 1, "--shards", "1")...).waitReady(t)
	startChild(t, m.BootstrapArgs(2, 2, "--shards", "1")...)
	m.waitMembers(t, 1, 1, 1, 2)
}

func TestSingleNodeServerHasNoMembers(t *testing.T) {
	dir := shortDir(t)
	start(t, "--data-dir", dir, "--shards", "2")
	if code, out, stderr := runMembers(t, dir); code != exitOK || !strings.Contains(out, "node 1 is a single-node server with 2 shards") {
		t.Errorf("sqsd members exits with %d: %s%s", code, out, stderr)
	}
	for id, says := range map[string]string{"1": "not part of a cluster", "2": "not part of a cluster", "0": "from 1 to 65535"} {
		if code, _, stderr := runMembers(t, dir, "remove", id); code != exitFailed || !strings.Contains(stderr, says) {
			t.Errorf("sqsd members remove %s exits with %d: %s", id, code, stderr)
		}
	}
}

func TestCommandsWorkWithALongDataDirectory(t *testing.T) {
	dir := filepath.Join(shortDir(t), strings.Repeat("long", 30))
	p := start(t, "--data-dir", dir, "--shards", "1")
	p.waitReady(t)
	withoutAWSSettings(t)
	for _, words := range []string{"queue create q", "user add shop", "user export -", "backup -"} {
		p.users(t, words)
	}
	p.stop(t)
	p.wantOutput(t, "user list", exitFailed, "no node is running", filepath.Join(dir, "admin.sock"), "no such file")
}

func TestServerStartsWithoutItsSocket(t *testing.T) {
	dir := shortDir(t)
	must(t, os.MkdirAll(filepath.Join(dir, "admin.sock", "obstacle"), 0o700))
	p := start(t, "--data-dir", dir, "--shards", "1")
	p.waitLog(t, "sqsd members will not work with this server")
	p.wantOutput(t, "user list", exitFailed, "could not create its admin socket")
	createQueue(t, p.client(), "q")
}
