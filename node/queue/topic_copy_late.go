package queue

import (
	"sqsd/node/codec"
	"sqsd/wire"
)

// After an outage, a topic's copies arrive faster than any consumer expects. A size limit must refuse neither those late copies nor the
// ones that follow while the consumer works them off. Late copies therefore bypass the limit, and do not count against later copies.

// lateAfter is the age at which an arriving copy is late. It is well above the latency of a healthy cluster.
const lateAfter = second / 4

// Timing is what the source of some copies reports, so that the target can tell their age although the two queue times differ.
type Timing struct {
	Sent   wire.Time // the source's time when it sent the copies
	Offset wire.Time // how far the target's time is ahead of the source's, as far as earlier round trips have shown
}

func (t *Timing) code(c *codec.Coder) {
	c.Time(&t.Sent)
	c.Time(&t.Offset)
	if *t == (Timing{}) {
		c.Fail(codec.ErrNumber)
	}
}

// NextOffset returns the offset for the next batch, given when the target applied this one and when the source had the response.
//
// The round trip proves that the true offset is in [applied-responded, applied-Sent]. NextOffset clamps the current offset to that range,
// so a delay is never mistaken for an offset. For example, with Sent = 1000, applied = 1530 and responded = 1050, the range is [480, 530]:
// an offset of 0 becomes 480, and one of 500 stays.
//
// If the source's clock was set back meanwhile, the round trip proves nothing: the target's clock may have been corrected too, before or
// after it applied the batch.
func (t Timing) NextOffset(applied, responded wire.Time) wire.Time {
	if responded < t.Sent {
		return t.Offset
	}
	return min(max(t.Offset, applied-responded), applied-t.Sent)
}

// published returns when a copy that arrives now was published, in the target's time. It is at least as old as when its source sent it.
func (t Timing) published(v *Transfer, now wire.Time) wire.Time {
	return v.record.sent + min(t.Offset, now-t.Sent)
}

// catchUp tracks the late copies of a queue.
type catchUp struct {
	// until is when a copy last arrived at an age of lateAfter or more. All copies that were published before have waited behind it.
	until wire.Time
	// bytes is the part of the queue's size that is attributed to late copies. Deletes reduce the other part first, so a consumer that
	// keeps up with its publishers loses nothing. It is capped at the size whenever the queue grows.
	bytes uint64
}

func (u *catchUp) code(c *codec.Coder) {
	c.Time(&u.until)
	c.Uint(&u.bytes)
}

func isOverdue(published, now wire.Time) bool { return published <= now-lateAfter }

func (u *catchUp) isLate(published, now wire.Time) bool {
	return isOverdue(published, now) || published <= u.until
}

// countLate accounts for a copy of the given size that a queue has just stored.
func (m *Machine) countLate(q *queue, published wire.Time, size uint64) {
	if m.format < codec.FormatCatchUp || !q.catchUp.isLate(published, m.now) {
		return
	}
	q.catchUp.bytes += size
	if isOverdue(published, m.now) {
		q.catchUp.until = m.now
	}
}

// RefuseExcess follows [AcceptCommand.Judge], and also denies the copies that exceed their queue's size limit at the given time.
func (m *Machine) RefuseExcess(c *AcceptCommand, defaultLimit uint64, now wire.Time) {
	behind := map[*queue]bool{} // catchUp.until does not cover the overdue copies of this command yet
	for i := range c.Transfers {
		v := &c.Transfers[i]
		q, ok := m.names.Get(v.Target)
		if !ok || v.Reason != TopicCopy {
			continue
		}

		published := c.Timing.published(v, now)
		if isOverdue(published, now) {
			behind[q] = true
		}
		if v.IsRefused() || behind[q] || q.catchUp.isLate(published, now) {
			continue
		}

		if limit, _ := wire.SizeLimit(q.sizeLimit(), defaultLimit); limit > 0 && q.bytes() >= limit+q.catchUp.bytes {
			v.refusal = Full
		}
	}
}

// KeepOverflow follows [Machine.RefuseExcess] from codec.FormatKeptOverflow. It admits the excess that cannot go to a dead-letter queue.
func (c *AcceptCommand) KeepOverflow() {
	for i := range c.Transfers {
		if v := &c.Transfers[i]; v.refusal == Full && (v.fallback == "" || v.isDeadLetter()) {
			v.refusal = NoCause
		}
	}
}
