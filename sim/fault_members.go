package sim

import (
	"fmt"
	"time"

	"sqsd/node"
	"sqsd/node/codec"
	"sqsd/sim/internal/engine"
)

// Fault model of membership: nodes are added, removed, emptied and replaced while the cluster serves requests, by the commands that an
// operator has (operator.go). Changes that are impossible are skipped. A node is lost only while every shard can do without it. In half of
// the runs a three-node cluster keeps three voters, except while a node is emptied. No node is lost or removed before all nodes have met.

var faultJoin = &faultKind{
	name: "join", about: "the node joins the cluster",
	ownDraw: true, disconnects: true, admin: true,
	draw: func(f *faults, e *FaultEvent) { e.Duration, e.Node = 0, f.world.operator.spare() },
	check: func(e *FaultEvent, p *Plan) error {
		if int(e.Node) <= p.cluster.nodes {
			return fmt.Errorf("n%d is a bootstrap member, want a spare node", e.Node)
		}
		return nil
	},
	inject: func(f *faults, e FaultEvent) { f.world.operator.add(memberTask{add: e.Node, fault: &e}) },
}

var faultRemove = &faultKind{
	name: "remove", about: "the node is removed from the cluster",
	fields: []string{"lost"}, ownDraw: true, disconnects: true, admin: true,
	draw: func(f *faults, e *FaultEvent) {
		e.Duration = 0
		if lost := oneOf(f.random, f.world.cluster()...).id; lost != e.Node && f.random.Chance(30) && !f.world.plan.faultFree {
			e.Side = []node.NodeID{lost}
		}
	},
	check: func(e *FaultEvent, _ *Plan) error {
		if len(e.Side) > 1 {
			return fmt.Errorf("%d nodes are lost at once, want at most one", len(e.Side))
		}
		return nil
	},
	inject: func(f *faults, e FaultEvent) {
		t := memberTask{remove: e.Node, fault: &e}
		if len(e.Side) > 0 {
			t.lost = e.Side[0]
		}
		f.world.operator.add(t)
	},
}

var faultReplace = &faultKind{
	name: "replace", about: "the node is permanently lost and replaced by a new one",
	fields: []string{"by"}, ownDraw: true, disconnects: true, betweenNodes: true,
	draw: func(f *faults, e *FaultEvent) {
		e.Duration, e.Peer = 0, f.world.operator.spare()
		if e.Peer == 0 {
			e.Node = 0
		}
	},
	check: func(e *FaultEvent, p *Plan) error {
		if int(e.Peer) <= p.cluster.nodes {
			return fmt.Errorf("n%d is a bootstrap member, want a spare node", e.Peer)
		}
		return nil
	},
	inject: func(f *faults, e FaultEvent) {
		f.world.operator.add(memberTask{add: e.Peer, lost: e.Node, fault: &e})
	},
}

var faultWipe = &faultKind{
	name: "wipe", about: "a node that has joined loses its disk and its ID, and joins again at the same address",
	ownDraw: true, disconnects: true, betweenNodes: true,
	draw: func(f *faults, e *FaultEvent) {
		e.Duration = 0
		f.aimAt(e, func(p *process) bool { return f.world.plan.joins(p.id) })
	},
	inject: func(f *faults, e FaultEvent) {
		o, t := f.world.operator, memberTask{lost: e.Node, returns: true}
		if !f.world.plan.joins(e.Node) || f.world.plan.cluster.placement.replicas == 0 || o.deferred != nil {
			return
		}
		if f.happens(e); o.isPossible(t) {
			o.add(t)
		} else {
			o.deferred = &t
		}
	},
}

var faultRejoin = &faultKind{
	name: "rejoin", formerly: "return", about: "the node is emptied, and then gets its share of the replicas again",
	admin: true, ownDraw: true, disconnects: true, betweenNodes: true,
	draw:   func(_ *faults, e *FaultEvent) { e.Duration = 0 },
	inject: func(f *faults, e FaultEvent) { f.world.operator.add(memberTask{back: e.Node, fault: &e}) },
}

// memberFaults are in runs with spare nodes.
var memberFaults = []*faultKind{faultJoin, faultRemove, faultReplace, faultRejoin, faultDiverge}

// drawMembers decides whether the members change in the run. They do not if nodes may lose data, see fault_data_loss.go.
func (p *Plan) drawMembers(r engine.Random) {
	if p.faultFree || p.Profile == Placement || r.Chance(50) {
		return
	}
	if p.faults.has(func(k *faultKind) bool { return k.rare }) {
		return
	}
	p.cluster.spares, p.cluster.fewest = r.Between(1, mostSpares), r.IntN(2)
	others := 0
	for _, weight := range p.faults.weights {
		others += weight
	}
	for _, k := range memberFaults {
		if !k.betweenNodes || p.cluster.nodes > 1 {
			p.faults.weights[k.number()] = 1 + others*oneOf(r, 1, 2, 4)/20
		}
	}
}

// drawPlacement lets each shard live on three nodes of up to seven.
func (p *Plan) drawPlacement(r engine.Random) {
	p.cluster.spares, p.cluster.placement = r.Between(6, 7)-p.cluster.nodes, placementPlan{
		replicas: 3, zones: oneOf(r, 0, 2, 3), replaceAfter: oneOf(r, 500*time.Millisecond, 3*time.Second, 10*time.Second),
		large: r.Chance(30),
	}
	if p.core = nil; p.faultFree {
		p.cluster.placement.replaceAfter = 10 * time.Minute
		return
	}
	others := 0
	for i, k := range faultKinds {
		if k.rare {
			p.faults.weights[i] = 0
		}
		others += p.faults.weights[i]
	}
	for _, k := range memberFaults {
		p.faults.weights[k.number()] = 1 + others*oneOf(r, 1, 2, 4)/20
	}
	p.faults.weights[faultJoin.number()] += others / 10
	if r.Chance(30) {
		p.faults.weights[faultWipe.number()] = 2 * p.faults.weights[faultJoin.number()]
		p.cluster.placement.replaceAfter = 10 * time.Minute // the new node must not wait for it
	}
}

// drawMaintenance lets an operator change and restart the nodes of most fault-free runs.
func (p *Plan) drawMaintenance(r engine.Random) {
	if !p.faultFree || p.solo.until > 0 || p.cluster.nodes < 3 || p.Profile != Placement && r.Chance(40) {
		return
	}
	if p.Profile != Placement {
		p.cluster.spares = r.Between(1, 2)
	}
	p.faults.every = p.Chaos / 6
	for _, k := range []*faultKind{faultJoin, faultRemove, faultRejoin, faultDrain, faultRestart} {
		p.faults.weights[k.number()] = oneOf(r, 0, 1, 3)
	}
	if r.Chance(40) {
		p.cluster.old, p.cluster.oldFormat = p.nodes(), oneOf(r, codec.FormatTopics, node.NewestFormat-1)
		p.faults.weights[faultRestart.number()] = 10
	}
}

const mostSpares = 4
