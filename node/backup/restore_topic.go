package backup

import (
	"fmt"

	"sqsd/node/queue"
	"sqsd/wire"
	"sqsd/wire/filter"
)

// collectTopic notes a topic if it is selected.
func (r *restorer) collectTopic(t *queue.BackupTopic) error {
	switch {
	case !r.selects(wire.Topic(t.Name).Key()):
	case !r.supports(&wire.CreateTopicRequest{Name: t.Name}):
		return fmt.Errorf("topic %s needs format 4: finish the upgrade of all nodes, or select queues with --queue", t.Name)
	default:
		r.topics = append(r.topics, t)
	}
	return nil
}

func (r *restorer) collectSubscription(s *queue.BackupSubscription) error {
	switch last := len(r.topics) - 1; {
	case !r.selects(wire.Topic(s.Topic).Key()):
	case last < 0 || r.topics[last].Name != s.Topic:
		return fmt.Errorf("subscription %s does not follow its topic %s", s.ID, s.Topic)
	default:
		r.topics[last].Subscriptions = append(r.topics[last].Subscriptions, *s)
	}
	return nil
}

// subscription is a subscription to restore.
type subscription struct {
	queue.BackupSubscription
	absent []string // the queues that it names and that will not exist
}

// restoredTopic is a topic to restore.
type restoredTopic struct {
	*queue.BackupTopic
	excessTags []string // the keys of the tags that are omitted
}

func (r *restorer) defineTopics() error {
	kept, err := r.keepSubscriptions()
	if err != nil {
		return err
	}
	var topics []*restoredTopic
	for _, t := range r.topics {
		topics = append(topics, &restoredTopic{BackupTopic: t})
	}
	if err := forEach(r.Runtime, topics, r.defineTopic); err != nil {
		return err
	}
	r.report.Topics = len(r.topics)
	if err := r.restoreGrants(); err != nil {
		return err
	}
	var all []*subscription
	for _, t := range topics {
		r.warnOfOmittedTags(wire.Topic(t.Name), t.excessTags)
		for _, s := range t.Subscriptions {
			if !kept[s.ID] {
				all = append(all, &subscription{BackupSubscription: s})
			}
		}
		if cmd := t.Sequence(); cmd != nil && !r.supports(cmd) {
			r.warn("topic %s restarts its sequence numbers: keeping them needs format 5", t.Name)
		}
	}
	err = forEach(r.Runtime, all, r.subscribe)
	for _, s := range all {
		r.warnOfChangedFilter(s)
		for _, name := range s.absent {
			advice := "create it"
			if q := r.byName[name]; q != nil && q.listed {
				advice += " or restore it with --queue"
			}
			r.warn("a subscription of topic %s names queue %s, which does not exist: %s, or its copies are dropped", s.Topic, name, advice)
		}
	}
	return err
}

// warnOfChangedFilter names a filter policy that had another meaning when the backup was made.
func (r *restorer) warnOfChangedFilter(s *subscription) {
	if r.header.Format >= extendedFormat {
		return
	}
	policy, _ := s.Attributes.Get(wire.AttrFilterPolicy)
	_, onBody := s.Attributes.Get(wire.AttrFilterPolicyScope)
	if change := filter.Change(policy, onBody); change != "" {
		_, _, name, _ := wire.ParseARN(s.Endpoint)
		r.warn("from data format 5, the filter policy of queue %s in topic %s matches other messages than in release 0.3.0: %s; "+
			"to keep its old meaning, run sqsd topic subscribe %[2]s %[1]s --filter with %[4]s",
			name, s.Topic, change, filter.WithLegacyMember(policy))
	}
}

// defineTopic creates a topic, or gives an existing one the backup's attributes and tags.
func (r *restorer) defineTopic(t *restoredTopic) (err error) {
	create, ref := &wire.CreateTopicRequest{Name: t.Name}, wire.TopicRef{Name: t.Name}
	if wire.IsFIFO(t.Name) {
		create.Attributes = wire.Pairs{{Name: wire.AttrFIFOTopic, Value: "true"}}
	}
	if err := r.change(create); err != nil {
		return err
	}
	tag := func(tags wire.Pairs) wire.Request { return &wire.TagTopicRequest{TopicRef: ref, Tags: tags} }
	if t.excessTags, err = r.addTags(t.Tags, &wire.ListTopicTagsRequest{TopicRef: ref}, tag); err != nil {
		return err
	}
	for _, a := range r.withClusterARNs(t.Attributes) {
		if err := r.change(&wire.SetTopicAttributesRequest{TopicRef: ref, Attribute: a}); err != nil {
			return err
		}
	}
	if cmd := t.Sequence(); cmd != nil && r.supports(cmd) && !r.selection.DryRun {
		_, err = r.call(cmd)
	}
	return err
}

// subscribe creates a subscription. It keeps its ID, so that its ARN stays valid.
func (r *restorer) subscribe(s *subscription) error {
	for _, arn := range []string{s.Endpoint, wire.DeadLetterARN(s.Attributes)} {
		if _, _, name, _ := wire.ParseARN(arn); name != "" {
			if attributes, err := r.eventualAttributes(name); err != nil {
				return err
			} else if attributes == nil {
				s.absent = append(s.absent, name)
			}
		}
	}
	return r.change(&wire.SubscribeRequest{
		TopicRef: wire.TopicRef{Name: s.Topic}, ID: s.ID, Protocol: "sqs", Endpoint: r.arns.Replace(s.Endpoint),
		SubscriptionChange: wire.SubscriptionChange{Attributes: r.withClusterARNs(s.Attributes)},
	})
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
