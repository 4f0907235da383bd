package simnet

import (
	"cmp"
	"slices"
	"time"
)

// sharing divides a narrow link's bandwidth equally between its transmissions, as TCP does between connections.
type sharing struct {
	active  []transmission // the next to finish first
	updated time.Duration  // when their progress was last recorded
	version int            // changes with active, which invalidates the scheduled completion
}

type transmission struct {
	left time.Duration // at the link's full bandwidth
	done func()
}

// Transmit occupies a share of a narrow link with a frame of some size, and calls done when its last byte has left. The caller then passes
// the frame to Send. A connection transmits one frame at a time.
func (n *Network) Transmit(l *Link, bytes int, done func()) {
	s := &l.sharing
	s.advance(n.engine.Now())
	s.active = append(s.active, transmission{time.Duration(bytes+frameOverhead) * time.Second / time.Duration(n.config.Narrow), done})
	slices.SortStableFunc(s.active, func(a, b transmission) int { return cmp.Compare(a.left, b.left) })
	n.scheduleCompletion(s)
}

func (s *sharing) advance(now time.Duration) {
	for i := range s.active {
		s.active[i].left -= (now - s.updated) / time.Duration(len(s.active))
	}
	s.updated = now
}

func (n *Network) scheduleCompletion(s *sharing) {
	s.version++
	if len(s.active) == 0 {
		return
	}

	version := s.version
	first := s.active[0]
	n.engine.After(first.left*time.Duration(len(s.active)), func() {
		if s.version == version {
			s.advance(n.engine.Now())
			s.active = slices.Delete(s.active, 0, 1)
			n.scheduleCompletion(s)
			first.done()
		}
	})
}
