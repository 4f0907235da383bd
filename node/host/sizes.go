package host

import (
	"sync"
	"time"

	"sqsd/node/store"
	"sqsd/node/topology"
)

// sizeMaxAge is how long a shard's size is cached. Estimating it costs disk reads.
const sizeMaxAge = time.Minute

// sizes caches the sizes of shards on disk.
type sizes struct {
	mu      sync.Mutex
	known   map[topology.ShardID]size
	stopped bool
}

type size struct {
	bytes, term uint64
	at          time.Duration
}

// sizeOf estimates a shard's size. Each term gets a new estimate, because the controller rebalances by the leader's: an older one, perhaps
// of an incomplete copy, would make it undo the move that has just changed the leader.
func (h *Host) sizeOf(shard topology.ShardID, term uint64) uint64 {
	s := &h.sizes
	s.mu.Lock()
	defer s.mu.Unlock()

	cached, known := s.known[shard]
	if now := h.rt.Elapsed(); !s.stopped && (!known || cached.term != term || now-cached.at > sizeMaxAge) {
		cached = size{h.cfg.StateSize(store.StateRange(shard)), term, now}
		s.known[shard] = cached
	}
	return cached.bytes
}

// stop waits for a running estimate and prevents further ones.
func (s *sizes) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopped = true
}
