package node

import (
	"bytes"
	"encoding/binary"

	"go.etcd.io/raft/v3"
)

// confirmationTable holds operations until a majority has confirmed that this replica still leads (raft's ReadIndex). All that wait
// share one confirmation. Those that arrive while it is under way share the next one.
type confirmationTable struct {
	waiting    []operation
	confirming []operation // share the confirmation under way
	context    []byte      // of the confirmation under way; nil if there is none
	index      uint64      // the read index: they may go on once it is applied; 0 while unconfirmed
	count      uint64      // of confirmations; it makes contexts unique
	timed      []*read     // confirmed, and waiting until a tick has advanced the replicated time
}

// takeAll empties the table.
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
	q.base().from.reached(s, "waits until reads are safe")
	s.confirmations.waiting = append(s.confirmations.waiting, q)
}

// startConfirmation starts a confirmation if somebody waits for one, and says whether it did.
func (s *service) startConfirmation() bool {
	t := &s.confirmations
	if len(t.waiting) == 0 || t.context != nil || !s.lead.ready || s.mustNotLead() {
		return false
	}
	t.count++
	t.context = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, s.boot), t.count)
	t.confirming, t.waiting, t.index = t.waiting, nil, 0
	s.raft.ReadIndex(t.context)
	return true
}

// restart makes what is under confirmation wait for a new one. It is needed after a change of members: raft goes on waiting for
// the members as they were, and if only one voter is left it would wait for ever.
func (t *confirmationTable) restart() {
	t.waiting = append(t.confirming, t.waiting...)
	t.confirming, t.context = nil, nil
}

// readConfirmed takes raft's confirmation.
func (s *service) readConfirmed(c raft.ReadState) {
	if t := &s.confirmations; t.context != nil && bytes.Equal(c.RequestCtx, t.context) {
		t.index = c.Index
		s.runConfirmed()
	}
}

// runConfirmed goes on with what was confirmed, once the read index is applied.
func (s *service) runConfirmed() {
	t := &s.confirmations
	if t.context == nil || t.index == 0 || s.applied.Index < t.index {
		return
	}
	confirmed := t.confirming
	t.confirming, t.context = nil, nil
	for _, q := range confirmed {
		b := q.base()
		refused := s.authorize(b)
		switch {
		case b.canceled:
			s.giveBack(q)
		case refused != nil:
			s.finish(b, Result{Err: refused, At: s.position()})
		default:
			q.confirmed(s)
		}
	}
}
