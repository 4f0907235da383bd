package pebbledisk

import (
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// scheduler starts compactions as Pebble's own one does, but for one thing. That looks ten times a second whether more of them may run than
// before, which is much of what an idle node does. Pebble says when there may be more, and for the rest one look a second will do.
type scheduler struct {
	*pebble.ConcurrencyLimitScheduler
	more chan struct{} // holds a token while more compactions may run
	stop chan struct{}
}

const lookEvery = time.Second

func newScheduler() *scheduler {
	return &scheduler{pebble.NewConcurrencyLimitSchedulerWithNoPeriodicGrantingForTest(), make(chan struct{}, 1), make(chan struct{})}
}

// Register implements pebble.CompactionScheduler.
func (s *scheduler) Register(goroutines int, db pebble.DBForCompaction) {
	s.ConcurrencyLimitScheduler.Register(goroutines, db)
	go s.run()
}

// Unregister implements pebble.CompactionScheduler.
func (s *scheduler) Unregister() {
	s.stop <- struct{}{}
	s.ConcurrencyLimitScheduler.Unregister()
}

// UpdateGetAllowedWithoutPermission implements pebble.CompactionScheduler. The caller has locks of the store.
func (s *scheduler) UpdateGetAllowedWithoutPermission() {
	select {
	case s.more <- struct{}{}:
	default:
	}
}

func (s *scheduler) run() {
	for {
		select {
		case <-s.stop:
			return
		case <-s.more:
		case <-time.After(lookEvery - time.Duration(time.Now().UnixNano())%lookEvery): // when a node wakes up anyway
		}
		if free, place := s.TrySchedule(); free {
			place.Done() // whoever waits for a place gets it
		}
	}
}
