package node

import (
	"time"

	"sqsd/node/codec"
	"sqsd/node/internal/clocks"
	"sqsd/node/queue"
	"sqsd/wire"
)

// The leader postpones expiry while its time is in doubt. clocks.Postpone decides, and this file puts the decision into the log.

// nextReprieve returns the reprieve that an entry with the given time must set, or nil if the shard's is up to date.
func (r *Replica) nextReprieve(format Format, now wire.Time) *queue.Reprieve {
	t := r.time.get()
	s := clocks.Shard{
		Reprieve: r.machine.Reprieve(), Previous: r.machine.Now(), Next: now, LedSince: r.clock.ledSince, At: r.elapsed(),
		Stamped: r.clock.stampedTerm == r.lead.term, Adopted: r.clock.adopted, HoldFrom: r.clock.holdFrom,
	}
	if format < codec.FormatReprieve || s.Previous == 0 || t.Source == clocks.Unknown {
		return nil
	}

	if int(r.cfg.Shard) >= r.cfg.Shards { // a split brings messages from before this shard existed
		s.Reprieve = r.time.inherit(s.Reprieve, now)
	}

	next := clocks.Postpone(t, r.cfg.expiryPolicy(), s)
	next.Unconfirmed = next.Unconfirmed && format >= codec.FormatUnconfirmedTime
	if next == r.machine.Reprieve() {
		return nil
	}
	return new(next)
}

func (c *Config) expiryPolicy() clocks.Policy {
	return clocks.Policy{Hold: c.HoldExpiry, TrustOnlyClock: c.TrustClock}
}

// record notes a replica's reprieve for the shards that splits add. A hold that is dated after the replica's time is an operator's.
func (s *SharedTime) record(own queue.Reprieve, now wire.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.restartedAt = max(s.restartedAt, own.RestartedAt)
	if own.HeldAt > now {
		s.heldUntil = max(s.heldUntil, own.HeldAt)
	} else {
		s.heldAt = max(s.heldAt, own.HeldAt)
	}
}

// inherit returns a reprieve with the latest times of any replica on this node. A hold by a clock that was ahead starts now, or it
// would look like an operator's and last for as long as that clock's error.
func (s *SharedTime) inherit(own queue.Reprieve, now wire.Time) queue.Reprieve {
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

// upgradeBeforeServing makes a format upgrade a new leader's first entry if all members are known to support it. A single-node server
// thus serves no request in an older format, where any entry would expire the messages that need a reprieve. The result is whether the
// leader must wait for that entry. For an operator's hold, it also waits until the members support the upgrade.
func (r *Replica) upgradeBeforeServing() bool {
	r.lead.awaitsHold = r.applied.Format < codec.FormatReprieve && (r.lead.awaitsHold || r.wouldBreakHold())
	if r.lead.awaitsHold {
		r.clock.holdFrom = r.elapsed()
	}

	r.proposeUpgrade()
	return r.lead.awaitsHold || r.formats.proposed > r.applied.Format
}

// cannotRecordHold reports whether this replica might have to wait as a leader. It then avoids leadership, so that a node of an older
// release keeps serving during a rolling upgrade. A leader that already waits does not yield, because that node would expire the messages.
func (r *Replica) cannotRecordHold() bool {
	return r.cfg.HoldExpiry > 0 && !r.isOutside() && r.shardFormat() < codec.FormatReprieve
}

// wouldBreakHold reports whether a stored message would expire during the operator's hold, unless the shard records that.
func (r *Replica) wouldBreakHold() bool {
	if r.cfg.HoldExpiry == 0 {
		return false
	}
	first, _ := r.machine.FirstExpiry()
	return first <= r.now()+timeOf(r.cfg.HoldExpiry)
}

// updateReprieve proposes an entry if an idle shard's reprieve is out of date. It is called at every tick.
func (r *Replica) updateReprieve() {
	switch {
	case r.lead.awaitsHold:
		r.upgradeBeforeServing()
		r.warnOfBlockedHold()
	case r.lead.ready && r.nextReprieve(r.applied.Format, r.now()) != nil:
		r.service.enqueueTick()
	}
}

// warnOfBlockedHold logs once that the shard waits for its members, when they have had the time to respond.
func (r *Replica) warnOfBlockedHold() {
	if r.formats.warned || r.elapsed()-r.lead.since <= 2*r.electionTimeout() {
		return
	}
	r.formats.warned = true
	r.env.Host.Warnf(r.cfg.Shard, "not serving, because --hold-expiry needs data format %d and this shard has format %d: "+
		"start all of the nodes %v with this version and the same settings, or restart without the flag and let messages expire",
		codec.FormatReprieve, r.applied.Format, r.allMembers())
}

// remainingHold returns how much longer a reprieve holds expiry, as far as this node knows.
func (r *Replica) remainingHold(held queue.Reprieve) time.Duration {
	t := r.time.get()
	now := r.elapsed()
	if held.HeldAt == 0 || t.Source == clocks.Unknown {
		return 0
	}
	return max(t.RemainingHold(r.cfg.expiryPolicy(), now), durationOf(held.HeldAt-held.Lead)-t.Offset-now)
}

// logReprieve explains a reprieve that this leader has proposed, if it affects any message.
func (r *Replica) logReprieve(next *queue.Reprieve) {
	if next == nil {
		return
	}

	first, any := r.machine.FirstExpiry()
	switch old := r.machine.Reprieve(); {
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
