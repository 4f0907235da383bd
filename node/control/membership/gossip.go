package membership

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"sqsd/node/codec"
	"sqsd/node/control/survey"
	"sqsd/node/control/verdict"
	"sqsd/node/task"
	"sqsd/node/topology"
)

// The controller distributes the node registry, but its group may lack a quorum. A node that has just started, or cannot reach some peer,
// therefore asks the other peers itself. Their responses also tell a dead peer from a network partition: in a partition, some node reaches
// peers that this one does not.

const (
	// gossipEvery is how often a node asks while a peer is unreachable. A node that has heard from no peer yet asks every learnPause.
	gossipEvery = time.Second
	// partitionGossipRounds is how many consecutive rounds of gossip must show a partition. Nodes notice a crash or a restart up to a round
	// apart.
	partitionGossipRounds = 3
)

// gossip is what the latest rounds of gossip have shown.
type gossip struct {
	informed atomic.Bool  // a peer has been asked since this node started
	upgraded atomic.Bool  // see MajorityIsUpgraded
	warned   bool         // countUpgraded has logged older nodes
	asking   atomic.Bool  // see RefreshRegistry
	worse    atomic.Int64 // consecutive rounds in which a peer could serve more
}

// Gossip surveys the cluster whenever this node's readiness or routing depends on its peers, until ctx ends.
func (r *Reconciler) Gossip(ctx context.Context) {
	var asked []topology.NodeID // in the latest round
	var next time.Duration
	for period := learnPause; task.Pause(ctx, r.rt, period); {
		reached := r.reached().IDs()
		isComplete := len(reached) == len(r.cfg.Network.Known())
		period = learnPause
		r.keepReportsOf(reached) // a peer that returns may have restarted
		if isComplete {
			r.gossip.worse.Store(0)
		}

		switch {
		// The last round follows the end of a partition: the other side may have added shards that this node must route to.
		case !r.IsInformed(), isComplete && !slices.Equal(reached, asked), !isComplete && r.rt.Elapsed() >= next:
			r.gossipOnce(ctx)
			asked, next = reached, r.rt.Elapsed()+gossipEvery
		case !r.MajorityIsUpgraded(): // a peer may have restarted with a newer release
			r.countUpgraded(r.survey(ctx))
		case r.forwardsOnly(): // it must serve as soon as no peer does
			r.survey(ctx)
		case isComplete:
			period = gossipEvery
			r.keepReportsOf(nil) // nothing keeps them recent
		}
	}
}

func (r *Reconciler) keepReportsOf(peers []topology.NodeID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.reports, func(id topology.NodeID, _ *survey.Report) bool { return !slices.Contains(peers, id) })
}

func (r *Reconciler) forwardsOnly() bool {
	all, err := r.cfg.Replicas.GroupStatus()
	return err == nil && r.cfg.Ready != nil && r.cfg.Ready(all) == verdict.ErrForwardsOnly
}

func (r *Reconciler) gossipOnce(ctx context.Context) {
	for _, shard := range homes {
		_, _ = r.readLocal(shard) // the peers have it too
	}

	v := r.survey(ctx)
	r.countUpgraded(v)
	if len(v.Reports) > 1 {
		r.gossip.informed.Store(true)
	}
	if verdict.IsOutreached(v, r.IsPartitioned()) {
		r.gossip.worse.Add(1)
	} else {
		r.gossip.worse.Store(0)
	}
}

// countUpgraded notes whether a majority of the nodes supports a format in which this release serves.
func (r *Reconciler) countUpgraded(v *survey.View) {
	isUpgraded := func(id topology.NodeID) bool { return v.Responds(id) && v.Reports[id].Format >= codec.ServedFormat }
	if topology.HasQuorum(v.Local.Expected(), isUpgraded) {
		r.gossip.upgraded.Store(true)
	}

	// A node without replicas has no shard that would say so. A report without Self may be that of a node that is starting.
	isOlder := func(id topology.NodeID) bool { return v.Reports[id].Self != nil && !isUpgraded(id) }
	if older := survey.Filter(v.Responders, isOlder); len(older) > 0 && !r.MajorityIsUpgraded() && !r.gossip.warned {
		r.gossip.warned = true
		r.cfg.Logger.Warn("this node cannot serve beside nodes with an older format: "+
			"remove their --max-format, or stop all nodes, and start them with this version", "nodes", older)
	}
}

// MajorityIsUpgraded reports whether a majority of the nodes has supported [codec.ServedFormat] at one time. It does not block.
func (r *Reconciler) MajorityIsUpgraded() bool {
	return r.gossip.upgraded.Load() || r.registry.Load().Format >= codec.ServedFormat
}

// RefreshRegistry asks the reachable peers for the node registry in the background, unless an earlier call has just done so. It is not
// a round of gossip, because a partition must last for several of those.
func (r *Reconciler) RefreshRegistry(ctx context.Context) {
	if r.gossip.asking.Swap(true) {
		return
	}
	r.rt.Go(func() {
		defer r.gossip.asking.Store(false)
		r.survey(ctx)
		_ = task.Sleep(ctx, r.rt, minPause)
	})
}

// IsInformed reports whether this node has asked its peers for the node registry since it started, or has no peers.
func (r *Reconciler) IsInformed() bool {
	return r.gossip.informed.Load() || len(r.cfg.Network.Known()) <= 1
}

// IsPartitioned reports whether [verdict.IsOutreached] has held for several rounds of gossip.
func (r *Reconciler) IsPartitioned() bool { return r.gossip.worse.Load() >= partitionGossipRounds }
