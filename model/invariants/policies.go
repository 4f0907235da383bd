package invariants

import (
	"slices"

	"sqsd/model"
	"sqsd/model/spec"
	"sqsd/wire"
)

// checkPolicies checks that no redrive policy was accepted whose dead-letter queue certainly did not exist, was of another type,
// or did not permit it.
func checkPolicies(s *index, q *queueIndex) {
	for _, o := range q.changes {
		text, written := attributeIn(o.Request, wire.AttrRedrivePolicy)
		target := targetOf(text)
		if !o.Succeeded() || !written || target == "" || target == q.name {
			continue // it did not name another queue as the dead-letter queue
		}
		if o.Call < s.h.RecoveredAt || model.IsImport(o.Request) {
			continue // a rollback may have discarded the target, and an import may restore it later
		}

		if why := s.invalidTarget(q, target, o); why != "" {
			s.report(violated(model.Linearizable, q.name, "", "%s accepted the redrive policy %s, but queue %s %s", o.Request.Action(),
				text, target, why), o.ID)
		}
	}
}

// checkTaskSources checks that move tasks start only from dead-letter queues.
func checkTaskSources(s *index) {
	for i := range s.h.Operations {
		o := &s.h.Operations[i]
		r, ok := o.Request.(*wire.StartMessageMoveTaskRequest)
		if !ok || !o.Succeeded() || o.Call < s.h.RecoveredAt {
			continue
		}

		names := func(q *queueIndex) bool { return q.mayHaveTarget(r.Source, o) }
		uses := func(b *subscriber) bool { return b.mayDeadLetter(r.Source) }
		if !slices.ContainsFunc(s.queues, names) && !slices.ContainsFunc(s.subscribers, uses) {
			s.report(violated(model.Linearizable, r.Source, "", "a move task was started, but the queue is not a dead-letter queue"), o.ID)
		}
	}
}

// mayHaveTarget reports whether the queue's redrive policy may have named target during an operation.
func (q *queueIndex) mayHaveTarget(target string, o *model.Operation) bool {
	if policy, known := q.certain(wire.AttrRedrivePolicy, o); known && targetOf(policy) != target {
		return false
	}
	return slices.ContainsFunc(q.changes, func(w *model.Operation) bool {
		text, _ := attributeIn(w.Request, wire.AttrRedrivePolicy)
		return targetOf(text) == target && w.Call <= o.Return
	})
}

// invalidTarget returns the reason why target cannot have been q's dead-letter queue during an operation, or "" if it can.
func (s *index) invalidTarget(q *queueIndex, target string, o *model.Operation) string {
	t := s.byQueue[target]
	switch {
	case wire.IsFIFO(q.name) != wire.IsFIFO(target):
		return "is of a different type"
	case t != nil && t.removedFor(o) != nil:
		return "had been deleted"
	case len(s.h.Commits) > 0 && (t == nil || !slices.ContainsFunc(t.creates, func(c *model.Operation) bool { return c.Call <= o.Return })):
		return "was never created" // a history with a log starts without queues
	case t == nil:
		return ""
	}

	text, known := t.certain(wire.AttrRedriveAllowPolicy, o)
	allow, err := wire.ParseRedriveAllowPolicy(text)
	if known && err == nil && !allow.Allows(wire.QueueARN(s.h.Config.Region, s.h.Config.Account, q.name)) {
		return "has the redrive allow policy " + text
	}
	return ""
}

// targetOf returns the name of the dead-letter queue in a redrive policy, or "".
func targetOf(text string) string {
	policy, _ := wire.ParseRedrivePolicy(text) // an invalid one has no target
	return spec.QueueOf(policy.TargetARN)
}

// existsFor reports whether the queue certainly existed throughout an operation.
func (q *queueIndex) existsFor(o *model.Operation) bool { return existsFor(q.creates, q.removals, o) }

func existsFor(creates, removals []*model.Operation, o *model.Operation) bool {
	return slices.ContainsFunc(creates, func(c *model.Operation) bool {
		return c.Return < o.Call && !slices.ContainsFunc(removals, func(r *model.Operation) bool {
			return r.End() >= c.Call && r.Call <= o.Return
		})
	})
}

// certain returns the value that an attribute had throughout an operation; known is false if the value is uncertain.
func (q *queueIndex) certain(attribute string, o *model.Operation) (value string, known bool) {
	for _, w := range q.changes {
		value, ok := attributeIn(w.Request, attribute)
		if !ok || !w.Succeeded() || w.Return >= o.Call {
			continue
		}
		if !slices.ContainsFunc(q.changes, func(other *model.Operation) bool {
			return other != w && other.End() >= w.Call && other.Call <= o.Return && mayWrite(other.Request, attribute)
		}) {
			return value, true
		}
	}
	return "", false
}

// attributeIn returns the value that a request assigns to an attribute.
func attributeIn(req wire.Request, name string) (value string, ok bool) {
	return model.QueueAttributes(req).Get(name)
}

// mayWrite reports whether a request may change a queue attribute. Creating or deleting the queue resets all attributes.
func mayWrite(req wire.Request, attribute string) bool {
	_, sets := req.(*wire.SetQueueAttributesRequest)
	_, ok := attributeIn(req, attribute)
	return ok || !sets
}
