// Package controller has the decisions of the steward, which is the node that leads shard 0: it keeps the record of the cluster's nodes, and
// has each shard live where it should. Whoever runs them asks the nodes what they know (a [Survey]), brings the [Record] up to date, and
// has the next change made, again and again. The server does that over its network, and the simulator's operator over a simulated one.
package controller

import (
	"time"

	"sqsd/node"
	"sqsd/node/controller/placement"
)

// learnersAtOnce is how many replicas may be made at a time: each costs the leader of its shard and the new node a snapshot.
const learnersAtOnce = 4

// Change is one of a shard's members.
type Change struct {
	Shard node.ShardID
	At    node.NodeID // who leads the shard
	node.MemberChange
}

// Promotions are the learners that are to vote. The record must have been read after the survey. Then a node that begins to leave is either
// not among them, or is seen in its shard by whoever would dismiss it.
func Promotions(r *Record, now *Survey) (all []Change) {
	for _, v := range now.Shards {
		for _, id := range v.Learners {
			if v.byLeader() && r.Is(id, Stays) {
				all = append(all, Change{v.Shard, v.By, node.MemberChange{Kind: node.PromoteMember, Member: v.Members().ID(id)}})
			}
		}
	}
	return all
}

// Next is the next change to make, if there is one. away is for how long a node has not been reached, 0 if it is; after replaceAfter others
// get its shards, and at once if it has a successor.
func Next(r *Record, now *Survey, away func(node.NodeID) time.Duration, replaceAfter time.Duration) (Change, bool) {
	c := placement.Cluster{Replicas: r.Replicas(), ReplaceAfter: replaceAfter}
	for _, n := range r.Nodes {
		is := placement.Node{ID: n.ID, Zone: n.Zone, Leaves: n.State == Leaves, Gone: n.State == Gone, Away: away(n.ID)}
		succeeded := is.Away > 0 && r.hasSuccessor(n)
		if succeeded {
			is.Away = max(is.Away, replaceAfter)
		}
		if n.Met && !succeeded || now.Has(n.ID) > 0 {
			c.Nodes = append(c.Nodes, is)
		}
	}
	learning := 0
	for _, v := range now.Shards {
		c.Shards = append(c.Shards, placement.Shard{Voters: v.Voters, Learners: v.Learners, Size: v.Size, Busy: !v.byLeader()})
		for _, id := range v.Learners {
			if away(id) == 0 {
				learning++
			}
		}
	}
	next, found := c.Next()
	if !found || next.Kind == node.AddMember && learning >= learnersAtOnce {
		return Change{}, false
	}
	at := now.Shards[next.Shard]
	return Change{next.Shard, at.By, node.MemberChange{Kind: next.Kind, Member: at.Members().ID(next.Node), Keep: next.Keep}}, true
}
