package volume

import "time"

// Limits describe the performance of a volume. The zero value means no limits; otherwise all fields are required.
type Limits struct {
	IOPS           int64 // of reads and writes together
	BytesPerSecond int64
	Latency        time.Duration
}

const (
	burst        = time.Second         // how much unused capacity a volume saves
	transferTime = 2 * time.Nanosecond // per byte, so that a large request takes longer than a small one
)

// throttle is a pair of token buckets. Each is represented by the time up to which its capacity is spent.
type throttle struct {
	limits          Limits
	requests, bytes time.Duration
}

// due returns when a request that arrives now completes. New limits start with empty buckets.
func (t *throttle) due(limits Limits, now time.Duration, size int64) time.Duration {
	if limits != t.limits {
		*t = throttle{limits, now, now}
	}
	if limits.IOPS == 0 || limits.BytesPerSecond == 0 {
		return now
	}
	t.requests = max(t.requests, now-burst) + time.Second/time.Duration(limits.IOPS)
	t.bytes = max(t.bytes, now-burst) + time.Duration(size)*time.Second/time.Duration(limits.BytesPerSecond)
	return max(now, t.requests, t.bytes) + time.Duration(size)*transferTime + limits.Latency
}
