package queue

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sqsd/node/codec"
	"sqsd/wire"
	"sqsd/wire/filter"
)

func TestRepeatedSubscribeDistinguishesLargeIntegers(t *testing.T) {
	for format, want := range map[codec.Format]bool{codec.FormatTopics: false, codec.FormatExactFilters: true} {
		m, err := Open(newMemoryStore(), new(fanOutCluster).config(0))
		if err != nil {
			t.Fatal(err)
		}
		m.Begin(Stamp{Time: 1000, Limits: DefaultLimits(), Format: byte(format)})
		m.Apply(&wire.CreateTopicRequest{Name: fanOutTopic.Name}, true)
		rejects := func(policy string) bool {
			return m.Apply(subscriptionOf("own", wire.Pair{Name: wire.AttrFilterPolicy, Value: policy}), true).Err != nil
		}
		if rejects(`{"id":[1234567890123456789]}`) || rejects(`{"id": [1234567890123456789.0]}`) {
			t.Errorf("format %d rejects the same policy", format)
		}
		if got := rejects(`{"id":[1234567890123456790]}`); got != want {
			t.Errorf("format %d rejects another ID: %t, want %t", format, got, want)
		}
	}
}

func TestFilterPoliciesOfATopicAreLimited(t *testing.T) {
	for size, limit := range map[int]int{20: wire.MaxFilterPolicies, wire.MaxTopicFilterBytes / 8: 8} {
		c := newFanOutCluster(t)
		filter := wire.Pair{Name: wire.AttrFilterPolicy, Value: `{"a":["` + strings.Repeat("x", size-len(`{"a":[""]}`)) + `"]}`}
		for i := range limit {
			c.subscribe(fmt.Sprint("q", i), filter)
		}
		if err := c.try(0, subscriptionOf("own", filter)).Err; err == nil || err.Code != wire.FilterPolicyLimitExceeded {
			t.Errorf("policy %d of %d bytes: got %v, want a rejection", limit+1, size, err)
		}
	}
}

func TestUpgradeRejectsPublishEvaluatedByOlderRules(t *testing.T) {
	m, err := Open(newMemoryStore(), new(fanOutCluster).config(0))
	if err != nil {
		t.Fatal(err)
	}
	m.Begin(Stamp{Time: 1000, Limits: DefaultLimits(), Format: byte(codec.Format5)})
	m.Apply(&wire.CreateTopicRequest{Name: fanOutTopic.Name}, true)
	m.Apply(subscriptionOf("own", wire.Pair{Name: wire.AttrFilterPolicy, Value: `{"a":[1]}`}), true)
	req := &wire.PublishRequest{TopicRef: fanOutTopic, Entries: make([]wire.PublishEntry, 1)}
	before := m.Apply(req, true).Response.(*wire.FiltersResponse)

	m.Begin(Stamp{Time: 1001, Limits: DefaultLimits(), Format: byte(codec.FormatSelectedFilterRules)})
	req.Filters = before.Digest
	if after, isStale := m.Apply(req, true).Response.(*wire.FiltersResponse); !isStale || before.SelectRules || !after.SelectRules {
		t.Errorf("got %+v before the upgrade, and %+v after it", before, after)
	}
}

func TestOnlyCaselessAffixNeedsFormatThatOlderNodesLack(t *testing.T) {
	for policy, want := range map[string]bool{
		`{"file":[{"suffix":{"equals-ignore-case":".png"}}]}`:                 true,
		`{"$or":[{"a":[1]},{"b":[{"prefix":{"equals-ignore-case":"a"}}]}]}`:   true,
		`{"file":[{"suffix":".png"},{"equals-ignore-case":"a"}]}`:             false,
		`{"prefix":{"equals-ignore-case":["these are keys, not operators"]}}`: false,
	} {
		change := wire.SubscriptionChange{Attributes: wire.Pairs{{Name: wire.AttrFilterPolicy, Value: policy}}}
		subscribe := &wire.SubscribeRequest{TopicRef: fanOutTopic, Protocol: "sqs", SubscriptionChange: change}
		subscribe.Endpoint = wire.QueueARN("us-east-1", wire.DefaultAccount, "q")
		for _, req := range []wire.Request{subscribe, &wire.SetSubscriptionAttributesRequest{SubscriptionChange: change}} {
			if err := wire.ValidateContent(req); err != nil {
				t.Fatal(err)
			}
			if got := MinFormat(req) >= byte(codec.FormatCaselessAffixes); got != want {
				t.Errorf("%s with %s needs the format: %t, want %t", req.Action(), policy, got, want)
			}
		}
	}
}

func TestExistsFilterOfEarlierReleaseIsReportedUntilSetAgain(t *testing.T) {
	m, err := Open(newMemoryStore(), new(fanOutCluster).config(0))
	if err != nil {
		t.Fatal(err)
	}
	m.Begin(Stamp{Time: 1000, Limits: DefaultLimits(), Format: byte(codec.Format9)})
	m.Apply(&wire.CreateTopicRequest{Name: fanOutTopic.Name}, true)
	policy := wire.Pair{Name: wire.AttrFilterPolicy, Value: `{"coupon":[{"exists":true}]}`}
	set := &wire.SetSubscriptionAttributesRequest{SubscriptionChange: wire.SubscriptionChange{Attributes: wire.Pairs{policy}}}
	set.TopicRef = fanOutTopic
	set.ID = m.Apply(subscriptionOf("affected", policy), true).Response.(*wire.SubscribeResponse).ID
	m.Apply(subscriptionOf("other", wire.Pair{Name: wire.AttrFilterPolicy, Value: `{"coupon":[{"exists":false},"::1"]}`}), true)
	m.Apply(subscriptionOf("legacy", wire.Pair{Name: wire.AttrFilterPolicy, Value: filter.WithLegacyMember(policy.Value)}), true)
	reported := func() (queues []string) {
		for _, s := range m.TopicStatuses("", 1)[0].Subscriptions {
			if s.FilterChange != "" {
				queues = append(queues, s.Queue)
			}
		}
		return queues
	}

	m.Begin(Stamp{Time: 1001, Limits: DefaultLimits(), Format: byte(codec.FormatExistingKeys)})
	m.Apply(subscriptionOf("new", policy), true)
	if got := reported(); !slices.Equal(got, []string{"affected"}) {
		t.Errorf("after the upgrade, the filters of %q are reported", got)
	}

	m.Apply(set, true)
	if got := reported(); got != nil {
		t.Errorf("the filters of %q are still reported", got)
	}
}

func TestSubscriptionKeepsThePrincipalThatCreatedIt(t *testing.T) {
	const shop = "arn:aws:iam::000000000000:user/shop"
	c := newFanOutCluster(t)
	ref := wire.SubscriptionRef{TopicRef: fanOutTopic}
	for _, principal := range []string{shop, "arn:aws:iam::000000000000:user/other"} {
		req := subscriptionOf("own")
		req.Principal = principal
		ref.ID = c.apply(0, req).(*wire.SubscribeResponse).ID
	}
	change := wire.SubscriptionChange{Attributes: wire.Pairs{deadLettersTo("dead")}}
	c.apply(0, &wire.SetSubscriptionAttributesRequest{SubscriptionRef: ref, SubscriptionChange: change})
	c.open(0)

	all := c.apply(0, &wire.GetSubscriptionAttributesRequest{SubscriptionRef: ref}).(*wire.PairsResponse).Pairs
	if got, _ := all.Get(wire.AttrPrincipal); got != shop {
		t.Errorf("got the principal %q, want %q", got, shop)
	}
	c.shards[0].BackupTopics(func(topic *BackupTopic) {
		if got := topic.Subscriptions[0].Principal; got != shop {
			t.Errorf("the backup has the principal %q, want %q", got, shop)
		}
	})
}

func TestFilterChangeDependsOnTheFormatThatSetThePolicy(t *testing.T) {
	for format, want := range map[codec.Format]bool{codec.FormatTopics: true, codec.FormatSelectedFilterRules: false} {
		s := &subscription{filterRules: format, SubscriptionChange: wire.SubscriptionChange{
			Attributes: wire.Pairs{
				{Name: wire.AttrFilterPolicy, Value: `{"a":{"b":[1],"c":[2]}}`}, {Name: wire.AttrFilterPolicyScope, Value: "MessageBody"},
			},
		}}
		m, err := Open(newMemoryStore(), new(fanOutCluster).config(0))
		if err != nil {
			t.Fatal(err)
		}
		if m.derive(s); strings.Contains(s.filterChange, "same element") != want {
			t.Errorf("format %d: got %q", format, s.filterChange)
		}
	}
}
