package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsd/wire"
	"sqsd/wire/wiretest"
)

// oneWrong is a cluster of three nodes, the last of which is restarted with other settings.
type oneWrong struct {
	*membership
	nodes []*process
}

func startOneWrong(t *testing.T, right ...string) oneWrong {
	t.Helper()
	skipIfShort(t)
	m := newMembership(t, 3)
	return oneWrong{m, m.startInProcess(t, right...)}
}

func (c oneWrong) restart(t *testing.T, wrong ...string) *process {
	t.Helper()
	c.nodes[2].stop(t)
	c.nodes[2] = start(t, c.BootstrapArgs(3, 3, append(wrong, "--admin-listen", "127.0.0.1:0")...)...)
	c.nodes[2].waitLog(t, "this node's settings differ from the cluster's")
	return c.nodes[2]
}

func privateFile(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

func oneAttempt(o *sqs.Options) { o.RetryMaxAttempts = 1 }

func TestMisconfiguredNodeStillEnforcesClusterPolicies(t *testing.T) {
	c := startOneWrong(t, "--access", "enforce")
	good := c.nodes[0]
	good.users(t, "user add shop")
	good.users(t, "user policy shop operator")
	shop := good.makeKey(t, "key create shop")
	queue := createQueue(t, good.by(shop), "q")
	must(t, setPolicy(t, good.by(shop), queue, `{"Effect":"Deny","Principal":{"AWS":"arn:aws:iam::000000000000:user/shop"},
		"Action":"sqs:PurgeQueue","Resource":"arn:aws:sqs:us-east-1:000000000000:q"}`))
	odd := c.restart(t, "--open-access", "--region", "eu-west-1", "--account", "111111111111")
	c.nodes[1].stop(t)

	wantParts(t, odd.stdout.String(), "--region us-east-1 --profile")
	send(t, odd.by(shop), queue, "a")
	for _, p := range []*process{good, odd} {
		p.call(t, "Query", "SendMessage", wiretest.Calls["SendMessage"]).wantError(t, wire.AccessDenied)
		_, err := p.by(shop).PurgeQueue(t.Context(), &sqs.PurgeQueueInput{QueueUrl: queue})
		wantRefused(t, err, "AccessDenied")
	}
	if status, _ := odd.admin(t).get(t, "/archive"); status != http.StatusForbidden {
		t.Errorf("an anonymous backup got the status %d", status)
	}
	said, _ := good.tryUsers(t, "doctor")
	wantParts(t, said, "node 3: ", "--access is off, but the cluster uses enforce")
}

func TestCredentialsFileOnOneNodeAddsOnlyLocalUsers(t *testing.T) {
	file := teamFile(t)
	c := startOneWrong(t, "--credentials", file)
	queue := createQueue(t, c.nodes[0].member("admin"), "q")
	text, err := os.ReadFile(file)
	must(t, err)
	odd := c.restart(t, "--credentials", privateFile(t, strings.Replace(string(text), "policy = readonly\n", "policy = admin\n", 1)+
		"[local]\naws_access_key_id = local\naws_secret_access_key = local\n"))

	send(t, odd.member("producer"), queue, "a")
	odd.callAs(t, "readonly", "Query", "PurgeQueue", wiretest.Calls["PurgeQueue"]).wantError(t, wire.AccessDenied)
	wantQueues(t, odd.member("readonly"), "q")
	send(t, odd.member("local"), queue, "b")
	c.nodes[0].callAs(t, "local", "JSON", "PurgeQueue", wiretest.Calls["PurgeQueue"]).wantError(t, wire.UnrecognizedClient)
	odd.waitReady(t)
	said, _ := odd.tryUsers(t, "doctor")
	wantParts(t, said, "differs from the cluster in profile readonly", "profile local (access key ...ocal): only on node 3")
}

func TestConsoleShowsOnlyStatusBeforeTheSettingsAreConfirmed(t *testing.T) {
	c := startOneWrong(t, "--credentials", teamFile(t))
	createQueue(t, c.nodes[2].member("admin"), "q")
	for _, p := range c.nodes {
		p.stop(t)
	}
	g := start(t, c.BootstrapArgs(3, 3, "--credentials", teamFile(t))...).consoleClient(t)
	g.sees("login", formOf(t, "key=admin&secret=admin"), http.StatusOK, "quorum")
	g.sees("create", formOf(t, "name=new"), http.StatusServiceUnavailable, "has not confirmed")
	for _, page := range []string{"users", "topics", "subscription"} {
		g.sees(page, nil, http.StatusServiceUnavailable, "has not confirmed")
	}
}

func TestTwoRestartedNodesOfFiveRejectFileKeysUntilAThirdReturns(t *testing.T) {
	skipIfShort(t)
	m, file := newMembership(t, 5), teamFile(t)
	boot := func(id int) *process {
		return start(t, m.BootstrapArgs(id, 5, "--credentials", file)...)
	}
	nodes := []*process{boot(1), boot(2), boot(3), boot(4), boot(5)}
	queue := createQueue(t, nodes[0].member("admin"), "q")
	for _, p := range nodes {
		p.waitReady(t)
	}
	for _, p := range nodes {
		p.stop(t)
	}
	first, _ := boot(1), boot(2)
	const why = "cannot tell whether the access key is still valid"
	_, err := first.as("admin", "admin", "", oneAttempt).ListQueues(t.Context(), &sqs.ListQueuesInput{})
	wantParts(t, fmt.Sprint(err), why)
	g := first.consoleClient(t)
	g.sees("login", formOf(t, "key=admin&secret=admin"), http.StatusOK, "quorum")
	g.sees("users", nil, http.StatusServiceUnavailable, why)
	boot(3)
	send(t, first.member("admin"), queue, "a")
}

func TestTwoRestartedNodesOfFiveServeOnlyWhatPoliciesAllow(t *testing.T) {
	skipIfShort(t)
	nodes, boot := startFiveInLogMode(t)
	nodes[0].users(t, "user add shop")
	nodes[0].users(t, "user policy shop producer")
	key := nodes[0].makeKey(t, "key create shop")
	queue := createQueue(t, nodes[0].by(key), "q")
	holders := nodes[0].threeVoters(t)
	send(t, nodes[0].by(key), queue, "follows the membership changes")
	for _, p := range nodes {
		p.stop(t)
	}
	first, _ := boot(holders[0]), boot(holders[1])
	send(t, first.by(key), queue, "a")
	purge := &sqs.PurgeQueueInput{QueueUrl: queue}
	_, err := first.as(key.AccessKeyId, key.SecretAccessKey, "", oneAttempt).PurgeQueue(t.Context(), purge)
	wantParts(t, fmt.Sprint(err), "503", "cannot tell whether the cluster enforces policies")
}

// startFiveInLogMode starts five nodes with --access log and one shard of three replicas. boot starts one of them again.
func startFiveInLogMode(t *testing.T) (nodes []*process, boot func(id int) *process) {
	t.Helper()
	m := newMembership(t, 5)
	boot = func(id int) *process {
		return start(t, m.BootstrapArgs(id, 5, "--access", "log", "--shards", "1", "--replicas", "3", "--admin-listen", "127.0.0.1:0")...)
	}
	nodes = []*process{boot(1), boot(2), boot(3), boot(4), boot(5)}
	for _, p := range nodes {
		p.waitReady(t)
	}
	return nodes, boot
}

// threeVoters waits until the only shard has three voters, and returns them.
func (p *process) threeVoters(t *testing.T) (ids [3]int) {
	t.Helper()
	eventually(t, func() bool {
		s := p.shardList(t, "--list")
		if len(s) != 1 || len(s[0].Voters) != len(ids) {
			return false
		}
		for i, id := range s[0].Voters {
			ids[i] = int(id)
		}
		return true
	})
	return ids
}

func TestTwoRestartedNodesOfFivePostponeCopiesThatPoliciesDeny(t *testing.T) {
	skipIfShort(t)
	nodes, boot := startFiveInLogMode(t)
	nodes[0].users(t, "user add owner")
	nodes[0].users(t, "user policy owner admin")
	key, holders := nodes[0].makeKey(t, "key create owner"), nodes[0].threeVoters(t)
	topics := func(p *process) *sns.Client {
		return sns.New(p.topics("").Options(), func(o *sns.Options) { o.Credentials = staticKey(key.AccessKeyId, key.SecretAccessKey, "") })
	}
	queue, topic := createQueue(t, nodes[0].by(key), "q"), createTopic(t, topics(nodes[0]), "news")
	subscribe(t, topics(nodes[0]), topic, "q", rawDelivery)
	for _, p := range nodes {
		p.stop(t)
	}
	first, _ := boot(holders[0]), boot(holders[1])
	publish(t, topics(first), topic, "a")
	wantCounters(t, first.by(key), queue, 0, 0)
	boot(holders[2])
	eventually(t, func() bool { return visible(t, first.by(key), *queue) == "1" })
}

func TestTrustForwardedOnOneNodeCannotBypassSourceIPPolicy(t *testing.T) {
	c := startOneWrong(t, "--credentials", teamFile(t))
	admin := c.nodes[0].member("admin")
	must(t, setPolicy(t, admin, createQueue(t, admin, "q"), `{"Effect":"Allow","Principal":"*","Action":"sqs:SendMessage",
		"Condition":{"IpAddress":{"aws:SourceIp":"10.0.0.0/8"}}}`))
	r := c.restart(t, "--credentials", teamFile(t), "--trust-forwarded").request(t, "Query", "SendMessage", wiretest.Calls["SendMessage"])
	r.Header.Set("X-Forwarded-For", "10.0.0.7")
	exchange(r).wantError(t, wire.ServiceUnavailable)
}

func TestMismatchedQueueFileIsNotApplied(t *testing.T) {
	c := startOneWrong(t, "--queues", privateFile(t, "- name: right\n"))
	odd := c.restart(t, "--queues", privateFile(t, "- name: wrong\n"))
	odd.waitReady(t)
	wantQueues(t, odd.client(), "right")
}

func TestQueueFileNeedsMajorityToSubscribeExistingResources(t *testing.T) {
	c := startOneWrong(t)
	restart := func(id int, file string) *process {
		c.nodes[id-1].stop(t)
		c.nodes[id-1] = start(t, c.BootstrapArgs(id, 3, "--queues", privateFile(t, file))...)
		c.nodes[id-1].waitReady(t)
		return c.nodes[id-1]
	}
	old := createQueue(t, c.nodes[0].client(), "old")
	wantConnected := func(name string, want bool) {
		t.Helper()
		got, err := c.nodes[0].client().GetQueueAttributes(t.Context(), &sqs.GetQueueAttributesInput{
			QueueUrl: new(strings.TrimSuffix(*old, "old") + name), AttributeNames: []types.QueueAttributeName{"Policy"},
		})
		must(t, err)
		list := runCurrent(t, "queue", "export", "--endpoint", *c.nodes[0].client().Options().BaseEndpoint)
		if policy := got.Attributes["Policy"]; strings.Contains(policy, "news") != want || strings.Contains(list, "queue: "+name) != want {
			t.Errorf("queue %s: want a grant and a subscription: %t; got the policy %q and\n%s", name, want, policy, list)
		}
	}
	restart(3, "[{name: first}, {topic: news, subscriptions: [{queue: first}]}]")
	wantConnected("first", true)

	const file = "[{name: old}, {name: added}, {topic: news, subscriptions: [{queue: old}, {queue: added}]}, " +
		"{topic: fresh, subscriptions: [{queue: old}]}]"
	restart(3, file).waitLogs(t, "most nodes lack this queue file", 5) // a topic, two grants and two subscriptions
	wantConnected("added", false)
	wantConnected("old", false)
	if list := runCurrent(t, "topic", "list", "--endpoint", c.nodes[0].endpoint); strings.Contains(list, "fresh") {
		t.Errorf("a topic that cannot deliver was created:\n%s", list)
	}

	restart(2, file)
	c.nodes[2].waitLog(t, "the cluster's settings have changed")
	restart(3, file) // it is ready only when the whole file is applied
	wantConnected("old", true)
	wantConnected("added", true)
}

func TestEncryptionKeyOnOnlyOneNodeIsNotUsed(t *testing.T) {
	shared := newEncryptionKey()
	c := startOneWrong(t, "--encryption-keys", privateFile(t, shared))
	queue := createQueue(t, c.nodes[0].client(), "q")
	send(t, c.restart(t, "--encryption-keys", privateFile(t, shared+newEncryptionKey()+newEncryptionKey())).client(), queue, "a")
	wantFirstReceive(t, c.nodes[0], queue)
}

func TestNodeWithoutActiveEncryptionKeyRejectsSendsAndReceives(t *testing.T) {
	c := startOneWrong(t, "--encryption-keys", privateFile(t, newEncryptionKey()))
	queue := createQueue(t, c.nodes[0].client(), "q")
	send(t, c.nodes[0].client(), queue, "a")
	for _, flags := range [][]string{nil, {"--encryption-keys", privateFile(t, newEncryptionKey())}} {
		odd := c.restart(t, flags...)
		odd.call(t, "Query", "SendMessage", wiretest.Calls["SendMessage"]).wantError(t, wire.ServiceUnavailable)
		wantLacksKey(t, odd, queue)
	}
	wantFirstReceive(t, c.nodes[0], queue)
}

func TestNodeWithoutAnOldKeyUndoesItsReceive(t *testing.T) {
	old, later := newEncryptionKey(), newEncryptionKey()+newEncryptionKey()
	file := privateFile(t, old)
	c := startOneWrong(t, "--encryption-keys", file)
	queue := createQueue(t, c.nodes[0].client(), "q")
	send(t, c.nodes[0].client(), queue, "a")
	must(t, os.Rename(privateFile(t, old+later), file))
	for _, p := range c.nodes {
		p.waitLogs(t, "loaded encryption keys", 2)
		p.waitLog(t, "the cluster's settings have changed")
	}
	odd := c.restart(t, "--encryption-keys", privateFile(t, later))
	odd.waitReady(t)
	wantLacksKey(t, odd, queue)
	wantFirstReceive(t, c.nodes[0], queue)
}

// wantLacksKey checks that a node fails a receive, and is then unready.
func wantLacksKey(t *testing.T, p *process, queue *string) {
	t.Helper()
	const why = "lacks the cluster's encryption key"
	_, err := p.client(oneAttempt).ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: queue})
	if err == nil || !strings.Contains(err.Error(), why) {
		t.Errorf("the receive returned the error %v", err)
	}
	p.waitHealth(t, "/health/ready", func(_ int, body string) bool { return strings.Contains(body, why) })
}

// wantFirstReceive checks that a queue has only the message "a", and has counted no receive of it.
func wantFirstReceive(t *testing.T, p *process, queue *string) {
	t.Helper()
	got, err := p.client().ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{
		QueueUrl: queue, MaxNumberOfMessages: 10, MessageSystemAttributeNames: []types.MessageSystemAttributeName{"All"},
	})
	must(t, err)
	if bodies(got.Messages) != "a" || got.Messages[0].Attributes["ApproximateReceiveCount"] != "1" {
		t.Errorf("received %+v", got.Messages)
	}
}
