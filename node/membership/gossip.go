package membership

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"sqsd/node"
	"sqsd/node/controller"
	"sqsd/node/task"
	"sqsd/node/topology"
)

// The controller distributes the node registry, but its group may lack a quorum. A node that has just started, or cannot reach some peer,
// therefore asks the other peers itself. Their responses also tell a dead peer from a network partition: in a partition, some node reaches
// peers that this one does not.

const (
	// gossipEvery is how often a node asks while a peer is unreachable. A node that has heard from no peer yet asks every learnPause.
	gossipEvery = time.Second
	// partitionRounds is how many consecutive rounds must show a partition. Nodes notice a crash or a restart up to a round apart.
	partitionRounds = 3
)

// gossip is what the latest rounds have shown.
type gossip struct {
	informed atomic.Bool                   // a peer has responded since this node started
	asking   atomic.Bool                   // see RefreshRegistry
	worse    atomic.Int64                  // consecutive rounds in which a peer could serve more
	alive    atomic.Pointer[[]node.NodeID] // the nodes that any responder to the latest look reached
	leaders  atomic.Pointer[[]node.NodeID] // the responders to that look that led a shard
}

// Gossip exchanges the node registry and connection states with peers when necessary, until ctx ends.
func (r *Reconciler) Gossip(ctx context.Context) {
	var asked []node.NodeID // in the latest round
	var next time.Duration
	for period := learnPause; task.Pause(ctx, r.rt, period); {
		reached := r.reached().IDs()
		isComplete := len(reached) == len(r.cfg.Network.Known())
		// The last round follows the end of a partition: the other side may have added shards that this node must route to.
		if !r.IsInformed() || !slices.Equal(reached, asked) && isComplete || !isComplete && r.rt.Elapsed() >= next {
			r.gossipOnce(ctx)
			asked, next = reached, r.rt.Elapsed()+gossipEvery
		}
		if period = learnPause; isComplete && r.IsInformed() {
			r.gossip.worse.Store(0)
			period = gossipEvery
		}
	}
}

func (r *Reconciler) gossipOnce(ctx context.Context) {
	for _, shard := range homes {
		_, _ = r.readLocal(shard) // the peers have it too
	}
	own := r.reached().IDs()
	looks := r.lookAround(ctx)
	if len(own) > 1 {
		r.gossip.informed.Store(true)
	}
	if !r.hasAllLeaders(looks) && hasBetterPeer(looks, own) {
		r.gossip.worse.Add(1)
	} else {
		r.gossip.worse.Store(0)
	}
}

// RefreshRegistry asks the reachable peers for the node registry in the background, unless an earlier call has just done so. It is not
// a round of gossip, because a partition must last for several of those.
func (r *Reconciler) RefreshRegistry(ctx context.Context) {
	if r.gossip.asking.Swap(true) {
		return
	}
	r.rt.Go(func() {
		defer r.gossip.asking.Store(false)
		r.lookAround(ctx)
		_ = task.Sleep(ctx, r.rt, minPause)
	})
}

// hasAllLeaders reports whether the leaders of all shards have responded. No other node can then serve more than this one.
func (r *Reconciler) hasAllLeaders(looks map[node.NodeID]response) bool {
	led := map[node.ShardID]bool{}
	for _, a := range looks { // order: fills a set
		for _, shard := range a.Leads {
			led[shard] = true
		}
	}
	return len(led) >= r.shards()
}

// hasBetterPeer reports whether a responder that is ready reaches all of some nodes, and more.
func hasBetterPeer(looks map[node.NodeID]response, own []node.NodeID) bool {
	for _, a := range looks { // order: any better peer counts
		missing := func(id node.NodeID) bool { return !slices.Contains(a.Reaches, id) }
		if !a.Unready && len(a.Reaches) > len(own) && !slices.ContainsFunc(own, missing) {
			return true
		}
	}
	return false
}

// IsInformed reports whether this node has asked its peers for the node registry since it started, or has no peers.
func (r *Reconciler) IsInformed() bool {
	return r.gossip.informed.Load() || len(r.cfg.Network.Known()) <= 1
}

// IsPartitioned reports whether this node cannot reach the leader of some shard, while a ready peer reaches every node that this node
// reaches, and more. This never holds for all nodes at once.
func (r *Reconciler) IsPartitioned() bool { return r.gossip.worse.Load() >= partitionRounds }

// IsLastResort asks the reachable nodes, and reports whether one of them leads a shard although none is ready.
func (r *Reconciler) IsLastResort(ctx context.Context) bool {
	hasLeader := false
	for _, a := range r.lookAround(ctx) { // order: any responder counts
		if !a.Unready {
			return false
		}
		hasLeader = hasLeader || len(a.Leads) > 0
	}
	return hasLeader
}

// ReachesLeader reports whether this node is connected to the leader of any shard. A local replica that is not a member forgets its leader
// between requests, so the latest look counts too.
func (r *Reconciler) ReachesLeader(shards []node.Status) bool {
	if leaders := r.gossip.leaders.Load(); leaders != nil && slices.ContainsFunc(*leaders, r.cfg.Network.Reaches) {
		return true
	}
	return slices.ContainsFunc(shards, func(s node.Status) bool { return s.Leader != 0 && r.cfg.Network.Reaches(s.Leader) })
}

// ReachesMajority reports whether this node and its reachable peers form a majority of the cluster. Nodes that will not return do not
// count, although their addresses stay known for a while: those that are lost or removed, and this node's predecessors at its address.
func (r *Reconciler) ReachesMajority() bool {
	rec, known, reached := r.known(), r.cfg.Network.Known(), r.reached().IDs()
	nodes := slices.DeleteFunc(known.IDs(), func(id node.NodeID) bool {
		isFormer := rec.Is(id, controller.Removed) || known[id] == r.cfg.Address
		return slices.Contains(rec.Lost(), id) || isFormer && !slices.Contains(reached, id)
	})
	return len(reached) >= topology.Quorum(len(nodes))
}

// lostAfter is how long a quorum must be unreachable before its shard counts as lost rather than starting.
const lostAfter = 5 * time.Second

// down returns those of some nodes that have been unreachable for a while. A node that a peer reaches is not down: a restarted node may
// take long to connect to it, for example because DNS is stale.
func (r *Reconciler) down(ids []node.NodeID) []node.NodeID {
	alive := r.gossip.alive.Load()
	return slices.DeleteFunc(slices.Clone(ids), func(id node.NodeID) bool {
		return r.Downtime(id) < lostAfter || alive != nil && slices.Contains(*alive, id)
	})
}

// IsLost reports whether so many of a group's voters are down that it cannot elect a leader.
func (r *Reconciler) IsLost(s node.Status) bool {
	return controller.ShardViewOf(s, 0, r.cfg.Self).IsLost(r.down(s.Members.Voters))
}
