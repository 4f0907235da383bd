package spec

import (
	"cmp"
	"slices"
	"strconv"

	"sqsd/model"
	"sqsd/wire"
)

// A queue can keep the messages that its consumers delete (docs/reference/delivery.md). The server chooses their positions, when
// within a sixteenth of their period they expire, and how many an eviction erases. The specification learns these from responses: while
// a message may or may not be listed, the first response that omits it decides.

// keptMessage is a deleted message that a queue keeps, or may still keep.
type keptMessage struct {
	*message
	details wire.Pairs // the system attributes that describe its delete
	period  wire.Time
	floor   uint64 // its position is higher
	isKnown bool   // a response has shown that its position is floor+1

	mayHaveExpired bool // its period had ended before it was extended
	mayBeEvicted   bool
}

// keeping is a queue's kept messages.
type keeping struct {
	kept      []*keptMessage // in order of deletion
	keptFloor uint64         // the highest position seen, which no later delete may use
	hasKept   bool           // at any time
}

func (q *queueState) keepsFor() wire.Time {
	period, _ := wire.ParseKeepDeleted(q.attribute(wire.KeepDeletedTag))
	return wire.Time(period.Milliseconds())
}

// keep must be called after a consumer has deleted a message.
func (s *Spec) keep(m *message, by *wire.Caller) {
	q := m.queue
	if q.keepsFor() == 0 {
		return
	}

	address, _ := by.Address.MarshalText()
	q.hasKept = true
	q.kept = append(q.kept, &keptMessage{message: m, period: q.keepsFor(), floor: q.keptFloor, details: wire.Pairs{
		{Name: wire.AttrDeletedAt, Value: strconv.FormatInt(int64(s.now), 10)}, {Name: wire.AttrDeletedBy, Value: by.UserID},
		{Name: wire.AttrDeletedWith, Value: by.Identity}, {Name: wire.AttrDeletedFrom, Value: string(address)},
	}})
}

func (k *keptMessage) mayBeGone(now wire.Time) bool {
	return k.mayBeEvicted || k.mayHaveExpired || now >= k.fateAt+k.period
}

// expireKept forgets the messages that can no longer be kept.
func (q *queueState) expireKept(now wire.Time) {
	q.kept = slices.DeleteFunc(q.kept, func(k *keptMessage) bool { return now >= k.fateAt+k.period+k.period/16 })
}

// extendKept applies the queue's period to the kept messages that have a shorter one.
func (q *queueState) extendKept(now wire.Time) {
	q.expireKept(now)
	for _, k := range q.kept {
		k.mayHaveExpired = k.mayHaveExpired || now >= k.fateAt+k.period
		k.period = max(k.period, q.keepsFor())
	}
}

// evict erases some of the oldest kept messages. The simulator checks that it has a cause.
func (s *Spec) evict(req *model.Evict) {
	if q := s.queue(req.QueueName); q != nil {
		for _, k := range q.kept {
			k.mayBeEvicted = k.mayBeEvicted || k.floor < req.Through
		}
	}
}

func (k *keptMessage) mayBeAt(position uint64) bool {
	return position == k.floor+1 || (position > k.floor && !k.isKnown)
}

// learnKept records that a message is still kept, at a position. No eviction has then reached the later ones.
func (q *queueState) learnKept(k *keptMessage, position uint64) {
	for _, later := range q.kept[slices.Index(q.kept, k):] {
		later.floor = max(later.floor, position)
		later.mayBeEvicted = false
	}
	k.floor = position - 1
	k.isKnown = true
	k.mayHaveExpired = false
	q.keptFloor = max(q.keptFloor, position)
}

// loseKept records that a response has omitted a kept message.
func (s *Spec) loseKept(k *keptMessage, req wire.Request) *model.Violation {
	q := k.queue
	if !k.mayBeGone(s.now) {
		return violated(model.Linearizable, q.name, k.id, "%s omitted it at %d, but it was deleted at %d and must be kept until %d",
			req.Action(), s.now, k.fateAt, k.fateAt+k.period)
	}
	q.kept = slices.DeleteFunc(q.kept, func(other *keptMessage) bool { return other == k })
	return nil
}

// peekDeleted checks a listing of kept messages.
func (s *Spec) peekDeleted(q *queueState, req *wire.PeekRequest, result *wire.PeekResponse) *model.Violation {
	q.expireKept(s.now)
	rest := slices.DeleteFunc(slices.Clone(q.kept), func(k *keptMessage) bool {
		return k.fateAt < req.Since || k.fateAt >= cmp.Or(req.Until, never) || (k.isKnown && k.floor < req.After)
	})

	after := req.After
	skip := func(omitted []*keptMessage) (v *model.Violation) {
		for _, k := range omitted {
			if k.floor >= req.After { // otherwise it may precede the page
				v = cmp.Or(v, s.loseKept(k, req))
			}
		}
		return v
	}

	for _, got := range result.Messages {
		id := got.Message.MessageID
		i := slices.IndexFunc(rest, func(k *keptMessage) bool { return k.id == id })
		if i < 0 || !rest[i].mayBeAt(got.Position) || got.Position <= after {
			return violated(model.Linearizable, q.name, id, "listed as deleted at %d, but the queue does not keep it next, at position %d",
				s.now, got.Position)
		}
		if got.State != wire.Deleted || got.Message.ReceiptHandle != "" {
			return violated(model.Linearizable, q.name, id, "it is deleted, but was listed as %v, or with a receipt handle", got.State)
		}
		if v := cmp.Or(skip(rest[:i]), s.checkPeekedContent(rest[i].message, got.Message, rest[i].details)); v != nil {
			return v
		}

		q.learnKept(rest[i], got.Position)
		after = got.Position
		rest = rest[i+1:]
	}

	if !result.More {
		return skip(rest)
	}
	if len(rest) == 0 {
		return violated(model.Linearizable, q.name, "", "the peek returned the last deleted message, but has More set")
	}
	return nil
}

// undelete restores the kept messages with the given positions and IDs. The response omits any others.
func (s *Spec) undelete(q *queueState, req *wire.UndeleteRequest, a reply) *model.Violation {
	if q.fifo != nil && q.pauseEnd() <= s.now {
		return a.wantError(wire.UnsupportedOperation, model.AtMostOnce, q.name, req.Action(), "the FIFO queue is not paused")
	}

	q.expireKept(s.now)
	b := plainBatch(a, q.name, req.Action())
	for _, ref := range req.Messages {
		i := slices.IndexFunc(q.kept, func(k *keptMessage) bool { return k.id == ref.ID && k.mayBeAt(ref.Position) })
		if i < 0 || b.violation != nil {
			continue
		}

		k := q.kept[i]
		isListed := slices.Contains(b.successful, wire.BatchResultEntry{ID: ref.ID}) ||
			slices.ContainsFunc(b.failed, func(f wire.BatchResultError) bool { return f.ID == ref.ID })
		switch {
		case !isListed && k.isKnown:
			b.violation = s.loseKept(k, req)
		case !isListed: // the request may have another position
		case s.now >= k.sentAt+q.seconds(wire.AttrMessageRetentionPeriod):
			b.reject(ref.ID, wire.UnsupportedOperation, model.MonotonicTime)
		case q.fifo != nil && s.isGroupTaken(k.message):
			b.reject(ref.ID, wire.UnsupportedOperation, model.AtMostOnce)
		default:
			b.accept(ref.ID, entryOf)
			q.learnKept(k, ref.Position)
			q.kept = slices.Delete(q.kept, i, i+1)
			s.revive(k.message)
		}
	}
	return b.close()
}

// isGroupTaken reports whether a message of m's FIFO group is in flight or in transfer.
func (s *Spec) isGroupTaken(m *message) bool {
	group := m.content.MessageGroupID
	return m.queue.isLeaving(group) || slices.ContainsFunc(m.queue.line(), func(other *message) bool {
		isInFlight := other.wasTaken() && s.now < other.hiddenUntil()
		return other.content.MessageGroupID == group && (other.fate != stored || isInFlight)
	})
}

// revive returns a deleted message to its position, as if it had never been received. No delay applies to it again.
func (s *Spec) revive(m *message) {
	s.ids[m.id] = m
	m.receives, m.firstAt = 0, 0
	m.undeletedAt = s.now
	m.returned = m.queue.fifo != nil
	m.deliverFirst = false
	m.oldHandleUse = ""
	s.putBack(m)
}
