package replica

import (
	"time"

	"sqsd/node/queue"
	"sqsd/node/replica/clocks"
	"sqsd/wire"
)

// The leader postpones expiry while its time is in doubt. clocks.Postpone decides, and this file puts the decision into the log.

// nextDeferral returns the expiry deferral that an entry with the given time must set, or nil if the shard's is up to date.
func (r *Replica) nextDeferral(now wire.Time) *queue.ExpiryDeferral {
	t := r.time.Get()
	s := clocks.Shard{
		ExpiryDeferral: r.machine.ExpiryDeferral(), Previous: r.machine.Now(), Next: now, LedSince: r.clock.ledSince, At: r.elapsed(),
		Stamped: r.clock.stampedTerm == r.lead.term, Adopted: r.clock.adopted, HoldFrom: r.clock.holdFrom,
	}
	if s.Previous == 0 || t.Source == clocks.Unknown {
		return nil
	}

	if int(r.cfg.Shard) >= r.cfg.Shards { // a split brings messages from before this shard existed
		s.ExpiryDeferral = r.time.Inherit(s.ExpiryDeferral, now)
	}

	next := clocks.Postpone(t, r.cfg.expiryPolicy(), s)
	if next == r.machine.ExpiryDeferral() {
		return nil
	}
	return new(next)
}

func (c *Config) expiryPolicy() clocks.Policy {
	return clocks.Policy{Hold: c.HoldExpiry, TrustOnlyClock: c.TrustClock}
}

// updateDeferral proposes an entry if an idle shard's expiry deferral is out of date. It is called at every tick.
func (r *Replica) updateDeferral() {
	if r.lead.ready && r.nextDeferral(r.now()) != nil {
		r.service.enqueueTick()
	}
}

// remainingHold returns how much longer a deferral holds expiry, as far as this node knows.
func (r *Replica) remainingHold(held queue.ExpiryDeferral) time.Duration {
	t := r.time.Get()
	now := r.elapsed()
	if held.HeldAt == 0 || t.Source == clocks.Unknown {
		return 0
	}
	return max(t.RemainingHold(r.cfg.expiryPolicy(), now), durationOf(held.HeldAt-held.Lead)-t.Offset-now)
}

// logDeferral explains an expiry deferral that this leader has proposed, if it affects any message.
func (r *Replica) logDeferral(next *queue.ExpiryDeferral) {
	if next == nil {
		return
	}

	first, any := r.machine.FirstExpiry()
	switch old := r.machine.ExpiryDeferral(); {
	case !any:
	case next.Lead > old.Lead:
		r.env.Host.Warnf(r.cfg.Shard, "queue time is %v ahead of the clock, so messages are kept that much longer",
			durationOf(next.Lead).Round(time.Second))
	case next.RestartedAt != old.RestartedAt:
		r.env.Host.Logf(r.cfg.Shard, "the clock has jumped ahead, so the retention periods of stored messages start again")
	case next.HeldAt == old.HeldAt || first-old.Lead+next.Lead > next.HeldAt:
	case r.time.Get().Source == clocks.Minority:
		r.env.Host.Warnf(r.cfg.Shard, "messages are past their retention period, and are kept until a majority of the nodes confirms the time")
	default:
		r.env.Host.Warnf(r.cfg.Shard, "overdue messages are kept for up to %v: "+
			"check the clock; --hold-expiry gives more time to consume, undelete or back them up, or to raise their retention",
			r.remainingHold(*next).Round(time.Second))
	}
}
