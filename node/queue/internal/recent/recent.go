// Package recent remembers a shard's recent sends, so that its leader recognizes an SDK's retry of one.
//
// Distinct sends can share a wire.Attempt.Call, and dropping one would lose an acknowledged message. A request that is not certainly a
// retry therefore counts as a new send.
package recent

import (
	"time"

	"sqsd/wire"
)

// Window is how long a send is remembered, unless its generation ends early.
const Window = time.Duration(generationSpan) * time.Millisecond

const (
	// generationSpan is how long a generation accepts new sends, in replicated time. A send is remembered for one to two spans, which is
	// longer than a node takes to respond to it. The client's backoff and the retry's own wait for admission also count.
	generationSpan wire.Time = 20_000
	// maxGenerationIDs ends a generation early once it holds this many messages. Each takes about 60 bytes.
	maxGenerationIDs = 1 << 17
)

// maxSharing is how many sends with the same Call a generation keeps for replays. Via has 32 bits, so comparing it with an unbounded
// number of them would eventually match by chance.
const maxSharing = 16

// ID is a message ID.
type ID [16]byte

// Limits are the settings by which a standard queue rejects messages.
type Limits struct{ MaximumSize, MaxDelay int32 }

// Shape is what a response depends on, besides its request and its message IDs.
type Shape struct {
	Limits    Limits // those of the queue at the time, which tell the batch entries that it rejected
	IsBatch   bool
	IsPublish bool
}

// Original is the send that a request retries or replays.
type Original struct {
	Shape
	IDs   []ID      // of the messages that it stored; must not be modified
	Until wire.Time // how long it is remembered
}

// Sends holds two generations of sends. The older one is discarded as a whole. The zero value is empty.
type Sends struct {
	newer, older generation
	pending      []ID // those of the send that is being applied
}

type generation struct {
	began     wire.Time
	calls     map[uint64]send   // the latest send of each Call
	displaced map[uint64][]send // earlier sends with the same Call
	ids       []ID
}

func (g *generation) expiry() wire.Time { return g.began + 2*generationSpan }

func (g *generation) original(s send) Original {
	return Original{Shape{s.limits, s.isBatch, s.isPublish}, g.ids[s.first:][:s.count], g.expiry()}
}

// send is an applied send. It does not embed a [Shape], whose padding would make each of them larger.
type send struct {
	stored    request // the request that stored the messages
	latest    request // the highest attempt that was acknowledged with them
	first     uint32  // index of its first message ID
	limits    Limits
	count     uint8 // of its message IDs
	isBatch   bool
	isPublish bool
	shared    bool // another send with the same Call was stored, so a retry could belong to either
}

// request is a wire.Attempt without its Call.
type request struct {
	via    uint32
	number uint8
}

func (r request) attempt(call uint64) wire.Attempt {
	return wire.Attempt{Call: call, Number: r.number, Via: r.via}
}

func (s *send) isReplayedBy(a wire.Attempt) bool {
	return a.Replays(s.stored.attempt(a.Call)) || a.Replays(s.latest.attempt(a.Call))
}

// AddID adds a message ID to the send of the next [Sends.Add].
func (s *Sends) AddID(id ID) { s.pending = append(s.pending, id) }

// Add records a send, with the message IDs that [Sends.AddID] has collected.
func (s *Sends) Add(now wire.Time, a wire.Attempt, shape Shape) {
	ids := s.pending
	s.pending = ids[:0]

	if s.newer.calls == nil || now-s.newer.began >= generationSpan || len(s.newer.ids) >= maxGenerationIDs {
		s.older = s.newer
		s.newer = generation{ // it will probably grow as large as the previous one
			began: now, calls: make(map[uint64]send, len(s.older.calls)), ids: make([]ID, 0, len(s.older.ids)),
			displaced: map[uint64][]send{},
		}
	}

	previous, shared := s.newer.calls[a.Call]
	if shared {
		earlier := s.newer.displaced[a.Call]
		s.newer.displaced[a.Call] = append(earlier[max(0, len(earlier)+2-maxSharing):], previous)
	} else if now <= s.older.expiry() {
		_, shared = s.older.calls[a.Call]
	}

	by := request{a.Via, a.Number}
	first := uint32(len(s.newer.ids))
	s.newer.calls[a.Call] = send{by, by, first, shape.Limits, uint8(len(ids)), shape.IsBatch, shape.IsPublish, shared}
	s.newer.ids = append(s.newer.ids, ids...)
}

// Find returns the send that an attempt certainly retries or replays.
func (s *Sends) Find(a wire.Attempt) (_ Original, ok bool) {
	shared := false
	for _, g := range [...]*generation{&s.newer, &s.older} {
		sent, ok := g.calls[a.Call]
		if !ok {
			continue
		}

		isRetry := !shared && !sent.shared && a.Follows(sent.latest.attempt(a.Call))
		if sent.isReplayedBy(a) || isRetry {
			return g.original(sent), true
		}

		for _, sent := range g.displaced[a.Call] {
			if sent.isReplayedBy(a) {
				return g.original(sent), true
			}
		}
		shared = true
	}
	return Original{}, false
}

// Acknowledge records that an attempt has got the response of its original. An SDK uses each attempt number once, so another request with
// this number belongs to a different send.
func (s *Sends) Acknowledge(a wire.Attempt) {
	for _, g := range [...]*generation{&s.newer, &s.older} {
		if sent, ok := g.calls[a.Call]; ok && !sent.shared && a.Follows(sent.latest.attempt(a.Call)) {
			sent.latest = request{a.Via, a.Number}
			g.calls[a.Call] = sent
		}
	}
}

// IsEmpty reports whether there is no send, or all have expired.
func (s *Sends) IsEmpty(now wire.Time) bool { return len(s.newer.calls) == 0 || s.newer.expiry() < now }
