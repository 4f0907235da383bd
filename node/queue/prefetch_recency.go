package queue

import (
	"math"

	"sqsd/wire"
)

// A record is "recent" if this replica has just written it, so that the store has it in memory. Any other record may be cold: reading it
// may wait for a device. Recency is neither replicated nor stored. It decides only where a read runs, and affects no result.

// A record stays recent for one to two periods. A period ends at either limit.
const (
	periodTime  = second
	periodBytes = 16 << 20
)

// recency tracks the recent end of a numbered sequence of records: the messages of a queue, or the entries of an outbox.
type recency struct{ previous, current period }

type period struct {
	first uint64 // the number of its first record
	began wire.Time
	bytes int // 0 if there is no such period
}

// add notes a record that was appended to the sequence.
func (r *recency) add(number uint64, bytes int, now wire.Time) {
	if c := r.current; c.bytes == 0 || c.bytes >= periodBytes || now >= c.began+periodTime {
		r.previous = c
		r.current = period{first: number, began: now}
	}
	r.current.bytes += max(1, bytes)
}

// first returns the number of the oldest recent record, or the highest number if there is none.
func (r recency) first(now wire.Time) uint64 {
	for _, p := range [...]period{r.previous, r.current} {
		if p.bytes > 0 && now < p.began+2*periodTime {
			return p.first
		}
	}
	return math.MaxUint64
}

func (r recency) has(number uint64, now wire.Time) bool { return number >= r.first(now) }

// isCurrent reports whether a queue's consumers keep up, so that its next receives are likely to take only recent messages.
func (q *queue) isCurrent(now wire.Time) bool {
	first := min(q.recency.first(now), q.next)
	next := min(q.turns.First().Second, q.retries.First().Second)
	if q.ungrouped.ready > 0 {
		next = min(next, q.ungrouped.turn.ordinal)
	}
	return next >= first && q.ready <= q.next-first
}

// scatteredReadCost is about what a cloud volume transfers in the time of one operation.
const scatteredReadCost = 64 << 10

// ReadCost estimates the disk work for each message that a receive takes from a queue at some time, in bytes. It is 0 for recent messages.
func (m *Machine) ReadCost(id ID, now wire.Time) int {
	q := m.queues[id]
	if q == nil || q.stored() == 0 {
		return 0
	}

	hasDue := q.nextTimeout() <= now
	if q.isCurrent(now) && !hasDue {
		return 0
	}

	_, mean, _ := m.MessageSizes(id)
	if q.readyGroups() == 0 && !hasDue { // consecutive messages share their reads, unless they were sent far apart
		return max(mean, scatteredReadCost/8)
	}
	return max(mean, scatteredReadCost)
}

// movesPredictFor is how long the dead letters of one receive predict those of the next.
const movesPredictFor = second

// ExpectedMoves estimates how many dead letters a receive from a queue will read at some time, however few messages it asks for. After a
// pause it assumes the worst, because all returning consumers are charged before the first of them has moved anything.
func (m *Machine) ExpectedMoves(id ID, now wire.Time) int {
	q := m.queues[id]
	switch {
	case q == nil || q.redrive.target == "":
		return 0
	case now > q.latestMovesAt+movesPredictFor:
		return maxMovesPerReceive
	}
	return q.latestMoves
}
