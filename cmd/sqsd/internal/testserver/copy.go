package testserver

import (
	"context"
	"slices"

	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/wire"
)

// copyResources creates the queues and topics of one instance in another, without their messages.
func copyResources(ctx context.Context, from, to *instance) (err error) {
	var creations, policies []wire.Request
	addQueue := func(q queue.BackupQueue) {
		attributes := slices.Clone(q.Attributes).Without(wire.AttrRedrivePolicy) // its dead-letter queue may not exist yet
		creations = append(creations, &wire.CreateQueueRequest{QueueName: q.Name, Attributes: attributes, Tags: slices.Clone(q.Tags)})
		if policy, found := q.Attributes.Get(wire.AttrRedrivePolicy); found {
			set := wire.Pairs{{Name: wire.AttrRedrivePolicy, Value: policy}}
			policies = append(policies, &wire.SetQueueAttributesRequest{QueueRef: wire.QueueRef{Name: q.Name}, Attributes: set})
		}
	}
	from.engine.enter(func() {
		var view *node.View
		if view, err = from.engine.replica.View(); err != nil {
			return
		}
		defer view.Close()
		var m *queue.Machine
		if m, err = view.Machine(); err == nil {
			m.BackupQueues(addQueue)
			m.BackupTopics(func(t *queue.BackupTopic) { creations = append(creations, recreate(t)...) })
		}
	})
	for _, req := range creations {
		if _, failed := to.Do(ctx, req); failed != nil {
			return failed
		}
	}
	for _, set := range policies {
		to.Do(ctx, set) // fails only if the dead-letter queue is gone or denies the queue, and then the policy had no effect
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
