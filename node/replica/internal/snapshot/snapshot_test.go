package snapshot

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"sqsd/node/codec"
	"sqsd/node/disk"
)

const tick = time.Second

// keys is a source in which each key is its own value.
type keys []string

func (keys) Get([]byte) ([]byte, error) { return nil, disk.ErrNotFound }

func (all keys) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	for _, key := range all {
		if key >= string(lo) && key < string(hi) && !f([]byte(key), []byte(key)) {
			break
		}
	}
	return nil
}

// link has a sender of one key per chunk, and the chunks in flight.
type link struct {
	*Sender
	source keys
	chunks []Chunk
	now    time.Duration
}

func newLink(chunks int) *link {
	l := &link{}
	for i := range chunks {
		l.source = append(l.source, fmt.Sprintf("k%04d", i))
	}
	l.Sender = NewSender(Config{
		Source: l.source, Prefix: []byte("k"), End: []byte("l"), Trailer: []byte("end"), ChunkBytes: 1, Tick: tick,
		MaxWindow: func() int { return 100 },
		Send:      func(c Chunk) { l.chunks = append(l.chunks, c) },
	}, 0)
	return l
}

// round fills the window, acknowledges it after a round trip, and returns its size.
func (l *link) round(trip time.Duration, urgent bool) int {
	l.chunks = nil
	l.Fill(l.now, urgent)
	l.now += trip
	for _, c := range l.chunks {
		l.Ack(c.Head, l.now)
	}
	return len(l.chunks)
}

func TestTransferSurvivesLossDuplicationAndReordering(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l, r := newLink(rapid.IntRange(0, 60).Draw(t, "chunks")), NewReceiver([]byte("k"))
		faults := rapid.SliceOf(rapid.IntRange(0, 3)).Draw(t, "copies")
		copies := func() (n int) {
			if len(faults) == 0 {
				return 1
			}
			n, faults = faults[0], faults[1:]
			return n
		}
		var got keys
		trailer, complete := "", false
		ack := func(h Head) {
			for range copies() {
				complete = l.Ack(h, l.now) || complete
			}
		}
		for ; !complete && l.now < 1e5*tick; l.now += tick {
			l.chunks = nil
			l.Tick(l.now, true)
			l.Fill(l.now, false)
			for _, c := range rapid.Permutation(l.chunks).Draw(t, "order") {
				for range copies() {
					if r.Has(c.Number) {
						ack(c.Head)
					}
					r.Add(c, func(p Part) error {
						p.Batch.Each(func(_ disk.OpKind, key, _ []byte) { got = append(got, string(key)) })
						trailer += string(p.Trailer)
						ack(p.Head)
						return nil
					})
				}
			}
		}
		if !complete || !slices.Equal(got, l.source) || trailer != "end" {
			t.Fatalf("complete %t with keys %q and trailer %q", complete, got, trailer)
		}
	})
}

func TestWindowGrowsUntilChunksQueue(t *testing.T) {
	l := newLink(100)
	var got []int
	for _, trip := range []time.Duration{1, 1, 1, 1, 1, 2, 2} {
		got = append(got, l.round(trip*tick, false))
	}
	if want := []int{1, 2, 4, 8, 16, 16, 1}; !slices.Equal(got, want) {
		t.Errorf("windows %v, want %v", got, want)
	}
}

func TestThrottleDelaysOnlySnapshotsThatAreNotUrgent(t *testing.T) {
	l := newLink(100)
	l.cfg.Throttle = func(int) time.Duration { return 2 * tick }
	got := []int{l.round(tick, false), l.round(tick, false), l.round(tick, false), l.round(tick, true)}
	if want := []int{1, 0, 1, 3}; !slices.Equal(got, want) {
		t.Errorf("sent %v chunks, want %v", got, want)
	}
}

func TestSenderReadsDuringTheDelayOfTheThrottle(t *testing.T) {
	l := newLink(100)
	var finishRead func()
	l.cfg.Throttle = func(int) time.Duration { return 3 * tick }
	l.cfg.Background = func(read func() error, done func(error)) { finishRead = func() { done(read()) } }
	var sentAt []int
	for range 8 { // a read takes one tick
		if l.IsReading() {
			finishRead()
		}
		if at := int(l.now / tick); l.round(tick, false) > 0 {
			sentAt = append(sentAt, at)
		}
	}
	if want := []int{1, 4, 7}; !slices.Equal(sentAt, want) {
		t.Errorf("sent chunks at %v, want %v", sentAt, want)
	}
}

func TestSenderBacksOffAndAbandonsAStalledReceiver(t *testing.T) {
	l := newLink(2)
	l.Fill(0, false)
	var resent []int
	for l.chunks = nil; l.Tick(l.now, true); l.now, l.chunks = l.now+tick, nil {
		if len(l.chunks) > 0 {
			resent = append(resent, int(l.now/tick))
		}
	}
	if want := []int{3, 9, 21, 45, 75}; !slices.Equal(resent, want) || l.now != stallTicks*tick {
		t.Errorf("retransmitted at %v until %v, want %v", resent, l.now, want)
	}
}

func TestSenderResumesAsSoonAsTheReceiverIsReachable(t *testing.T) {
	l := newLink(2)
	l.Fill(0, false)
	if !l.Tick(1000*tick, false) || len(l.chunks) != 1 || !l.Tick(1001*tick, true) || len(l.chunks) != 2 {
		t.Errorf("the sender gave up, or sent %d chunks instead of one and its retransmission", len(l.chunks))
	}
}

// FuzzChunk checks that a chunk cannot expand into a much larger batch.
func FuzzChunk(f *testing.F) {
	f.Add(codec.AppendBytes(codec.AppendBytes(nil, []byte("key")), []byte("value")), false)
	f.Fuzz(func(t *testing.T, b []byte, last bool) {
		NewReceiver([]byte("s")).Add(Chunk{Data: b, Last: last}, func(p Part) error {
			if p.Batch.Size() > 4*len(b)+64 {
				t.Errorf("a chunk of %d bytes became a batch of %d", len(b), p.Batch.Size())
			}
			return nil
		})
	})
}

func TestOlderBinaryTakesAnOfferForAPair(t *testing.T) {
	frame := codec.Append(nil, &Chunk{Offer: Offer{DiskBytes: 70_000, CanWait: true}})
	asOlder := Chunk{Data: frame[len(codec.Append(nil, &Chunk{})):]}
	var batch disk.Batch
	if _, err := asOlder.decode([]byte("s"), &batch); err != nil || batch.Len() != 1 {
		t.Errorf("got %d pairs and error %v, want one pair", batch.Len(), err)
	}
}
