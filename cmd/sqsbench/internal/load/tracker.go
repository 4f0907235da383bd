package load

import (
	"hash/maphash"
	"sync"
	"time"
)

// tracker tracks messages by ID, to verify that each acknowledged one is delivered, and none is redelivered while in flight or after its
// deletion. Times are relative to the start of the run, on this process's clock.
//
// IDs are kept as 64-bit hashes: among ten million messages two share one with a probability of 3 in a million.
type tracker struct {
	visibility time.Duration
	seed       maphash.Seed

	mu       sync.Mutex
	messages map[uint64]fate
	sum      Tally
}

// Tally counts the outcomes of the messages.
type Tally struct {
	// Duplicates counts deliveries of a message that was in flight or deleted.
	Duplicates int64 `json:"duplicates"`
	// Lost counts messages that were acknowledged and never delivered.
	Lost int64 `json:"lost"`
	// Foreign counts delivered messages without an acknowledged send in this run: older ones, or those whose acknowledgement was lost.
	Foreign int64 `json:"foreign"`
}

// fate is the recorded history of a message.
type fate struct {
	acknowledged bool
	delivered    bool
	sent         time.Duration // start of the send
	// start and end are the request and response times of the latest receive that returned it.
	start, end time.Duration
	deleted    time.Duration // when the delete was acknowledged; 0 if it was not
}

func newTracker(visibility time.Duration) *tracker {
	return &tracker{visibility: visibility, seed: maphash.MakeSeed(), messages: make(map[uint64]fate)}
}

// sent records an acknowledged send and its start time. If the message was already delivered, it returns the time from that start to the
// receive's response, and otherwise 0.
func (t *tracker) sent(id string, call time.Duration) (dwell time.Duration) {
	t.update(id, func(m *fate) {
		m.acknowledged = true
		m.sent = call
		if m.delivered {
			t.sum.Foreign--
			dwell = m.end - call
		} else {
			t.sum.Lost++
		}
	})
	return dwell
}

// received records a delivery by a receive that ran from start to end. For the first delivery of an already acknowledged send it returns
// the end-to-end latency, and otherwise 0.
//
// The server hid the message between start and end, so another delivery is certainly a duplicate only if it completed before the earlier
// receive's start plus the timeout, or if it started after a delete was acknowledged.
func (t *tracker) received(id string, start, end time.Duration) (dwell time.Duration) {
	t.update(id, func(m *fate) {
		if (m.deleted != 0 && start > m.deleted) || (m.delivered && max(end, m.end) < min(start, m.start)+t.visibility) {
			t.sum.Duplicates++
		}

		switch {
		case m.delivered:
		case m.acknowledged:
			t.sum.Lost--
			dwell = end - m.sent
		default:
			t.sum.Foreign++
		}

		if !m.delivered || start > m.start {
			m.delivered = true
			m.start, m.end = start, end
		}
	})
	return dwell
}

// deletedAt records that a delete was acknowledged.
func (t *tracker) deletedAt(id string, at time.Duration) {
	t.update(id, func(m *fate) { m.deleted = at })
}

func (t *tracker) update(id string, change func(*fate)) {
	key := maphash.String(t.seed, id)
	t.mu.Lock()
	defer t.mu.Unlock()
	m := t.messages[key]
	change(&m)
	t.messages[key] = m
}

func (t *tracker) tally() Tally {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.sum
}
