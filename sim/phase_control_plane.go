package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/engine"
)

// At these probes the other shards were repaired while shard 0 had no quorum, and a node has joined and left while some shard had none.
const (
	probeRepairsInOutage node.Probe = "operator: shards repaired without shard 0"
	probeJoinsInOutage   node.Probe = "operator: node joined and left beside a lost shard"
)

// registryHasQuorum reports whether some nodes are a quorum of the group that stores the node registry.
func registryHasQuorum(w *World, nodes []*process) bool {
	m := w.seen.Members.Of[w.seen.Registry.Latest.Home()]
	return countVoters(m, nodes) >= check.Quorum(len(m.Voters))
}

// crashHalf crashes the first half of the nodes, after rotating them until the rest have the registry's quorum. Repairs must then continue
// without a majority of the nodes, which random faults rarely demand.
func crashHalf(w *World, nodes []*process) {
	half := len(nodes) / 2
	for i := 0; i < len(nodes) && !registryHasQuorum(w, nodes[half:]); i++ {
		copy(nodes, slices.Concat(nodes[1:], nodes[:1]))
	}
	for _, p := range nodes[:half] {
		crashForOutage(w, p)
	}
}

func crashForOutage(w *World, p *process) {
	if p.staysFaulty = true; p.alive {
		w.record(Event{Kind: EventFault, Node: p.id, Text: faultCrash.name, Until: w.Now() + outageLasts})
		p.crash("it stays down")
	}
}

// crashBesideFullDisk begins some outages of two nodes, and reports whether it has. It crashes the first node, and fills the disk of the
// one that could take most of its replicas, which it puts second. The repairs must then choose other nodes.
func crashBesideFullDisk(w *World, nodes []*process) bool {
	c, r := &w.plan.cluster.placement, engine.NewRandom(w.plan.environment(), "full disk in outage")
	if !w.plan.trials || c.replicas == 0 || c.replaceAfter >= recoveryTime || w.plan.outage != 2 || len(nodes) < 5 || !r.Chance(35) {
		return false
	}
	shared := map[*process]int{}
	for shard := range w.shards() {
		if voters := w.having(shard); slices.Contains(voters, nodes[0]) {
			for _, p := range voters {
				shared[p]++
			}
		}
	}
	slices.SortStableFunc(nodes[1:], func(a, b *process) int { return shared[a] - shared[b] })
	crashForOutage(w, nodes[0])
	full := nodes[1]
	w.record(Event{Kind: EventFault, Node: full.id, Text: faultLowSpace.name, Until: w.Now() + outageLasts})
	full.staysFaulty = true
	full.shorten(node.SpaceFull, w.Now()+longest)
	w.causes.update()
	return true
}

func countVoters(m node.Members, among []*process) int {
	return len(slices.DeleteFunc(slices.Clone(among), func(p *process) bool { return !m.IsVoter(p.marker.Node) }))
}

// checkControlPlane runs at the end of an outage that leaves the node registry a quorum, as the loss of two nodes of five or more must. The
// healthy nodes must repair every group that has a quorum, whichever have lost theirs. In some runs a node then joins and leaves.
func checkControlPlane(w *World, r engine.Random, healthy []*process) {
	o, anyLost := w.operator, false
	isLost := func(m node.Members) bool { return countVoters(m, healthy) < check.Quorum(len(m.Voters)) }
	full := slices.DeleteFunc(w.cluster(), func(p *process) bool { return p.disk.Space() == node.SpaceOK }) // they keep their replicas
	o.awaitEnd(func() string {
		for _, shard := range w.groups() {
			m, want := w.seen.Members.Of[shard], w.plan.votersOf(shard, len(healthy))
			up := countVoters(m, healthy)
			if anyLost = anyLost || isLost(m); !isLost(m) && up+countVoters(m, full) < want {
				return fmt.Sprintf("%v has a quorum during the outage, but only %d healthy voters of %v", model.Shard(shard), up, m.Voters)
			}
		}
		return ""
	})
	if isLost(w.seen.Members.Of[0]) {
		w.probe(probeRepairsInOutage)
	}
	spare := o.spare()
	if spare == 0 || len(full) > 0 || len(healthy) < w.plan.cluster.placement.replicas || !r.Chance(60) {
		return
	}
	p := w.machine(spare)
	o.join(p)
	o.awaitIdle()
	err := errors.New("it has not finished")
	var remove func()
	remove = func() {
		o.runAt(oneOf(r, healthy...), "remove", commandTimeout, func(ctx context.Context, at *process) error {
			return o.change(ctx, at, "remove", p.marker.Node)
		}, func(result error) {
			if err = result; err != nil {
				w.After(time.Second, remove)
			}
		})
	}
	done := o.job(spare)
	remove()
	o.awaitEnd(func() string {
		if err == nil {
			return ""
		}
		return fmt.Sprintf("node %d cannot be removed during the outage: %v", p.id, err)
	})
	w.on.NodeRemoved.Publish(p.marker.Node)
	o.retire(p, done)
	if anyLost {
		w.probe(probeJoinsInOutage)
	}
}
