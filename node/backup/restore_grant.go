package backup

import (
	"slices"

	"sqsd/node/queue"
	"sqsd/wire"
)

// The CLI and the console revoke a queue's grant when they delete a topic or a subscription. An operator names a topic to undo that, so
// each of its subscriptions gets its grant back. Nothing else in the policy changes. Other imports only warn of a missing grant.

// grantee is a queue that does not get the backup's policy, with the restored topics that deliver to it.
type grantee struct {
	Subscriber
	granted, denied []string // topics
}

// restoreGrants prepares the queues of the subscriptions that are about to be restored, and of all those of a named topic.
func (r *restorer) restoreGrants() error {
	var topics []queue.TopicStatus
	for _, t := range r.topics {
		status := queue.TopicStatus{Name: t.Name}
		subscriptions := t.pending
		if r.selection.OverwriteSettings || slices.Contains(r.selection.Topics, t.Name) {
			subscriptions = t.Subscriptions
		}
		for _, s := range subscriptions {
			name := queueOf(s.Endpoint)
			deadLetterQueue := queueOf(wire.DeadLetterARN(s.Attributes))
			status.Subscriptions = append(status.Subscriptions, queue.SubscriptionStatus{Queue: name, DeadLetterQueue: deadLetterQueue})
		}
		topics = append(topics, status)
	}

	var all []*grantee
	for _, s := range Subscribers(topics) {
		if q := r.byName[s.Queue]; q == nil || !q.takesSettings() {
			all = append(all, &grantee{Subscriber: s})
		}
	}

	err := forEach(r.Runtime, all, r.restoreGrant)
	for _, g := range all {
		if len(g.granted) > 0 {
			r.report.Granted = append(r.report.Granted, Subscriber{g.Queue, g.granted})
		}
		for _, topic := range g.denied {
			r.warn("the policy of queue %s does not allow topic %s, so the queue refuses its copies: run sqsd topic show %[2]s", g.Queue, topic)
		}
	}
	return err
}

// restoreGrant adds to a queue's policy the grants that it had in the backup.
func (r *restorer) restoreGrant(g *grantee) error {
	current, err := r.readQueue(g.Queue)
	if err != nil || !current.exists() {
		return err
	}

	var saved string
	if q := r.byName[g.Queue]; q != nil {
		saved, _ = q.Attributes.Get(wire.AttrPolicy)
	}

	ns := r.namespace()
	policy, _ := current.attributes.Get(wire.AttrPolicy)
	arns := wire.GrantedTopics(policy)
	before := wire.GrantedTopics(saved)
	var added []string
	for _, topic := range g.Topics {
		if slices.Contains(r.selection.Topics, topic) && grants(before, topic) && !grants(arns, topic) {
			arns = append(arns, wire.TopicARN(ns.Region, ns.Account, topic))
			added = append(added, topic)
		}
	}

	if merged, invalid := wire.GrantTopics(policy, ns.ARN(g.Queue), arns); len(added) > 0 && invalid == nil {
		ref := wire.QueueRef{QueueURL: g.Queue, Name: g.Queue}
		if err := r.change(&wire.SetQueueAttributesRequest{QueueRef: ref, Attributes: wire.Pairs{}.With(wire.AttrPolicy, merged)}); err != nil {
			return err
		}
		policy = merged
		g.granted = added
	}

	for _, topic := range g.Topics {
		if r.AuthorizeCopy != nil && !r.AuthorizeCopy(topic, g.Queue, policy) {
			g.denied = append(g.denied, topic)
		}
	}
	return nil
}

// reviewCopies reports the pending copies that a queue's policy denies, in the backup and in the cluster. A backup has them if it could not
// judge them. Only the operator can tell whether their cluster would have delivered them.
func (r *restorer) reviewCopies(q *target) {
	if r.AuthorizeCopy == nil || q.counts.Messages == 0 || (!q.listed && !q.current.exists()) {
		return
	}

	for _, s := range q.streams {
		from := wire.ResourceOf(s.source)
		if from.Kind != wire.TopicKind || s.length == begun {
			continue
		}

		allows := func(attributes wire.Pairs) bool {
			policy, _ := attributes.Get(wire.AttrPolicy)
			return r.AuthorizeCopy(from.Name, q.Name, policy)
		}
		if !allows(q.Attributes) && !allows(q.current.attributes) {
			r.problem("the policy of queue %s does not allow topic %s, but the backup has copies that were on their way to it: "+
				"select other queues with --queue, or add --force to deliver them", q.Name, from.Name)
		}
	}
}

// grants reports whether the ARNs of a grant include a topic. The region does not matter; see [wire.PolicyStatement.LocalizeGrant].
func grants(arns []string, topic string) bool {
	return slices.ContainsFunc(arns, func(arn string) bool {
		_, _, name, _ := wire.ParseTopicARN(arn)
		return name == topic
	})
}
