package replica

import (
	"math"
	"slices"
	"time"

	"sqsd/node/queue"
)

// Kept messages never cause the rejection of a send. Instead, the leader evicts the oldest of them when their space is needed:
//
//	when                                                       each queue keeps at most
//	a quota is exceeded                                        what the meter allows it; see quota.Meter.KeptLimit
//	the leader's disk nears its reserve, or a voter's is low   three quarters of the shard's largest amount, per step
//
// An eviction cannot be undone, and a disk can be low for a moment or because of other data. So the steps are slow, and spare a shard
// whose kept messages are too small to have filled a disk.

const (
	evictionInterval = time.Second
	// spaceEvictionInterval separates the eviction steps for disk space. The store frees the space only after a compaction, so compactionTime
	// follows a step that should be enough.
	spaceEvictionInterval, compactionTime = 10 * time.Second, 2 * time.Minute
)

// evictionTimes are the earliest times of the leader's next evictions.
type evictionTimes struct{ any, forSpace time.Duration }

// evictKept proposes the evictions that are needed now.
func (s *service) evictKept() {
	if !s.r.lead.ready || s.r.elapsed() < s.evictions.any {
		return
	}
	s.evictions.any = s.r.elapsed() + evictionInterval
	total, _ := s.r.machine.Total()
	if total.KeptBytes == 0 {
		return
	}

	diskLimit := s.keptLimitForSpace(total.KeptBytes)
	if diskLimit == math.MaxUint64 && !s.r.cfg.Meter.LimitsKept() {
		return
	}

	for _, size := range slices.Collect(s.r.machine.Sizes()) {
		limit, cause := diskLimit, "disk space is low"
		if allowed := s.r.cfg.Meter.KeptLimit(size.Key, size.Bytes); allowed < limit {
			limit, cause = allowed, "its quota is full"
		}
		if cmd, messages := s.r.machine.Eviction(size.Key, limit); cmd != nil {
			s.evict(cmd, messages, cause)
		}
	}
}

// evict proposes one eviction. If the eviction fails, evictKept proposes it again.
func (s *service) evict(cmd *queue.EvictCommand, messages uint64, cause string) {
	s.start(&Call{Request: cmd, Done: func(res Result) {
		if res.Err == nil {
			s.r.env.Host.Warnf(s.r.cfg.Shard, "erased the oldest %d deleted messages that queue %s kept, because %s", messages, cmd.QueueName, cause)
		}
	}})
}

// keptLimitForSpace begins an eviction step for disk space if one is due, and returns how many bytes each queue may keep after that step.
func (s *service) keptLimitForSpace(keptBytes uint64) uint64 {
	if s.r.cfg.DiskSpace == nil || s.r.elapsed() < s.evictions.forSpace || keptBytes < s.r.cfg.SmallQueueBytes {
		return math.MaxUint64
	}
	free, reserve := s.r.cfg.DiskSpace()
	if free >= reserve+reserve/2 && !slices.ContainsFunc(s.r.members.Voters, s.r.isLowOnDisk) {
		return math.MaxUint64
	}

	largest := uint64(0)
	for size := range s.r.machine.Sizes() {
		largest = max(largest, size.KeptBytes)
	}

	s.evictions.forSpace = s.r.elapsed() + spaceEvictionInterval
	if largest/4 >= reserve {
		s.evictions.forSpace = s.r.elapsed() + compactionTime
	}
	return largest - max(1, largest/4)
}
