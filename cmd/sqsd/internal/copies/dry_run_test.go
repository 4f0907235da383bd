package copies

import (
	"fmt"
	"strings"
	"testing"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/wire"
)

func TestDryRunExplainsOutcomePerSubscription(t *testing.T) {
	const open = `{"Statement":{"Effect":"Allow","Principal":"*","Action":"sqs:SendMessage"}}`
	queues := map[string]*queue.Status{
		"open": {Policy: open}, "closed": {},
		"full": {Policy: open, SizeLimit: "10", Bytes: 10}, "limited": {Policy: open, SizeLimit: "10", Bytes: 9},
	}
	req := &wire.PublishRequest{Entries: []wire.PublishEntry{{NewMessage: wire.NewMessage{
		MessageBody: `{"b":1}`, MessageAttributes: wire.MessageAttributes{{Name: "n", DataType: "String", StringValue: "5"}},
	}}}}
	type subscription = queue.SubscriptionStatus
	for _, c := range []struct {
		subscription
		mode   Enforcement
		want   Outcome
		reason string
	}{
		{subscription{Queue: "open"}, Enforced, Delivered, "[]"},
		{subscription{Queue: "limited"}, Enforced, Delivered, "[]"},
		{subscription{Queue: "closed"}, Unenforced, Delivered, "[]"},
		{subscription{Queue: "closed"}, Possible, Delivered, "--access enforce"},
		{subscription{Queue: "closed"}, Enforced, Dropped, "sqsd topic subscribe news closed"},
		{subscription{Queue: "full", DeadLetterQueue: "open"}, Enforced, DeadLettered, "size limit of 10 bytes"},
		{subscription{Queue: "full"}, Enforced, Delivered, "[]"},
		{subscription{Queue: "full", DeadLetterQueue: "closed"}, Enforced, Delivered, "[]"},
		{subscription{Queue: "gone", DeadLetterQueue: "closed"}, Enforced, Dropped, "dead-letter queue closed has no policy"},
		{subscription{Queue: "gone", FilterPolicy: `{"n":[5]}`}, Enforced, Filtered, `attribute "n" (the string "5")`},
		{subscription{Queue: "open", FilterPolicy: `{"b":[1]}`}, Enforced, Filtered, "FilterPolicyScope"},
		{subscription{Queue: "open", FilterPolicy: `{"b":[1]}`, FiltersBody: true}, Enforced, Delivered, "[]"},
	} {
		status := queue.TopicStatus{Name: "news", MaximumSize: 100, Subscriptions: []subscription{c.subscription}}
		topic := Rules{Policies: testPolicies, Enforcement: c.mode}.Describe(status, func(name string) (*queue.Status, bool) {
			return queues[name], true
		})
		got, err := topic.DryRun(t.Context(), req, nil)
		if err != nil || got[0].Outcome != c.want || !strings.Contains(fmt.Sprint(got[0].Reasons), c.reason) {
			t.Errorf("%+v: got %+v, %v", c, got, err)
		}
	}
}

func TestDryRunDropsLargeCopyOnlyInFormat9(t *testing.T) {
	req := &wire.PublishRequest{Entries: []wire.PublishEntry{{NewMessage: wire.NewMessage{MessageBody: "12345"}}}}
	for format, want := range map[codec.Format]Outcome{codec.Format9: Dropped, codec.Format10: Delivered} {
		status := queue.TopicStatus{MaximumSize: 100, Format: format, Subscriptions: []queue.SubscriptionStatus{{Queue: "small"}}}
		topic := Rules{}.Describe(status, func(string) (*queue.Status, bool) { return &queue.Status{MaximumSize: 4}, false })
		if got, err := topic.DryRun(t.Context(), req, nil); err != nil || got[0].Outcome != want {
			t.Errorf("format %d: got %+v, %v, want %s", format, got, err, want)
		}
		if size := topic.Subscriptions[0].ExceededSize; (size == 4) != (want == Delivered) {
			t.Errorf("format %d: copies are said to exceed %d bytes", format, size)
		}
	}
}

func TestDryRunFailsIfASubscriberStopsTheTopic(t *testing.T) {
	status := queue.TopicStatus{Name: "news", MaximumSize: 100, Subscriptions: []queue.SubscriptionStatus{{Queue: "mail"}}}
	topic := Rules{MaxQueueBytes: 10}.Describe(status, func(string) (*queue.Status, bool) { return &queue.Status{Bytes: 20}, false })
	_, err := topic.DryRun(t.Context(), &wire.PublishRequest{Entries: make([]wire.PublishEntry, 1)}, nil)
	if err == nil || !strings.Contains(err.Error(), "queue mail has reached twice its limit of 10 bytes") {
		t.Errorf("got %v, want the error of the Publish", err)
	}
}

func TestDryRunFailsIfTheMessageIsTooLargeForTheTopic(t *testing.T) {
	status := queue.TopicStatus{Name: "news", MaximumSize: 1024, Subscriptions: []queue.SubscriptionStatus{{Queue: "jobs"}}}
	topic := Rules{}.Describe(status, func(string) (*queue.Status, bool) { return &queue.Status{}, false })
	for _, c := range []struct {
		size int
		want Outcome // empty if the topic rejects the message
	}{{1024, Delivered}, {1025, ""}} {
		req := &wire.PublishRequest{Entries: []wire.PublishEntry{{NewMessage: wire.NewMessage{MessageBody: strings.Repeat("x", c.size)}}}}
		if err := wire.ValidateContent(req); err != nil {
			t.Fatal(err)
		}
		if got, err := topic.DryRun(t.Context(), req, nil); (err != nil) != (c.want == "") || (err == nil && got[0].Outcome != c.want) {
			t.Errorf("%+v: got %+v, %v", c, got, err)
		}
	}
}

func TestSizeLimitIsARiskOnlyInFormat9(t *testing.T) {
	req := &wire.PublishRequest{Entries: []wire.PublishEntry{{NewMessage: wire.NewMessage{MessageBody: "m"}}}}
	queues := map[string]*queue.Status{"limited": {SizeLimit: "100"}, "unlimited": {}}
	for _, c := range []struct {
		format                 codec.Format
		queue, deadLetterQueue string
		risks                  int
	}{
		{codec.Format9, "limited", "", 1},
		{codec.Format9, "limited", "unlimited", 0},
		{codec.Format9, "unlimited", "limited", 1},
		{codec.Format10, "limited", "", 0},
	} {
		status := queue.TopicStatus{Format: c.format, Subscriptions: []queue.SubscriptionStatus{{Queue: c.queue}}}
		status.Subscriptions[0].DeadLetterQueue = c.deadLetterQueue
		topic := Rules{}.Describe(status, func(name string) (*queue.Status, bool) { return queues[name], false })
		if got := topic.Subscriptions[0].Problems; len(got) != c.risks || (c.risks > 0 && got[0].When != IfFull) {
			t.Errorf("%+v: got the problems %v", c, got)
		}
		if got, err := topic.DryRun(t.Context(), req, nil); err != nil || got[0].Outcome != Delivered {
			t.Errorf("%+v: the dry run gives %+v, %v", c, got, err)
		}
	}
}
