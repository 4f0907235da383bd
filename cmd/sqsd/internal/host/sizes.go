package host

import (
	"sync"
	"time"

	"sqsd/node"
	"sqsd/node/store"
)

// sizeFor is for how long the size of a shard is taken for what it was. It may cost some reads to find it out.
const sizeFor = time.Minute

// sizes are those of shards on the disk. One that is new here has none yet.
type sizes struct {
	mu      sync.Mutex
	known   map[node.ShardID]size
	stopped bool
}

type size struct {
	bytes uint64
	at    time.Time
}

func (s *sizes) get(d Disk, shard node.ShardID) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	is := s.known[shard]
	if !s.stopped && time.Since(is.at) > sizeFor {
		is = size{d.StateSizeOf(store.StateRange(shard)), time.Now()}
		s.known[shard] = is
	}
	return is.bytes
}

// stop returns when nobody looks at the disk any more.
func (s *sizes) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopped = true
}
