package host

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAllReplicasShareTheRateOfMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &rateLimiter{rate: 1000}
		for _, step := range []struct {
			after time.Duration
			bytes int
			want  time.Duration
		}{{0, 500, 500 * time.Millisecond}, {0, 1000, 1500 * time.Millisecond}, {time.Second, 100, 600 * time.Millisecond}, {time.Minute, 100, 100 * time.Millisecond}} {
			time.Sleep(step.after)
			if got := p.spend(step.bytes); got != step.want {
				t.Errorf("after %v: %d bytes wait %v, want %v", step.after, step.bytes, got, step.want)
			}
		}
	})
}
