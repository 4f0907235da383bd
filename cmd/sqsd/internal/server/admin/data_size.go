package admin

import (
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"
)

// dataSizeTimeout leaves most of a survey's time for the rest of the report.
const dataSizeTimeout = 200 * time.Millisecond

// dataSize is the size of the node's stores. Pebble does not tell its size while it syncs its manifest, but a node whose disk hangs must
// still be able to report that.
type dataSize struct {
	measuring singleflight.Group
	latest    atomic.Uint64
}

// get returns the result of measure or, if that is late, the previous one.
func (s *dataSize) get(measure func() uint64) uint64 {
	measured := s.measuring.DoChan("", func() (any, error) {
		s.latest.Store(measure())
		return nil, nil
	})

	select {
	case <-measured:
	case <-time.After(dataSizeTimeout):
	}
	return s.latest.Load()
}
