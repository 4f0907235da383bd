package queue

import (
	"fmt"
	"testing"

	"sqsd/node/codec"
	"sqsd/wire"
)

// burst exceeds the number of deduplication IDs that one entry may delete.
var burst = 3 * DefaultLimits().DueBatch

// afterBurst sends a burst to a FIFO queue and begins an entry after its deduplication IDs have expired. It returns that entry's time.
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

func TestDedupSweepDoesNotStallClock(t *testing.T) {
	m, q, at := afterBurst(t, byte(codec.FormatIncrementalDedupSweep))
	if deleted := burst - int(q.dedupRecords.Len()); m.Now() != at || deleted != maxStep {
		t.Errorf("the entry at %d advanced the clock to %d and deleted %d IDs", at, m.Now(), deleted)
	}
}

func TestDedupSweepStallsClockInFormat2(t *testing.T) {
	m, q, at := afterBurst(t, byte(codec.FormatIncrementalDedupSweep-1))
	if deleted := burst - int(q.dedupRecords.Len()); m.Now() == at || deleted != DefaultLimits().DueBatch {
		t.Errorf("the entry at %d advanced the clock to %d and deleted %d IDs", at, m.Now(), deleted)
	}
}

func TestDedupCleanupKeepsUpWithSends(t *testing.T) {
	m, q, _ := afterBurst(t, byte(codec.FormatIncrementalDedupSweep))
	before := q.dedupRecords.Len()
	for i := range 4 * maxStep {
		m.Apply(sendToGroup("a", fmt.Sprint(burst+i)), false)
	}
	if q.dedupRecords.Len() != before {
		t.Errorf("the number of records changed from %d to %d", before, q.dedupRecords.Len())
	}
}

func TestDedupSweepDrainsIdleQueue(t *testing.T) {
	for _, format := range []codec.Format{codec.FormatIncrementalDedupSweep, codec.FormatDueSteps} {
		m, q, _ := afterBurst(t, byte(format))
		for range burst/maxStep - 1 {
			due, _ := m.NextDue()
			m.Begin(Stamp{Time: due, Limits: DefaultLimits(), Format: byte(format)})
		}
		if q.dedupRecords.Len() != 0 {
			t.Errorf("%d records remain in format %d, want 0", q.dedupRecords.Len(), format)
		}
	}
}

func TestOnlyAnIdenticalReceiveIsARetry(t *testing.T) {
	c := newFanOutCluster(t)
	ref := wire.QueueRef{Name: "q.fifo"}
	c.apply(0, &wire.CreateQueueRequest{QueueName: ref.Name, Attributes: wire.Pairs{{Name: wire.AttrFIFOQueue, Value: "true"}}})
	c.apply(0, &wire.SendMessageRequest{
		QueueRef: ref, NewMessage: wire.NewMessage{MessageBody: "m", MessageGroupID: "g", MessageDeduplicationID: "d"},
	})
	receive := func(most, timeout int32) *wire.ReceiveMessageRequest {
		return &wire.ReceiveMessageRequest{
			QueueRef: ref, MaxNumberOfMessages: wire.Int(most), VisibilityTimeout: wire.Int(timeout), ReceiveRequestAttemptID: "one",
		}
	}
	first := c.apply(0, Reduced(receive(5, 30), 1, codec.Format10)).(*wire.ReceiveMessageResponse).Messages
	c.open(0)

	for _, other := range []*wire.ReceiveMessageRequest{receive(1, 30), receive(5, 31)} {
		if got := c.try(0, other); got.Err == nil || got.Err.Code != wire.InvalidParameterValue {
			t.Errorf("%+v: got %+v, want InvalidParameterValue", other, got)
		}
	}
	again := c.apply(0, receive(5, 30)).(*wire.ReceiveMessageResponse).Messages
	if len(again) != 1 || again[0].ReceiptHandle != first[0].ReceiptHandle {
		t.Errorf("the identical retry got %+v, want %+v", again, first)
	}
}

func TestReducedReceiveFitsTheFormatOfItsShard(t *testing.T) {
	req := &wire.ReceiveMessageRequest{QueueRef: wire.QueueRef{Name: "q.fifo"}, MaxNumberOfMessages: wire.Int(5), ReceiveRequestAttemptID: "a"}
	if needed := codec.Format(MinFormat(Reduced(req, 1, codec.Format9))); needed > codec.Format9 {
		t.Errorf("a receive for a shard in format 9 needs format %d", needed)
	}
}
