package provision

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"sqsd/cmd/sqsd/internal/delivery"
	"sqsd/cmd/sqsd/internal/queuefile"
	"sqsd/node/queue"
	"sqsd/wire"
)

// granted returns a queue's policy with the file's grants, the topics that this has added, and the first obstacle.
func (a *applier) granted(queueName, policy string) (_ string, added []string, obstacle error) {
	for _, topic := range a.file.Grants[queueName] {
		if a.skipped[queuefile.ID{Topic: topic}] {
			continue
		}
		wider, err := delivery.Grant(policy, a.queueARN(queueName), wire.TopicARN(a.file.Account.Region, a.file.Account.ID, topic))
		if obstacle = cmp.Or(obstacle, err); wider != policy {
			policy, added = wider, append(added, topic)
		}
	}
	return policy, added, obstacle
}

// withGrants returns a copy of a definition. If that will replace a queue's policy, the copy includes the grants, so that they never lapse.
// Otherwise [applier.grant] adds them.
func (a *applier) withGrants(declared, current *queuefile.Definition) *queuefile.Definition {
	wanted := *declared
	if policy, given := wanted.Attributes.Get(wire.AttrPolicy); given && wanted.IsQueue() && current != nil &&
		!agrees(current, current.Get(wire.AttrPolicy), wire.Pair{Name: wire.AttrPolicy, Value: policy}) {
		policy, _, _ = a.granted(wanted.Queue, policy)
		wanted.Attributes = wanted.Attributes.With(wire.AttrPolicy, policy)
	}
	return &wanted
}

// grant adds the missing grants to a queue's policy. A failure is a warning, because the server may not enforce policies.
func (a *applier) grant(ctx context.Context, q *queuefile.Definition) error {
	current := a.state[q.ID]
	if current == nil {
		return nil
	}
	policy, added, err := a.granted(q.Queue, current.Get(wire.AttrPolicy))
	if _, declared := q.Attributes.Get(wire.AttrPolicy); len(added) > 0 && !declared && !a.DryRun {
		// SQS has no conditional update. A large file takes a while, so read again to keep the statements that others have added since.
		if latest, failed := a.server.Get(ctx, q.ID, false); latest != nil && failed == nil {
			current.Attributes = latest.Attributes
			policy, added, err = a.granted(q.Queue, current.Get(wire.AttrPolicy))
		}
	}
	if err != nil {
		a.report.Warn(err.Error())
	}
	if len(added) == 0 {
		return nil
	}
	if err := a.update(ctx, setting(q.ID, wire.AttrPolicy, policy)); err != nil {
		a.report.Warn(fmt.Sprintf("cannot allow topic %s in the policy of queue %s: %v", added[0], q.Queue, err))
	} else {
		a.report.Granted(q.Queue, added)
	}
	return nil
}

// lookup returns the state of something that the file need not declare. It returns nil for what is missing or cannot be read.
func (a *applier) lookup(ctx context.Context, id queuefile.ID) (d *queuefile.Definition, isMissing bool) {
	d, known := a.state[id]
	if !known {
		var err error
		if d, err = a.server.Get(ctx, id, id.IsQueue()); err != nil {
			return nil, false
		}
		a.state[id] = d
	}
	return d, d == nil
}

// affectedSubscriptions returns the subscriptions of the file, and the others whose topics or queues it has updated.
func (a *applier) affectedSubscriptions(ctx context.Context) (all []*queuefile.Definition) {
	for _, s := range a.file.Subscriptions {
		if s := a.state[s.ID]; s != nil {
			all = append(all, s)
		}
	}
	if len(a.updated) == 0 {
		return all
	}
	isUpdated := func(name string) bool { return a.updated[queuefile.ID{Queue: name}] }
	for _, id := range a.AllSubscriptions(ctx) {
		if a.state[id] != nil {
			continue
		}
		if s, _ := a.lookup(ctx, id); s != nil && (a.updated[queuefile.ID{Topic: id.Topic}] || slices.ContainsFunc(s.Targets(), isUpdated)) {
			all = append(all, s)
		}
	}
	return all
}

func (a *applier) predictRefusals(ctx context.Context) {
	find := func(name string) (*queue.Status, bool) {
		q, isMissing := a.lookup(ctx, queuefile.ID{Queue: name})
		if q == nil {
			return nil, isMissing
		}
		return delivery.QueueOf(mapOf(q.Attributes), mapOf(q.Tags)), false
	}
	for _, s := range a.affectedSubscriptions(ctx) {
		status := queue.TopicStatus{Name: s.Topic}
		if topic, _ := a.lookup(ctx, queuefile.ID{Topic: s.Topic}); topic != nil {
			status.MaximumSize, _ = strconv.Atoi(topic.Get(wire.AttrMaximumMessageSize))
		}
		status.MaximumSize = cmp.Or(status.MaximumSize, wire.DefaultTopicMessageSize)
		status.Subscriptions = []queue.SubscriptionStatus{{Queue: s.Queue, DeadLetterQueue: s.DeadLetterQueue()}}
		for _, problem := range a.Rules.Describe(status, find).Subscriptions[0].Problems {
			a.report.Warn(fmt.Sprintf("topic %s: %v", s.Topic, problem))
		}
	}
}

func mapOf(pairs wire.Pairs) map[string]string {
	m := map[string]string{}
	for _, p := range pairs {
		m[p.Name] = p.Value
	}
	return m
}
