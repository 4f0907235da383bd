package worker

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"
)

// backoff is a delay that doubles with each use.
type backoff struct{ delay time.Duration }

const minBackoff, maxBackoff = 25 * time.Millisecond, time.Second

func (b *backoff) wait(ctx context.Context) bool {
	b.delay = min(max(2*b.delay, minBackoff), maxBackoff)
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

// outage logs the start and the end of a series of failures, instead of each retry.
type outage struct {
	logger     *slog.Logger
	start, end string
	ongoing    atomic.Bool
}

func (o *outage) observe(err error) {
	switch was := o.ongoing.Swap(err != nil); {
	case err != nil && !was:
		o.logger.Warn(o.start, "reason", err)
	case err == nil && was:
		o.logger.Info(o.end)
	}
}
