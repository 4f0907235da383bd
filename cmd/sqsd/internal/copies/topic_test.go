package copies

import (
	"fmt"
	"strings"
	"testing"

	"sqsd/node/queue"
)

func TestSubscriptionAdviceReflectsCurrentQueueState(t *testing.T) {
	const open = `{"Statement":{"Effect":"Allow","Principal":"*","Action":"sqs:SendMessage"}}`
	queues := map[string]*queue.Status{
		"limited": {Policy: open}, "unlimited": {Policy: open, SizeLimit: "0"},
		"denying": {Policy: `{"Statement":{"Sid":"Office","Effect":"Deny","Principal":"*","Action":"sqs:*"}}`, SizeLimit: "0"},
	}
	denied := queue.Copies{Refusal: queue.Denied}
	for want, s := range map[string]queue.SubscriptionStatus{
		"[] []": {Queue: "limited", DeadLetterQueue: "unlimited"},
		"create gone, then sqsd topic subscribe news gone": {Queue: "gone"},
		`statement "Office" of its policy; exempt`:         {Queue: "denying"},
		"allowed the topic; exempt":                        {Queue: "denying", Copies: denied},
		"allowed the topic; this has been corrected":       {Queue: "unlimited", Copies: denied},
	} {
		rules := Rules{Policies: testPolicies, Enforcement: Enforced, MaxQueueBytes: 100}
		status := queue.TopicStatus{Name: "news", Subscriptions: []queue.SubscriptionStatus{s}}
		described := rules.Describe(status, func(name string) (*queue.Status, bool) { return queues[name], true }).Subscriptions[0]
		if got := fmt.Sprint(described.Problems, described.Refusals); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestOnlyTheQueueThatStoresTheCopiesStopsTheTopic(t *testing.T) {
	queues := map[string]*queue.Status{"empty": {}, "full": {Bytes: 199}, "overfull": {Bytes: 200}}
	for _, c := range []struct{ queue, deadLetterQueue, want string }{
		{"full", "", ""},
		{"overfull", "", "overfull stops-topic,"},
		{"overfull", "full", "overfull always,"},
		{"overfull", "gone", "overfull stops-topic,gone always,"},
		{"full", "overfull", "full always,overfull stops-topic,"},
		{"gone", "overfull", "gone always,overfull stops-topic,"},
		{"empty", "overfull", ""},
	} {
		status := queue.TopicStatus{Subscriptions: []queue.SubscriptionStatus{{Queue: c.queue, DeadLetterQueue: c.deadLetterQueue}}}
		described := Rules{MaxQueueBytes: 100}.Describe(status, func(name string) (*queue.Status, bool) { return queues[name], true })
		got := ""
		for _, p := range described.Subscriptions[0].Problems {
			got += fmt.Sprintf("%s %s,", map[bool]string{false: c.queue, true: c.deadLetterQueue}[p.DeadLetter], p.When)
		}
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
