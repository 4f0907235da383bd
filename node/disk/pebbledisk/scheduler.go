package pebbledisk

import (
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// scheduler is Pebble's default compaction scheduler with less polling. The default checks ten times a second whether more compactions may
// run, which is a large share of an idle node's CPU time. This one checks when Pebble signals a change, and once a second as a fallback.
type scheduler struct {
	*pebble.ConcurrencyLimitScheduler
	more chan struct{} // signals that the concurrency limit may have increased
	stop chan struct{}
}

const pollInterval = time.Second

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

// UpdateGetAllowedWithoutPermission implements pebble.CompactionScheduler. It must not block, because the caller holds Pebble's locks.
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
		case <-time.After(pollInterval - time.Duration(time.Now().UnixNano())%pollInterval): // aligned with the node's other timers
		}
		if granted, slot := s.TrySchedule(); granted {
			slot.Done() // releasing the slot grants it to a waiting compaction
		}
	}
}
