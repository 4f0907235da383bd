package queue

import (
	"cmp"
	"time"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// ExpiryDeferral postpones the expiry of a shard's messages while its time is in doubt. It is set by [Stamp.ExpiryDeferral], and the zero
// value postpones nothing.
type ExpiryDeferral struct {
	// HeldAt is when the leader last doubted the time, or the end of an operator's hold; 0 if there is no hold. Nothing expires until
	// [ExpiryHold] after it, or the retention period if that is shorter.
	HeldAt wire.Time
	// RestartedAt is when the clock stepped forward. The age of earlier messages is unknown, so they count as sent then.
	RestartedAt wire.Time
	// Lead is how far queue time is ahead of the clock. It is added to every retention period, because a message may have been stamped
	// before the lead arose, or by another shard.
	Lead wire.Time
	// Unconfirmed tells the next leader that a minority of the clocks, which may be behind, has stamped the latest entries.
	Unconfirmed bool
}

// ExpiryHold is how long NTP may take to correct a clock. It is part of the data format.
const ExpiryHold = 10 * time.Minute

// Code implements codec.Record. The first byte also encodes Unconfirmed.
func (r *ExpiryDeferral) Code(c *codec.Coder) {
	layout := codec.FormatExpiryDeferral
	if r.Unconfirmed {
		layout = codec.FormatUnconfirmedTime
	}
	c.FormatUpTo((*byte)(&layout), byte(codec.FormatUnconfirmedTime))
	if layout < codec.FormatExpiryDeferral {
		c.Fail(codec.ErrNumber)
	}
	if c.Reading() {
		r.Unconfirmed = layout >= codec.FormatUnconfirmedTime
	}

	c.Time(&r.HeldAt)
	c.Time(&r.RestartedAt)
	c.Time(&r.Lead)
}

// expiry returns when a message of q that was sent at the given time expires.
func (r *ExpiryDeferral) expiry(q *queue, sent wire.Time) wire.Time {
	return r.expiryAfter(q.retention, sent)
}

// expiryAfter returns the end of a period that began at the given time.
func (r *ExpiryDeferral) expiryAfter(period, start wire.Time) wire.Time {
	at := start + period + r.Lead
	if r.HeldAt != 0 {
		at = max(at, r.HeldAt+min(period, wire.Time(ExpiryHold.Milliseconds())))
	}
	if r.RestartedAt != 0 {
		at = max(at, r.RestartedAt+period)
	}
	return at
}

// restart writes a restarted retention period into a message for another shard, which may have no such expiry deferral.
func (r *ExpiryDeferral) restart(h *header) {
	if h.sent < r.RestartedAt && !h.hasLongDelay() {
		h.firstSent = cmp.Or(h.firstSent, h.sent)
		h.sent = r.RestartedAt
	}
}

func (m *Machine) isExpired(q *queue, sent wire.Time) bool {
	return m.deferral.expiry(q, sent) <= m.now
}

// ExpiryDeferral returns the shard's expiry deferral.
func (m *Machine) ExpiryDeferral() ExpiryDeferral { return m.deferral }

func (m *Machine) setDeferral(r ExpiryDeferral) {
	m.deferral = r
	m.put(keys.InShard(m.key[:0], keys.Deferral), &m.deferral)
	m.names.Scan(func(_ string, q *queue) bool {
		if (q.stored() > 0 || len(q.kept.spans) > 0) && !m.isFrozen(q) {
			m.markChanged(q)
		}
		return true
	})
}

// FirstExpiry returns a lower bound on the time at which the shard's next stored or kept message expires, if any. It visits every queue.
func (m *Machine) FirstExpiry() (wire.Time, bool) {
	first := never
	m.names.Scan(func(_ string, q *queue) bool {
		first = min(first, q.firstExpiry(&m.deferral), q.kept.nextExpiry(&m.deferral))
		if q.scheduled.messages > 0 {
			first = min(first, m.deferral.expiry(q, q.nextEndOfDelay()))
		}
		return true
	})
	return first, first != never
}
