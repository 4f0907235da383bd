package queue

import (
	"fmt"
	"testing"

	"sqsd/node/codec"
	"sqsd/wire"
)

// burst is more deduplication ids than an entry may delete.
var burst = 3 * DefaultLimits().DueBatch

// afterBurst returns a FIFO queue in the first entry after the ids of a burst have become old, and the time of that entry.
func afterBurst(t *testing.T, format byte) (*Machine, *queue, wire.Time) {
	m, err := Open(newMemoryStore(), Config{})
	if err != nil {
		t.Fatal(err)
	}
	m.Begin(Stamp{Time: second, Limits: DefaultLimits(), Format: format})
	m.Apply(createFIFO(), false)
	for i := range burst {
		m.Apply(sendToGroup("a", fmt.Sprint(i)), false)
	}
	later := 2*second + dedupInterval
	m.Begin(Stamp{Time: later, Limits: DefaultLimits(), Format: format})
	q, _ := m.names.Get(fifoRef.Name)
	return m, q, later
}

func TestNoCommandWaitsUntilOldDeduplicationIDsAreDeleted(t *testing.T) {
	m, q, at := afterBurst(t, byte(codec.FormatIncrementalDedupSweep))
	if deleted := burst - int(q.dedupRecords.count); m.Now() != at || deleted != maxSwept {
		t.Errorf("an entry of %d has come to %d, and deleted %d ids", at, m.Now(), deleted)
	}
}

func TestOlderEntriesDeleteDeduplicationIDsUntilTheirTimeStops(t *testing.T) {
	m, q, at := afterBurst(t, byte(codec.FormatIncrementalDedupSweep-1))
	if deleted := burst - int(q.dedupRecords.count); m.Now() == at || deleted != DefaultLimits().DueBatch {
		t.Errorf("an entry of %d has come to %d, and deleted %d ids", at, m.Now(), deleted)
	}
}

func TestSendsDoNotOutrunTheDeletionOfOldDeduplicationIDs(t *testing.T) {
	m, q, _ := afterBurst(t, byte(codec.FormatIncrementalDedupSweep))
	before := q.dedupRecords.count
	for i := range 4 * maxSwept {
		m.Apply(sendToGroup("a", fmt.Sprint(burst+i)), false)
	}
	if q.dedupRecords.count != before {
		t.Errorf("%d ids have become %d", before, q.dedupRecords.count)
	}
}

func TestAQueueWithoutSendsDeletesAllItsDeduplicationIDs(t *testing.T) {
	m, q, _ := afterBurst(t, byte(codec.FormatIncrementalDedupSweep))
	for range burst/maxSwept - 1 {
		due, _ := m.NextDue()
		m.Begin(Stamp{Time: due, Limits: DefaultLimits(), Format: byte(codec.FormatIncrementalDedupSweep)})
	}
	if q.dedupRecords.count != 0 {
		t.Errorf("%d ids are left", q.dedupRecords.count)
	}
}
