package controller

import (
	"slices"
	"time"

	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

// A cluster may add shards after its bootstrap. The registry holds the target count and the initial voters of each added shard. Each of
// those voters creates its replica when it sees the entry, so the entry never changes.

// MayAddShard reports whether the cluster is below its target shard count. first is the initial count.
func (r *Registry) MayAddShard(first int) bool { return r.Shards > first+len(r.AddedShards) }

// NextParentIsReceiving reports whether queues may still move to the parent of the next shard. first is the initial count.
func (r *Registry) NextParentIsReceiving(first int) bool {
	next := topology.ShardID(first + len(r.AddedShards))
	return int(topology.ParentOf(next, first)) >= max(r.Settled, first)
}

// AddShard registers the next shard on its parent's voters, if all of them are reachable and active. It reports whether it did.
func (r *Registry) AddShard(now *ClusterView, first int) bool {
	next := topology.ShardID(first + len(r.AddedShards))
	if !r.MayAddShard(first) || int(next) != len(now.Shards) { // an outdated view may not even have the parent
		return false
	}

	parent := now.Shards[topology.ParentOf(next, first)]
	unfit := func(id topology.NodeID) bool { return now.Nodes[id] == nil || !r.Is(id, Active) }
	if !parent.byLeader() || slices.ContainsFunc(parent.Voters, unfit) {
		return false
	}
	r.AddedShards = append(r.AddedShards, parent.Voters)
	return true
}

// Settlement records when splits were complete, for nodes that start too late to have seen it.
type Settlement struct {
	Before int       `json:"before"` // the number of settled shards until then
	At     wire.Time `json:"at"`     // cluster time
}

// isRecent reports whether a send from before the settlement may still be retried. Two nodes' readings of cluster time can differ.
func (s Settlement) isRecent(now time.Time) bool {
	const clockError = 2 * time.Second
	return now.Sub(time.UnixMilli(int64(s.At))) < queue.RetryWindow+clockError
}

// Settle records that the splits up to a shard count are complete, and reports whether that is new. first is the initial count.
func (r *Registry) Settle(shards, first int, now time.Time) bool {
	before := max(r.Settled, first)
	r.Settled = max(before, shards)
	if shards <= before {
		return false
	}
	recent := slices.DeleteFunc(slices.Clone(r.Settlements), func(s Settlement) bool { return !s.isRecent(now) })
	r.Settlements = append(recent, Settlement{before, wire.Time(now.UnixMilli())})
	return true
}

// SettledForRetries returns the number of shards that were settled one retry window ago.
func (r *Registry) SettledForRetries(now time.Time) int {
	if i := slices.IndexFunc(r.Settlements, func(s Settlement) bool { return s.isRecent(now) }); i >= 0 {
		return r.Settlements[i].Before
	}
	return r.Settled
}

// HasLeader reports whether a shard's leader has responded.
func (s *ClusterView) HasLeader(shard topology.ShardID) bool { return s.Shards[shard].byLeader() }

// AwaitsImport reports whether a shard waits for an import. Splits neither begin nor settle meanwhile, so that requests for the lost queues
// keep passing that shard, and an import can tell which queues may have survived in another.
func (s *ClusterView) AwaitsImport() bool {
	return slices.ContainsFunc(s.Shards, func(v ShardView) bool { return v.AwaitsImport })
}

// SplitIsDone reports whether an added shard has a leader, and its parent is among the settled shards and has no queue left for it.
func (s *ClusterView) SplitIsDone(shard, first, settled int) bool {
	parent := topology.ParentOf(topology.ShardID(shard), first)
	return shard < len(s.Shards) && int(parent) < settled && s.HasLeader(topology.ShardID(shard)) && s.Shards[parent].SplitDone > shard &&
		!s.AwaitsImport()
}
