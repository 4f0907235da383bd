package check

import (
	"slices"

	"sqsd/model"
	"sqsd/wire"
)

// The invariants and the linearizability search do not model recoveries. They check a history once per era, up to a rollback or the end, as
// if the commands discarded by earlier rollbacks had never been executed.

// era is a history without rollbacks.
type era struct {
	model.History
	// forked are the queues that the history omits, because only the specification can check them.
	forked map[string]bool
}

// eras splits a history at its rollbacks. One recovery rolls several shards back, so a rollback ends an era only if its shard has executed
// a command in that era.
func eras(h *model.History) (all []era) {
	isActive := map[uint32]bool{}
	for i, c := range h.Commits {
		if r, ok := c.Request.(*model.Rollback); !ok {
			isActive[c.At.Shard] = true
		} else if isActive[c.At.Shard] {
			all = append(all, newEra(h, h.Commits[:i], r.At))
			clear(isActive)
		}
	}

	return append(all, newEra(h, h.Commits, model.Never))
}

// newEra returns the era that ends with the last command of log, at true time end.
func newEra(h *model.History, log []model.Commit, end int64) era {
	e := era{History: *h}
	undone := rollbacksIn(log)
	if len(undone) == 0 && end == model.Never {
		return e
	}

	if end != model.Never {
		e.DrainedAt = 0
	}

	e.forked = forkedQueues(h.Config.Sharding, log, undone)
	e.Operations = nil
	e.Commits = slices.DeleteFunc(slices.Clone(log), func(c model.Commit) bool {
		return undone.discard(&c.At) || e.forked[c.Request.Resource().Key()]
	})
	if len(undone) > 0 {
		e.RecoveredAt = undone[len(undone)-1].At
	}

	for _, o := range h.Operations {
		if o.Call > end || e.forked[o.Request.Resource().Key()] {
			continue
		}
		if o.Return > end || (o.At != nil && undone.discard(o.At)) || (o.Call <= e.RecoveredAt && readsOtherShards(&o)) {
			o = model.Operation{Client: o.Client, ID: o.ID, Call: o.Call, Return: model.Never, Request: o.Request, Unknown: true}
		}
		e.Operations = append(e.Operations, o)
	}
	return e
}

// readsOtherShards reports whether an operation's response may reflect state that its log position does not determine.
func readsOtherShards(o *model.Operation) bool {
	_, listsSources := o.Request.(*wire.ListDeadLetterSourceQueuesRequest)
	return o.At == nil || listsSources || o.Request.Resource().Name == ""
}

// rollback is a model.Rollback with the position at which the next era begins.
type rollback struct {
	*model.Rollback
	next model.Position
}

type rollbacks []rollback

func rollbacksIn(log []model.Commit) (all rollbacks) {
	for _, c := range log {
		if r, ok := c.Request.(*model.Rollback); ok {
			all = append(all, rollback{r, c.At})
		}
	}
	return all
}

// discard reports whether one of the rollbacks discards a position.
func (all rollbacks) discard(at *model.Position) bool {
	return slices.ContainsFunc(all, func(r rollback) bool {
		return at.Shard == r.next.Shard && at.Entry() > r.Kept.Entry() && at.Era < r.next.Era
	})
}

func (all rollbacks) concern(shard uint32) bool {
	return slices.ContainsFunc(all, func(r rollback) bool { return r.next.Shard == shard })
}
