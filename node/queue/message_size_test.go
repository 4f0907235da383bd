package queue

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"sqsd/node/codec"
	"sqsd/wire"
)

func TestSizeEstimateIsBounded(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		least := rapid.Uint64Range(1, 1000).Draw(t, "least")
		most := least + rapid.SampledFrom([]uint64{0, 1, 100_000}).Draw(t, "spread")
		var all segments
		var stored []uint64
		upgrade := rapid.Uint64Range(0, 300).Draw(t, "upgrade")
		for ordinal := range uint64(rapid.IntRange(0, 300).Draw(t, "steps")) {
			if len(stored) > 0 && rapid.IntRange(0, 2).Draw(t, "removes") == 0 {
				i := rapid.IntRange(0, len(stored)-1).Draw(t, "which")
				all.remove(stored[i], 0)
				stored = slices.Delete(stored, i, i+1)
			} else {
				all.add(ordinal, rapid.Uint64Range(least, most).Draw(t, "size"), ordinal >= upgrade)
				stored = append(stored, ordinal)
			}
			if n, bytes := all.total(); n != uint64(len(stored)) || bytes < n*least || bytes > n*most || len(all) > maxSegments {
				t.Fatalf("%d messages of %d to %d bytes are tracked as %+v", len(stored), least, most, all)
			}
		}
	})
}

func TestSizeIgnoresDeletedLargeMessages(t *testing.T) {
	const backlog, small, large = 100_000, 10, 1 << 20
	var all segments
	for ordinal := range uint64(backlog) {
		all.add(ordinal, small, true)
	}
	for ordinal := uint64(backlog); ordinal < 3*backlog; ordinal++ {
		all.add(ordinal, large, true)
		all.remove(ordinal, 0)
	}
	if _, bytes := all.total(); bytes > 2*backlog*small {
		t.Errorf("%d bytes are tracked as %d", backlog*small, bytes)
	}
}

func TestSizeIsExactWhicheverMessagesStay(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var all segments
		sizes := rapid.SliceOfN(rapid.SampledFrom([]uint64{1, 200, 50_000, 1 << 20}), 100, 100).Draw(t, "sizes")
		isStored := make([]bool, len(sizes))
		var want uint64
		for range 300 {
			o := rapid.Uint64Range(0, uint64(len(sizes)-1)).Draw(t, "ordinal")
			if isStored[o] {
				all.remove(o, sizes[o])
				want -= sizes[o]
			} else {
				all.add(o, sizes[o], true)
				want += sizes[o]
			}
			isStored[o] = !isStored[o]

			if _, bytes := all.total(); bytes != want {
				t.Fatalf("%d bytes are tracked as %+v", want, all)
			}
		}
	})
}

// receiveHandle returns the handle of the next message of the queue "a".
func (s testShard) receiveHandle(format codec.Format) handle {
	got := s.doInFormat(format, &wire.ReceiveMessageRequest{QueueRef: testRef}).Response.(*wire.ReceiveMessageResponse)
	h, _ := parseHandle(got.Messages[0].ReceiptHandle)
	return h
}

func (s testShard) deleteWith(h handle) {
	s.doInFormat(codec.FormatExactSizes, &wire.DeleteMessageRequest{QueueRef: testRef, ReceiptHandle: h.String()})
}

func TestHandleWithEditedSizeDeletesNothing(t *testing.T) {
	s := newTestShard(t, 0, createSource)
	s.sendSized(codec.FormatExactSizes, 10)
	issued := s.receiveHandle(codec.FormatExactSizes)

	for _, size := range []uint32{0, 9, 1 << 20} {
		edited := issued
		edited.size = size
		s.deleteWith(edited)
		s.wantMessages("a", 1)
	}

	s.deleteWith(issued)
	s.wantMessages("a", 0)
}

func TestHandleOfAnOlderFormatKeepsWorking(t *testing.T) {
	s := newTestShard(t, 0, createSource)
	s.sendSized(codec.Format8, 10)
	issued := s.receiveHandle(codec.Format8)

	// Its token is known, so a client could compute the proof. A replica of the older release would not delete the message.
	s.deleteWith(handle{issued.nonce, issued.ordinal, sizeProof(issued.token, 10), 10})
	s.wantMessages("a", 1)

	s.deleteWith(issued)
	s.wantMessages("a", 0)
}

func TestOlderFormatRejectsAHandleWithASize(t *testing.T) {
	s := newTestShard(t, 0, createSource)
	s.sendSized(codec.Format8, 10)
	sized := s.receiveHandle(codec.Format8)
	sized.size = 10

	got := s.doInFormat(codec.Format8, &wire.DeleteMessageRequest{QueueRef: testRef, ReceiptHandle: sized.String()})
	if want := wire.InvalidReceiptHandle(sized.String()); got.Err == nil || got.Err.Text != want.Text {
		t.Errorf("got %v, but release 0.7.0 returns %v", got.Err, want)
	}
}
