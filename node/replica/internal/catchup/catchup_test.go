package catchup

import (
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

func TestLogIsRetainedForLaggingMembersWithinSizeLimits(t *testing.T) {
	l := Limits{Worthwhile: Size{100, 1000}, Affordable: Size{200, 2000}}
	for name, c := range map[string]struct {
		members []Member
		want    uint64
	}{
		"nobody lags":             {[]Member{{Has: 600}}, 500},
		"cheaper than a snapshot": {[]Member{{Has: 400, Missed: Size{100, 1000}}}, 400},
		"larger than a snapshot":  {[]Member{{Has: 400, Missed: Size{100, 1001}}}, 500},
		"too many entries":        {[]Member{{Has: 400, Missed: Size{101, 1000}}}, 500},
		"one of two is too late":  {[]Member{{Has: 10, Missed: Size{490, 5000}}, {Has: 450, Missed: Size{50, 500}}}, 450},
		"after a snapshot":        {[]Member{{Has: 300, Missed: Size{200, 2000}, SentSnapshot: true}}, 300},
		"no disk space":           {[]Member{{Has: 300, Missed: Size{200, 2001}, SentSnapshot: true}}, 500},
		"no memory":               {[]Member{{Has: 299, Missed: Size{201, 2000}, SentSnapshot: true}}, 500},
	} {
		if got := l.TruncateTo(500, c.members); got != c.want {
			t.Errorf("%s: truncates to %d, want %d", name, got, c.want)
		}
	}
}

func TestRemainingTimeAllowsForNewWrites(t *testing.T) {
	for written, want := range map[uint64]time.Duration{0: 10 * time.Second, 50: 30 * time.Second, 100: 0} {
		var m Meter
		for s := range uint64(11) {
			m.Add(Sample{At: time.Duration(s) * time.Second, Done: 100 * s, Remaining: 2000 + written*s - 100*s})
		}
		if _, rate, left := m.Read(); rate != 100 || left != want {
			t.Errorf("with %d new bytes a second: rate %d and %v left, want 100 and %v", written, rate, left, want)
		}
	}
}

func TestThrottleLimitsOnlyNetCatchUpProgress(t *testing.T) {
	var throttle Throttle
	for i, step := range []struct {
		now              time.Duration
		behind           uint64
		urgent, released bool
	}{
		{0, 100, false, true}, {0, 90, false, true}, {9, 80, false, false}, {9, 95, false, true},
		{9, 50, true, true}, {10, 45, false, true}, {14, 40, false, false}, {15, 40, false, true},
	} {
		throttle.Hold(&raftpb.Message{Index: new(uint64(i + 1))})
		got := throttle.Release(step.now, step.behind, step.urgent, func(bytes int) time.Duration { return time.Duration(bytes) })
		if held, _ := throttle.Held(); got != step.released || got != (held == nil) {
			t.Errorf("%+v: released %t, holds %v", step, got, held)
		}
	}
}

func TestStallCountsOnlyWhilePendingEntriesMakeNoProgress(t *testing.T) {
	var s Stall
	for _, step := range []struct {
		commit, last uint64
		want         int
	}{{5, 5, 0}, {5, 5, 0}, {5, 6, 1}, {5, 8, 2}, {6, 8, 0}, {6, 8, 1}, {8, 8, 0}} {
		if s.Tick(step.commit, step.last); s.Ticks() != step.want {
			t.Errorf("%+v: %d ticks", step, s.Ticks())
		}
	}
}
