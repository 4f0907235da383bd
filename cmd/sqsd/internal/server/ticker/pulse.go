// Package ticker lets periodic work wake up together. To wake up costs an idle process more than most of what it then does.
package ticker

import (
	"context"
	"time"
)

// Wait waits for about one period, until the wall clock shows a multiple of it. So the work of other nodes comes at that moment, too.
// False says that ctx has ended.
func Wait(ctx context.Context, period time.Duration) bool {
	now := time.Now()
	select {
	case <-ctx.Done():
		return false
	case <-time.After(now.Add(period).Round(period).Sub(now)):
		return true
	}
}
