package queue

import (
	"cmp"
	"iter"
	"strconv"
	"strings"

	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// This file reads and restores the messages that message_kept.go keeps.

// keptRanges yields the key ranges at which a peek of deleted messages looks. Only tombstones lie between them.
func (q *queue) keptRanges(req *wire.PeekRequest) iter.Seq2[[]byte, []byte] {
	from := max(req.After+1, firstPositionAt(req.Since))
	return func(yield func(lo, hi []byte) bool) {
		for _, s := range q.kept.spans {
			if from <= s.last && !yield(q.keptKey(nil, max(from, s.first)), q.keptKey(nil, s.last+1)) {
				return
			}
		}
	}
}

// visitKept calls f with each kept message that a peek selects, in the order of deletion, until f returns false.
func (m *Machine) visitKept(q *queue, req *wire.PeekRequest, f func(wire.PeekedMessage) (more bool)) {
	more := true
	for lo, hi := range q.keptRanges(req) {
		m.each(lo, hi, func(key, value []byte) (_ bool, err error) {
			var k keptMessage
			err = m.coder.Read(string(value), &k)
			more = err == nil && k.at < cmp.Or(req.Until, never)
			if more && k.at >= req.Since { // an earlier delete can have borrowed its position
				more = f(wire.PeekedMessage{Position: keys.LastNumber(key), State: wire.Deleted, Message: k.peeked(m.peekOrigin(q))})
			}
			return more, err
		})
		if !more {
			return
		}
	}
}

// peeked returns the message as its last consumer received it, with the details of its delete.
func (k *keptMessage) peeked(o origin) wire.Message {
	seen := k.message.peeked(o, &state{ordinal: k.ordinal, first: k.first, receives: k.receives})
	seen.ReceiptHandle = ""

	address, _ := k.address.MarshalText() // cannot fail; it is empty for the zero value
	for _, a := range (wire.Pairs{
		{Name: wire.AttrDeletedAt, Value: strconv.FormatInt(int64(k.at), 10)},
		{Name: wire.AttrDeletedBy, Value: k.user},
		{Name: wire.AttrDeletedFrom, Value: string(address)},
		{Name: wire.AttrDeletedWith, Value: k.accessKey},
	}) {
		if a.Value != "" {
			seen.Attributes = seen.Attributes.With(a.Name, a.Value)
		}
	}
	return seen
}

// undelete returns kept messages to their ordinals, so the order of the requests does not matter. A FIFO queue must be paused, or a
// consumer could take later messages of a group between two requests.
func (m *Machine) undelete(q *queue, req *wire.UndeleteRequest) Result {
	if m.guardsOrder(q) && !q.isPaused() {
		return rejected(wire.Errorf(wire.UnsupportedOperation,
			"Pause the FIFO queue first, so that its consumers get the messages in order: run sqsd queue pause %s.", q.name))
	}

	m.replay.noteUndelete(req)
	resp := &wire.BatchResponse{}
	for _, ref := range req.Messages {
		k, position, found := m.findKept(q, ref)
		if !found {
			m.replay.noteMissedUndelete(q)
			continue
		}

		err := m.checkUndelete(q, &k.message)
		if err == nil {
			m.restoreKept(q, position, &k)
		}
		addResult(resp, ref.ID, err)
	}
	return Result{Response: resp}
}

// guardsOrder reports whether an undelete must wait for the consumers of a queue. A repair's replay cannot tell in a corrupt queue, where
// other messages are in flight than in the original run. A duplicate is better than losing an undelete that had succeeded.
func (m *Machine) guardsOrder(q *queue) bool { return q.isFIFO && !m.replay.isCorrupt(q) }

// findKept reads a kept message.
func (m *Machine) findKept(q *queue, ref wire.MessageRef) (k keptMessage, position uint64, found bool) {
	position = m.replay.keptPosition(q, ref)
	found = m.get(q.keptKey(nil, position), &k) && k.id.String() == ref.ID
	return k, position, found
}

// checkUndelete returns why a kept message cannot return to its queue now, or nil.
func (m *Machine) checkUndelete(q *queue, r *message) *wire.Error {
	if m.isExpired(q, r.sent) {
		return wire.Errorf(wire.UnsupportedOperation, "The message is older than the queue's MessageRetentionPeriod. Raise that first.")
	}

	r.group = strings.Clone(r.group) // the machine caches it, and a substring would pin the whole record
	if !m.guardsOrder(q) {
		return nil
	}
	if g := m.group(q, r.group); len(g.blockers) > 0 || g.inTransfer > 0 { // two consumers would hold one group
		return wire.Errorf(wire.UnsupportedOperation, "A message of its group is in flight. Wait until it is deleted or visible again.")
	}
	return nil
}

// restoreKept makes a kept message visible again, as if it had never been received.
func (m *Machine) restoreKept(q *queue, position uint64, k *keptMessage) {
	s := q.kept.find(position)
	if s == nil || s.messages == 0 {
		m.failInvariant("queue %s keeps a message at position %d, but does not count it", q.name, position)
		return
	}
	s.messages--
	s.bytes -= k.size()
	m.store.Delete(q.keptKey(m.key[:0], position))
	m.trimSpan(q, s)
	m.probe(ProbeUndeleted)

	// In a FIFO queue it needs a token, or a longer delay could hide it while its successors stay visible.
	m.returnTransfer(q, &outboxEntry{ordinal: k.ordinal, isNew: !q.isFIFO, Transfer: Transfer{record: k.message}})
	m.emit(q, k.ordinal, Event{Kind: Undeleted, ID: k.id.String(), Body: k.body})
}

// trimSpan lets a span begin at its first remaining message, so that peeks and later undeletes do not step over the same tombstones again.
func (m *Machine) trimSpan(q *queue, s *span) {
	if s.messages == 0 {
		m.dropSpans(q, func(other *span) bool { return other.messages == 0 })
		return
	}

	m.each(q.keptKey(nil, s.first), q.keptKey(nil, s.last+1), func(key, _ []byte) (more bool, err error) {
		s.first = keys.LastNumber(key)
		return false, nil
	})
}

// KeptWork estimates the work of a command that moves records between a queue and its kept messages: the bytes that it copies, and the
// cost of reading them, as in [Machine.ReadCost]. Both are 0 for any other command. Such a command is small, but every replica reads and
// writes its messages.
func (m *Machine) KeptWork(req wire.Request, now wire.Time) (bytes, readCost int) {
	switch req.(type) {
	case *wire.DeleteMessageRequest, *wire.DeleteMessageBatchRequest, *wire.UndeleteRequest:
	default:
		return 0, 0
	}
	q, exists := m.names.Get(req.Resource().Name)
	if !exists {
		return 0, 0
	}

	add := func(size uint64, isRecent bool) {
		size = min(size, wire.MaxMessageBytes)
		bytes += int(size)
		if !isRecent {
			readCost += max(int(size), scatteredReadCost/8)
		}
	}
	addHandle := func(text string) { // a handle with a wrong size deletes nothing
		if q.keepsFor > 0 {
			h, _ := parseHandle(text)
			add(uint64(h.size), q.recency.has(h.ordinal, now))
		}
	}

	switch req := req.(type) {
	case *wire.DeleteMessageRequest:
		addHandle(req.ReceiptHandle)
	case *wire.DeleteMessageBatchRequest:
		for i := range req.Entries {
			addHandle(req.Entries[i].ReceiptHandle)
		}
	case *wire.UndeleteRequest:
		for _, ref := range req.Messages {
			if s := q.kept.find(ref.Position); s != nil {
				add(s.largest, false)
			}
		}
	}
	return bytes, readCost
}
