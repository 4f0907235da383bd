package clocks

import (
	"time"

	"sqsd/node/queue"
	"sqsd/wire"
)

// Queue time follows a node's time even if that is in doubt, so that the shard keeps serving. Only expiry is irreversible, so the leader
// postpones it: messages do not age by time that a doubtful clock says has passed, unless a monotonic clock has measured it too.

// Policy is what the operator knows about the time.
type Policy struct {
	// Hold postpones expiry for that long after the node's start, whatever the clocks say.
	Hold time.Duration
	// TrustOnlyClock makes a single-node server expire messages by its clock at once.
	TrustOnlyClock bool
}

// Shard is a leader's view of its shard as it proposes an entry.
type Shard struct {
	ExpiryDeferral queue.ExpiryDeferral // the one in effect
	// Previous and Next are the queue times of the latest applied entry and of the new one.
	Previous, Next wire.Time
	// LedSince and At are monotonic times: the start of the leadership, and now.
	LedSince, At time.Duration
	// HoldFrom is the monotonic time until which the shard has waited for a format with holds. That wait does not use up the operator's.
	HoldFrom time.Duration
	// Stamped is set once an entry of this leadership is applied. Previous may still be old, if that entry was skipped.
	Stamped bool
	// Adopted is a time to which the leader has jumped because another shard is ahead. No message ages by that jump, however small.
	Adopted wire.Time
}

// Postpone returns the expiry deferral under which the new entry must be applied.
func Postpone(t Time, p Policy, s Shard) queue.ExpiryDeferral {
	old, next := s.ExpiryDeferral, s.ExpiryDeferral
	// passedUntil returns how much time has passed, by this node's time, from the previous entry to a monotonic time.
	passedUntil := func(at time.Duration) time.Duration { return t.Offset + at - duration(s.Previous-old.Lead) }
	downtime := passedUntil(s.LedSince)

	// The clock may be ahead. A hold is a lease, which the leader renews until the doubt ends. That of an operator is dated at its end, so
	// that it also binds later leaders.
	requested := s.Next + wire.Time((max(t.knownAt, s.HoldFrom) + p.Hold - s.At).Milliseconds())
	switch lasts, tolerated := t.doubt(p, s.At); {
	case requested > s.Next && duration(requested-old.HeldAt) > largeError:
		next.HeldAt = requested
	case old.HeldAt > s.Next:
	case lasts <= 0:
		next.HeldAt = 0
	case downtime > tolerated, old.HeldAt != 0 && duration(s.Next-old.HeldAt) >= queue.ExpiryHold:
		next.HeldAt = s.Next
	}

	// The clock was ahead, or is behind.
	lead := max(0, duration(s.Next)-t.Offset-s.At)
	growth := lead - duration(old.Lead)
	grewByAdoption := growth > 0 && s.Previous < s.Adopted
	if growth.Abs() > largeError || grewByAdoption {
		next.Lead = wire.Time(lead.Milliseconds())
	}
	if old.RestartedAt != 0 && next.Lead > old.Lead { // the state machine adds the lead only to send times
		next.RestartedAt = min(s.Next, old.RestartedAt+next.Lead-old.Lead)
	}

	// The clock may have been behind, so that stored messages are younger than their timestamps.
	unseen := largeError
	if t.Source == Minority || old.Unconfirmed { // small steps add up, and a busy shard has followed all but the last
		unseen = 0
	}
	stepped := t.steppedAt != 0 && passedUntil(t.steppedAt) > unseen && !t.isTrusted(p)
	isDowntimeInDoubt := old.Unconfirmed && !s.Stamped && downtime > largeError
	if stepped || isDowntimeInDoubt {
		next.RestartedAt = s.Next
	}

	next.Unconfirmed = t.Source == Minority
	return next
}

// doubt returns how much longer the time must not expire messages after a downtime, and the longest downtime that is too short to matter.
func (t Time) doubt(p Policy, at time.Duration) (lasts, tolerated time.Duration) {
	hold := p.Hold
	switch {
	case t.Source == Minority: // until a majority confirms the time
		return queue.ExpiryHold, largeError
	case t.Source == OnlyClock && !p.TrustOnlyClock:
		hold = max(hold, SyncGrace)
	}
	return t.knownAt + hold - at, SyncGrace
}

// RemainingHold returns how much longer a leader with this time renews a hold. That of a minority has no end, so it counts as one lease.
func (t Time) RemainingHold(p Policy, at time.Duration) time.Duration {
	lasts, _ := t.doubt(p, at)
	return max(0, lasts)
}

func (t Time) isTrusted(p Policy) bool { return t.Source == OnlyClock && p.TrustOnlyClock }

func duration(t wire.Time) time.Duration { return time.Duration(t) * time.Millisecond }
