// Package pipeline decides when a leader may propose an entry while earlier ones are in flight.
//
// A pipelined command does not wait for the round trip of the earlier entries. However, every entry costs each replica a write and an
// exchange of messages. When the nodes rather than the network are the bottleneck, batching commands into one entry is faster.
//
// On a long link, a few entries would leave together, and later commands would wait a whole round trip. Further entries may therefore
// follow at even intervals, but only while distance explains why the oldest one is still in flight. A deep pipeline would not help a slow
// disk or CPU. For example, with a round trip of 40 ms, three entries leave at once, and then one every 2 ms until the oldest is 60 ms old.
package pipeline

import (
	"slices"
	"time"
)

const (
	// MinDepth is the number of entries that may be in flight on any link.
	MinDepth = 3
	// MaxDepth is the limit on a long link.
	MaxDepth = 32

	minSpacing = 2 * time.Millisecond
	// latencyMemory is the time in which the minimum latency rises most of the way to slower commits, as when only a distant follower is left.
	latencyMemory = 4 * time.Second
)

// InFlight describes the entries that are proposed and not applied yet.
type InFlight struct {
	Entries        int
	Oldest, Newest time.Duration // when the first and the last entry were proposed
}

// Pacer measures a leader's distance to its quorum and the latency of its commits. All times are on the monotonic clock. The zero value
// is ready.
type Pacer struct {
	roundTrip time.Duration

	// The time from proposal to apply. As in TCP Vegas, the recent minimum is what the network and the disks need, and the rest is queueing.
	mean      time.Duration // a moving average
	least     time.Duration // the recent minimum; see latencyMemory
	sampledAt time.Duration // 0 before the first sample
}

// MeasureRoundTrip finds the distance to the nearest quorum. trips has the round trip to each voter that responds, including 0 for the
// leader, and is sorted in place.
func (p *Pacer) MeasureRoundTrip(trips []time.Duration, quorum int) {
	slices.Sort(trips)
	p.roundTrip = 0
	if len(trips) >= quorum {
		p.roundTrip = trips[quorum-1]
	}
}

// RoundTrip returns the shortest round trip to a quorum, or 0 if none responds.
func (p *Pacer) RoundTrip() time.Duration { return p.roundTrip }

// NextPaced returns when an entry may follow MinDepth or more in flight. ok is false if fewer are in flight, or if the entry must wait
// for a commit.
func (p *Pacer) NextPaced(f InFlight, now time.Duration) (at time.Duration, ok bool) {
	if f.Entries < MinDepth || f.Entries >= MaxDepth {
		return 0, false
	}
	commitTime := p.roundTrip * 3 / 2
	at = max(now, f.Newest+max(minSpacing, commitTime/MaxDepth))
	return at, at < f.Oldest+commitTime
}

// HasFreeSlot reports whether the depth of the pipeline allows another entry now.
func (p *Pacer) HasFreeSlot(f InFlight, now time.Duration) bool {
	at, ok := p.NextPaced(f, now)
	return f.Entries < MinDepth || (ok && at == now)
}

// NoteCommit records the latency of an entry that is being applied.
func (p *Pacer) NoteCommit(proposed, now time.Duration) {
	took := now - proposed
	if p.sampledAt == 0 || took < p.least {
		p.least = took
	}
	age := min(now-p.sampledAt, latencyMemory)
	p.least += time.Duration(float64(took-p.least) * float64(age) / float64(latencyMemory))
	p.mean += (took - p.mean) / 8
	p.sampledAt = now
}

// IsCongested reports whether recent entries have spent much of their latency in queues.
func (p *Pacer) IsCongested() bool { return p.mean > p.least*3/2 }
