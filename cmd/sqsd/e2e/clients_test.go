package e2e

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/go-json-experiment/json"

	"sqsd/cmd/sqsd/internal/server/clients"
)

// addPrefixOwner adds a user who may do everything with the queues and topics whose names start with its own.
func (p *process) addPrefixOwner(t *testing.T, name string) pair {
	t.Helper()
	file := filepath.Join(t.TempDir(), name+".json")
	must(t, os.WriteFile(file, fmt.Appendf(nil, `{"Version": "2012-10-17", "Statement": {"Effect": "Allow", "Action": ["sqs:*", "sns:*"],
		"Resource": ["arn:aws:sqs:*:*:%[1]s-*", "arn:aws:sns:*:*:%[1]s-*"]}}`, name), 0o600))
	return p.addUser(t, name, file)
}

func wantNoParts(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if strings.Contains(text, part) {
			t.Errorf("%q must not be in\n%s", part, text)
		}
	}
}

func TestTeamsSeeTheClientsOfTheirOwnQueues(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 3)
	nodes := m.startInProcess(t, "--access", "enforce")
	shop, mail := nodes[0].addPrefixOwner(t, "shop"), nodes[0].addPrefixOwner(t, "mail")
	partner, worker := nodes[0].addUser(t, "partner", "producer"), nodes[0].addUser(t, "worker", "consumer")
	run := func(t *testing.T, k pair, wantCode int, words string) string {
		t.Helper()
		useKey(t, k)
		return nodes[0].runClient(t, wantCode, strings.Fields(words)...)
	}
	orders, idle := createQueue(t, nodes[0].by(shop), "shop-orders"), createQueue(t, nodes[0].by(shop), "shop-idle")
	send(t, nodes[1].by(mail), createQueue(t, nodes[1].by(mail), "mail-out"), "a")
	for _, p := range nodes {
		send(t, p.by(partner), orders, "a")
	}

	t.Run("producers at all nodes", func(t *testing.T) {
		var report clients.Report
		must(t, json.Unmarshal([]byte(run(t, shop, exitOK, "queue clients shop-orders -o json")), &report))
		if c := report.Clients[0]; c.User != "partner" || c.Address != "127.0.0.1" || c.Requests != 3 || !c.Producer || c.Rate == 0 {
			t.Errorf("got %+v", report)
		}
		wantParts(t, run(t, shop, exitOK, "queue clients shop-orders"), "partner 127.0.0.1 aws-sdk-go-v2/", "Nobody has polled this queue")
	})
	t.Run("waiting polls", func(t *testing.T) {
		go nodes[2].by(worker).ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: idle, WaitTimeSeconds: 20})
		says := func(part string) bool { return strings.Contains(run(t, shop, exitOK, "queue clients shop-idle"), part) }
		eventually(t, func() bool { return says("This queue has 1 waiting poll.") })
		send(t, nodes[0].by(shop), idle, "a")
		eventually(t, func() bool { return says("The last poll was") })
	})
	t.Run("publishers", func(t *testing.T) {
		c := sns.New(sns.Options{
			BaseEndpoint: &nodes[1].endpoint, Region: "us-east-1", Credentials: staticKey(shop.AccessKeyId, shop.SecretAccessKey, ""),
			AppID: "checkout", RetryMaxAttempts: 10,
		})
		publish(t, c, createTopic(t, c, "shop-events"), "a")
		wantParts(t, run(t, shop, exitOK, "topic clients shop-events"), "(checkout) producer", "ago: Publish")
		wantParts(t, run(t, mail, exitFailed, "topic clients shop-events"), "sns:ListTagsForResource")
	})
	t.Run("rejected creations", func(t *testing.T) {
		for i := range 20 {
			_, err := nodes[i%3].by(worker).CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: new(fmt.Sprint("shop-tmp-", i))})
			wantRefused(t, err, "AccessDenied")
		}
		// The nodes report ages at different instants, so the last request of any of them may seem the latest: 17, 18 or 19.
		wantParts(t, run(t, shop, exitOK, "queue clients shop-tmp-*"), "worker", " 20 0 20 ", "CreateQueue shop-tmp-1", "ago: AccessDenied")
	})
	t.Run("other teams", func(t *testing.T) {
		for _, k := range []pair{mail, partner, worker} {
			wantParts(t, run(t, k, exitFailed, "queue clients shop-orders"), "not authorized to perform: sqs:ListQueueTags")
		}
		all := run(t, mail, exitOK, "queue clients *")
		wantParts(t, all, "SendMessage mail-out")
		wantNoParts(t, all, "shop", "partner", "worker")
	})
	t.Run("console", func(t *testing.T) {
		console := nodes[1].consoleClient(t)
		console.sees("login", url.Values{"key": {mail.AccessKeyId}, "secret": {mail.SecretAccessKey}}, http.StatusOK, "Log out")
		console.sees("queue?name=mail-out", nil, http.StatusOK, "aws-sdk-go-v2/")
		console.sees("clients?queue=shop-orders", nil, http.StatusForbidden, "sqs:ListQueueTags")
		wantNoParts(t, console.sees("clients?prefix=shop-", nil, http.StatusOK, "No recent clients"), "partner")
	})
	t.Run("a queue policy's denial", func(t *testing.T) {
		must(t, setPolicy(t, nodes[0].by(shop), orders, `{"Effect":"Deny","Principal":"*","Action":"sqs:ListQueueTags"}`))
		run(t, shop, exitFailed, "queue clients shop-orders")
		wantNoParts(t, run(t, shop, exitOK, "queue clients shop-*"), "partner")
	})
	t.Run("metrics", func(t *testing.T) {
		_, metrics := nodes[2].admin(t).get(t, "/metrics/queues")
		wantParts(t, metrics, `sqsd_user_requests_total{result="ok",user="partner"} 1`)
		_, metrics = nodes[2].get(t, "/metrics")
		wantNoParts(t, metrics, "partner")
	})
	t.Run("audit log", func(t *testing.T) {
		run(t, shop, exitOK, "queue set shop-idle --tag sqsd:max-bytes=1000000")
		nodes[0].waitLog(t, `action=TagQueue queue=shop-idle changes="[sqsd:max-bytes=1000000]" user=shop`)
		nodes[0].waitLog(t, "user=worker callers=")
	})
	t.Run("the operator, with a node down", func(t *testing.T) {
		nodes[2].stop(t)
		nodes[0].wantOutput(t, "queue clients *", exitFailed, "partner", "mail", "the clients of node 3 are missing")
	})
}

// sendAs sends a message to the queue "q" with the given headers.
func (p *process) sendAs(t *testing.T, header map[string]string) {
	t.Helper()
	req := p.request(t, "JSON", "SendMessage", `{"QueueUrl":"q","MessageBody":"a"}`)
	for name, value := range header {
		req.Header.Set(name, value)
	}
	resp, err := p.http.Do(req)
	must(t, err)
	if said := body(t, resp); resp.StatusCode != http.StatusOK {
		t.Fatal(said)
	}
}

func TestClientAddressIsForwardedOnlyIfTrusted(t *testing.T) {
	for trust, want := range map[string]string{"true": "203.0.113.9", "false": "127.0.0.1"} {
		p := start(t, "--data-dir", t.TempDir(), "--shards", "1", "--auto-create-queues", "--trust-forwarded="+trust)
		p.sendAs(t, map[string]string{"X-Forwarded-For": "203.0.113.9", "User-Agent": "curl/8"})
		wantParts(t, p.runClient(t, exitOK, "queue", "clients", "q"), "(anonymous) "+want+" curl/8 producer")
	}
}

func TestUserAgentStaysText(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir(), "--shards", "1", "--auto-create-queues")
	p.sendAs(t, map[string]string{"User-Agent": "<script>\u009b2J\t\u202e\xff" + strings.Repeat("x", 5000)})
	for _, format := range []string{"text", "json"} {
		printed := p.runClient(t, exitOK, "queue", "clients", "q", "-o", format)
		wantParts(t, printed, `<script>\u009b2J\t\u202e`)
		wantNoParts(t, printed, strings.Repeat("x", 64))
	}
	wantNoParts(t, p.consoleClient(t).sees("queue?name=q", nil, http.StatusOK, "&lt;script&gt;"), "<script>")
}

func TestClientsOfAMisspelledQueueAreAnError(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir(), "--shards", "1")
	for range 2 {
		wantParts(t, p.runClient(t, exitFailed, "queue", "clients", "typo"), "does not exist")
	}
}

func TestTestModeListsClientsUntilAReset(t *testing.T) {
	p := start(t, "--test")
	send(t, p.client(), createQueue(t, p.client(), "q"), "a")
	if printed := p.runClient(t, exitOK, "queue", "clients", "q"); !regexp.MustCompile(`producer .* SendMessage`).MatchString(printed) {
		t.Errorf("the producer is missing from\n%s", printed)
	}
	resp, err := p.http.Post(p.endpoint+"/_sqsd/reset", "", nil)
	must(t, err)
	body(t, resp)
	wantParts(t, p.runClient(t, exitOK, "queue", "clients", "*"), "No recent clients.")
}

func TestClientsAreListedDuringAnUpgrade(t *testing.T) {
	r := previousRelease(t)
	m := newMembership(t, 3)
	nodes := m.bootstrap(t, r.program, 3, 1)
	nodes[0].wantStop(t)
	nodes[0] = startChild(t, m.BootstrapArgs(1, 3)...)
	nodes[0].waitReady(t)
	send(t, nodes[0].client(), createQueue(t, nodes[0].client(), "jobs"), "a")
	wantParts(t, nodes[0].runClient(t, exitOK, "queue", "clients", "jobs"), "producer")
}
