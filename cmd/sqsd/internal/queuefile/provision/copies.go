package provision

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/cmd/sqsd/internal/inorder"
	"sqsd/cmd/sqsd/internal/queuefile"
	"sqsd/node/queue"
	"sqsd/wire"
)

// granted returns a queue's policy with the file's grants, the topics that this has added, and the first obstacle.
func (a *applier) granted(queueName, policy string) (_ string, added []string, obstacle error) {
	for _, topic := range a.file.Grants[queueName] {
		if a.skipped[queuefile.ID{Topic: topic}] || a.withheld[queuefile.ID{Topic: topic, Queue: queueName}] {
			continue
		}
		wider, err := copies.Grant(policy, a.queueARN(queueName), a.topicARN(topic))
		obstacle = cmp.Or(obstacle, err)
		if wider != policy {
			policy = wider
			added = append(added, topic)
		}
	}
	return policy, added, obstacle
}

// needsProtectedGrant reports whether a topic cannot deliver without a change to the policy of a protected queue.
func (a *applier) needsProtectedGrant(topic string) bool {
	return slices.ContainsFunc(a.grantors[topic], func(queue string) bool {
		current := a.state[queuefile.ID{Queue: queue}]
		if current == nil || !a.isProtected(current.ID) {
			return false
		}
		_, added, _ := a.granted(queue, current.Get(wire.AttrPolicy))
		return slices.Contains(added, topic)
	})
}

// withGrants returns a copy of a definition. If that will replace a queue's policy, the copy includes the grants, so that they never lapse.
// Otherwise [applier.grant] adds them. A skipped subscription may be live, so it keeps the access that it has.
func (a *applier) withGrants(declared, current *queuefile.Definition) *queuefile.Definition {
	wanted := *declared
	if policy, given := wanted.Attributes.Get(wire.AttrPolicy); given && wanted.IsQueue() && current != nil &&
		!agrees(current, current.Get(wire.AttrPolicy), wire.Pair{Name: wire.AttrPolicy, Value: policy}) {
		policy, _, _ = a.granted(wanted.Queue, policy)
		for _, arn := range a.skippedSenders(wanted.Queue, current.Get(wire.AttrPolicy)) {
			policy, _ = copies.Grant(policy, a.queueARN(wanted.Queue), arn)
		}
		wanted.Attributes = wanted.Attributes.With(wire.AttrPolicy, policy)
	}
	return &wanted
}

// skippedSenders returns the ARNs of the topics that a queue's policy allows, and whose subscriptions the file may skip.
func (a *applier) skippedSenders(queue, policy string) (arns []string) {
	for _, arn := range wire.GrantedTopics(policy) {
		if _, _, topic, _ := wire.ParseTopicARN(arn); a.file.MaySkipSubscription(topic, queue) {
			arns = append(arns, arn)
		}
	}

	for id := range a.file.Skipped { // the user's own statements may allow a topic too
		if id.Topic == "" || !a.file.MaySkipSubscription(id.Topic, queue) {
			continue
		}
		if wider, err := copies.Grant(policy, a.queueARN(queue), a.topicARN(id.Topic)); err == nil && wider == policy {
			arns = append(arns, a.topicARN(id.Topic))
		}
	}
	slices.Sort(arns)
	return slices.Compact(arns)
}

// findMissingGrants returns the queues whose policies lack grants, and the topics for each. It withholds the protected grants.
func (a *applier) findMissingGrants() (queues []string, missing map[string][]string) {
	missing = map[string][]string{}
	for _, q := range a.file.Queues {
		current := a.state[q.ID]
		if current == nil {
			continue
		}

		_, added, obstacle := a.granted(q.Queue, current.Get(wire.AttrPolicy))
		if obstacle != nil {
			a.report.Warn(obstacle.Error())
		}

		for _, topic := range added {
			if id := (queuefile.ID{Topic: topic, Queue: q.Queue}); a.isProtected(q.ID) || a.isProtected(queuefile.ID{Topic: topic}) {
				a.withheld[id] = true
				a.Withhold("grant", id)
			} else {
				missing[q.Queue] = append(missing[q.Queue], topic)
			}
		}
		if len(missing[q.Queue]) > 0 {
			queues = append(queues, q.Queue)
		}
	}
	return queues, missing
}

// grant adds the missing grants to the queues' policies. A queue that rejects them is skipped, with its subscriptions.
func (a *applier) grant(ctx context.Context) (failed error) {
	queues, missing := a.findMissingGrants()
	for _, e := range a.editPolicies(ctx, queues) {
		id := queuefile.ID{Queue: e.Queue}
		switch {
		case e.Err == nil:
			a.report.Granted(e.Queue, missing[e.Queue])
		case ctx.Err() != nil:
			return ctx.Err()
		default:
			a.skipped[id] = true
			err := fmt.Errorf("cannot allow topic %s in its policy: %w", missing[e.Queue][0], e.Err)
			failed = cmp.Or(failed, a.report.Failed(a.state[id], err))
		}
	}

	for _, name := range queues {
		if q := a.state[queuefile.ID{Queue: name}]; !a.skipped[q.ID] {
			policy, _, _ := a.granted(name, q.Get(wire.AttrPolicy))
			q.Attributes = q.Attributes.With(wire.AttrPolicy, policy)
			a.updated[q.ID] = true // the write may have replaced a concurrent grant
		}
	}
	return failed
}

// editPolicies adds the file's grants on the server. The edits overlap, so they leave the applier unchanged.
func (a *applier) editPolicies(ctx context.Context, queues []string) (edits []copies.Edit) {
	if a.DryRun {
		for _, name := range queues {
			edits = append(edits, copies.Edit{Queue: name})
		}
		return edits
	}

	editor := copies.Editor{Store: serverPolicies{a.server}, Exclusive: a.Exclusive, AtOnce: a.server.AtOnce()}
	return editor.Apply(ctx, queues, func(queue, policy string) (string, error) {
		policy, _, _ = a.granted(queue, policy) // an obstacle must not stop the other topics
		return policy, nil
	})
}

// serverPolicies implements [copies.PolicyStore].
type serverPolicies struct{ Server }

func (s serverPolicies) Policy(ctx context.Context, queue string) (policy string, exists bool, _ error) {
	latest, err := s.Get(ctx, queuefile.ID{Queue: queue}, false)
	if latest == nil || err != nil {
		return "", false, err
	}
	return latest.Get(wire.AttrPolicy), true, nil
}

func (s serverPolicies) SetPolicy(ctx context.Context, queue, policy string) error {
	return s.Update(ctx, setting(queuefile.ID{Queue: queue}, wire.AttrPolicy, policy))
}

// refreshGrants reads the updated queues that have grants again, because a concurrent writer may have replaced one.
func (a *applier) refreshGrants(ctx context.Context) {
	stale := slices.DeleteFunc(slices.Clone(a.file.Queues), func(q *queuefile.Definition) bool {
		return a.DryRun || !a.updated[q.ID] || len(a.file.Grants[q.Queue]) == 0
	})
	_ = inorder.Each(stale, a.server.AtOnce(), func(q *queuefile.Definition) func() error {
		latest, err := a.server.Get(ctx, q.ID, false)
		return func() error {
			if latest != nil && err == nil {
				a.state[q.ID].Attributes = latest.Attributes
			}
			return nil
		}
	})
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

	if len(a.updated) == 0 || a.AllSubscriptions == nil {
		return all
	}

	isUpdated := func(name string) bool { return a.updated[queuefile.ID{Queue: name}] }
	ids, err := a.AllSubscriptions(ctx)
	isComplete := err == nil
	ids = slices.DeleteFunc(ids, func(id queuefile.ID) bool { return a.state[id] != nil })
	_ = inorder.Each(ids, a.server.AtOnce(), func(id queuefile.ID) func() error {
		s, err := a.server.Get(ctx, id, false)
		return func() error {
			if err != nil {
				isComplete = false
			} else if s != nil && (a.updated[queuefile.ID{Topic: id.Topic}] || slices.ContainsFunc(s.Targets(), isUpdated)) {
				all = append(all, s)
			}
			return nil
		}
	})

	if !isComplete {
		for _, d := range slices.Concat(a.file.Queues, a.file.Topics) {
			for _, risk := range a.risks[d.ID] {
				a.report.Warn(risk)
			}
		}
	}
	return all
}

// riskOf says what an update may do to subscriptions, without reading them.
func (a *applier) riskOf(d Difference) string {
	var lost []string
	for _, arn := range wire.GrantedTopics(d.Is) {
		if _, _, topic, _ := wire.ParseTopicARN(arn); !a.Rules.Policies.AllowsCopy(topic, d.Of.Queue, d.Wanted, time.Now()) {
			lost = append(lost, "topic "+topic)
		}
	}

	if len(lost) > 0 {
		return fmt.Sprintf("the new Policy of %s no longer allows %s, whose copies it refuses under --access enforce; "+
			"run sqsd topic subscribe again, and declare the subscription in the file", d.Of, strings.Join(lost, " and "))
	}
	return fmt.Sprintf("not checked: whether the new %s of %s affects subscriptions, which cannot be read; run sqsd doctor", d.What(), d.Of)
}

func (a *applier) predictRefusals(ctx context.Context) {
	affected := a.affectedSubscriptions(ctx)
	a.refreshGrants(ctx)

	find := func(name string) (*queue.Status, bool) {
		q, isMissing := a.lookup(ctx, queuefile.ID{Queue: name})
		if q == nil {
			return nil, isMissing
		}
		return copies.QueueOf(q.Attributes, q.Tags), false
	}

	for _, s := range affected {
		status := queue.TopicStatus{Name: s.Topic}
		status.Subscriptions = []queue.SubscriptionStatus{{Queue: s.Queue, DeadLetterQueue: s.DeadLetterQueue()}}
		for _, problem := range a.Rules.Describe(status, find).Subscriptions[0].Problems {
			a.report.Warn(fmt.Sprintf("topic %s: %v", s.Topic, problem))
		}
	}
}
