package worker

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"sqsd/node/task"
)

// backoff is a delay that doubles with each use.
type backoff struct{ delay time.Duration }

const minBackoff, maxBackoff = 25 * time.Millisecond, time.Second

func (b *backoff) wait(ctx context.Context) bool {
	b.delay = max(minBackoff, task.Backoff(b.delay, maxBackoff))
	return sleep(ctx, b.delay)
}

// sleep returns false if ctx has ended.
func sleep(ctx context.Context, d time.Duration) bool {
	if d > 0 { // under synctest, expired timers that fire concurrently crash Go 1.26's race detector
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}

// repeat calls f after each interval until ctx ends.
func repeat(ctx context.Context, interval time.Duration, f func()) {
	for sleep(ctx, interval) {
		f()
	}
}

// outage logs the start and the end of a series of failures, instead of each retry. It logs again when the cause turns into one that needs
// an operator, or back.
type outage struct {
	logger     *slog.Logger
	start, end string
	explain    func(error) error // optional
	state      atomic.Int32
}

const (
	noFailure = iota
	temporaryFailure
	permanentFailure
)

func (o *outage) isOngoing() bool { return o.state.Load() != noFailure }

func (o *outage) observe(err error) {
	var state int32
	if isPermanent(err) {
		state = permanentFailure
	} else if err != nil {
		state = temporaryFailure
	}

	switch {
	case o.state.Swap(state) == state:
	case err == nil:
		o.logger.Info(o.end)
	case o.explain != nil:
		o.logger.Warn(o.start, "reason", o.explain(err))
	default:
		o.logger.Warn(o.start, "reason", err)
	}
}
