package console

import (
	"fmt"
	"slices"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/admin/doctor"
	"sqsd/node/control/health"
	"sqsd/node/host"
	"sqsd/node/replica"
)

// clusterPage shows nodes and shards.
type clusterPage struct {
	Nodes     []nodeRow
	Moves     []replica.ReplicaMove // in progress
	CatchUps  []health.CatchUp
	Shards    []shardRow
	MayChange bool   // the caller may change the cluster
	Address   string // the address at which new nodes join; empty on a single-node server

	Unavailable, UnderReplicated int    // numbers of shards
	ControlGroup                 string // its state and members; empty if there is none
	LeaderZones                  string // empty if all nodes lead
}

// HasZones reports whether any node has a zone.
func (c *clusterPage) HasZones() bool {
	return slices.ContainsFunc(c.Nodes, func(n nodeRow) bool { return n.Zone != "" })
}

// HasMachines reports whether any node has reported its machine.
func (c *clusterPage) HasMachines() bool {
	return slices.ContainsFunc(c.Nodes, func(n nodeRow) bool { return n.Machine() != "" })
}

// nodeRow is one node.
type nodeRow struct {
	admin.NodeStatus
	Address       string // the peer address; empty on a single-node server
	Self          bool
	Leaves        string // the progress of a removal that was started in this console
	Votes, Learns int    // numbers of shards
	Lag           uint64 // in log entries, over the shards that the local node leads
}

// Drained reports whether the node is drained of leadership.
func (n *nodeRow) Drained() bool { return n.Report != nil && n.Report.Drained }

// shardRow is one shard, with each node's role in it.
type shardRow struct {
	host.Total
	Roles []role // by node, as in the table above
}

// role is a node's role in a shard.
type role struct {
	Name string // leader, follower, learner, unreachable, or empty; also a CSS class
	Lag  uint64 // in log entries; known only on the leader
}

func showCluster(v *visit) page {
	addresses := v.cfg.Peers.Known()
	c := &clusterPage{MayChange: v.caller.Rights >= Admin, Address: addresses[v.cfg.ID]}
	p := page{template: "cluster", title: "Cluster", data: c}
	now, err := v.cfg.Status(v.Context())
	if err != nil {
		return p // the layout reports that the node does not respond
	}

	c.Unavailable = len(now.ShardsIn(admin.Unavailable))
	c.UnderReplicated = len(now.ShardsIn(admin.UnderReplicated))
	c.CatchUps = now.CatchUps
	c.LeaderZones = doctor.DescribeLeaderZones(&now)
	if g := now.ControlGroup; g != nil {
		c.ControlGroup = fmt.Sprintf("%s: %s", g.State, doctor.DescribeControlGroup(&g.ControlGroup))
	}

	for _, n := range now.Nodes {
		removal, _ := v.removals.Load(n.ID)
		leaves, _ := removal.(string)
		c.Nodes = append(c.Nodes, nodeRow{NodeStatus: n, Address: addresses[n.ID], Self: n.ID == now.Node, Leaves: leaves})
	}

	for _, s := range now.All { // the layout lists the missing shards
		r := shardRow{Total: s}
		for n := range c.Nodes {
			r.Roles = append(r.Roles, c.Nodes[n].in(&s.Status))
		}
		c.Shards = append(c.Shards, r)
		c.Moves = append(c.Moves, s.Moves()...)
	}
	return p
}

// in returns the node's role in a shard, and adds it to the node's totals.
func (n *nodeRow) in(s *replica.Status) (r role) {
	for _, lag := range s.Lags {
		if lag.Node == n.ID {
			r.Lag = lag.Entries
			n.Lag += lag.Entries
		}
	}

	switch {
	case slices.Contains(s.Members.Learners, n.ID):
		n.Learns++
		r.Name = "learner"
	case !slices.Contains(s.Members.Voters, n.ID):
	case s.Leader == n.ID:
		n.Votes++
		r.Name = "leader"
	default:
		n.Votes++
		r.Name = "follower"
		if !n.UnreachableSince.IsZero() {
			r.Name = "unreachable"
		}
	}
	return r
}
