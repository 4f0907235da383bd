package salvage

import (
	"errors"
	"fmt"
	"math"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/control/controller"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/wire"
)

// ShardRange is an inclusive range of shard counts.
type ShardRange struct{ Min, Max int }

// String implements fmt.Stringer.
func (r ShardRange) String() string {
	if r.Min == r.Max {
		return fmt.Sprint(r.Min)
	}
	return fmt.Sprintf("%d to %d", r.Min, r.Max)
}

// InitialShards returns the initial shard counts that are consistent with a node's stores: the shards in them, less those that splits have
// added. alone means that they belong to a single-node server. Unless the log is intact, the result is only an estimate. It is zero if the
// stores have no shard.
func InitialShards(c Copy, alone bool) ShardRange {
	cfg := replica.Config{Shards: 1, Format: codec.NextFormat}
	cfg.Shards = int(countShards(cfg, []Copy{c}))
	if cfg.Shards == 1 && !HasData(cfg, c.Log, c.State) {
		return ShardRange{}
	}

	registry, complete := readRegistry(cfg, c)
	// A cluster node learns of new shards from its peers, so its own copy of the registry may lack some.
	r := initialRange(cfg.Shards, registry, alone && complete)

	for cfg.Shard = topology.ShardID(r.Max - 1); int(cfg.Shard) >= r.Min; cfg.Shard-- {
		if isInitial(cfg, c) {
			r.Min = int(cfg.Shard) + 1
		}
	}
	return r
}

// initialRange derives the initial shard count from the number of stored shards and a version of the registry.
func initialRange(stored int, registry controller.Registry, isLatest bool) ShardRange {
	added := len(registry.AddedShards)
	n := max(1, stored-added)
	switch {
	case registry.Shards > added && registry.Settled == registry.Shards:
		return ShardRange{registry.Shards - added, registry.Shards - added}
	case !isLatest:
		return ShardRange{1, stored}
	case added > 0 && stored < registry.Shards: // the newest shard may be registered but not created yet
		return ShardRange{n, max(n, stored-added+1)}
	}
	return ShardRange{n, n}
}

// readRegistry returns the newest readable version of the registry, and whether all places that may hold one were readable.
func readRegistry(cfg replica.Config, c Copy) (registry controller.Registry, complete bool) {
	complete = true
	note := func(n *queue.Nodes) { // the versions of records in different groups are not comparable, unlike those of their documents
		if n == nil {
			return
		}
		if r, err := controller.DecodeRegistry(n); err != nil {
			complete = false
		} else if r.Supersedes(&registry) {
			registry = *r
		}
	}

	for _, cfg.Shard = range []topology.ShardID{0, topology.ControlShard} {
		complete = visitShard(cfg, c, func(m *queue.Machine) {
			saved, _ := m.Read(&queue.GetNodesCommand{}).Response.(*queue.Nodes)
			note(saved)
		}, func(cmd wire.Request) {
			if put, ok := cmd.(*queue.PutNodesCommand); ok {
				note(&put.Nodes)
			}
		}) && complete
	}
	return registry, complete
}

// isInitial reports whether a shard is known not to come from a split, which announces the shard count to it before it gets a queue.
func isInitial(cfg replica.Config, c Copy) bool {
	var s queue.ShardSummary
	complete := visitShard(cfg, c, func(m *queue.Machine) { s = m.Summary() }, nil)
	return complete && len(s.Queues) > 0 && s.Shards == 0 && s.Ingested == 0 && !s.Recovered
}

// visitShard visits a shard's checkpoint and, unless logged is nil, the commands in its log. It applies nothing, because the effect of a
// command depends on the initial shard count.
//
// The result is false if a read of the checkpoint or the scan of the log has failed, the state store has skipped corrupt keys, or the log
// was truncated beyond the checkpoint. True does not prove that the log is intact: missing or invalid entries and commands are skipped,
// and an unreadable meta record is tolerated.
func visitShard(cfg replica.Config, c Copy, saved func(*queue.Machine), logged func(cmd wire.Request)) bool {
	from, countsGaps := c.State.(CorruptStore)
	if !countsGaps {
		from = Unreadable{} // its count is always 0
	}
	gaps := from.Gaps()

	// checkpoint does not return r.err. It only takes it as a reason to look for a generation that the meta record does not name.
	r := remnant{Copy: c, cfg: cfg}
	r.meta, r.err = store.ReadLogMeta(c.Log, cfg.Shard, cfg.Format)
	generation, applied, err := r.checkpoint()
	if err == nil {
		var m *queue.Machine
		if m, err = queue.Open(store.NewReadOnlyState(c.State, cfg.Shard, generation), cfg.Machine(nil)); err == nil {
			saved(m)
			err = m.Err()
		}
	} else if errors.Is(err, disk.ErrNotFound) {
		applied = r.meta.FirstApplied()
		err = nil
	}

	if logged != nil {
		err = errors.Join(err, store.ScanReadable(c.Log, cfg.Shard, applied.Index+1, math.MaxUint64, cfg.Format, func(e *raftpb.Entry) bool {
			_, commands := decode(e, cfg.Format)
			for _, cmd := range commands {
				logged(cmd)
			}
			return true
		}))
	}

	// The log begins after r.meta.Index.
	return err == nil && applied.Index >= r.meta.Index && from.Gaps() == gaps
}
