package testserver

import (
	"context"
	"slices"

	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/wire"
)

// notAtCreation are the attributes that CreateQueue rejects, and the redrive policy, which needs another queue to exist.
var notAtCreation = []string{
	wire.AttrMessages, wire.AttrMessagesNotVisible, wire.AttrMessagesDelayed, wire.AttrQueueARN, wire.AttrCreatedTimestamp,
	wire.AttrLastModifiedTimestamp, wire.AttrRedrivePolicy,
}

// copyResources creates the queues and topics of one instance in another, without their messages.
func copyResources(ctx context.Context, from, to *instance) error {
	names, err := from.queueNames(ctx)
	if err != nil {
		return err
	}
	var policies []wire.Request
	for _, name := range names {
		q := wire.QueueRef{Name: name}
		attributes, err := copyQueue(ctx, from, to, q)
		if err != nil && err.Code != wire.QueueDoesNotExist {
			return err
		}
		if policy, found := attributes.Get(wire.AttrRedrivePolicy); found {
			set := wire.Pairs{{Name: wire.AttrRedrivePolicy, Value: policy}}
			policies = append(policies, &wire.SetQueueAttributesRequest{QueueRef: q, Attributes: set})
		}
	}
	for _, set := range policies {
		to.Do(ctx, set) // fails only if the dead-letter queue is gone or denies the queue, and then the policy had no effect
	}
	return copyTopics(ctx, from, to)
}

// copyTopics creates the topics and subscriptions of one instance in another.
func copyTopics(ctx context.Context, from, to *instance) error {
	var requests []wire.Request
	var err error
	from.engine.enter(func() {
		var view *node.View
		if view, err = from.engine.replica.View(); err != nil {
			return
		}
		defer view.Close()
		var m *queue.Machine
		if m, err = view.Machine(); err == nil {
			m.BackupTopics(func(t *queue.BackupTopic) { requests = append(requests, recreate(t)...) })
		}
	})
	for _, req := range requests {
		if _, failed := to.Do(ctx, req); failed != nil {
			return failed
		}
	}
	return err
}

// recreate returns the requests that create a copy of a topic.
func recreate(t *queue.BackupTopic) []wire.Request {
	requests := []wire.Request{&wire.CreateTopicRequest{Name: t.Name, Attributes: t.Attributes, Tags: t.Tags}}
	for _, s := range t.Subscriptions {
		subscribe := &wire.SubscribeRequest{TopicRef: wire.TopicRef{Name: t.Name}, ID: s.ID, Protocol: "sqs", Endpoint: s.Endpoint}
		subscribe.Attributes = slices.Clone(s.Attributes)
		wire.Validate(subscribe) // it was valid before; this finds a nested filter
		requests = append(requests, subscribe)
	}
	return requests
}

// copyQueue returns all attributes of the original.
func copyQueue(ctx context.Context, from, to *instance, q wire.QueueRef) (wire.Pairs, *wire.Error) {
	resp, err := from.Do(ctx, &wire.GetQueueAttributesRequest{QueueRef: q})
	if err != nil {
		return nil, err
	}
	tags, err := from.Do(ctx, &wire.ListQueueTagsRequest{QueueRef: q})
	if err != nil {
		return nil, err
	}
	all := resp.(*wire.GetQueueAttributesResponse).Attributes
	settings := slices.DeleteFunc(slices.Clone(all), func(p wire.Pair) bool { return slices.Contains(notAtCreation, p.Name) })
	_, err = to.Do(ctx, &wire.CreateQueueRequest{QueueName: q.Name, Attributes: settings, Tags: tags.(*wire.ListQueueTagsResponse).Tags})
	return all, err
}
