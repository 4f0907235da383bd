package invariants

import (
	"time"

	"sqsd/model"
	"sqsd/wire"
)

// addBackoff raises the bound on a queue's retry backoff, if an operation may have set one.
func (q *queueIndex) addBackoff(o *model.Operation) {
	tag, _ := wire.BackoffTagIn(o.Request)
	restored, _ := attributeIn(o.Request, wire.AttrRetryBackoff)
	for _, text := range []string{tag, restored} {
		b, _ := wire.ParseBackoff(text)
		q.longestBackoff = max(q.longestBackoff, int64(b.Max))
	}
}

// findPauses finds the periods in which a queue may have been paused. A pause has certainly ended after its duration, or once a later
// operation has replaced it.
func (s *index) findPauses(q *queueIndex) {
	for _, o := range q.changes {
		text, _ := attributeIn(o.Request, wire.AttrPaused)
		if end, _ := wire.PauseEnd(text, 0); end == 0 {
			continue
		}
		pause := model.Span{From: o.Call, To: model.Never}
		if d, err := time.ParseDuration(text); err == nil {
			pause.To = later(o.End(), int64(d)+s.h.Tolerance)
		}
		for _, next := range q.changes {
			if _, sets := attributeIn(next.Request, wire.AttrPaused); sets && next.Succeeded() && next.Call > o.End() {
				pause.To = min(pause.To, next.Return)
			}
		}
		q.pauses = append(q.pauses, pause)
	}
}

// resumedBy returns the time from which a queue was certainly not paused until the end of an operation.
func (q *queueIndex) resumedBy(o *model.Operation) (at int64) {
	for _, pause := range q.pauses {
		if pause.From <= o.Return {
			at = max(at, pause.To)
		}
	}
	return at
}
