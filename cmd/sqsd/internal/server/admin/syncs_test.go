package admin

import (
	"slices"
	"testing"
	"time"
)

func TestDiskIsJudgedByItsLastMinute(t *testing.T) {
	type phase struct{ lasts, latency time.Duration }
	const quick = 10 * time.Millisecond
	for name, c := range map[string]struct {
		phases []phase // of back-to-back syncs
		idle   time.Duration
		isSlow bool
	}{
		"slow after an hour":      {[]phase{{time.Hour, quick}, {20 * time.Second, time.Second}}, 0, true},
		"one slow sync":           {[]phase{{time.Second, time.Second}}, 0, false},
		"a quiet node's outliers": {slices.Repeat([]phase{{4 * time.Second, 80 * time.Millisecond}, {time.Second, time.Second}}, 12), 0, false},
		"quick again":             {[]phase{{time.Hour, time.Second}, {45 * time.Second, quick}}, 0, false},
		"idle since":              {[]phase{{time.Hour, time.Second}}, time.Minute, false},
	} {
		var syncs recentSyncs
		var now time.Duration
		for _, p := range c.phases {
			for range p.lasts / p.latency {
				now += p.latency
				syncs.add(now, p.latency)
			}
		}

		if p99 := syncs.p99(now + c.idle); (p99 >= 0.1) != c.isSlow {
			t.Errorf("%s: p99 is %v s", name, p99)
		}
	}
}
