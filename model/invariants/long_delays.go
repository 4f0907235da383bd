package invariants

import (
	"slices"

	"sqsd/model"
	"sqsd/wire"
)

// These are the rules of "Long delays" in docs/reference/delivery.md. A message with a delay of over 15 minutes counts as sent when that
// delay ends, both for its retention period and for its place in the queue. Only a tag allows such a delay.

const longestShortDelay = 15 * 60 * second

// scheduledWork is how many due messages the end of a long delay counts as, for a message under 4 KiB.
const scheduledWork = 4

func longDelayOf(m *wire.NewMessage) int64 {
	if m == nil || int64(m.DelaySeconds.Or(0))*second <= longestShortDelay {
		return 0
	}
	return int64(m.DelaySeconds.Value) * second
}

// longDelay returns how long a message waits before it enters its queue. A move does not repeat the wait.
func (m *seenMessage) longDelay() int64 {
	if m.movedFrom != nil || m.redrivenFrom != nil || m.was != nil {
		return 0
	}
	return longDelayOf(m.content)
}

// enteredBy returns a time by which an acknowledged message has certainly entered its queue, or Never.
func (s *index) enteredBy(m *seenMessage) int64 {
	if m.longDelay() > 0 {
		return s.delayOverBy(m)
	}
	return m.send.Return
}

// enteredFrom returns the earliest time at which a message may have entered its queue.
func (s *index) enteredFrom(m *seenMessage) int64 {
	return m.send.Call + max(0, m.longDelay()-s.h.Tolerance)
}

// checkLongDelays checks that a queue accepts no longer delay than a client has allowed.
func checkLongDelays(s *index, m *seenMessage) *model.Violation {
	q := s.byQueue[m.queue]
	if !m.acked || m.longDelay() == 0 || len(q.creates) == 0 || s.h.RecoveredAt > 0 { // the history may lack the tag
		return nil
	}

	allows := func(o *model.Operation) bool {
		tag, _ := wire.TagIn(o.Request, wire.MaxDelayTag)
		seconds, _ := wire.ParseMaxDelay(tag)
		return o.Call <= m.send.Return && int64(seconds)*second >= m.longDelay()
	}
	if slices.ContainsFunc(q.creates, allows) || slices.ContainsFunc(q.tagChanges, allows) {
		return nil
	}
	return m.violated(model.Linearizable, "accepted with a delay of %d s, which no tag has allowed", m.longDelay()/second).By(m.send.ID)
}
