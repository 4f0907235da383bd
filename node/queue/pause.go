package queue

import "sqsd/wire"

// A queue is paused while it has wire.AttrPaused. A pause only stops receives from taking messages: sends, deletes, timers and move tasks
// continue. A timer removes the attribute of a timed pause, which wakes long polls like any other event that makes messages receivable.

func (q *queue) isPaused() bool { return q.pauseEnd != 0 }

// nextResume returns when the queue's pause ends, or never.
func (q *queue) nextResume() wire.Time {
	if !q.isPaused() {
		return never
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
	if q.nextResume() > m.now {
		return 0
	}
	m.probe(ProbePauseEnded)
	q.attributes, q.pauseEnd = q.attributes.Without(wire.AttrPaused), 0
	m.saveCatalog(q)
	return 1
}
