package engine

import (
	"math/rand/v2"
	"time"

	"github.com/cespare/xxhash/v2"
)

// jitterWindow is the time for which one more or one less draw affects a component's later draws.
const jitterWindow = 100 * time.Millisecond

// Jitter returns the stream for the frequent draws of one component, such as the delays of a link. The IDs identify it.
//
// The stream is reseeded in each window of virtual time. Removing a step from a plan therefore changes neither the draws of other
// components, nor those of later windows.
func (e *Engine) Jitter(purpose string, ids ...int) Random {
	seed := e.JitterSeed ^ xxhash.Sum64String(purpose)
	for _, id := range ids {
		seed = mix(seed, uint64(id))
	}

	r, ok := e.jitters[seed]
	if !ok {
		r = Random{rand.New(&windowedSource{clock: &e.Scheduler, seed: seed})}
		e.jitters[seed] = r
	}
	return r
}

func mix(a, b uint64) uint64 { return rand.NewPCG(a, Vary(a, b)).Uint64() }

type windowedSource struct {
	clock *Scheduler
	seed  uint64
	until time.Duration // the end of the window
	pcg   rand.PCG
}

func (s *windowedSource) Uint64() uint64 {
	if now := s.clock.now; now >= s.until {
		s.until = now.Truncate(jitterWindow) + jitterWindow
		s.pcg.Seed(s.seed, mix(s.seed, uint64(s.until)))
	}
	return s.pcg.Uint64()
}
