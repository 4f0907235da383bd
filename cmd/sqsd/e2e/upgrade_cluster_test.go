package e2e

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// TestClusterIsUpgradedNodeByNodeUnderLoad puts its clients behind a load balancer, as recommended, so they must see no errors.
func TestClusterIsUpgradedNodeByNodeUnderLoad(t *testing.T) {
	authority := newCA(t)
	r := previousRelease(t)
	for name, more := range map[string][]string{
		"with certificates":    {"--peer-certs", filepath.Join(authority, "node")},
		"without certificates": nil,
	} {
		t.Run(name, func(t *testing.T) {
			m := newMembership(t, 3)
			nodes := m.bootstrap(t, r.program, 3, 2, more...)
			b := startBalancer(t, nodes)
			l := startLoad(t, []*balancer{b})
			l.addTopic(t, &b.process, 2)
			m.roll(t, nodes, l, more...)
			nodes[0].waitUpgraded(t)
			l.wantProgress(t)
			l.finish(t)
			if len(l.failed) > 0 {
				t.Errorf("%d calls failed, the first: %v", len(l.failed), l.failed[0])
			}
		})
	}
}

// The clients have a user's key, and that of a profile without a policy, whose rights depend on the release. A denied request fails the
// test like any other.
func TestProtectedClusterIsUpgradedNodeByNodeUnderLoad(t *testing.T) {
	const shards = 2
	r := previousRelease(t)
	flags := []string{
		"--credentials", privateFile(t, "[any]\naws_access_key_id = any\naws_secret_access_key = any\n"),
		"--encryption-keys", privateFile(t, newEncryptionKey()+newEncryptionKey()), "--peer-certs", filepath.Join(newCA(t), "node"),
	}
	m := newMembership(t, 3)
	nodes := m.bootstrap(t, r.program, 3, shards, flags...)
	shop := nodes[0].addUser(t, "shop", "operator")
	b := startBalancer(t, nodes)
	user := b.as(shop.AccessKeyId, shop.SecretAccessKey, "", oneAttempt)
	profile := b.as("any", "any", "", oneAttempt)

	kept := createQueue(t, user, "kept")
	secret := rand.Text()
	send(t, user, kept, secret)
	l := startLoadOn(t, []*sqs.Client{user, profile}, "load", 4, 4*waitLimit, nil)
	must(t, setPolicy(t, user, l.url, `{"Effect":"Allow","Principal":{"Service":"sns.amazonaws.com"},"Action":"sqs:SendMessage"}`))
	l.addTopic(t, &b.process, shards)

	m.roll(t, nodes, l, flags...)
	nodes[0].waitUpgraded(t)
	l.wantProgress(t)
	l.finish(t)
	l.wantNoFailure(t, "during the upgrade")

	if got := bodies(receive(t, profile, kept, 1)); got != secret {
		t.Errorf("received %q, want the message that the release has encrypted", got)
	}
	for _, c := range nodes {
		_, err := c.as("stranger", "any", "").ListQueues(t.Context(), nil)
		wantRefused(t, err, "InvalidClientTokenId")
		c.wantStop(t)
		if found := finds(t, c.dir, secret, " of worker ", " by worker "); len(found) > 0 {
			t.Errorf("found the plaintext %q", found)
		}
	}
}

// The cluster is upgraded under load, grows, and rebalances its replicas.
func TestUpgradedClusterGrowsAndLosesNothing(t *testing.T) {
	const shards = 5
	r := previousRelease(t)
	m := newMembership(t, 5)
	nodes := m.bootstrap(t, r.program, 3, shards)
	url := createQueue(t, nodes[0].client(), "old")
	for i := range 100 {
		send(t, nodes[i%3].client(), url, fmt.Sprint(i))
	}
	l := startLoad(t, []*balancer{startBalancer(t, nodes)})
	m.roll(t, nodes, l, "--replicas", "3")
	for id := 4; id <= 5; id++ {
		nodes = append(nodes, startChild(t, m.JoinArgs(id, 1, "--replicas", "3")...))
	}
	m.waitPlaced(t, 5, shards, 1, 2, 3, 4, 5)
	m.waitControlGroup(t, 5)
	l.wantProgress(t)
	l.finish(t)
	l.wantNoFailure(t, "at the end")
	wantCounters(t, nodes[4].client(), url, 100, 0)
}

func TestUpgradeKeepsTheControlGroup(t *testing.T) {
	const shards = 2
	r := previousRelease(t)
	m := newMembership(t, 5)
	nodes := m.bootstrap(t, r.program, 5, shards, "--replicas", "3")
	m.waitPlaced(t, 1, shards, 1, 2, 3, 4, 5)
	m.waitControlGroup(t, 1)
	b := startBalancer(t, nodes)
	l := startLoad(t, []*balancer{b})
	l.addTopic(t, &b.process, shards)
	m.roll(t, nodes, l, "--replicas", "3")
	l.finish(t)
	l.wantNoFailure(t, "during the upgrade")
	for i := range nodes {
		m.waitControlGroup(t, i+1)
	}
	nodes[0].wantOutput(t, "shards 3", exitOK, "3 shards") // the control group must commit this
}

// TestCommandsOfBothVersionsWorkDuringAnUpgrade runs each version's commands against nodes of both versions.
func TestCommandsOfBothVersionsWorkDuringAnUpgrade(t *testing.T) {
	r := previousRelease(t)
	m := newMembership(t, 3)
	nodes := m.bootstrap(t, r.program, 3, 2)
	nodes[0].wantStop(t)
	nodes[0] = startChild(t, m.BootstrapArgs(1, 3)...)
	for _, c := range nodes {
		c.waitReady(t)
	}
	send(t, nodes[0].client(), createQueue(t, nodes[0].client(), "jobs"), "x")
	t.Run("new commands at an old node", func(t *testing.T) { operate(t, nodes[1], runCurrent) })
	t.Run("new commands at a new node", func(t *testing.T) { operate(t, nodes[0], runCurrent) })
	t.Run("old commands at an old node", func(t *testing.T) { operate(t, nodes[1], r.do) })
	t.Run("old commands at a new node", func(t *testing.T) {
		operate(t, nodes[0], r.do, "members drain", "members undrain", "queue peek", "trace") // they send parameters that were removed
	})
	t.Run("backups keep deduplication IDs", func(t *testing.T) { wantWholeBackups(t, nodes) })
}

// wantWholeBackups checks that a backup through any node has the deduplication ID of a deleted message.
func wantWholeBackups(t *testing.T, nodes []*child) {
	const id = "order-4711"
	c := nodes[0].client()
	fifo := map[string]string{"FifoQueue": "true"}
	queue, err := c.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: new("q.fifo"), Attributes: fifo})
	must(t, err)
	_, err = c.SendMessage(t.Context(), &sqs.SendMessageInput{
		QueueUrl: queue.QueueUrl, MessageBody: new("x"), MessageGroupId: new("g"), MessageDeduplicationId: new(id),
	})
	must(t, err)
	handle := receive(t, c, queue.QueueUrl, 1)[0].ReceiptHandle
	_, err = c.DeleteMessage(t.Context(), &sqs.DeleteMessageInput{QueueUrl: queue.QueueUrl, ReceiptHandle: handle})
	must(t, err)

	for i, n := range nodes {
		file := filepath.Join(t.TempDir(), "backup")
		runCurrent(t, "backup", file, "--data-dir", n.dir)
		backup, err := os.ReadFile(file)
		must(t, err)
		if !strings.Contains(string(backup), id) {
			t.Errorf("the backup through node %d lacks the deduplication ID:\n%s", i+1, backup)
		}
	}
}

// operate runs typical admin commands against one of three nodes.
func operate(t *testing.T, c *child, do commandRunner, except ...string) {
	t.Setenv("AWS_ENDPOINT_URL_SQS", c.endpoint)
	file := filepath.Join(t.TempDir(), "backup")
	for _, command := range []struct{ words, says string }{
		{"health", "ready"}, {"status --wait 30s", "queues 1, "}, {"members", "\n3 "}, {"members drain 3", "node 3 is drained"},
		{"members undrain 3", "node 3 .*lead.* again"}, {"queue list", "jobs"}, {"queue show jobs", "VisibilityTimeout"},
		{"queue peek jobs", "visible"}, {"user add shop", ""}, {"user list", "shop"}, {"user remove shop", ""}, {"key list", ""},
		{"backup " + file, "1 queue"}, {"import --force " + file, "1 queue"}, {"trace --for 1ms", ""},
	} {
		if slices.ContainsFunc(except, func(name string) bool { return strings.HasPrefix(command.words, name) }) {
			continue
		}
		said := do(t, append(strings.Fields(command.words), "--data-dir", c.dir)...)
		if !regexp.MustCompile(command.says).MatchString(said) {
			t.Errorf("sqsd %s does not say %q: %s", command.words, command.says, said)
		}
	}
}
