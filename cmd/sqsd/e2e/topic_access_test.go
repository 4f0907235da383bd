package e2e

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

func TestDeniedCopiesAreReportedInLogAndEnforceModes(t *testing.T) {
	for mode, want := range map[string]struct{ outcome, bodies string }{"log": {"WouldBeDenied", "m"}, "enforce": {"AccessDenied", ""}} {
		p, queue := startTeam(t, "--access", mode)
		topic := createTopic(t, p.topics("admin"), "news")
		subscribe(t, p.topics("admin"), topic, "q", rawDelivery)
		subscribe(t, p.topics("admin"), topic, "missing", nil)
		publish(t, p.topics("admin"), topic, "m")
		out, err := p.member("admin").ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: queue})
		must(t, err)
		if got := bodies(out.Messages); got != want.bodies {
			t.Errorf("--access %s: received %q", mode, got)
		}
		said, _ := p.tryUsers(t, "doctor")
		wantParts(t, said, "topic news: queue q has no policy that allows the topic", "sqsd topic subscribe news q")
		wantParts(t, p.users(t, "access test --action SendMessage --topic news --queue q"), "denied: the queue has no policy")
		_, metrics := p.get(t, "/metrics")
		wantParts(t, metrics, fmt.Sprintf(`sqsd_would_be_denied_total{kind="delivery"} %d`, len(want.bodies)))
		p.waitLog(t, "outcome="+want.outcome+" caller=sns.amazonaws.com action=SendMessage topic=news queue=q reason=")
	}
}

func TestEveryNodeAuthorizesAndAuditsASubscriptionByItsQueue(t *testing.T) {
	nodes := startCluster(t, "--credentials", teamFile(t))
	topic, err := nodes[0].topics("admin").CreateTopic(t.Context(), &sns.CreateTopicInput{Name: new("news"), Attributes: map[string]string{
		"Policy": `{"Statement":{"Effect":"Allow","Principal":"*","Action":"sns:Subscribe",
			"Condition":{"StringLike":{"sns:Protocol":"sqs","sns:Endpoint":"*:mine"}}}}`,
	}})
	must(t, err)
	for _, p := range nodes {
		c := p.topics("operator")
		_, err = c.Subscribe(t.Context(), &sns.SubscribeInput{TopicArn: topic.TopicArn, Protocol: new("sqs"), Endpoint: new(queueARN("other"))})
		wantRefused(t, err, "AuthorizationError")
		_, err = p.topics("admin").Unsubscribe(t.Context(), &sns.UnsubscribeInput{SubscriptionArn: subscribe(t, c, topic.TopicArn, "mine", nil)})
		must(t, err)
		p.waitLog(t, "action=Subscribe topic=news queue=mine")
		p.waitLog(t, "action=Unsubscribe topic=news queue=mine")
	}
}

func TestBuiltInPoliciesSufficeForTheTopicCommands(t *testing.T) {
	p, _ := startTeam(t, "--access", "enforce")
	run := func(k pair, wantCode int, words string) string {
		t.Helper()
		useKey(t, k)
		return p.runClient(t, wantCode, strings.Fields(words)...)
	}
	operator, subscriber := p.addUser(t, "ops", "operator sns:operator"), p.addUser(t, "mail", "consumer sns:subscriber")
	publisher, reader := p.addUser(t, "shop", "sns:publisher"), p.addUser(t, "audit", "readonly sns:readonly")
	run(operator, exitOK, "topic create orders")
	run(operator, exitOK, "topic subscribe orders q")
	run(subscriber, exitOK, "topic subscribe orders q --raw")
	run(publisher, exitOK, "topic publish orders paid")
	wantParts(t, run(reader, exitOK, "topic show orders"), "q")
	eventually(t, func() bool { return visible(t, p.member("admin"), "q") == "1" })
	p.wantHealthy(t)

	for _, k := range []pair{subscriber, reader, p.addUser(t, "old", "operator")} {
		wantParts(t, run(k, exitFailed, "topic publish arn:aws:sns:us-east-1:000000000000:orders x"), "not authorized to perform: sns:Publish")
	}
	wantParts(t, run(publisher, exitFailed, "topic delete orders --yes"), "not authorized")
	wantParts(t, run(publisher, exitFailed, "queue send q x"), "not authorized")

	g := p.consoleClient(t)
	g.sees("login", url.Values{"key": {publisher.AccessKeyId}, "secret": {publisher.SecretAccessKey}}, http.StatusOK, "Log out")
	g.sees("topic?name=orders", nil, http.StatusOK, ">Publish</a>")
}

func TestPreviousReleaseAcceptsStoredSNSUserPolicy(t *testing.T) {
	r := previousRelease(t)
	settings := []string{"--data-dir", shortDir(t), "--shards", "1", "--access", "enforce"}
	p := start(t, append(settings, "--max-format", fmt.Sprint(r.Format))...)
	p.waitReady(t)
	useKey(t, p.addUser(t, "ops", "sns:operator"))
	p.stop(t)
	old := startProgram(t, r.program, settings...)
	old.waitReady(t)
	old.runClient(t, exitOK, "topic", "create", "orders")
}
