package spec

import "sqsd/wire"

// pauseEnd returns when the queue's pause ends, or 0 if it is not paused.
func (q *queueState) pauseEnd() wire.Time {
	end, _ := wire.PauseEnd(q.attribute(wire.AttrPaused), 0)
	return end
}

// settlePause converts a requested pause to its end time, and removes a pause that has ended.
func (q *queueState) settlePause(now wire.Time) {
	text, found := q.attributes.Get(wire.AttrPaused)
	if !found {
		return
	}

	q.attributes = q.attributes.Without(wire.AttrPaused)
	if end, _ := wire.PauseEnd(text, now); end > now {
		q.attributes = q.attributes.With(wire.AttrPaused, wire.FormatPause(end))
	}
}
