package pipeline

import (
	"testing"
	"time"
)

func TestCongestionDetection(t *testing.T) {
	var p Pacer
	now := time.Hour
	run := func(d time.Duration, latencies ...time.Duration) bool {
		for i, end := 0, now+d; now < end; i++ {
			took := latencies[i%len(latencies)]
			now += took
			p.NoteCommit(now-took, now)
		}
		return p.IsCongested()
	}
	const ms = time.Millisecond
	if run(time.Second, 3*ms, 4*ms) {
		t.Error("a steady latency counts as congestion")
	}
	if !run(time.Minute, 3*ms, 10*ms, 12*ms, 14*ms) {
		t.Error("queueing does not count as congestion")
	}
	if run(time.Minute, 60*ms, 70*ms) {
		t.Error("a quorum that has been distant for a minute counts as congestion")
	}
}

func TestOnlyDistanceDeepensThePipeline(t *testing.T) {
	const ms = time.Millisecond
	for roundTrip, want := range map[time.Duration]int{0: MinDepth, ms: MinDepth, 10 * ms: 10, 40 * ms: MaxDepth} {
		var p Pacer
		p.MeasureRoundTrip([]time.Duration{time.Second, 0, roundTrip}, 2)
		var f InFlight
		for now := time.Duration(0); now < time.Second; now += ms {
			for p.HasFreeSlot(f, now) {
				f.Entries++
				f.Newest = now
			}
		}
		if f.Entries != want {
			t.Errorf("with a round trip of %v, %d entries leave before a commit, want %d", roundTrip, f.Entries, want)
		}
	}
}
