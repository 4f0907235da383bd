package controller

import (
	"slices"

	"sqsd/node"
)

// A cluster may get more shards than it began with. The record says how many are wanted, and who were the first members of each that has
// come. Whoever of them hears of it begins its replica, so they are written down once and never change.

// MayAddShard says whether another shard is wanted. first is how many the cluster began with.
func (r *Record) MayAddShard(first int) bool { return r.Shards > first+len(r.Later) }

// AddShard begins another shard where its parent lives, if all nodes there have answered and stay. It says whether it has.
func (r *Record) AddShard(now *Survey, first int) bool {
	next := node.ShardID(first + len(r.Later))
	parent := now.Shards[node.ParentOf(next, first)]
	unfit := func(id node.NodeID) bool { return now.Nodes[id] == nil || !r.Is(id, Stays) }
	if !r.MayAddShard(first) || int(next) != len(now.Shards) || !parent.byLeader() || slices.ContainsFunc(parent.Voters, unfit) {
		return false
	}
	r.Later = append(r.Later, parent.Voters)
	return true
}

// Leads says whether a shard has a leader that has told of it.
func (s *Survey) Leads(shard node.ShardID) bool { return s.Shards[shard].byLeader() }
