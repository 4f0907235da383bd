package queue

import (
	"sqsd/node/codec"
	"sqsd/wire"
)

// After an outage, a topic's copies arrive faster than any consumer expects. A size limit must drop neither those late copies nor the
// ones that follow while the consumer works them off. Late copies therefore bypass the limit, and do not count against later copies.

// lateAfter is the age at which an arriving copy is late. It is well above the latency and the clock skew of a healthy cluster.
const lateAfter = second / 4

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

func (v *Transfer) isOverdue(now wire.Time) bool { return v.record.sent <= now-lateAfter }

func (u *catchUp) isLate(v *Transfer, now wire.Time) bool {
	return v.isOverdue(now) || v.record.sent <= u.until
}

// countLate accounts for a copy of the given size that a queue has just stored.
func (m *Machine) countLate(q *queue, v *Transfer, size uint64) {
	if m.format < codec.FormatCatchUp || !q.catchUp.isLate(v, m.now) {
		return
	}
	if q.catchUp.bytes += size; v.isOverdue(m.now) {
		q.catchUp.until = m.now
	}
}

// RefuseExcess follows [AcceptCommand.Judge], and also denies the deliveries that exceed their queue's size limit at the given time.
func (m *Machine) RefuseExcess(c *AcceptCommand, defaultLimit uint64, now wire.Time) {
	behind := map[*queue]bool{} // catchUp.until does not cover the overdue copies of this command yet
	for i := range c.Transfers {
		v := &c.Transfers[i]
		q, ok := m.names.Get(v.Target)
		if !ok || v.Reason != Delivery {
			continue
		}
		if v.isOverdue(now) {
			behind[q] = true
		}
		if v.IsRefused() || behind[q] || q.catchUp.isLate(v, now) {
			continue
		}
		tag, _ := q.tags.Get(wire.SizeLimitTag)
		if limit, _ := wire.SizeLimit(tag, defaultLimit); limit > 0 && q.bytes() >= limit+q.catchUp.bytes {
			v.refusal = Full
		}
	}
}
