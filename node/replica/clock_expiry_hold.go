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
	t := r.time.get()
	s := clocks.Shard{
		ExpiryDeferral: r.machine.ExpiryDeferral(), Previous: r.machine.Now(), Next: now, LedSince: r.clock.ledSince, At: r.elapsed(),
		Stamped: r.clock.stampedTerm == r.lead.term, Adopted: r.clock.adopted, HoldFrom: r.clock.holdFrom,
	}
	if s.Previous == 0 || t.Source == clocks.Unknown {
		return nil
	}

	if int(r.cfg.Shard) >= r.cfg.Shards { // a split brings messages from before this shard existed
		s.ExpiryDeferral = r.time.inherit(s.ExpiryDeferral, now)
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

// record notes a replica's expiry deferral for the shards that splits add. A hold that is dated after the replica's time is an operator's.
func (s *SharedTime) record(own queue.ExpiryDeferral, now wire.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.restartedAt = max(s.restartedAt, own.RestartedAt)
	if own.HeldAt > now {
		s.heldUntil = max(s.heldUntil, own.HeldAt)
	} else {
		s.heldAt = max(s.heldAt, own.HeldAt)
	}
}

// inherit returns an expiry deferral with the latest times of any replica on this node. A hold by a clock that was ahead starts now, or it
// would look like an operator's and last for as long as that clock's error.
func (s *SharedTime) inherit(own queue.ExpiryDeferral, now wire.Time) queue.ExpiryDeferral {
	s.mu.Lock()
	defer s.mu.Unlock()

	own.HeldAt = max(own.HeldAt, s.heldUntil)
	own.RestartedAt = max(own.RestartedAt, s.restartedAt)
	if s.heldAt <= now {
		own.HeldAt = max(own.HeldAt, s.heldAt)
	} else if own.HeldAt == 0 {
		own.HeldAt = now
	}
	return own
}

// updateDeferral proposes an entry if an idle shard's expiry deferral is out of date. It is called at every tick.
func (r *Replica) updateDeferral() {
	if r.lead.ready && r.nextDeferral(r.now()) != nil {
		r.service.enqueueTick()
	}
}

// remainingHold returns how much longer a deferral holds expiry, as far as this node knows.
func (r *Replica) remainingHold(held queue.ExpiryDeferral) time.Duration {
	t := r.time.get()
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
	case r.time.get().Source == clocks.Minority:
		r.env.Host.Warnf(r.cfg.Shard, "messages are past their retention period, and are kept until a majority of the nodes confirms the time")
	default:
		r.env.Host.Warnf(r.cfg.Shard, "overdue messages are kept for up to %v: "+
			"check the clock; --hold-expiry gives more time to consume them, back them up or raise their retention",
			r.remainingHold(*next).Round(time.Second))
	}
}
