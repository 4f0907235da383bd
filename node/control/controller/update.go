package controller

import (
	"cmp"
	"errors"
	"slices"

	"github.com/go-json-experiment/json"

	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

// Execute executes a command in a raft group.
type Execute func(topology.ShardID, wire.Request) (wire.Response, error)

var (
	// ErrConflict reports that a concurrent update of the registry won.
	ErrConflict = errors.New("another node updated the node registry concurrently")
	// ErrMoved reports that the registry has left shard 0. The registry that is returned with it names the new home.
	ErrMoved = errors.New("the node registry has moved to the control group")
)

// Update reads the registry from its home, calls change, and writes the result with a compare-and-swap if change returns true. It returns
// the resulting registry.
//
// known is the latest version that this node has seen. If the home stores an older one, because the group is new or was rolled back, Update
// starts from known and always writes. The compare-and-swap therefore uses the stored record's version, which may be below the document's.
func Update(execute Execute, known *Registry, change func(*Registry) bool) (*Registry, error) {
	got, err := execute(known.Home(), &queue.GetNodesCommand{})
	if err != nil {
		return nil, err
	}
	stored := got.(*queue.Nodes)
	rec, err := DecodeRegistry(stored)
	if err != nil {
		return nil, err
	}

	if known.Home() == 0 && rec.Home() != 0 {
		return rec, ErrMoved
	}

	isStale := known.Supersedes(rec)
	if isStale {
		rec = known.Clone()
	}
	if !change(rec) && !isStale {
		return rec, nil
	}

	rec.Version++
	text, err := json.Marshal(rec)
	if err != nil {
		return nil, err
	}

	next := queue.Nodes{Version: stored.Version + 1, Document: string(text)}
	has, err := execute(known.Home(), &queue.PutNodesCommand{Nodes: next})
	if err != nil {
		return nil, err
	}
	if *has.(*queue.Nodes) != next {
		return nil, ErrConflict
	}
	return rec, nil
}

// DecodeRegistry decodes a stored registry.
func DecodeRegistry(has *queue.Nodes) (*Registry, error) {
	r := &Registry{}
	if has.Version == 0 {
		return r, nil
	}
	return r, json.Unmarshal([]byte(has.Document), r)
}

// Supersedes reports whether r is newer than other. The home counts first, because the move to the control group is irreversible.
func (r *Registry) Supersedes(other *Registry) bool {
	return cmp.Or(cmp.Compare(r.Home(), other.Home()), cmp.Compare(r.Version, other.Version)) > 0
}

// Clone returns a copy that can be changed. The lists of initial voters and of settlements are immutable, and shared.
func (r *Registry) Clone() *Registry {
	c := *r
	c.Nodes = slices.Clone(r.Nodes)
	c.AddedShards = slices.Clone(r.AddedShards)
	return &c
}
