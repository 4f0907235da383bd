package recent

import (
	"maps"
	"math"
	"slices"

	"sqsd/node/codec"
)

// CodeIn codes the sends in a layout, which must be their [Sends.Layout].
func (s *Sends) CodeIn(c *codec.Coder, layout codec.Format) {
	s.newer.code(c, layout)
	s.older.code(c, layout)
	if layout != s.Layout() {
		c.Fail(codec.ErrNumber)
	}
}

// Layout returns the oldest layout that can hold the sends.
func (s *Sends) Layout() codec.Format {
	hasMaxDelay := func(sent send) bool { return sent.limits.MaxDelay != 0 }
	for _, g := range [...]*generation{&s.newer, &s.older} {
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
	send
}

func (g *generation) code(c *codec.Coder, layout codec.Format) {
	c.Time(&g.began)
	codec.List(c, &g.ids, len(ID{}), codec.Unbounded, func(c *codec.Coder, id *ID) { c.Fixed(id[:]) })

	all := g.sorted()
	codec.List(c, &all, 8, codec.Unbounded, func(c *codec.Coder, s *savedSend) { s.code(c, layout) })
	if c.Reading() && len(all) > 0 && !g.index(all) {
		c.Fail(codec.ErrNumber)
	}
}

// sorted returns the sends as they are encoded.
func (g *generation) sorted() (all []savedSend) {
	for _, call := range slices.Sorted(maps.Keys(g.calls)) {
		for _, sent := range slices.Concat(g.displaced[call], []send{g.calls[call]}) {
			if sent.count == 0 { // index would give it the next send's IDs
				sent.first = uint32(len(g.ids))
			}
			all = append(all, savedSend{call, sent})
		}
	}
	return all
}

// index fills the maps of a decoded generation, and reports whether its sends are valid.
func (g *generation) index(all []savedSend) bool {
	g.calls = make(map[uint64]send, len(all))
	g.displaced = map[uint64][]send{}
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
		g.calls[s.call] = s.send
	}
	return true
}

func (s *savedSend) code(c *codec.Coder, layout codec.Format) {
	c.Word(&s.call)
	for _, r := range [...]*request{&s.stored, &s.latest} {
		c.Uint32(&r.via)
		c.Byte(&r.number)
	}

	c.Uint32(&s.first)
	size := uint32(s.limits.MaximumSize)
	delay := uint32(s.limits.MaxDelay)
	c.Uint32(&size)
	if layout >= codec.FormatLongDelays {
		c.Uint32(&delay)
	}
	if c.Reading() {
		s.limits = Limits{int32(size), int32(delay)}
	}

	c.Bool(&s.isBatch)
	c.Bool(&s.isPublish)
	c.Bool(&s.shared)
}
