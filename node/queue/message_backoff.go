package queue

import (
	"time"

	"sqsd/node/codec"
	"sqsd/wire"
)

// A message enters backoff when its delivery ends without a delete. It stays in the in-flight index, so it keeps its receipt handle and
// blocks its FIFO group, but no consumer holds it any longer.

// setTimeout sets the end of a detached message's visibility timeout, and the backoff that follows. Older formats add the two up.
func (m *Machine) setTimeout(s *state, until, backoff wire.Time) {
	if m.format < codec.FormatDeliveryLimits {
		until += backoff
		backoff = 0
	}
	s.until = until
	s.backoff = backoff
	s.backoffRound = 0
}

// fail turns the rest of a message's visibility timeout, if there is any, into backoff.
func (m *Machine) fail(q *queue, s *state) {
	if s.isInBackoff() || s.until <= m.now {
		return
	}
	wait := s.visibleAt() - m.now
	m.emit(q, s.ordinal, Event{Kind: VisibilityChanged, Until: s.visibleAt(), Backoff: wait})
	m.setDeadline(q, s, m.now, wait)
}

// retryNow makes all messages in backoff due, without visiting them; see inFlightSet.endedBackoffRound.
func (m *Machine) retryNow(q *queue) {
	if q.inFlight.inBackoff.Len() > 0 {
		m.probe(ProbeRetriedNow)
		q.inFlight.endedBackoffRound++
	}
}

// backoffAfter returns how long a message waits when the visibility timeout of its latest receive ends. The receive that reaches the
// maximum count has no retry to wait for, so the message is dead-lettered without delay.
func (m *Machine) backoffAfter(q *queue, s *state) wire.Time {
	if s.receives == q.redrive.maxReceives && q.redrive.target != q.name {
		return 0
	}
	return m.scheduledBackoff(q, s)
}

// scheduledBackoff returns the exponential backoff for a message's receive count. For example, an initial wait of 1 s with a factor of 2
// and a maximum of 5 s gives 1, 2, 4, 5, 5 s. Jitter shortens each by up to its percentage.
func (m *Machine) scheduledBackoff(q *queue, s *state) wire.Time {
	b := q.backoff
	if b.Initial == 0 {
		return 0
	}
	m.probe(ProbeBackoff)

	delay := b.Initial
	for n := uint32(1); n < s.receives && delay < b.Max && b.Factor > 100; n++ {
		delay = delay * time.Duration(b.Factor) / 100
	}

	ms := min(delay, b.Max).Milliseconds()
	return wire.Time(ms - ms*int64(b.Jitter)*jitterShare(s)/(100*jitterShares))
}

const jitterShares = 1 << 10

// jitterShare returns a number below jitterShares. Multiples of the golden ratio spread messages with consecutive ordinals evenly.
func jitterShare(s *state) int64 {
	return int64((uint32(s.ordinal) + s.receives) * 0x9e3779b9 >> 22)
}
