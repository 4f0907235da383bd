package world

import (
	"context"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/control/membership"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
)

// Nodes react to faults of single links only after many seconds, in which random faults rarely leave the rest of the cluster alone. Some
// runs therefore end with such a fault instead of a failover.

// degradeLinks runs one of these scenarios in some runs, and reports whether it has.
func degradeLinks(leader *process, shard int) bool {
	const (
		hideRegistryPercent = 30
		slowLinksPercent    = 60
		cutLinksPercent     = 15
	)

	w := leader.world
	r := w.stream("degraded links")
	followers := slices.DeleteFunc(w.having(shard), func(p *process) bool { return p == leader })
	switch {
	case !w.plan.scenarios || w.plan.hasFarLinks() || w.plan.link.Bandwidth > 0:
		return false
	case w.seen.Registry.HasControlGroup() && r.Chance(hideRegistryPercent):
		hideRegistry(w)
	case len(followers) > 2 && r.Chance(slowLinksPercent):
		slowAllLinksButOne(leader, oneOf(r, followers...), shard)
	case r.Chance(cutLinksPercent):
		cutAllLinksButOne(leader, oneOf(r, followers...))
	default:
		return false
	}
	return true
}

// cutAllLinksButOne checks that nodes leave their clients only to a peer that can serve more, and take them back when it shuts down.
func cutAllLinksButOne(victim, bridge *process) {
	w := victim.world
	victim.setDrained(true) // with the leaders on the other nodes, only the victim has a reason to be unready
	bridge.setDrained(true)
	w.Until(w.Now()+w.plan.failover(), nil)

	w.injectUnscripted(FaultEvent{Kind: faultBridge, Node: bridge.id, Side: []topology.NodeID{victim.id}, Duration: time.Minute})
	w.Until(w.Now()+partitionNoticed+checkEvery, nil)

	// A node must have noticed by then: a round of gossip, and the next health check.
	const noticed = 1500*time.Millisecond + checkEvery
	for _, p := range w.cluster() {
		if !w.balancer.isUp(p) && reachesAllLeaders(p, w.Now()-noticed-w.plan.promptness()) {
			engine.Violate(model.Live, "", "node %d is not ready, although it reaches the leaders of all shards", p.id)
		}
	}

	bridge.stop(func() {})
	w.Until(w.Now()+noticed, nil)
	for _, p := range w.cluster() {
		if p != bridge && p.daemon.Members.IsPartitioned() {
			engine.Violate(model.Live, "", "node %d leaves its clients to node %d, which is shutting down", p.id, bridge.id)
		}
	}
}

// reachesAllLeaders reports whether each shard has had one leader since an instant, to which a machine is connected.
func reachesAllLeaders(p *process, since time.Duration) bool {
	w := p.world
	isSteady := func(l leadership) bool {
		return l.from < since && l.to == engine.Forever && (l.at == p || w.network.connects(p, l.at))
	}
	return !slices.ContainsFunc(w.causes.shards[:w.shards()], func(s shardRecord) bool { return !slices.ContainsFunc(s.leaders, isSteady) })
}

// slowAllLinksButOne checks that a leader transfers leadership if its quorum is far, however near one follower is.
func slowAllLinksButOne(leader, near *process, shard int) {
	w := leader.world
	for _, p := range w.cluster() {
		if p != leader && p != near {
			w.network.link(leader.id, p.id).Latency = 2*(w.plan.link.Latency+w.plan.link.Jitter+w.plan.batching) + 6*time.Millisecond
			w.injectUnscripted(FaultEvent{Kind: faultSlowLink, Node: leader.id, Peer: p.id, Duration: time.Minute})
		}
	}
	if !w.Until(w.Now()+yieldTicks*w.plan.cluster.tick, func() bool { return !leader.leads(shard) }) {
		w.timeOutScenario("node %d still leads %v, although it reaches a quorum only over slow links", leader.id, model.Shard(shard))
	}
}

// hideRegistry checks that a node which cannot learn of a split does not claim that a key change is in effect everywhere.
func hideRegistry(w *World) {
	p := lists.Find(w.cluster(), func(p *process) bool { return !p.leads(int(topology.ControlShard)) })
	deliver := w.network.deliver
	w.network.deliver = func(to, from topology.NodeID, boot uint64, shard topology.ShardID, frame []byte) {
		if to != p.id || (shard != topology.ControlShard && shard != membership.FrameShard) {
			deliver(to, from, boot, shard, frame)
		} else {
			w.causes.noteFrame(from, to, shard, frame, w.Now())
		}
	}

	ended := false
	p.tasks.Go(func() {
		if rewriteUsers(context.Background(), p) == nil {
			w.findings.Differ(model.Linearizable, "", "node %d reports that all shards have a key change, but cannot know all shards", p.id)
		}
		ended = true
	})
	w.Until(w.Now()+recoveryTime, func() bool { return ended })
}
