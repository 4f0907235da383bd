// Package clocks decides what time it is, and whether that time may expire messages. Both decisions are pure functions: [Decide] runs once
// for a node, and [Postpone] for each log entry. The replicas of a node share the readings in a [Table], and the decision in a
// [SharedTime].
//
// A clock reading is an offset: the wall clock minus the local monotonic clock. It therefore stays valid as time passes.
package clocks

import (
	"slices"
	"time"

	"sqsd/node/queue"
	"sqsd/node/topology"
)

const (
	// Agreement is how far apart the earliest and the latest plausible time may be. It is well below the shortest retention period.
	Agreement = 10 * time.Second
	// SyncGrace is how long NTP may take to correct a clock.
	SyncGrace = queue.ExpiryHold
	// largeError is the clock error from which expiry is postponed.
	largeError = time.Minute
	// maxSuspend is the longest step that is attributed to a suspended machine. It is shorter than the default retention period.
	maxSuspend = 3 * 24 * time.Hour
)

// Source says which clocks a node's time comes from.
type Source uint8

// The sources. The last two are authoritative: fewer clocks never override them.
const (
	Unknown   Source = iota // the node has no time, and does not lead
	Minority                // the reachable clocks, which are not a majority of the cluster's
	OnlyClock               // the clock of a single-node server
	Majority                // a majority of the cluster's clocks
)

// Readings are what a node knows about the cluster's clocks at one moment.
type Readings struct {
	At    time.Duration   // the monotonic clock
	Own   time.Duration   // the local wall clock
	Peers []time.Duration // the clocks that were measured recently
	Nodes int             // the size of the cluster
	// Confirmed has the cluster times of those peers for which a majority has confirmed one.
	Confirmed []time.Duration
	// Precision bounds the error of a peer's reading.
	Precision time.Duration
	// SoleVoter is set if the node must serve a shard even if it reads no other clock.
	SoleVoter bool
	Policy    Policy
}

// Time is a node's decision. The zero value is that of a node that has just started.
type Time struct {
	Source Source
	// Offset is cluster time, by which timers fire. Latest is the latest plausible time, by which credentials expire.
	Offset, Latest time.Duration
	// Skew is how far the local clock is ahead of the others.
	Skew time.Duration
	// Dispute is the disagreement between clocks that keeps the time unknown, or 0.
	Dispute time.Duration
	// At and Own are those of the latest readings.
	At, Own time.Duration

	// Monotonic times: when the time became known, when clocks last supported it, and when it last stepped far ahead (or 0).
	knownAt, supportedAt, steppedAt time.Duration
	// base is the offset from which a step is measured. It does not follow a minority forward, so that its small steps add up.
	base time.Duration
	// isExact is set once a majority of the clocks has agreed within the precision. Until then, Offset may be too early.
	isExact bool
}

// span is the range in which the true time lies.
type span struct{ earliest, latest time.Duration }

// plausible returns the latest time that a majority of the nodes has reached, and the earliest that a majority has not passed. A minority
// of wrong clocks cannot move either past the right ones. ok reports whether the sorted readings suffice, and the two times agree.
func plausible(sorted []time.Duration, nodes int) (s span, ok bool) {
	majority := topology.Quorum(nodes)
	if len(sorted) < majority {
		return span{}, false
	}
	s = span{sorted[len(sorted)-majority], sorted[majority-1]}
	return s, s.latest-s.earliest <= Agreement
}

// Decide returns a node's time after new readings. If they are inconclusive, its time continues on the monotonic clock.
func Decide(t Time, r Readings) Time {
	all := append(slices.Clone(r.Peers), r.Own)
	slices.Sort(all)
	cluster, clusterAgrees := plausible(all, r.Nodes)
	reachable, reachableAgree := plausible(all, len(all))

	t.At = r.At
	t.Own = r.Own
	t.Dispute = 0
	switch {
	case len(r.Peers) == 0 && !r.SoleVoter:
	case r.Nodes == 1:
		t.adopt(OnlyClock, cluster, r)
	case clusterAgrees:
		t.adopt(Majority, cluster, r)
	case reachableAgree && t.Source <= Minority:
		t.adopt(Minority, reachable, r)
	case t.Source == Unknown:
		t.Dispute = reachable.latest - reachable.earliest
	}

	t.Skew = r.Own - t.Offset
	own := reachable.errorOf(r.Own)
	followsOwnClock := t.Skew == 0 && own.Abs() <= r.Precision
	if t.Source == Unknown || followsOwnClock {
		t.Skew = own
	}
	return t
}

// errorOf returns how far a clock is ahead of the more distant end.
func (s span) errorOf(clock time.Duration) time.Duration {
	if clock-s.earliest > s.latest-clock {
		return clock - s.earliest
	}
	return clock - s.latest
}

// adopt moves the time into a span, as little as possible.
func (t *Time) adopt(source Source, s span, r Readings) {
	offset := min(max(t.Offset, s.earliest), s.latest)
	if s.errorOf(r.Own).Abs() <= r.Precision { // the local clock has no measurement error
		offset = r.Own
	} else if t.Source == Unknown {
		offset = s.earliest
	}

	if source == Majority && !t.isExact {
		offset = r.catchUp(offset, s)
		t.isExact = s.latest-s.earliest <= r.Precision
	}

	t.Latest = s.latest
	switch step := offset - t.base; {
	case t.Source == Unknown:
		t.knownAt = r.At
		t.base = offset
	case step > maxSuspend && source == t.Source && !t.believesLeap(r):
		return
	case step > largeError:
		t.steppedAt = r.At
		t.base = offset
	case step < 0 || source != Minority:
		t.base = offset
	}

	t.Source = source
	t.Offset = offset
	t.supportedAt = r.At
}

// catchUp advances an offset to the confirmed time of a peer, which may have read more clocks. It stays within the span, so a wrong peer
// cannot make the time implausible. It ignores small differences, or measurement errors would add up between the nodes.
func (r Readings) catchUp(offset time.Duration, s span) time.Duration {
	for _, peer := range r.Confirmed {
		if known := min(peer, s.latest); known-offset > r.Precision {
			offset = known
		}
	}
	return offset
}

// believesLeap reports whether to follow clocks that have stepped ahead by days. Queue time can never return from there, so the step must
// be the synchronization after a start, or must have lasted.
func (t *Time) believesLeap(r Readings) bool {
	followsStart := r.At-t.knownAt <= SyncGrace
	hasLasted := r.At-t.supportedAt > SyncGrace
	return t.isTrusted(r.Policy) || followsStart || hasLasted
}
