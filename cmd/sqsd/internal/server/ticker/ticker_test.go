package ticker

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestWaitsEndAtAMultipleOfThePeriod(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct{ from, to time.Duration }{{0, 1000 * ms}, {400 * ms, 1000 * ms}, {999 * ms, 2000 * ms}} {
		synctest.Test(t, func(t *testing.T) {
			midnight := time.Now()
			<-time.After(c.from)
			if !Wait(t.Context(), time.Second) || time.Since(midnight) != c.to {
				t.Errorf("a wait from %v ends at %v, want %v", c.from, time.Since(midnight), c.to)
			}
		})
	}
}

func TestAWaitEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if Wait(ctx, time.Hour) {
		t.Error("it says that the period is over")
	}
}
