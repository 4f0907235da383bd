package membership

import (
	"testing"
	"time"

	"sqsd/node/task/goroutine"
)

type manualClock struct {
	goroutine.Runtime
	now time.Duration
}

func (c *manualClock) Elapsed() time.Duration { return c.now }

func TestUnknownNodeDowntimeIsMeasuredFromLocalStartup(t *testing.T) {
	clock := &manualClock{now: 1000 * time.Hour}
	r := New(Config{Self: 1, Runtime: clock, Network: forgetful{}})
	clock.now += time.Second
	if got := r.Downtime(2); got != time.Second {
		t.Errorf("the downtime is %v, want 1s", got)
	}
}
