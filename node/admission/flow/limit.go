package flow

import "time"

// A window measures its throughput over a horizon, which is therefore about the time that admitted work takes under overload. The horizon
// is a multiple of the latency without queueing, so that a long link or a slow disk still reaches its throughput. Two latencies would not
// let a window grow: one queue gets three quarters of it, and a commit can take half as long again as the shortest.
const (
	horizonLatencies = 3
	minHorizon       = 50 * time.Millisecond
	maxHorizon       = 750 * time.Millisecond
)

// limit is the size of a pool: the bytes completed within the horizon, between two bounds.
type limit struct {
	floor, ceiling int
	leastHorizon   time.Duration // raises minHorizon
	completed      int           // decays over the horizon
	decayedAt      time.Duration
	latency        time.Duration // the recent minimum; 0 before the first sample
	sampledAt      time.Duration
}

func (l *limit) bytes() int { return min(max(l.completed, l.floor), l.ceiling) }

func (l *limit) decay(now time.Duration) {
	horizon := min(max(horizonLatencies*l.latency, minHorizon, l.leastHorizon), maxHorizon)
	if passed := now - l.decayedAt; passed >= horizon/16 {
		l.completed -= int(int64(l.completed) * int64(min(passed, horizon)) / int64(horizon))
		l.decayedAt = now
	}
}

// sample records how long replication took. The minimum rises by 2 ms per second, to adapt to a slower path.
func (l *limit) sample(took, now time.Duration) {
	if l.latency > 0 {
		took = min(took, l.latency+(now-l.sampledAt)/500)
	}
	l.latency = took
	l.sampledAt = now
}
