package replica

import (
	"bytes"
	"encoding/binary"
	"slices"

	"go.etcd.io/raft/v3"

	"sqsd/node/task/hook"
)

// confirmationTable holds operations until a quorum has confirmed that this replica is still the leader (raft's ReadIndex). At most one
// ReadIndex round is in flight. Operations that arrive during a round share the next one, because the current read index may predate them.
type confirmationTable struct {
	// waiting has the operations for the next ReadIndex round.
	waiting []operation
	// confirming has the operations of the ReadIndex round in flight, and context identifies that round.
	//
	// Invariant: confirming is empty if context is nil.
	confirming []operation
	context    []byte
	// index is the round's read index, or 0 until a quorum has responded. The operations resume once it is applied.
	index uint64
	// announced is leaderState.announced when the round began. The read index is at least that high.
	announced uint64
	// count is the number of ReadIndex rounds started in this boot. It makes contexts unique, so it outlasts the leadership.
	count uint64
	// timed has the confirmed reads that wait for a tick command to advance queue time.
	timed []*read
}

// takeAll removes and returns all operations.
func (t *confirmationTable) takeAll() []operation {
	all := append(t.confirming, t.waiting...)
	for _, q := range t.timed {
		all = append(all, q)
	}
	*t = confirmationTable{count: t.count}
	return all
}

// confirm makes an operation wait for the next confirmation.
func (s *service) confirm(q operation) {
	q.base().from.reached(s, stageConfirming)
	s.confirmations.waiting = append(s.confirmations.waiting, q)
}

// startConfirmation starts a ReadIndex round if operations are waiting and none is in flight. It reports whether it did.
func (s *service) startConfirmation() bool {
	t := &s.confirmations
	if t.context != nil && len(t.waiting) > 0 && s.r.env.Hooks.Fires(hook.RestartRead) {
		t.restart()
	}

	if len(t.waiting) == 0 || t.context != nil || !s.r.lead.ready || s.r.mustNotLead() {
		return false
	}

	t.count++
	// The count restarts with the process. Without the boot, a delayed response to an earlier process could confirm this round.
	t.context = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, s.r.boot), t.count)
	t.confirming = t.waiting
	t.waiting = nil
	t.index = 0
	t.announced = s.r.lead.asLeader.announced

	s.r.raft.ReadIndex(t.context)
	return true
}

// restart moves the operations of the ReadIndex round in flight to the next round. A membership change requires this: raft does not
// re-evaluate a pending round, which would never complete if only one voter remains.
func (t *confirmationTable) restart() {
	t.waiting = append(t.confirming, t.waiting...)
	t.confirming = nil
	t.context = nil
}

// readConfirmed records the result of the ReadIndex round in flight. It ignores abandoned rounds.
func (s *service) readConfirmed(c raft.ReadState) {
	if t := &s.confirmations; t.context != nil && bytes.Equal(c.RequestCtx, t.context) {
		// A follower may have acknowledged writes that this leader does not yet know to be committed.
		t.index = max(c.Index, t.announced)
		if t.index > c.Index {
			s.r.probe(ProbeReadAwaitsAnnounced)
		}
		s.runConfirmed()
	}
}

// runConfirmed resumes the operations of a confirmed ReadIndex round, once its read index is applied.
func (s *service) runConfirmed() {
	t := &s.confirmations
	if t.context == nil || t.index == 0 || s.r.applied.Index < t.index {
		return
	}

	confirmed := t.confirming
	t.confirming = nil
	t.context = nil
	for _, q := range confirmed {
		b := q.base()
		// The state now includes every revocation that this shard had committed when the request arrived. On arrival, it may have lacked some.
		denied := s.authorize(b)
		switch {
		case b.canceled:
			s.decline(q)
		case b.redirect == redirectConfirming:
			b.redirect = redirectConfirmed
			s.accept(q)
		case denied != nil && s.hasMoved(b.req): // only the shard that has the queue's policy may deny a request
			s.finishMoved(q)
		case denied != nil:
			s.finish(b, Result{Err: denied, At: s.r.position()})
		default:
			q.confirmed(s)
		}
	}
}

// dropCanceledConfirmations declines the abandoned operations. They would pile up while a ReadIndex round waits for an announced entry that
// cannot commit, as when one follower is down and the other's disk hangs.
func (s *service) dropCanceledConfirmations() {
	declineIfCanceled := func(q operation) bool {
		if q.base().canceled {
			s.decline(q)
		}
		return q.base().canceled
	}

	t := &s.confirmations
	t.confirming = slices.DeleteFunc(t.confirming, declineIfCanceled)
	t.waiting = slices.DeleteFunc(t.waiting, declineIfCanceled)
}

// awaitTick makes a confirmed read wait until a tick command has advanced queue time.
func (s *service) awaitTick(q *read) {
	s.confirmations.timed = append(s.confirmations.timed, q)
	s.enqueueTick()
}

// runTimed resumes the reads that were waiting for a tick command. A tick proposed before a read arrived may not advance queue time far
// enough, in which case the read waits for another.
func (s *service) runTimed() {
	timed := s.confirmations.timed
	s.confirmations.timed = nil
	for _, q := range timed {
		switch {
		case q.canceled:
			s.decline(q)
		case s.r.machine.Now() < q.asOf:
			s.awaitTick(q)
		case !s.divert(q):
			q.respond(s)
		}
	}
}
