package queue

import (
	"sqsd/node/codec"
	"sqsd/wire"
)

var goldenChange = wire.SubscriptionChange{Attributes: wire.Pairs{{Name: "FilterPolicy", Value: "{}"}}, NestedFilter: true}

func goldenCopy() Transfer {
	fields := copyFields{"dead", "1 arn", 300, Denied}
	return Transfer{Source: "news", Target: "to", Reason: TopicCopy, record: goldenMessage(), copyFields: fields}
}

func goldenSubscription(rules codec.Format) *subscription {
	return &subscription{id: "id", endpoint: "arn:orders", SubscriptionChange: goldenChange, filterRules: rules}
}

func goldenTopicRecords() []codec.Record {
	topic := newQueue(1, catalog{name: "~news"}, settings{})
	topic.subscribed, topic.fanOut = 300, FanOut{5, 4, 3, 2, 1}
	return []codec.Record{
		countsRecord{topic}, goldenSubscription(codec.FormatTopics),
		&outboxes{transfers: 9, boxes: []outbox{{3 | copyLane, 1, 5, detour{}}}, fanOut: FanOut{1, 2, 3, 4, 300}},
		&outboxes{transfers: 9, settled: 300, boxes: []outbox{{3 | holdingFlag, 1, 5, detour{2, 4}}}},
		&outboxEntry{serial: 1, Transfer: goldenCopy()},
		goldenSubscription(codec.FormatSelectedFilterRules), goldenSubscription(codec.FormatExistingKeys),
		&subscription{id: "id", endpoint: "arn:orders", principal: "arn:shop", filterRules: codec.FormatTopics},
	}
}

func goldenRefusalRecords() []codec.Record {
	topic := newQueue(1, catalog{name: "~news"}, settings{})
	topic.subscribed, topic.copies = 2, []Copies{{Delivered: 300}, {1, 2, 3, 4, goldenSent, Denied, goldenSent + 1, NoQueue, true}}
	return []codec.Record{countsRecord{topic}, &task{sourceARN: "arn:dead", permitted: []string{"a", "b"}}}
}

func goldenTopicCommands() []wire.Request {
	topic, pairs := wire.TopicRef{Caller: wire.Caller{Identity: "AIDA"}, Name: "news"}, wire.Pairs{{Name: "k", Value: "v"}}
	subscription, page := wire.SubscriptionRef{TopicRef: topic, ID: "id"}, wire.PageRequest{After: "n", Size: wire.Int(100)}
	byARN := wire.TopicRef{TopicARN: "arn:news", Name: "news"}
	return []wire.Request{
		&wire.CreateTopicRequest{Name: "news", Attributes: pairs, Tags: pairs},
		&wire.DeleteTopicRequest{TopicRef: topic},
		&wire.ListTopicsRequest{PageRequest: page},
		&wire.GetTopicAttributesRequest{TopicRef: topic},
		&wire.SetTopicAttributesRequest{TopicRef: topic, Attribute: pairs[0]},
		&wire.AddTopicPermissionRequest{TopicRef: topic, Label: "l", AWSAccountIDs: wire.Names{"111111111111"}, Actions: wire.Names{"Publish"}},
		&wire.RemoveTopicPermissionRequest{TopicRef: topic, Label: "l"},
		&wire.TagTopicRequest{TopicRef: topic, Tags: pairs},
		&wire.UntagTopicRequest{TopicRef: topic, TagKeys: wire.Names{"k"}},
		&wire.ListTopicTagsRequest{TopicRef: topic},
		&wire.SubscribeRequest{TopicRef: topic, ID: "id", Endpoint: "arn:orders", SubscriptionChange: goldenChange},
		&wire.UnsubscribeRequest{SubscriptionRef: subscription},
		&wire.ListSubscriptionsRequest{PageRequest: page},
		&wire.ListSubscriptionsByTopicRequest{TopicRef: topic, PageRequest: page},
		&wire.GetSubscriptionAttributesRequest{SubscriptionRef: subscription},
		&wire.SetSubscriptionAttributesRequest{SubscriptionRef: subscription, SubscriptionChange: goldenChange},
		&wire.PublishRequest{TopicRef: byARN, Batch: true, Filters: 300, Entries: []wire.PublishEntry{{
			NewMessage: wire.NewMessage{MessageBody: "hello", MessageAttributes: goldenAttributes(), MessageGroupID: "g"},
			Size:       5, EnvelopeOnly: true, Excluded: []uint32{0, 199},
		}}},
		&AcceptCommand{From: 3 | copyLane, To: copyLane, Barrier: 5, First: 12, Transfers: []Transfer{goldenCopy()}},
		&AcceptCommand{From: copyLane, To: copyLane, Timing: Timing{goldenSent, -300}, Transfers: []Transfer{goldenCopy()}},
		&SettleCommand{To: copyLane, Outcomes: []Outcome{Forwarded + Outcome(Denied), lastOutcome}},
		&wire.ListDeadLetterSourceQueuesRequest{QueueRef: wire.QueueRef{Name: "dead"}, Subscribers: true},
		&wire.StartMessageMoveTaskRequest{SourceARN: "arn:dead", Source: "dead", Permitted: []string{"a", "b"}},
		&wire.SubscribeRequest{TopicRef: topic, Endpoint: "arn:orders", Principal: "arn:shop"},
	}
}

func goldenTopicResults() []Result {
	return []Result{
		{Response: &wire.PairsResponse{Pairs: wire.Pairs{{Name: "k", Value: "v"}}}},
		{Response: &wire.Page{Keys: []string{"a", "b"}, Next: "b"}},
		{Response: &wire.SubscribeResponse{ID: "id"}},
		{Response: &wire.PublishResponse{Messages: []wire.SendMessageResponse{{MessageID: "id", SequenceNumber: "1"}}}},
		{Response: &wire.FiltersResponse{Digest: 300, Filters: []wire.Filter{{Policy: "{}", OnBody: true}}}},
		{Response: &wire.FiltersResponse{Digest: 300, Filters: []wire.Filter{{Policy: "{}", OnBody: true}}, SelectRules: true}},
	}
}
