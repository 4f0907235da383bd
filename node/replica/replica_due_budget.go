package replica

import (
	"time"

	"sqsd/node/queue"
	"sqsd/wire"
)

// Expiry, move tasks and long delays read cold messages. They cannot wait for the read window, because they run in whichever entry comes
// next. All shards of a node may have such work at once, and each then waits for the prefetches of all others. So the shards divide one
// budget, and a leader stamps its share on the entry as Limits.DueBatch. A move task's step cannot be divided, so the leader spaces
// those steps out instead, with Stamp.NextTaskStep.

// maxGrownShare is a full step of a queue that is behind, so a larger share would not let the queue catch up sooner.
const maxGrownShare = 256

// dueWork is the leader's record of a burst of due work that reads the disk.
type dueWork struct {
	share int // the share of Budget.DueBatch in the latest entry of the burst; 0 between bursts
}

// nextLimits returns the limits for the next entry, which has the given time.
func (s *service) nextLimits(now wire.Time) queue.Limits {
	limits := s.r.cfg.Limits
	share := s.r.cfg.Budget.DueShare()
	if share <= 0 || s.r.background.disk == nil {
		return limits
	}

	due, isUrgent := s.r.machine.NextUrgent()
	if !s.r.machine.HasColdDueWork(now) {
		// The share ends with its burst, but outlasts the entries of clients between two steps.
		if !isUrgent || due > now+wire.Time(s.r.cfg.Tick.Milliseconds()) {
			s.dueWork.share = 0
		}
		return limits
	}

	// The other shards may be idle, or the disk fast. Work that is waiting therefore doubles its share while the disk is prompt.
	if isUrgent && due <= now && s.r.committed.latestReadRound < s.r.cfg.Tick {
		share = max(share, min(2*s.dueWork.share, maxGrownShare))
	}
	s.dueWork.share = share

	limits.DueBatch = min(limits.DueBatch, share)
	return limits
}

const (
	// taskBackoff is the ratio of a move task's pause to the time by which a read round has exceeded a tick. Tasks that are paused for
	// most of the time leave a short line at the disk, however many they are.
	taskBackoff = 4
	// maxTaskPause keeps one slow read round from leaving the disk idle.
	maxTaskPause = time.Second
)

// nextTaskStep returns the queue.Stamp.NextTaskStep for the next entry, which has the given time. Only an entry that reads the disk gets
// one, because only such an entry measures the disk again.
func (s *service) nextTaskStep(now wire.Time) wire.Time {
	excess := s.r.committed.latestReadRound - s.r.cfg.Tick
	if excess <= 0 || s.r.cfg.Budget.DueShare() == 0 || !s.r.machine.HasColdDueWork(now) {
		return 0
	}
	return now + timeOf(min(taskBackoff*excess, maxTaskPause))
}
