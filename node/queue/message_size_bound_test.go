package queue

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// checkSizeBounds fails the test if a queue has bounds that do not cover each of its messages exactly once. If allBounded is true, no
// message predates format 5, and none may exceed its bound.
func checkSizeBounds(t interface{ Fatalf(string, ...any) }, m *Machine, allBounded bool) {
	m.scanAll(func(q *queue) bool {
		if !allBounded && !q.sizes.hasBounds() {
			return true
		}
		count, _, largest := m.MessageSizes(q.id)
		found := make([]uint64, len(q.sizes))
		m.eachMessage(q, 0, func(at *stored, r *message) bool {
			i := q.sizes.find(at.ordinal)
			if i < 0 || (allBounded && r.size() > min(q.sizes[i].largest, uint64(largest))) {
				t.Fatalf("queue %s: message %d of %d bytes is not covered by %+v", q.name, at.ordinal, r.size(), q.sizes)
			}
			found[i]++
			return true
		})
		for i, s := range q.sizes {
			if s.messages != found[i] {
				t.Fatalf("queue %s: the segments %+v hold %v of its %d messages", q.name, q.sizes, found, count)
			}
		}
		return true
	})
}

func TestMessageSizeBoundHoldsAcrossRemovalAndReinsertion(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var all segments
		sizes := rapid.SliceOfN(rapid.SampledFrom([]uint64{0, 10, 5000, 1 << 20}), 60, 60).Draw(t, "sizes")
		isStored := make([]bool, len(sizes))
		for range 200 {
			o := rapid.Uint64Range(0, uint64(len(sizes)-1)).Draw(t, "ordinal")
			if isStored[o] = !isStored[o]; isStored[o] {
				all.add(o, sizes[o], true)
			} else {
				all.remove(o, 0)
			}
			for o, size := range sizes {
				if i := all.find(uint64(o)); (isStored[o] && (i < 0 || all[i].bound() < size)) || len(all) > maxSegments {
					t.Fatalf("message %d of %d bytes is tracked as %+v", o, size, all)
				}
			}
		}
	})
}

// sendSized sends messages of the given sizes to the queue "a".
func (s testShard) sendSized(format codec.Format, sizes ...int) {
	for _, size := range sizes {
		s.doInFormat(format, &wire.SendMessageRequest{QueueRef: testRef, NewMessage: wire.NewMessage{MessageBody: strings.Repeat("x", size)}})
	}
}

func (s testShard) wantSizes(want [3]int) {
	s.t.Helper()
	id, _ := s.Lookup(testRef.Name)
	if count, mean, largest := s.MessageSizes(id); [3]int{count, mean, largest} != want {
		s.t.Errorf("count, mean and largest size are %d, %d and %d, want %v", count, mean, largest, want)
	}
}

func TestMissingAndEmptyQueuesReportZeroSizes(t *testing.T) {
	newTestShard(t, 0).wantSizes([3]int{})
	newTestShard(t, 0, createSource).wantSizes([3]int{})
}

func TestMessageSizeBoundDropsWhenLargeMessageIsDeleted(t *testing.T) {
	s := newTestShard(t, 0, createSource)
	for range 98 {
		s.sendSized(codec.FormatLargestMessage, 10)
	}
	s.sendSized(codec.FormatLargestMessage, 100_010, 10)
	s.wantSizes([3]int{100, 1010, 100_010})
	for range 99 {
		got := s.doInFormat(codec.FormatLargestMessage, &wire.ReceiveMessageRequest{QueueRef: testRef}).Response
		if m := got.(*wire.ReceiveMessageResponse).Messages[0]; len(m.Body) > 10 {
			s.doInFormat(codec.FormatLargestMessage, &wire.DeleteMessageRequest{QueueRef: testRef, ReceiptHandle: m.ReceiptHandle})
		}
	}
	s.wantSizes([3]int{99, 10, 10})
}

func TestMessageSizeBoundIsEstimatedForOlderFormats(t *testing.T) {
	for format := codec.OldestFormat; format < codec.FormatLargestMessage; format++ {
		s := newTestShard(t, 0, createSource)
		s.sendSized(format, 1000, 1000)
		s.wantSizes([3]int{2, 1000, 5024})
		s.sendSized(codec.FormatLargestMessage, 1000)
		s.wantSizes([3]int{3, 1000, 5024})
	}
}

func TestMessageSizeBoundCoversImportedMessages(t *testing.T) {
	s := newTestShard(t, 0, createSource)
	restored, err := (&BackupMessage{Queue: testRef.Name, ID: goldenID.String(), Sent: 1000, Body: "four"}).Transfer()
	if err != nil {
		t.Fatal(err)
	}
	s.doInFormat(codec.FormatLargestMessage, &AcceptCommand{From: 1, Transfers: []Transfer{restored}})
	s.wantSizes([3]int{1, 4, 4})
}

func TestRepairRebuildsMessageSizeBounds(t *testing.T) {
	s := newTestShard(t, 0, createSource)
	s.sendSized(codec.FormatLargestMessage, 10, 9000)
	id, _ := s.Lookup(testRef.Name)
	s.disk.Delete(keys.Numbered(nil, keys.ShardKeyspace, keys.Counts, uint64(id)))
	s.config.RepairFormat = codec.FormatLargestMessage
	s.Machine, _ = repaired(t, s.disk, s.config)
	s.wantSizes([3]int{2, 4505, 9000})
}

func TestMoveWithinQueueCountsMessageOnce(t *testing.T) {
	s := newTestShard(t, 0, createSource)
	s.sendSized(codec.FormatLargestMessage, 10)
	q, _ := s.names.Get(testRef.Name)
	at, _ := s.storedFrom(q, 0)
	if s.moveForTask(q, &task{destination: wire.QueueARN("r", "0", q.name)}, &at) == 0 {
		t.Fatal("the message was not moved")
	}
	checkSizeBounds(t, s.Machine, true)
}
