package backup

import (
	"cmp"

	"sqsd/node/queue"
	"sqsd/wire"
)

// delayCopy gives a topic's pending copy the delay that it would have got on its arrival. A FIFO queue delays every restored message.
func (q *target) delayCopy(m *queue.BackupMessage) {
	seconds := number(q.Attributes, wire.AttrDelaySeconds)
	isCopy := wire.ResourceOf(m.From).Kind == wire.TopicKind
	if isCopy && seconds > 0 && !wire.IsFIFO(q.Name) {
		m.Due = m.Sent + wire.Time(seconds)*1000
	}
}

// shiftDelay moves a delay from the queue time of the backup to that of the cluster, so that it ends at the same time by the clock.
// Either may have a lead. The send time moves too, because its distance to the due time says whether the delay is a long one.
func (r *restorer) shiftDelay(q *target, m *queue.BackupMessage) {
	if m.Due == 0 {
		return
	}

	now := wire.Time(r.Runtime.Now().UnixMilli())
	shift := r.lead(q.Name) - q.Lead
	if hasEnded := m.Due-q.Lead <= now; hasEnded {
		shift = -min(q.Lead, max(0, m.Due-now)) // no further than now: the message may predate the lead, and must not expire early
	}

	if shift > 0 {
		m.FirstSent = cmp.Or(m.FirstSent, m.Sent)
	}
	m.Sent += shift
	m.Due += shift
}
