package node

import (
	"time"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/wire"
)

// Cluster time can be wrong if no other clock has confirmed it, or if most clocks are wrong. Queue time follows it nevertheless, because a
// single-node server cannot tell a clock that is ahead from a long downtime. The leader postpones expiry instead; see queue.Reprieve.

// largeStep is the clock error from which expiry is postponed.
const largeStep = time.Minute

// nextReprieve returns the reprieve that an entry with the given time must set, or nil if the shard's is up to date.
func (r *Replica) nextReprieve(format Format, now wire.Time) *queue.Reprieve {
	c, latest := &r.clusterTime, r.machine.Now()
	if format < codec.FormatReprieve || latest == 0 || !c.known {
		return nil
	}
	next := r.machine.Reprieve()
	if int(r.cfg.Shard) >= r.cfg.Shards { // a split brings messages from before this shard existed
		next.HeldAt, next.RestartedAt = max(next.HeldAt, c.inherited.HeldAt), max(next.RestartedAt, c.inherited.RestartedAt)
	}
	if c.assumedAt > latest+timeOf(syncGrace) {
		next.HeldAt = c.assumedAt
	}
	if c.steppedAt > next.RestartedAt+timeOf(largeStep) {
		next.RestartedAt = c.steppedAt
	}
	if lead := max(0, now-r.clusterNow()); max(lead-next.Lead, next.Lead-lead) > timeOf(largeStep) {
		next.Lead = lead
	}
	if next == r.machine.Reprieve() {
		return nil
	}
	return new(next)
}

// upgradeForReprieve makes the format upgrade a new leader's first entry if the shard needs a reprieve, because any entry in the older
// format would expire the messages. It reports whether the leader must wait for that entry.
func (r *Replica) upgradeForReprieve() bool {
	if r.applied.Format >= codec.FormatReprieve {
		return false
	}
	if to := r.commonFormat(); to >= codec.FormatReprieve && r.nextReprieve(to, r.now()) != nil {
		r.proposeUpgrade()
	}
	return r.formats.proposed > r.applied.Format
}

// remainingHold returns how much longer expiry is held for an unconfirmed clock. It is 0 once that clock has been set back.
func (r *Replica) remainingHold() time.Duration {
	held := r.machine.Reprieve().HeldAt
	since := r.clusterTime.offset + r.elapsed() - durationOf(held)
	if held == 0 || !r.clusterTime.known || since < -largeStep {
		return 0
	}
	return max(0, queue.ExpiryHold-since)
}

// mergeReprieve records the times of a replica's reprieve, and returns the latest ones on this node. s may be nil.
func (s *SharedTime) mergeReprieve(own queue.Reprieve) queue.Reprieve {
	if s == nil {
		return own
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.heldAt, s.restartedAt = max(s.heldAt, own.HeldAt), max(s.restartedAt, own.RestartedAt)
	return queue.Reprieve{HeldAt: s.heldAt, RestartedAt: s.restartedAt}
}

// recordClockStep logs an entry after a forward step of the clock. An idle shard would otherwise forget the step in a restart, or keep a
// lead that has ended.
func (r *Replica) recordClockStep() {
	old := r.machine.Reprieve()
	if !r.lead.ready || r.clusterTime.steppedAt <= old.RestartedAt && old.Lead == 0 {
		return
	}
	if r.nextReprieve(r.applied.Format, r.now()) != nil {
		r.service.enqueueTick()
	}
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
	case next.HeldAt != old.HeldAt && first < next.HeldAt:
		r.env.Host.Warnf(r.cfg.Shard, "by this node's clock, the latest write was %v ago and messages have expired: "+
			"they are kept for up to %v after the start, so correct the clock now if it is wrong",
			durationOf(next.HeldAt-r.machine.Now()).Round(time.Second), syncGrace)
	}
}
