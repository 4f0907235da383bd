package volume

import (
	"testing"
	"time"
)

func TestThrottleDelaysTheLastOfSimultaneousRequests(t *testing.T) {
	limits := Limits{IOPS: 500, BytesPerSecond: 10e6, Latency: 5 * time.Millisecond}
	for name, test := range map[string]struct {
		limits         Limits
		idle           time.Duration
		requests, size int64
		want           time.Duration
	}{
		"no limits":     {Limits{}, 0, 1000, 4096, 0},
		"latency":       {limits, time.Minute, 100, 0, 5 * time.Millisecond},
		"IOPS":          {limits, 0, 999, 0, 2005 * time.Millisecond},
		"bounded burst": {limits, time.Minute, 1000, 0, 1005 * time.Millisecond},
		"bandwidth":     {limits, 0, 10, 1e6, 1007 * time.Millisecond},
	} {
		var volume throttle
		last := volume.due(test.limits, 0, 0)
		for range test.requests {
			last = volume.due(test.limits, test.idle, test.size)
		}
		if got := last - test.idle; got != test.want {
			t.Errorf("%s: the delay is %v, want %v", name, got, test.want)
		}
	}
}
