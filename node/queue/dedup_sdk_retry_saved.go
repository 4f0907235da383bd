package queue

import (
	"maps"
	"math"
	"slices"

	"sqsd/node/codec"
)

// SavedSends carries a replica's recent sends across a graceful restart. After a crash, replaying the log restores those that the state
// store had lost.
type SavedSends struct {
	Applied uint64 // the index of the state to which they belong
	recent  recentSends
}

// SaveSends returns the recent sends, or nil if there are none. The result is valid until the machine is used again.
func (m *Machine) SaveSends(applied uint64) *SavedSends {
	if len(m.recent.newer.calls) == 0 || m.recent.newer.expiry() < m.now {
		return nil
	}
	return &SavedSends{applied, m.recent}
}

// RestoreSends replaces the recent sends of a machine that was just opened.
func (m *Machine) RestoreSends(s *SavedSends) { m.recent = s.recent }

// Code implements codec.Record.
func (s *SavedSends) Code(c *codec.Coder) {
	layout := s.layout()
	c.FormatUpTo((*byte)(&layout), byte(codec.FormatLongDelays))
	c.Uint(&s.Applied)
	s.recent.newer.code(c, layout)
	s.recent.older.code(c, layout)
	if layout != s.layout() {
		c.Fail(codec.ErrNumber)
	}
}

// layout returns the oldest layout that can hold the record.
func (s *SavedSends) layout() codec.Format {
	hasMaxDelay := func(sent recentSend) bool { return sent.maxDelay != 0 }
	for _, g := range [...]*sendGeneration{&s.recent.newer, &s.recent.older} {
		for call, sent := range g.calls { // order: the result is the same for any match
			if hasMaxDelay(sent) || slices.ContainsFunc(g.displaced[call], hasMaxDelay) {
				return codec.FormatLongDelays
			}
		}
	}
	return codec.FormatSavedSends
}

// savedSend is an element of an encoded generation, which is sorted by call and then by age.
type savedSend struct {
	call uint64
	recentSend
}

func (g *sendGeneration) code(c *codec.Coder, layout codec.Format) {
	c.Time(&g.began)
	codec.List(c, &g.ids, len(messageID{}), codec.Unbounded, func(c *codec.Coder, id *messageID) { c.Fixed(id[:]) })

	all := g.sorted()
	codec.List(c, &all, 8, codec.Unbounded, func(c *codec.Coder, s *savedSend) { s.code(c, layout) })
	if c.Reading() && len(all) > 0 && !g.index(all) {
		c.Fail(codec.ErrNumber)
	}
}

// sorted returns the sends as they are encoded.
func (g *sendGeneration) sorted() (all []savedSend) {
	for _, call := range slices.Sorted(maps.Keys(g.calls)) {
		for _, sent := range slices.Concat(g.displaced[call], []recentSend{g.calls[call]}) {
			if sent.count == 0 { // index would give it the next send's IDs
				sent.first = uint32(len(g.ids))
			}
			all = append(all, savedSend{call, sent})
		}
	}
	return all
}

// index fills the maps of a decoded generation, and reports whether its sends are valid.
func (g *sendGeneration) index(all []savedSend) bool {
	g.calls = make(map[uint64]recentSend, len(all))
	g.displaced = map[uint64][]recentSend{}
	starts := []uint32{uint32(len(g.ids))}
	for _, s := range all {
		starts = append(starts, s.first)
	}
	slices.Sort(starts)

	for i, s := range all {
		if isOutOfOrder := i > 0 && s.call < all[i-1].call; isOutOfOrder || int(s.first) > len(g.ids) {
			return false
		}
		// A send's IDs end where the next one's begin.
		if next, _ := slices.BinarySearch(starts, s.first+1); next < len(starts) {
			s.count = uint8(min(starts[next]-s.first, math.MaxUint8))
		}
		if previous, ok := g.calls[s.call]; ok {
			g.displaced[s.call] = append(g.displaced[s.call], previous)
		}
		g.calls[s.call] = s.recentSend
	}
	return true
}

func (s *savedSend) code(c *codec.Coder, layout codec.Format) {
	c.Word(&s.call)
	for _, r := range [...]*sendRequest{&s.stored, &s.latest} {
		c.Uint32(&r.via)
		c.Byte(&r.number)
	}

	c.Uint32(&s.first)
	size := uint32(s.maximumSize)
	delay := uint32(s.maxDelay)
	c.Uint32(&size)
	if layout >= codec.FormatLongDelays {
		c.Uint32(&delay)
	}
	if c.Reading() {
		s.sendLimits = sendLimits{int32(size), int32(delay)}
	}

	c.Bool(&s.isBatch)
	c.Bool(&s.isPublish)
	c.Bool(&s.shared)
}
