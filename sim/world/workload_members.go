package world

import (
	"context"
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// Fault model of membership: nodes are added, removed, emptied and replaced while the cluster serves requests, by the commands that an
// operator has (operator.go). Changes that are impossible are skipped. A node is lost only while every shard can do without it. In half of
// the runs a three-node cluster keeps three voters, except while a node is emptied. No node is lost or removed before all nodes have met.
//
// Blind spots: no node joins with an unused --id, and few rejoin a cluster without a node registry. Only unit tests require a node to
// forget removed peers, to adopt its stored registry without a quorum, and to repeat a removal in a new registry. The lag of a promoted
// learner is not checked. No known seed fails if a removal leaves a quorum that is far behind, or if a stopping node accepts a leadership
// transfer.

var faultJoin = &faultKind{
	name: "join", about: "the node joins the cluster",
	ownDraw: true, disconnects: true, admin: true,
	draw: func(f *faults, e *FaultEvent) {
		e.Node = f.world.operator.spare()
	},
	check:  func(e *FaultEvent, p *Plan) error { return p.checkSpare(e.Node) },
	inject: func(f *faults, e FaultEvent) { f.world.operator.add(memberTask{add: e.Node, fault: &e}) },
}

var faultRemove = &faultKind{
	name: "remove", about: "the node is removed from the cluster",
	fields: []string{"lost"}, ownDraw: true, disconnects: true, admin: true,
	draw: func(f *faults, e *FaultEvent) {
		if lost := oneOf(f.random, f.world.cluster()...).id; lost != e.Node && f.random.Chance(30) && !f.world.plan.faultFree {
			e.Side = []topology.NodeID{lost}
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
		e.Peer = f.world.operator.spare()
		if e.Peer == 0 {
			e.Node = 0
		}
	},
	check: func(e *FaultEvent, p *Plan) error { return p.checkSpare(e.Peer) },
	inject: func(f *faults, e FaultEvent) {
		f.world.operator.add(memberTask{add: e.Peer, lost: e.Node, fault: &e})
	},
}

var faultWipe = &faultKind{
	name: "wipe", about: "a node that has joined loses its disk and its ID, and joins again at the same address",
	ownDraw: true, disconnects: true, betweenNodes: true,
	draw: func(f *faults, e *FaultEvent) {
		f.aimAt(e, func(p *process) bool { return f.world.plan.joins(p.id) })
	},
	inject: func(f *faults, e FaultEvent) {
		o := f.world.operator
		t := memberTask{lost: e.Node, returns: true}
		if !f.world.plan.joins(e.Node) || f.world.plan.cluster.placement.replicas == 0 || o.deferred != nil {
			return
		}
		f.happens(e)
		if o.isPossible(t) {
			o.add(t)
		} else {
			o.deferred = &t
		}
	},
}

var faultRejoin = &faultKind{
	name: "rejoin", about: "the node is emptied, and then gets its share of the replicas again",
	admin: true, ownDraw: true, disconnects: true, betweenNodes: true,
	inject: func(f *faults, e FaultEvent) { f.world.operator.add(memberTask{back: e.Node, fault: &e}) },
}

// memberFaults are enabled in runs with spare nodes.
var memberFaults = []*faultKind{faultJoin, faultRemove, faultReplace, faultRejoin, faultDiverge}

func (p *Plan) checkSpare(machine topology.NodeID) error {
	if int(machine) <= p.cluster.nodes {
		return fmt.Errorf("n%d is a bootstrap member, want a spare node", machine)
	}
	return nil
}

// drawMembers decides whether the membership changes during the run. It does not if nodes may lose data: see fault_data_loss.go.
func (p *Plan) drawMembers(r engine.Random) {
	const unchangedPercent = 50
	if p.faultFree || p.Profile == Placement || p.Profile == Upgrade || r.Chance(unchangedPercent) {
		return
	}
	if p.faults.has(func(k *faultKind) bool { return k.rare }) {
		return
	}

	p.cluster.spares = min(r.Between(1, mostSpares), mostMachines-p.cluster.nodes)
	p.cluster.fewest = r.IntN(2)
	others := p.faults.totalWeight()
	for _, k := range memberFaults {
		if !k.betweenNodes || p.cluster.nodes > 1 {
			p.faults.weights[k.number()] = 1 + others*oneOf(r, 1, 2, 4)/20
		}
	}
}

// drawPlacement gives each shard three replicas in a cluster of up to seven nodes.
func (p *Plan) drawPlacement(r engine.Random) {
	p.cluster.spares = r.Between(6, 7) - p.cluster.nodes
	p.cluster.placement = placementPlan{
		replicas: 3, zones: oneOf(r, 0, 2, 3), replaceAfter: oneOf(r, 500*time.Millisecond, 3*time.Second, 10*time.Second),
		large: r.Chance(30),
	}
	p.core = nil
	if p.faultFree {
		p.cluster.placement.replaceAfter = 10 * time.Minute
		return
	}

	p.faults.dropRare()
	others := p.faults.totalWeight()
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
	const noMaintenancePercent, upgradePercent = 40, 40
	if !p.faultFree || p.solo.until > 0 || p.cluster.nodes < 3 || (p.Profile != Placement && r.Chance(noMaintenancePercent)) {
		return
	}

	if p.Profile != Placement {
		p.cluster.spares = r.Between(1, 2)
	}
	p.faults.every = p.Chaos / 6
	for _, k := range []*faultKind{faultJoin, faultRemove, faultRejoin, faultDrain, faultRestart} {
		p.faults.weights[k.number()] = oneOf(r, 0, 1, 3)
	}

	if r.Chance(upgradePercent) {
		p.cluster.old = p.nodes()
		p.faults.weights[faultRestart.number()] = 10
	}
}

const mostSpares, mostMachines = 4, 9

// Fault model of stale removals: a request of the controller may be delayed for any time, in the network or in a task. While this fault
// lasts, each change of a group's members is followed by the earlier requests to remove one of them. A voter's removal is also followed
// by the request of a deposed controller, which has chosen another voter. The leader must reject a request whose member has left and
// returned, or that would now leave too few voters. The fault excuses no failure.

var faultStaleRemovals = &faultKind{
	name: "stale removals", about: "the controller's requests to remove a replica arrive again after later membership changes",
	fields: []string{"for"}, everyone: true, secondary: true, betweenNodes: true,
	subscribe: replayRemovals,
	inject: func(f *faults, e FaultEvent) {
		f.happens(e)
		f.staleUntil = f.world.Now() + e.Duration
	},
}

func replayRemovals(f *faults, on *events) {
	w := f.world
	var requests [groupIDs][]replica.MemberChange

	on.ChangeRequested.Subscribe(func(e event.Change) {
		if e.Kind == replica.RemoveMember && e.Keep > 0 && !slices.Contains(requests[e.Shard], e.MemberChange) {
			requests[e.Shard] = append(requests[e.Shard], e.MemberChange)
		}
	})

	on.MembersChanged.Subscribe(func(e event.Members) {
		if w.Now() >= f.staleUntil || w.seen.Registry.Latest.Version == 0 { // only a controller sends these, and it needs a registry
			return
		}
		for _, change := range requests[e.Shard] {
			if e.After.IsMember(change.Member.Node()) {
				f.requestLate(e.Shard, change)
			}
		}

		if left := e.After.Voters; len(left) < len(e.Before.Voters) && len(left) == w.plan.cluster.placement.replicas {
			member := e.After.ID(oneOf(w.Jitter("stale removals"), left...))
			f.requestLate(e.Shard, replica.MemberChange{Kind: replica.RemoveMember, Member: member, Keep: len(left)})
		}
	})
}

// requestLate asks a group's leader for a change, a few ticks from now.
func (f *faults) requestLate(shard topology.ShardID, change replica.MemberChange) {
	w := f.world
	w.After(w.Jitter("late changes").Spread(2*w.plan.cluster.tick), func() {
		if leader := w.seen.Leaders.Latest[shard]; !f.stopped && leader != 0 && w.machine(leader).leads(int(shard)) {
			p := w.machine(leader)
			p.tasks.Go(func() { _ = p.daemon.Host.ChangeMembers(context.Background(), shard, change) })
		}
	})
}

// A removal that a leader has accepted cannot be revoked. Once it is committed, the remaining voters must work without the removed one, so
// a majority of them must be alive at that moment, as far as the leader can know.

func checkRemovals(w *World) {
	w.on.ChangeAccepted.Subscribe(func(e event.Change) {
		leader := w.machine(e.Machine)
		s := &leader.member(int(e.Shard)).status
		switch id := e.Member.Node(); {
		case e.Kind != replica.RemoveMember || !s.Members.IsMember(id):
		case !s.Members.Has(e.Member):
			engine.Violate(model.Live, "", "node %d began to remove node %d from %v, but the request was for an earlier membership",
				leader.id, id, model.Shard(e.Shard))
		case s.Members.IsVoter(id):
			checkRemoval(w, leader, s, id)
		}
	})
}

// checkRemoval checks that the shard keeps a quorum without the voter that its leader is about to remove.
func checkRemoval(w *World, leader *process, s *replica.Status, id topology.NodeID) {
	stay := lists.Filter(s.Members.Voters, func(v topology.NodeID) bool { return v != id })
	alive := lists.Filter(stay, func(v topology.NodeID) bool {
		return v == leader.metadata.Node || w.Now()-w.network.lastContact(leader, w.byNode(v)) <= w.noticeTime()
	})

	if len(alive) < check.Quorum(len(stay)) {
		engine.Violate(model.Live, "",
			"node %d began to remove node %d from %v, but of the remaining voters %v it can have heard recently only from %v", leader.id,
			id, model.Shard(s.Shard), stay, alive)
	}
}
