package host

import (
	"testing"
	"time"
)

func TestRateLimiter(t *testing.T) {
	const ms = time.Millisecond
	var now time.Duration
	p := &rateLimiter{rate: 1000, now: func() time.Duration { return now }}
	for _, step := range []struct {
		after time.Duration
		bytes int
		want  time.Duration
	}{{0, 500, 500 * ms}, {0, 1000, 1500 * ms}, {time.Second, 100, 600 * ms}, {time.Minute, 100, 100 * ms}} {
		now += step.after
		if got := p.spend(step.bytes); got != step.want {
			t.Errorf("after %v: %d bytes wait %v, want %v", step.after, step.bytes, got, step.want)
		}
	}
}
