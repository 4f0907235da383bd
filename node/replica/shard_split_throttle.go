package replica

import (
	"time"

	"sqsd/node/queue"
	"sqsd/wire"
)

// The copy of a queue never ends if sends add to it faster than it is copied. Once a copy has lasted for Config.CallTimeout, the leader
// therefore admits half a chunk of sends for each chunk that the new shard stores; other sends wait. It does not throttle while the copy
// is stalled, because that would stop the queue for the sake of another shard.

const (
	creditPerChunk = 0.5
	// maxCredit, in chunks, is the burst that a queue may send after a quiet period.
	maxCredit = 8
)

// copyProgress tracks this leader's progress in copying the moving queue.
type copyProgress struct {
	number          uint64        // the migration's number; 0 before its first chunk
	bytes           uint64        // bytes that the new shard has stored
	firstAt, lastAt time.Duration // when the new shard stored the first and the latest chunk
	credit          float64       // the volume of sends that may be admitted, in chunks
}

// noteChunk grants credit for a chunk that the new shard has stored, and retries the throttled sends.
func (s *service) noteChunk(part *queue.IngestCommand) {
	p := &s.splits.progress
	if p.number != part.Number {
		*p = copyProgress{number: part.Number, firstAt: s.r.elapsed()}
	}

	size, share := part.Size(s.r.cfg.SnapshotChunkBytes)
	p.bytes += uint64(size)
	p.lastAt = s.r.elapsed()
	p.credit = min(p.credit+share*creditPerChunk, maxCredit)
	s.retryDiverted()
}

// throttle delays or rejects a send that would outpace the copy of its queue, and reports whether it did.
func (s *service) throttle(q *command) bool {
	p := &s.splits.progress
	now := s.r.elapsed()
	timeout := s.r.cfg.CallTimeout
	switch {
	case p.number == 0 || q.req.Resource().Key() != s.r.machine.Copying(): // the queue is not being copied
		return false
	case now-p.firstAt < timeout: // the copy may still end by itself
		return false
	case now-p.lastAt > timeout/4: // the copy is stalled
		return false
	case p.credit > 0:
		p.credit -= queue.ChunkShare(q.req, len(q.raw), s.r.cfg.SnapshotChunkBytes)
		return false
	case now-q.arrived > s.r.cfg.backlogWait():
		s.finish(&q.request, Result{Err: wire.ReasonSplitThrottle.Err()})
		return true
	}

	s.r.probe(ProbeSplitSendThrottled)
	q.from.reached(s, stageSplit)
	s.splits.waiting = append(s.splits.waiting, q)
	return true
}

// BytesToMove estimates the size of the queues that a split has yet to move out of this shard. copied is how much this leader has copied of
// the current one, including what changed meanwhile.
func (r *Replica) BytesToMove() (bytes, copied uint64) {
	return r.machine.BytesToMigrate(), r.service.splits.progress.bytes
}
