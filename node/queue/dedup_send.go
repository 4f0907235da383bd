package queue

import (
	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// acceptedSend records a send to a FIFO queue. A send with the same deduplication ID within dedupInterval gets the same response and stores
// nothing (sqs-semantics 4.2).
type acceptedSend struct {
	number  uint64 // matches dedupRecord.number; 0 means that no send was found
	at      wire.Time
	ordinal uint64
	id      messageID
}

// Code implements codec.Record.
func (s *acceptedSend) Code(c *codec.Coder) {
	c.Format(1)
	c.Uint(&s.number)
	c.Time(&s.at)
	c.Uint(&s.ordinal)
	c.Fixed(s.id[:])
}

// scopeOf returns the index into dedupCounts.sendsByScope: 0 for queue-wide deduplication, 1 for deduplication per message group.
func scopeOf(group string) int {
	if group == "" {
		return 0
	}
	return 1
}

// priorSends holds the stored sends with one deduplication ID, indexed by scope. They may have expired.
type priorSends [2]acceptedSend

// priorSends looks up a message's deduplication ID in both scopes, because the queue's scope may have changed since the original send
// (sqs-semantics 9, row 17).
func (m *Machine) priorSends(q *queue, r *message) priorSends {
	return priorSends{m.priorSend(q, "", r.dedup), m.priorSend(q, r.group, r.dedup)}
}

// original returns the unexpired send that a new send would duplicate. If both scopes have one, the earlier send wins.
func (all *priorSends) original(now wire.Time) (first acceptedSend, found bool) {
	for _, s := range all {
		if s.number != 0 && now < s.at+dedupInterval && (!found || s.ordinal < first.ordinal) {
			first, found = s, true
		}
	}
	return first, found
}

func (m *Machine) priorSend(q *queue, scope, dedupID string) (s acceptedSend) {
	if q.sendsByScope[scopeOf(scope)] > 0 && m.err == nil {
		e := dedupRecord{class: keys.Send, group: scope, id: dedupID}
		m.get(e.valueKey(m.key[:0], q.keyspace), &s)
	}
	return s
}

// rememberSend records an accepted send in the queue's current scope, replacing an expired record with the same ID.
func (m *Machine) rememberSend(q *queue, r *message, ordinal uint64, before *priorSends) {
	scope := ""
	if q.perGroup {
		scope = r.group
	}
	m.replaceSend(q, scope, r.dedup, before[scopeOf(scope)], acceptedSend{at: r.sent, ordinal: ordinal, id: r.id})
}

// replaceSend stores a send under a deduplication ID, and removes the old one if there is one.
func (m *Machine) replaceSend(q *queue, scope, dedupID string, old, send acceptedSend) {
	if old.number != 0 {
		m.probe(ProbeDedupReused)
		m.removeDedupRecord(q, dedupRecord{old.at, old.number, keys.Send, scope, dedupID})
	}
	m.addDedupRecord(q, send.at, keys.Send, scope, dedupID, func(number uint64) codec.Record {
		return &acceptedSend{number, send.at, send.ordinal, send.id}
	})
}
