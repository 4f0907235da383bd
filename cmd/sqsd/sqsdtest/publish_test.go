package sqsdtest_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sns/types"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/cmd/sqsd/sqsdtest"
)

const (
	queueARN = "arn:aws:sqs:us-east-1:000000000000:"
	topicARN = "arn:aws:sns:us-east-1:000000000000:"
)

// topic is a topic with two subscribers: jobs gets raw messages, and mail gets envelopes.
type topic struct {
	*queue
	sns *sns.Client
	arn *string
}

func withTopic(t *testing.T, name string, test func(p topic)) {
	inBubble(t, func(q *queue) {
		p := topic{q, sns.NewFromConfig(q.server.Config()), new(topicARN + name)}
		create := &sns.CreateTopicInput{Name: &name}
		if strings.HasSuffix(name, ".fifo") {
			create.Attributes = map[string]string{"FifoTopic": "true", "ContentBasedDeduplication": "true"}
		}
		p.check(p.sns.CreateTopic(q.Context(), create))
		p.check(q.client.CreateQueue(q.Context(), &sqs.CreateQueueInput{QueueName: new("mail")}))
		p.subscribe("jobs", "RawMessageDelivery", "true")
		p.subscribe("mail", "RawMessageDelivery", "false")
		test(p)
	})
}

func (p topic) check(_ any, err error) {
	p.Helper()
	if err != nil {
		p.Fatal(err)
	}
}

func (p topic) subscribe(queue, attribute, value string) {
	p.Helper()
	p.check(p.sns.Subscribe(p.Context(), &sns.SubscribeInput{
		TopicArn: p.arn, Protocol: new("sqs"), Endpoint: new(queueARN + queue), Attributes: map[string]string{attribute: value},
	}))
}

func (p topic) publish(body string) string {
	p.Helper()
	got, err := p.sns.Publish(p.Context(), &sns.PublishInput{TopicArn: p.arn, Message: &body, Subject: new("s"), MessageGroupId: new("g")})
	p.check(got, err)
	return *got.MessageId
}

func (p topic) wantReport(want string) {
	p.Helper()
	if got := regexp.MustCompile(`\b[0-9a-f]{8}\b`).ReplaceAllString(p.server.Report(), "ID"); got != want {
		p.Errorf("the report is\n%s\nwant\n%s", got, want)
	}
}

func TestReportShowsOutcomeOfEachCopy(t *testing.T) {
	withTopic(t, "news", func(p topic) {
		p.subscribe("audit", "FilterPolicy", "{\n  \"kind\": [\"big\"]\n}")
		p.subscribe("gone", "RedrivePolicy", `{"deadLetterTargetArn":"`+p.addDeadLetterQueue()+`"}`)
		p.publish("a")
		p.check(nil, p.delete(p.take()))
		p.wantReport(`sqsd: faults touched 0 of 1 message; 1 published message missed a queue
  topic news ID "a": published
    gone (not stored): refused (the queue does not exist), dead-lettered to dead
    audit (not stored): filtered (the attributes do not match {"kind":["big"]})
    dead ID: sent by topic news
    jobs ID: sent by topic news, received, deleted
    mail ID: sent by topic news`)
	})
}

func TestRejectedCopyWithoutDeadLetterQueueIsDropped(t *testing.T) {
	withTopic(t, "news", func(p topic) {
		p.subscribe("gone", "RawMessageDelivery", "true")
		if got := p.server.Timeline(p.publish("a")); got.Topic != "news" || got.Copies[0].Events[1].Kind != "dropped" {
			p.Errorf("the timeline is %v", got)
		}
	})
}

func TestTimelinesListPublishedMessagesOnlyForATopic(t *testing.T) {
	withTopic(t, "jobs", func(p topic) {
		p.publish("a")
		p.check(p.sns.CreateTopic(p.Context(), &sns.CreateTopicInput{Name: new("news")}))
		p.arn = new(topicARN + "news")
		p.publish("b")
		for of, want := range map[string]int{"": 2, "jobs": 1, queueARN + "jobs": 1, queueARN + "news": 0, topicARN + "jobs": 1, "news": 1} {
			isTopic := of == "news" || strings.HasPrefix(of, topicARN)
			if got := p.server.Timelines(of); len(got) != want || (want > 0 && (got[0].Topic != "") != isTopic) {
				p.Errorf("the timelines of %q are %v", of, got)
			}
		}
		p.wantReport(`sqsd: faults touched 0 of 2 messages; 1 published message missed a queue
  topic news ID "b": published, the topic had no subscriptions`)
	})
}

func TestFaultsTargetingTopicAffectPublishes(t *testing.T) {
	withTopic(t, "news", func(p topic) {
		p.server.FailNext(sqsdtest.Calls{Action: "Publish", Queue: *p.arn})
		p.server.LoseNextResponse(sqsdtest.Calls{Action: "Publish", Queue: "news"})
		p.publish("a")
		p.wantEvents(p.server.Timelines("news")[0].MessageID, "unavailable, published, lost")
		p.want("a", "a")
	})
}

func TestStoreNextSendTwiceDuplicatesPublishOrSingleCopy(t *testing.T) {
	withTopic(t, "news", func(p topic) {
		p.server.StoreNextSendTwice(*p.arn)
		p.publish("a")
		p.server.StoreNextSendTwice(queueARN + "mail")
		p.publish("b")
		p.want("a", "a", "b")
		if m := p.server.Messages("mail"); len(m) != 4 || m[0].Notification.ID == m[1].Notification.ID || m[2].Body != m[3].Body {
			p.Errorf("want a under two published IDs, and b twice in one envelope: %+v", m)
		}
	})
}

func TestSeededFaultsHitEachEntryOfAPublishBatch(t *testing.T) {
	withTopic(t, "news", func(p topic) {
		p.server.StartChaos(sqsdtest.Plan{Rates: sqsdtest.Rates{Partial: 1, Resent: 1}})
		entries := []types.PublishBatchRequestEntry{{Id: new("1"), Message: new("a")}, {Id: new("2"), Message: new("b")}}
		for _, failures := range []int{2, 0} {
			got, err := p.sns.PublishBatch(p.Context(), &sns.PublishBatchInput{TopicArn: p.arn, PublishBatchRequestEntries: entries})
			if p.check(got, err); len(got.Failed) != failures {
				p.Errorf("%d entries failed, want %d", len(got.Failed), failures)
			}
		}
		p.wantEvents(p.server.Timelines("news")[1].MessageID, "partial, published, resent")
		p.want("a", "b", "a", "b")
	})
}

func TestSeededPublishFaultsAreOrderIndependent(t *testing.T) {
	withTopic(t, "news", func(p topic) {
		run := func(bodies string) (faults []string) {
			p.server.ResetMessages()
			p.server.StartChaos(sqsdtest.Plan{Seed: 7, Rates: sqsdtest.Rates{Unavailable: 0.5, Resent: 0.5}})
			for _, body := range bodies {
				for _, e := range p.server.Timeline(p.publish(string(body))).Events {
					if e.Fault != "" {
						faults = append(faults, fmt.Sprintf("%c %s", body, e.Fault))
					}
				}
			}
			slices.Sort(faults)
			return faults
		}
		if first, second := run("abcdefgh"), run("hgfedcba"); len(first) == 0 || !slices.Equal(first, second) {
			p.Errorf("the faults are %q, and then %q", first, second)
		}
	})
}

func TestFaultTargetingPublishedIDAffectsEveryCopy(t *testing.T) {
	withTopic(t, "news", func(p topic) {
		id := p.publish("a")
		p.take()
		p.server.ExpireVisibility(id)
		p.server.DeliverTwice(id)
		for range 2 {
			p.check(nil, p.delete(p.take()))
		}
		copies := p.server.Timeline(id).Copies
		p.wantEvents(copies[0].MessageID, "sent, received, expired, twice, received, delete ignored, received, deleted")
		p.wantEvents(copies[1].MessageID, "sent, twice")
		if unfired := p.server.UnfiredFaults(); len(unfired) > 0 {
			p.Error(unfired)
		}
	})
}

func TestFIFOTopicDeduplicatesUntilAReset(t *testing.T) {
	withTopic(t, "news.fifo", func(p topic) {
		for range 2 {
			p.server.StartChaos(sqsdtest.Plan{Rates: sqsdtest.Rates{Resent: 1}})
			p.publish("a")
			p.server.StoreNextSendTwice("jobs")
			p.wantEvents(p.publish("a"), "published, deduplicated")
			p.want("a")
			p.server.ResetMessages()
		}
	})
}

func TestUnfiredFaultIsReportedWithItsReason(t *testing.T) {
	withTopic(t, "news", func(p topic) {
		for calls, want := range map[sqsdtest.Calls]string{
			{Action: "SendMessage", Queue: "jbos"}:        `fail SendMessage for "jbos" never fired: no queue has that name (did you mean jobs?)`,
			{Action: "Publish", Queue: topicARN + "New"}:  "no topic has that name (did you mean news?)",
			{Action: "Publish", Queue: "jobs"}:            "that is a queue, not a topic",
			{Action: "Publish", Queue: queueARN + "news"}: "Publish is not an action on a queue",
			{Action: "PublishBatch", Queue: "news"}:       "but Publish was called",
			{Action: "Subscribe"}:                         "no such call followed",
		} {
			p.server.ResetMessages()
			p.server.FailNext(calls)
			p.publish("a")
			if got := p.server.UnfiredFaults(); len(got) != 1 || !strings.HasSuffix(got[0], want) || p.server.Report() != "sqsd: "+got[0] {
				p.Errorf("%v: got %q, want %q", calls, got, want)
			}
		}
	})
}

func TestOnlyFaultsThatNeverFiredAreReported(t *testing.T) {
	withTopic(t, "news", func(p topic) {
		p.server.FailNext(sqsdtest.Calls{Action: "ListTopics", Count: 100})
		if _, err := p.sns.ListTopics(p.Context(), nil); err == nil {
			p.Error("ListTopics succeeded")
		}
		p.server.DeliverTwice(p.put("a"))
		p.take()
		if got := p.server.UnfiredFaults(); len(got) != 1 || !strings.Contains(got[0], "no consumer received the duplicate") {
			p.Errorf("the unfired faults are %q", got)
		}
	})
}
