package snapshot

import (
	"cmp"
	"slices"
	"time"

	"sqsd/node/codec"
	"sqsd/node/disk"
)

// Timeouts in ticks.
const (
	// retransmitTicks is the initial and the shortest retransmission timeout.
	retransmitTicks = 3
	// stallTicks is how long a reachable receiver may acknowledge nothing.
	stallTicks = 90
	// absenceTicks is how long a receiver may be unreachable. The source keeps deleted data on the disk meanwhile.
	absenceTicks = 2000
)

// Config describes a snapshot to send.
type Config struct {
	ID
	// Source must not change. Its keys from Prefix up to End are sent without the prefix.
	Source      disk.Reader
	Prefix, End []byte
	// Trailer is opaque, and arrives with the last chunk.
	Trailer []byte
	// ChunkBytes must be the same in every attempt to send a snapshot, even after a restart or an upgrade. The receiver cannot tell a second
	// attempt from a retransmission and resumes by chunk number, so other boundaries would skip keys.
	ChunkBytes int
	Tick       time.Duration
	// MaxWindow returns how many chunks the node's memory allows this sender to have in flight.
	MaxWindow func() int
	// Throttle returns the delay that must follow a chunk of some size. It may be nil.
	Throttle func(bytes int) time.Duration
	Send     func(Chunk)
	// Background runs a read of Source on another thread, and then calls done and [Sender.Fill] on the sender's. If it is nil, Fill reads.
	Background func(read func() error, done func(error))
}

// Sender sends one snapshot. Its times are monotonic.
type Sender struct {
	cfg     Config
	next    []byte     // the first key of the next chunk; nil after the last chunk
	chunks  uint64     // how many have been sent
	ahead   *chunkRead // the next chunk, once its read has started
	unacked []flight
	acked   uint64 // bytes

	window   int
	fastest  time.Duration // the shortest round trip
	timeout  time.Duration // for retransmission; a fixed one would fill a slow link with duplicates
	resendAt time.Duration
	due      time.Duration // when the throttle allows the next chunk

	progressAt  time.Duration // since when a reachable receiver has owed an acknowledgement
	reachableAt time.Duration
}

// chunkRead is the read of a chunk. Its results are valid once done is set.
type chunkRead struct {
	chunk Chunk
	next  []byte
	err   error
	done  bool
}

// flight is an unacknowledged chunk.
type flight struct {
	Chunk
	sentAt time.Duration
	resent bool
}

// NewSender returns a sender that starts at the first call of [Sender.Fill].
func NewSender(cfg Config, now time.Duration) *Sender {
	return &Sender{cfg: cfg, next: cfg.Prefix, window: 1, timeout: retransmitTicks * cfg.Tick, reachableAt: now}
}

// Acked returns the number of bytes that the receiver has stored.
func (s *Sender) Acked() uint64 { return s.acked }

// Due returns when the throttle allows another chunk. ok is false while the sender waits for an acknowledgement or a read.
func (s *Sender) Due() (at time.Duration, ok bool) {
	return s.due, s.next != nil && len(s.unacked) < s.window && !s.IsReading()
}

// IsReading reports whether another thread is using the source.
func (s *Sender) IsReading() bool { return s.ahead != nil && !s.ahead.done }

// Fill sends as many new chunks as the window and the throttle allow. An urgent snapshot bypasses the throttle: the caller sets urgent if
// the quorum needs the receiver, or if the log may be truncated before the receiver has caught up.
func (s *Sender) Fill(now time.Duration, urgent bool) error {
	for due, ok := s.Due(); ok; due, ok = s.Due() {
		if s.ahead == nil {
			s.startRead() // before the chunk is due, or the time of each read would add to the throttle's delay
			continue
		}
		if !urgent && now < due {
			break
		}
		if s.ahead.err != nil {
			return s.ahead.err
		}

		c := s.ahead.chunk
		s.next = s.ahead.next
		s.ahead = nil
		s.chunks++

		if len(s.unacked) == 0 {
			s.restartTimers(now)
		}
		if !urgent && s.cfg.Throttle != nil {
			s.due = now + s.cfg.Throttle(len(c.Data))
		}

		s.unacked = append(s.unacked, flight{Chunk: c, sentAt: now})
		s.cfg.Send(c)
	}
	return nil
}

func (s *Sender) restartTimers(now time.Duration) {
	s.progressAt = now
	s.resendAt = now + s.timeout
}

func (s *Sender) startRead() {
	a := &chunkRead{}
	s.ahead = a

	read := func() (err error) {
		a.chunk, a.next, err = s.read()
		return err
	}
	done := func(err error) {
		a.err = err
		a.done = true
	}

	if s.cfg.Background == nil {
		done(read())
	} else {
		s.cfg.Background(read, done)
	}
}

// read returns the next chunk, and the first key after it. It uses only fields that do not change while the sender is reading.
func (s *Sender) read() (_ Chunk, next []byte, _ error) {
	var pairs []byte
	if s.chunks > 0 { // many snapshots are much smaller than a chunk
		pairs = make([]byte, 0, s.cfg.ChunkBytes*5/4)
	}

	err := s.cfg.Source.Scan(s.next, s.cfg.End, func(key, value []byte) bool {
		if len(pairs) >= s.cfg.ChunkBytes {
			next = slices.Clone(key)
			return false
		}
		pairs = codec.AppendBytes(codec.AppendBytes(pairs, key[len(s.cfg.Prefix):]), value)
		return true
	})

	c := Chunk{Head: Head{s.cfg.ID, s.chunks}, Last: next == nil, Data: pairs}
	if c.Last {
		c.Data = append(codec.AppendBytes(nil, s.cfg.Trailer), pairs...)
	}
	return c, next, err
}

// Ack handles an acknowledgement, and reports whether it completes the snapshot.
func (s *Sender) Ack(h Head, now time.Duration) (complete bool) {
	i := slices.IndexFunc(s.unacked, func(f flight) bool { return f.Head == h })
	if i < 0 {
		return false
	}

	f := s.unacked[i]
	if !f.resent { // otherwise the round trip is ambiguous (Karn's algorithm)
		s.adapt(now - f.sentAt)
	}

	for _, f := range s.unacked[:i+1] {
		s.acked += uint64(len(f.Data))
	}
	s.unacked = slices.Delete(s.unacked, 0, i+1)
	s.restartTimers(now)
	return f.Last
}

// adapt grows the window until chunks begin to queue, as TCP Vegas does. Clients' frames wait in the same queues.
func (s *Sender) adapt(trip time.Duration) {
	s.fastest = min(cmp.Or(s.fastest, trip), trip)
	s.timeout = max(retransmitTicks*s.cfg.Tick, 2*trip)
	if trip <= s.fastest*3/2+s.cfg.Tick/6 {
		s.window = min(s.window+1, maxWindow, s.cfg.MaxWindow())
	} else {
		s.window = max(s.window-1, 1)
	}
}

// Tick retransmits overdue chunks. It pauses while the receiver is unreachable, and returns false if the snapshot should be abandoned.
func (s *Sender) Tick(now time.Duration, reachable bool) bool {
	if !reachable {
		s.progressAt = now
		s.resendAt = now
		s.timeout = retransmitTicks * s.cfg.Tick
		return now-s.reachableAt < absenceTicks*s.cfg.Tick
	}

	s.reachableAt = now
	if len(s.unacked) == 0 {
		return true
	}

	if now >= s.resendAt {
		s.window = max(s.window/2, 1)
		s.timeout = min(2*s.timeout, stallTicks*s.cfg.Tick/3)
		s.Resend(now)
	}
	return now-s.progressAt < stallTicks*s.cfg.Tick
}

// Resend retransmits all unacknowledged chunks.
func (s *Sender) Resend(now time.Duration) {
	s.resendAt = now + s.timeout
	for i := range s.unacked {
		s.unacked[i].resent = true
		s.cfg.Send(s.unacked[i].Chunk)
	}
}
