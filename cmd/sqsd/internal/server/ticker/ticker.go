// Package ticker aligns periodic work to the wall clock. For an idle process a wakeup costs more than the work itself, and aligned tasks
// share one wakeup.
package ticker

import (
	"context"
	"time"

	"sqsd/node/task"
	"sqsd/node/task/goroutine"
)

// Wait is [task.Pause] for code outside the simulator.
func Wait(ctx context.Context, period time.Duration) bool {
	return task.Pause(ctx, goroutine.Runtime{}, period)
}
