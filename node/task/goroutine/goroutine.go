// Package goroutine is the production [task.Runtime]: goroutines, channels and the system's clocks.
package goroutine

import (
	"context"
	"crypto/rand"
	"time"

	"sqsd/node/task"
)

// Runtime implements [task.Runtime].
type Runtime struct {
	// Offset is added to the wall clock. It is 0 in production; a test sets it to open stored data at the time when that was written.
	Offset time.Duration
}

// start is the origin of the monotonic clock.
var start = time.Now()

// Read implements task.Runtime, as do the methods below.
func (Runtime) Read(p []byte) (int, error) { return rand.Read(p) }

func (Runtime) Go(f func()) { go f() }

func (rt Runtime) Now() time.Time { return time.Now().Add(rt.Offset) }

func (Runtime) Elapsed() time.Duration { return time.Since(start) }

func (Runtime) WithCancel(ctx context.Context) (context.Context, context.CancelCauseFunc) {
	return context.WithCancelCause(ctx)
}

func (Runtime) WithTimeout(ctx context.Context, d time.Duration, cause error) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, d, cause)
}

func (Runtime) NewSignal() task.Signal { return make(signal, 1) }

type signal chan struct{}

func (s signal) Notify() {
	select {
	case s <- struct{}{}:
	default:
	}
}

func (s signal) Wait(ctx, other context.Context) bool {
	select {
	case <-s:
		return true
	case <-ctx.Done():
	case <-other.Done():
	}
	return false
}
