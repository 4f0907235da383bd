package backup

import (
	"fmt"
	"slices"

	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

// collectTopic notes a topic if it is selected.
func (r *restorer) collectTopic(t *queue.BackupTopic) error {
	r.topicCount++
	if r.selects(wire.Topic(t.Name).Key()) {
		r.topics = append(r.topics, &restoredTopic{BackupTopic: t, index: r.topicCount})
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

// restoredTopic is a topic to restore.
type restoredTopic struct {
	*queue.BackupTopic
	index     uint32                     // among the topics of the backup, from 1
	progress  uint64                     // of its session; 0 if that was not read
	pending   []queue.BackupSubscription // the subscriptions to create or replace
	matching  []queue.BackupSubscription // the others that exist with the backup's filter policy
	unguarded error                      // why a restriction in its policy would no longer apply
	comparison
}

func (t *restoredTopic) ref() wire.TopicRef { return wire.TopicRef{Name: t.Name} }

func (r *restorer) shardOf(t *restoredTopic) topology.ShardID {
	return topology.ShardOf(wire.Topic(t.Name).Key(), r.Shards)
}

// A topic and its subscriptions take several requests, so a retry must tell a subscription that was never restored from one that was
// removed since. Each topic of a backup has a session for that. Its progress advances by one before an import creates the topic, and again
// once the topic is complete.

func (t *restoredTopic) isUnfinished() bool { return t.progress >= begun && (t.progress-begun)%2 == 0 }

// advance raises the progress of a topic's session. These sessions precede the backup's own, whereas those of the streams follow it.
func (r *restorer) advance(t *restoredTopic, to uint64) (err error) {
	t.progress, err = r.fill(r.session(&stream{index: -t.index}, ""), r.shardOf(t), to)
	return err
}

func (r *restorer) setUnfinished(t *restoredTopic, unfinished bool) error {
	if r.selection.DryRun || t.isUnfinished() == unfinished {
		return nil
	}
	return r.advance(t, t.progress+1)
}

func (r *restorer) defineTopics() error {
	if err := forEach(r.Runtime, r.topics, r.defineTopic); err != nil {
		return err
	}
	r.report.Topics = len(r.topics)

	if err := r.restoreGrants(); err != nil {
		return err
	}

	var all []*subscription
	for _, t := range r.topics {
		r.reportComparison(wire.Topic(t.Name), &t.comparison)
		r.reviewRestrictions(wire.Topic(t.Name), t.unguarded)
		for _, s := range t.pending {
			all = append(all, &subscription{BackupSubscription: s})
		}
		for _, s := range slices.Concat(t.pending, t.matching) {
			r.warnOfChangedFilter(s)
		}
	}

	if err := forEach(r.Runtime, all, r.subscribe); err != nil {
		return err
	}
	for _, s := range all {
		r.warnOfAbsentQueues(s)
	}

	return forEach(r.Runtime, r.topics, func(t *restoredTopic) error { return r.setUnfinished(t, false) })
}

// defineTopic creates a topic, or reconciles an existing one with the backup.
func (r *restorer) defineTopic(t *restoredTopic) (err error) {
	if r.known {
		if err := r.advance(t, probed); err != nil {
			return err
		}
	}

	if r.assumesEmpty(r.shardOf(t)) {
		return r.createTopic(t)
	}
	if err = r.reconcileTopic(t); hasCode(err, wire.NotFound) || hasCode(err, wire.ResourceNotFound) {
		err = r.createTopic(t)
	}

	if cmd := t.Sequence(); err == nil && cmd != nil && !r.selection.DryRun {
		_, err = r.call(cmd)
	}
	return err
}

// createTopic creates a topic with its attributes and tags in one request, so that it never serves without its policy.
func (r *restorer) createTopic(t *restoredTopic) error {
	t.unguarded = r.checkRestrictions(t.Attributes)
	req := &wire.CreateTopicRequest{Name: t.Name, Attributes: r.withClusterARNs(t.Attributes), Tags: t.Tags}
	if wire.IsFIFO(t.Name) {
		req.Attributes = req.Attributes.With(wire.AttrFIFOTopic, "true")
	}
	if invalid := wire.ValidateStored(req); invalid != nil {
		return fmt.Errorf("%s: %w", req.Resource(), invalid)
	}

	if err := r.setUnfinished(t, true); err != nil {
		return err
	}
	var err error
	t.comparison = (comparison{})
	if !r.selection.DryRun {
		_, err = r.call(req)
	}

	if !hasCode(err, wire.InvalidParameterValue) {
		t.pending = t.Subscriptions
		return err
	}

	if err := r.setUnfinished(t, false); err != nil { // a client has just created it with other settings
		return err
	}
	return r.reconcileTopic(t)
}

// reconcileTopic compares an existing topic with the backup, and overwrites its settings unless it keeps them.
func (r *restorer) reconcileTopic(t *restoredTopic) error {
	of := wire.Topic(t.Name)
	keep := !r.overwrites(r.shardOf(t))
	res, err := r.call(&wire.GetTopicAttributesRequest{TopicRef: t.ref()})
	if err != nil {
		return err
	}

	current := res.Response.(*wire.PairsResponse).Pairs.Without("SubscriptionsConfirmed")
	saved := r.withClusterARNs(t.Attributes)
	t.unguarded = nil
	if !keep {
		t.unguarded = r.checkRestrictions(t.Attributes)
	}

	after := current
	for _, a := range saved {
		if keep || agree(current, saved, a.Name) {
			continue
		}
		if err := r.change(&wire.SetTopicAttributesRequest{TopicRef: t.ref(), Attribute: a}); err != nil {
			return err
		}
		after = wire.SetAttributes(after, a)
	}
	t.compare(of, "", current, saved, after)

	if res, err = r.call(&wire.ListTopicTagsRequest{TopicRef: t.ref()}); err != nil {
		return err
	}
	if set, _ := t.compareTags(of, res.Response.(*wire.PairsResponse).Pairs, t.Tags, keep); len(set) > 0 {
		if err := r.change(&wire.TagTopicRequest{TopicRef: t.ref(), Tags: set}); err != nil {
			return err
		}
	}

	return r.compareSubscriptions(t, keep)
}
