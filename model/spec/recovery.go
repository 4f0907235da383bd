package spec

import (
	"slices"
	"strings"

	"sqsd/model"
	"sqsd/wire"
)

// A rollback returns one shard to the state that it had at the last kept entry. The other shards keep whatever they have received from the
// discarded commands, so the losses and duplicates that docs/reference/recovery-rules.md allows follow from the replay, and need no
// exceptions.

// epochOf identifies the transfers and migrations that a shard numbers from one base.
type epochOf struct {
	shard uint32
	base  uint64
}

// sender returns the state of a shard that has issued a transfer's or a migration's number. Its commands may arrive after its rollback.
func (g *cluster) sender(shard uint32, number uint64) *Spec {
	if s := g.discarded[epochOf{shard, number - number%model.NumbersPerEpoch}]; s != nil {
		return s
	}
	return g.Spec(shard)
}

// rollBack replaces the shard's state with an earlier copy.
func (s *Spec) rollBack(req *model.Rollback, kept *Spec) {
	g := s.shards
	lost := *s
	if key := (epochOf{s.shard, s.base}); g.discarded[key] == nil && !req.Forgotten {
		g.discarded[key] = &lost
	}
	*s = *kept
	if s.split.leaving != nil {
		s.refreeze()
	}

	s.learnOutcomes() // the survivor's log may end with a Settle that only the recovery commits
}

// refreeze restores the frozen queue, which the new shard may have changed. It keeps the IDs that backups have revealed since the freeze.
func (s *Spec) refreeze() {
	old := s.split.leaving
	q := clone(s.split.frozen)
	for id, known := range s.ids { // order: entries are independent
		if known.queue != old || strings.HasPrefix(id, unseenPrefix) {
			continue
		}
		if i := slices.IndexFunc(q.messages, func(m *message) bool { return m.position == known.position }); i >= 0 {
			q.messages[i].id = id
			s.ids[id] = q.messages[i]
		}
	}
	s.split.leaving = q
}

// learnOutcomes updates a shard between its rollback and its next epoch, while targets report outcomes to its discarded state.
func (s *Spec) learnOutcomes() {
	for _, h := range s.handovers() {
		h.outcomes = slices.Clone(s.shards.sender(s.shard, s.base).handover(h.route).outcomes)
	}
}

func (s *Spec) handover(r route) *handover {
	if r.forCopies {
		return &s.copiesTo(r.to).handover
	}
	return &s.outbox(r.to).handover
}

func (s *Spec) handovers() (all []*handover) {
	for _, h := range s.outboxes { // order: callers treat handovers independently
		all = append(all, &h.handover)
	}
	for _, h := range s.copyOutboxes { // order: callers treat handovers independently
		all = append(all, &h.handover)
	}
	return all
}

// recover begins an epoch, which must be later than any that other shards may have seen.
func (s *Spec) recover(req *model.Recover) *model.Violation {
	s.base = max(uint64(req.Epoch)*model.NumbersPerEpoch, s.base+model.NumbersPerEpoch)
	for used := range s.shards.discarded { // order: any match is a violation
		if used.shard == s.shard && used.base >= s.base {
			return violated(model.AtomicMoves, "", "", "%v was recovered into epoch %d, which an earlier recovery had reached already",
				model.Shard(s.shard), s.base/model.NumbersPerEpoch)
		}
	}

	for _, h := range s.handovers() {
		h.base = s.base
		h.outcomes = h.outcomes[:h.settled]
	}
	s.split.left = s.base

	for _, q := range slices.Clone(s.withLeaving()) {
		isDropped := slices.Contains(req.Moved, q.name)
		heir := s.heirOf(q.name)
		switch {
		case isDropped && heir == nil:
			return violated(model.Durable, q.name, "", "the recovery of %v dropped the queue, which no other shard has", model.Shard(s.shard))
		case isDropped:
			s.drop(q)
		case heir != nil && heir.queue(q.name) != nil && heir.queue(q.name).origin == q.origin && q != s.split.leaving:
			return violated(model.AtomicMoves, q.name, "", "the recovered %v kept the queue, although %v already had it", model.Shard(s.shard),
				model.Shard(heir.shard))
		}
	}
	return nil
}

// heirOf returns a later shard that has a queue or has deleted it, or nil.
func (s *Spec) heirOf(name string) *Spec {
	next := s.shards.specs[s.config.Sharding.Next(name, s.shard)]
	if next == nil {
		return nil
	}
	if _, wasDeleted := next.deleted[name]; wasDeleted || next.queue(name) != nil || next.isFrozen(name) {
		return next
	}
	return next.heirOf(name)
}

// drop removes a deleted queue, or the old copy of one that has migrated. Its task withdraws nothing, because no message can return.
func (s *Spec) drop(q *queueState) {
	if t := q.active(); t != nil {
		t.status = wire.MoveTaskFailed
	}
	if q == s.split.leaving {
		s.split.leaving = nil
	}
	s.queues = slices.DeleteFunc(s.queues, func(other *queueState) bool { return other == q })
}

// counterpart maps a delivery from before a rollback to the queue's current state. If the rollback discarded the receive, the handle is a
// stale handle of the message that now has that position.
func (q *queueState) counterpart(d *delivery) *delivery {
	i := slices.IndexFunc(q.messages, func(m *message) bool { return m.position == d.message.position })
	switch {
	case i < 0:
		return &delivery{message: &message{queue: q, id: d.message.id, fate: deleted}}
	case q.messages[i].current != nil && q.messages[i].current.handle == d.handle:
		return q.messages[i].current
	}
	return &delivery{message: q.messages[i]}
}
