package controller

import (
	"errors"
	"testing"

	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

// stores are the registry records of some groups.
type stores map[topology.ShardID]queue.Nodes

func (s stores) execute(shard topology.ShardID, req wire.Request) (wire.Response, error) {
	if put, ok := req.(*queue.PutNodesCommand); ok && put.Version > s[shard].Version {
		s[shard] = put.Nodes
	}
	return new(s[shard]), nil
}

func (s stores) update(t *testing.T, known *Registry, change func(*Registry) bool) *Registry {
	t.Helper()
	rec, err := Update(s.execute, known, change)
	if err != nil {
		t.Fatal(err)
	}
	return rec
}

func grow(r *Registry) bool { r.Shards++; return true }
func keep(*Registry) bool   { return false }
func move(r *Registry) bool { r.Control = []topology.NodeID{1, 2, 3, 4, 5}; return true }

func TestShard0RecordVersionMatchesRegistryVersionForRelease020(t *testing.T) {
	s := stores{}
	first := s.update(t, &Registry{}, grow)
	if rec := s.update(t, first, grow); rec.Version != 2 || s[0].Version != 2 {
		t.Errorf("the document has version %d and the record %d, want 2", rec.Version, s[0].Version)
	}
}

func TestControlGroupContinuesFromTheLastVersionOfShard0(t *testing.T) {
	s := stores{}
	moved := s.update(t, s.update(t, &Registry{}, grow), move)
	s.update(t, moved, keep)
	stored := s[topology.ControlShard]
	if rec, err := DecodeRegistry(&stored); err != nil || rec.Version != 3 || rec.Shards != 1 || s[0].Version != 2 {
		t.Errorf("the control group has %+v, %v, and shard 0 version %d", rec, err, s[0].Version)
	}
}

func TestShard0RejectsUpdatesAfterRegistryMovesToControlGroup(t *testing.T) {
	s := stores{}
	s.update(t, &Registry{}, move)
	for _, known := range []*Registry{{}, {Version: 9}} { // the second has passed through a node of release 0.2.0
		if rec, err := Update(s.execute, known, grow); !errors.Is(err, ErrMoved) || !rec.Supersedes(known) || s[0].Version != 1 {
			t.Errorf("from version %d: %+v, %v, and shard 0 has version %d", known.Version, rec, err, s[0].Version)
		}
	}
}

func TestConcurrentRegistryUpdatesConflictAfterRollback(t *testing.T) {
	s := stores{}
	s.update(t, &Registry{}, grow)
	newer := &Registry{Version: 7, Shards: 7}
	_, err := Update(s.execute, newer, func(r *Registry) bool {
		s.update(t, &Registry{Version: 5, Shards: 5}, keep)
		return grow(r)
	})
	if !errors.Is(err, ErrConflict) {
		t.Fatalf("the later update returns %v", err)
	}
	if rec := s.update(t, newer, grow); rec.Version != 8 || rec.Shards != 8 || newer.Shards != 7 {
		t.Errorf("its retry writes %+v, and leaves the known registry as %+v", rec, newer)
	}
}
