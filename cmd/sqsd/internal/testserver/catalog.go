package testserver

import (
	"context"
	"slices"

	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/wire"
)

// catalog is the queues and topics of an instance, without their messages, deduplication IDs and counters.
type catalog struct {
	queues []queue.BackupQueue
	topics []*queue.BackupTopic
}

func (in *instance) catalog() (c *catalog, err error) {
	c = &catalog{}
	in.engine.enter(func() {
		var view *replica.View
		if view, err = in.engine.replica.View(); err != nil {
			return
		}
		defer view.Close()

		var m *queue.Machine
		if m, err = view.Machine(); err == nil {
			m.BackupQueues(func(q queue.BackupQueue) { c.queues = append(c.queues, q) })
			m.BackupTopics(func(t *queue.BackupTopic) { c.topics = append(c.topics, t) })
		}
	})
	return c, err
}

// createIn creates the queues and topics in an empty instance.
func (c *catalog) createIn(ctx context.Context, to *instance) error {
	var creations, policies []wire.Request
	for _, q := range c.queues {
		// A pause ends with its test, and the tags restore the other extensions. The dead-letter queue may not exist yet.
		attributes := wire.WithoutExtensions(slices.Clone(q.Attributes)).Without(wire.AttrRedrivePolicy)
		creations = append(creations, &wire.CreateQueueRequest{QueueName: q.Name, Attributes: attributes, Tags: slices.Clone(q.Tags)})
		if policy, found := q.Attributes.Get(wire.AttrRedrivePolicy); found {
			set := wire.Pairs{{Name: wire.AttrRedrivePolicy, Value: policy}}
			policies = append(policies, &wire.SetQueueAttributesRequest{QueueRef: wire.QueueRef{Name: q.Name}, Attributes: set})
		}
	}

	for _, t := range c.topics {
		creations = append(creations, recreate(t)...)
	}

	for _, req := range creations {
		if _, err := to.Do(ctx, req); err != nil {
			return err
		}
	}
	for _, set := range policies {
		to.Do(ctx, set) // fails only if the dead-letter queue is gone or denies the queue, and then the policy had no effect
	}
	return nil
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
