package backup

import (
	"cmp"
	"fmt"

	"sqsd/node/queue"
	"sqsd/wire"
)

// hasTopic reports whether a topic is selected. A selection of queues by name has no topics.
func (r *restorer) hasTopic(name string) bool { return r.has(wire.Topic(name).Key()) }

// restoreTopic creates a topic, or gives an existing one the backup's attributes and tags.
func (r *restorer) restoreTopic(t *queue.BackupTopic) error {
	if !r.hasTopic(t.Name) {
		return nil
	}
	r.topics++
	create, ref := &wire.CreateTopicRequest{Name: t.Name}, wire.TopicRef{Name: t.Name}
	if wire.IsFIFO(t.Name) {
		create.Attributes = wire.Pairs{{Name: wire.AttrFIFOTopic, Value: "true"}}
	}
	requests := []wire.Request{create, &wire.TagTopicRequest{TopicRef: ref, Tags: t.Tags}}
	for _, a := range r.withClusterARNs(t.Attributes) {
		requests = append(requests, &wire.SetTopicAttributesRequest{TopicRef: ref, Attribute: a})
	}
	for _, req := range requests {
		if err := r.callTopic(req); err != nil {
			return err
		}
	}
	return nil
}

// collectSubscription buffers a subscription for creation. The subscription keeps its ID, so that its ARN stays valid.
func (r *restorer) collectSubscription(s *queue.BackupSubscription) error {
	if !r.hasTopic(s.Topic) {
		return nil
	}
	r.subscriptions = append(r.subscriptions, &wire.SubscribeRequest{
		TopicRef: wire.TopicRef{Name: s.Topic}, ID: s.ID, Protocol: "sqs", Endpoint: r.arns.Replace(s.Endpoint),
		SubscriptionChange: wire.SubscriptionChange{Attributes: r.withClusterARNs(s.Attributes)},
	})
	if len(r.subscriptions) < queuesAtOnce {
		return nil
	}
	return r.subscribeCollected()
}

func (r *restorer) subscribeCollected() error {
	some := r.subscriptions
	if r.subscriptions = nil; len(some) == 0 {
		return nil
	}
	return cmp.Or(concurrently(r.Runtime, some, r.callTopic)...)
}

// withClusterARNs rewrites the ARNs in attributes. A filter policy describes messages, which are not rewritten, so it stays as it is.
func (r *restorer) withClusterARNs(attributes wire.Pairs) (all wire.Pairs) {
	for _, a := range attributes {
		if a.Name != wire.AttrFilterPolicy {
			a.Value = r.arns.Replace(a.Value)
		}
		all = append(all, a)
	}
	return all
}

func (r *restorer) callTopic(req wire.Request) error {
	err := wire.Validate(req)
	if err == nil {
		_, err = r.Do(r.ctx, req)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", req.Resource(), err)
	}
	return nil
}
