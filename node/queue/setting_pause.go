package queue

import "sqsd/wire"

// Three settings stop receives from taking messages. Sends, deletes, timers and move tasks continue.
//
//	setting                stops receives                     until
//	wire.AttrPaused        while the queue has it             a request or a timer removes it
//	wire.AttrDeliveryRate  while the bucket is empty          a timer refills it (setting_rate.go)
//	wire.AttrMaxInFlight   while consumers hold that many     a delivery ends
//
// Each of those ends wakes long polls, like any other event that makes messages receivable.

func (q *queue) isPaused() bool { return q.pauseEnd != 0 }

func (q *queue) isThrottled() bool { return !q.isPaused() && q.bucket.tokens(q.rate) <= 0 }

// isSuspended reports whether receives take nothing before nextResume, whatever happens to the messages.
func (q *queue) isSuspended() bool { return q.isPaused() || q.isThrottled() }

// allowance returns how many messages the settings let receives take.
func (q *queue) allowance() int {
	if q.isPaused() {
		return 0
	}
	n := q.bucket.tokens(q.rate)
	if q.maxHeld > 0 {
		n = min(n, q.maxHeld-q.inFlight.held.Len())
	}
	return max(0, n)
}

// nextResume returns when the queue's pause ends, or else when its empty bucket has a token, or never.
func (q *queue) nextResume() wire.Time {
	if !q.isPaused() {
		return q.bucket.nextToken(q.rate)
	}
	return q.pauseEnd
}

// withPauseEnd replaces a requested pause with its stored form, in which a duration has become a time.
func (m *Machine) withPauseEnd(attributes wire.Pairs) wire.Pairs {
	text, found := attributes.Get(wire.AttrPaused)
	end, err := wire.PauseEnd(text, m.now)
	if !found || err != nil { // parseSettings reports the error
		return attributes
	}
	return wire.MergeAttributes(attributes, wire.Pairs{{Name: wire.AttrPaused, Value: wire.FormatPause(end)}})
}

// endPause resumes a queue whose pause has ended, and returns the number of transitions.
func (m *Machine) endPause(q *queue) int {
	if !q.isPaused() || q.pauseEnd > m.now {
		return 0
	}
	m.probe(ProbePauseEnded)
	q.attributes = q.attributes.Without(wire.AttrPaused)
	q.pauseEnd = 0
	m.saveCatalog(q)
	return 1
}

// ShiftPause returns attributes in which a timed pause ends that much later. A queue stores the end in queue time, which can be days ahead
// of the clock, whereas a backup has it by the clock.
func ShiftPause(attributes wire.Pairs, by wire.Time) wire.Pairs {
	text, _ := attributes.Get(wire.AttrPaused)
	end, _ := wire.PauseEnd(text, 0)
	if by == 0 || end == 0 || end == wire.Forever {
		return attributes
	}
	shifted := wire.FormatPause(end + by)
	if _, err := wire.PauseEnd(shifted, 0); err != nil { // beyond the year 9999
		return attributes
	}
	return attributes.With(wire.AttrPaused, shifted)
}
