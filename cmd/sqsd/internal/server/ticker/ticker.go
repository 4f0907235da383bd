// Package ticker aligns periodic work to the wall clock. For an idle process a wakeup costs more than the work itself, and aligned tasks
// share one wakeup.
package ticker

import (
	"context"
	"time"
)

// Wait sleeps for about one period, until the wall clock reaches a multiple of it, so the wakeups of different nodes coincide too. It
// returns false if ctx ends first.
func Wait(ctx context.Context, period time.Duration) bool {
	now := time.Now()
	select {
	case <-ctx.Done():
		return false
	case <-time.After(now.Add(period).Round(period).Sub(now)):
		return true
	}
}
