package clocks

import (
	"sync"
	"sync/atomic"
	"time"

	"sqsd/node/queue"
	"sqsd/node/task"
	"sqsd/wire"
)

// SharedTime is a node's cluster time, which [Decide] derives from the clocks of all nodes. The replicas supply the readings and
// stamp entries with the result, and the rest of the node checks credentials by it. The zero value is ready, and it is safe for concurrent
// use.
type SharedTime struct {
	// decided is the latest decision of any replica, or nil before the first.
	decided atomic.Pointer[Time]

	mu                             sync.Mutex // serializes decisions, and guards the following fields
	heldAt, heldUntil, restartedAt wire.Time  // see Record
}

// Get returns the latest decision.
func (s *SharedTime) Get() Time {
	if t := s.decided.Load(); t != nil {
		return *t
	}
	return Time{}
}

// IsConfirmed reports whether the node has known cluster time since it started. Until then, Now is the local clock.
func (s *SharedTime) IsConfirmed() bool { return s.Get().Source != Unknown }

// Now returns the wall clock, or the latest plausible time if other clocks show that to differ by more than a second. rt must have the
// replicas' monotonic clock.
func (s *SharedTime) Now(rt task.Runtime) time.Time {
	wall := rt.Now()
	t := s.Get()
	latest := time.Unix(0, int64(t.Latest)).Add(rt.Elapsed())
	if t.Source == Unknown || t.Source == OnlyClock || latest.Sub(wall).Abs() <= time.Second {
		return wall
	}
	return latest
}

// Update decides the time from the current readings. It calls read under a lock, so that no decision replaces one from later readings.
func (s *SharedTime) Update(read func() Readings) Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := Decide(s.Get(), read())
	s.decided.Store(&t)
	return t
}

// Record notes a replica's expiry deferral for the shards that splits add. A hold that is dated after the replica's time is an operator's.
func (s *SharedTime) Record(own queue.ExpiryDeferral, now wire.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.restartedAt = max(s.restartedAt, own.RestartedAt)
	if own.HeldAt > now {
		s.heldUntil = max(s.heldUntil, own.HeldAt)
	} else {
		s.heldAt = max(s.heldAt, own.HeldAt)
	}
}

// Inherit returns an expiry deferral with the latest times of any replica on this node. A hold by a clock that was ahead starts now, or it
// would look like an operator's and last for as long as that clock's error.
func (s *SharedTime) Inherit(own queue.ExpiryDeferral, now wire.Time) queue.ExpiryDeferral {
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
