package store

import (
	"errors"
	"math"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/topology"
)

// sendsKey lies in a generation that no state has. Snapshots therefore omit the record, and every release deletes it when it opens the
// shard, with [State.DropOthers].
func sendsKey(g topology.ShardID) []byte { return append(GenerationPrefix(g, math.MaxUint64), 'r') }

// SetSends writes the recent sends with the next commit.
func (s *State) SetSends(sends *queue.SavedSends) {
	s.batch.Set(sendsKey(s.shard), codec.Append(nil, sends))
}

// LoadSends returns the recent sends that were saved at an applied index, or nil if there are none that this binary can read.
func (s *State) LoadSends(applied uint64, newest codec.Format) (*queue.SavedSends, error) {
	var sends queue.SavedSends
	b, err := s.disk.Get(sendsKey(s.shard))
	if err != nil && !errors.Is(err, disk.ErrNotFound) {
		return nil, err
	}
	if err != nil || codec.ReadVersioned("recent sends", b, &sends, newest) != nil || sends.Applied != applied {
		return nil, nil
	}
	return &sends, nil
}
