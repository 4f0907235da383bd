package queue

import (
	"cmp"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/node/queue/internal/set"
	"sqsd/wire"
)

// attempt records a FIFO receive that had a ReceiveRequestAttemptId (sqs-semantics 4.5). While its messages are in flight, a retry with the
// same ID and parameters returns the same messages and handles, and restarts their visibility timeouts. Any other retry is rejected.
type attempt struct {
	number   uint64 // matches dedupRecord.number and the state.attempt of the received messages
	at       wire.Time
	ordinals []uint64
	// asked is zero before codec.FormatExactReceiveRetries. A retry of such an attempt may have any parameters, and counts as a new receive
	// once a timeout has expired.
	asked receiveParameters
}

// receiveParameters are the parameters that a retry must repeat.
type receiveParameters struct {
	maxMessages uint32
	timeout     wire.OptInt
}

func parametersOf(req *wire.ReceiveMessageRequest) receiveParameters {
	return receiveParameters{cmp.Or(req.OriginalMax, uint32(req.MaxNumberOfMessages.Or(1))), req.VisibilityTimeout}
}

func (a *attempt) hasParameters() bool { return a.asked.maxMessages != 0 }

// Code implements codec.Record.
func (a *attempt) Code(c *codec.Coder) {
	isExtended := c.Extension(codec.FormatExactReceiveRetries, a.hasParameters())
	c.Uint(&a.number)
	c.Time(&a.at)
	codec.List(c, &a.ordinals, 1, wire.MaxReceiveMessages, (*codec.Coder).Uint)
	if isExtended {
		codeMaxMessages(c, &a.asked.maxMessages)
		c.OptInt(&a.asked.timeout)
	}
}

func codeMaxMessages(c *codec.Coder, n *uint32) {
	c.Uint32(n)
	if *n == 0 {
		c.Fail(codec.ErrNumber)
	}
}

// priorAttempt returns the stored receive with the given attempt ID, even if it is no longer retryable, or nil.
func (m *Machine) priorAttempt(q *queue, id string) *attempt {
	a := &attempt{}
	e := dedupRecord{class: keys.Attempt, id: id}
	if id == "" || !m.get(e.valueKey(nil, q.keyspace), a) {
		return nil
	}
	return a
}

// retryKind classifies a receive that reuses the attempt ID of an earlier receive.
type retryKind uint8

const (
	newReceive      retryKind = iota
	sameReceive               // all messages of the attempt are still in flight and unmodified
	notRetryable              // a message was deleted, expired, or had its visibility changed or its timeout expire
	otherParameters           // the receive could be retried with its original parameters
)

// classifyRetry decides how to treat a receive that reuses an attempt ID. Without mayReject, as in format 1, a receive that is not
// retryable counts as a new one.
func (m *Machine) classifyRetry(q *queue, a *attempt, req *wire.ReceiveMessageRequest, mayReject bool) retryKind {
	if a == nil || m.err != nil || m.now >= a.at+dedupInterval {
		return newReceive
	}

	found := sameReceive
	for _, o := range a.ordinals {
		s := q.inFlight.find(o)
		switch {
		case s != nil && s.attempt == a.number && !s.changed && !s.isInBackoff():
		case a.hasParameters(), mayReject && m.wasChanged(q, a, o):
			return notRetryable
		default:
			found = newReceive
		}
	}

	if a.hasParameters() && a.asked != parametersOf(req) {
		return otherParameters
	}
	return found
}

// wasChanged reports whether a message of an attempt was removed, or had its visibility changed through that attempt's handle.
func (m *Machine) wasChanged(q *queue, a *attempt, ordinal uint64) bool {
	s := q.inFlight.find(ordinal)
	if s == nil {
		at, ok := m.storedAt(q, ordinal)
		if !ok {
			return true
		}
		s = m.visibleState(q, &at)
	}
	return s != nil && s.attempt == a.number && s.changed
}

// retryReceive restarts the visibility timeouts of an attempt's messages and returns them.
func (m *Machine) retryReceive(q *queue, a *attempt, until wire.Time) (taken []*state) {
	m.probe(ProbeAttemptRetried)
	for _, o := range a.ordinals {
		s := q.inFlight.find(o)
		m.unhide(q, s)
		m.setTimeout(s, until, m.backoffAfter(q, s))
		m.hide(q, s)
		taken = append(taken, s)
	}
	return taken
}

// rememberAttempt records a receive so that it can be retried. It replaces before, the previous attempt with the same ID, if any.
func (m *Machine) rememberAttempt(q *queue, req *wire.ReceiveMessageRequest, before *attempt, taken []*state) {
	id := req.ReceiveRequestAttemptID
	if before != nil {
		m.probe(ProbeAttemptReused)
		m.removeDedupRecord(q, dedupRecord{before.at, before.number, keys.Attempt, "", id})
	}

	m.addDedupRecord(q, m.now, keys.Attempt, "", id, func(number uint64) codec.Record {
		a := &attempt{number: number, at: m.now}
		if m.format >= codec.FormatExactReceiveRetries {
			a.asked = parametersOf(req)
		}
		for _, s := range taken {
			s.attempt = number
			a.ordinals = append(a.ordinals, s.ordinal)
		}
		return a
	})
}

// forgetAttempt deletes the attempt of a receive that is being undone. Its client may have got an error instead of the message, and the
// SDK's retry must then be a new receive.
func (m *Machine) forgetAttempt(q *queue, s *state) {
	if s.attempt == 0 || m.format < codec.FormatExactReceiveRetries {
		return
	}
	if e := (dedupRecord{at: s.last, number: s.attempt}); m.get(set.Key(nil, q.keyspace, &e), &e) && e.class == keys.Attempt {
		m.removeDedupRecord(q, e)
	}
}

// IsRetry reports whether a receive retries an earlier attempt, in which case its response does not depend on which messages are
// visible.
func (m *Machine) IsRetry(req *wire.ReceiveMessageRequest) bool {
	q, ok := m.names.Get(req.Name)
	return ok && q.isFIFO && m.err == nil && m.classifyRetry(q, m.priorAttempt(q, req.ReceiveRequestAttemptID), req, true) != newReceive
}

// Reduced returns a copy of a receive that takes at most n messages, for a shard in the given format. The client's retries still match it.
func Reduced(req *wire.ReceiveMessageRequest, n int, format codec.Format) *wire.ReceiveMessageRequest {
	reduced := *req
	reduced.MaxNumberOfMessages = wire.Int(int32(n))
	if req.IsRetryable() && format >= codec.FormatExactReceiveRetries {
		reduced.OriginalMax = parametersOf(req).maxMessages
	}
	return &reduced
}
