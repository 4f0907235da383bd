package e2e

import (
	"fmt"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

func TestDeniedDeliveriesAreReportedInBothModes(t *testing.T) {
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
