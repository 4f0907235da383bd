// Package task lets a node's control plane be ordinary sequential code that also runs in the simulator.
//
// A task is a function that may block. It blocks only through a [Runtime], and never uses the go statement, channels or the clocks of
// package time. In production each task is a goroutine (package goroutine). In the simulator it is a coroutine, which the seeded event loop
// resumes when what it waits for has happened.
//
// Tasks of one node run in parallel in production, so they protect shared state with mutexes and atomics. A task must not block while it
// holds a mutex: in the simulator no other task could run to release it.
//
// Contexts are the standard ones, but must be derived through the Runtime. Use [context.Cause] to learn why one has ended.
package task

import (
	"context"
	"io"
	"time"
)

// Runtime runs the tasks of one node, and is their source of time and randomness. It is safe for concurrent use.
type Runtime interface {
	// Read fills its argument with random bytes. It never fails.
	io.Reader
	// Go starts a task.
	Go(func())
	// Now returns the wall-clock time, which may jump. Use it for display, and Elapsed to measure durations.
	Now() time.Time
	// Elapsed returns the monotonic time since an arbitrary instant, which may be long before the node started.
	Elapsed() time.Duration
	// WithCancel is [context.WithCancelCause].
	WithCancel(context.Context) (context.Context, context.CancelCauseFunc)
	// WithTimeout is [context.WithTimeoutCause]. A nil cause means [context.DeadlineExceeded].
	WithTimeout(ctx context.Context, d time.Duration, cause error) (context.Context, context.CancelFunc)
	// NewSignal returns a signal that has not been notified.
	NewSignal() Signal
}

// Signal wakes one waiting task. It is the only blocking primitive; the other types of this package build on it.
type Signal interface {
	// Notify wakes the waiting task, or lets the next Wait return at once. It never blocks, so event loops may call it. Pending
	// notifications are coalesced into one.
	Notify()
	// Wait consumes a notification. It returns false if either context ends first. Only one task may wait at a time.
	Wait(ctx, other context.Context) bool
}

// Backoff returns the pause that follows another in a series of retries, such as 25, 50, 100 and 100 ms.
func Backoff(previous, longest time.Duration) time.Duration { return min(2*previous, longest) }

// Sleep waits for a duration. It returns the cause if ctx ends first.
func Sleep(ctx context.Context, rt Runtime, d time.Duration) error {
	timer, cancel := rt.WithTimeout(ctx, d, nil)
	defer cancel()
	rt.NewSignal().Wait(timer, timer)
	return context.Cause(ctx)
}

// Pause is Sleep for periodic work, and reports whether ctx is still running. It lasts about one period, until the wall clock reaches a
// multiple of it. A wakeup costs an idle process more than the work itself, and aligned tasks share one, even across nodes.
func Pause(ctx context.Context, rt Runtime, period time.Duration) bool {
	PauseUnless(ctx, rt, period, rt.NewSignal())
	return ctx.Err() == nil
}

// PauseUnless is like Pause, but ends early if wake is notified, and reports whether it was.
func PauseUnless(ctx context.Context, rt Runtime, period time.Duration, wake Signal) bool {
	now := rt.Now()
	timer, cancel := rt.WithTimeout(ctx, now.Add(period).Round(period).Sub(now), nil)
	defer cancel()
	return wake.Wait(timer, timer)
}
