package world

import (
	"cmp"
	"slices"
	"time"

	"sqsd/model/lists"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/event"
)

// Fault model of membership changes: a shard is most vulnerable while its membership changes, so most changes are disturbed in one
// of these ways:
//
//   - When a node is to be removed, as many other nodes as the shard tolerates are down for a long time. The removal must wait.
//   - The leader crashes or is isolated as soon as it has accepted the change. The node that confirms the change crashes too.
//   - The members crash once the removed node knows of its removal. The leader, whose disk was slow, lacks entries that the removed
//     node has, and meets that node before the others are back.
//   - If shards are placed on a subset of the nodes, that leader may be lost permanently.
//   - A member is isolated before another node is removed, and afterwards reaches only the removed node.

func (f *faults) subscribeMemberChanges(on *events) {
	w := f.world
	on.taskBegan.Subscribe(func(t memberTask) { f.changeBegins(t, w.operator.staying()) })
	on.ChangeRequested.Subscribe(func(e event.Change) {
		if e.Kind != replica.PromoteMember {
			f.changeRequested(e.MemberChange, w.seen.Members.Of[e.Shard].Voters)
		}
	})
	on.ChangeAccepted.Subscribe(func(e event.Change) { f.changeAccepted(w.machine(e.Machine)) })
	on.ChangeFinished.Subscribe(func(e event.Change) {
		if e.IsRemoved() {
			f.changeConfirmed(w.machine(e.Machine))
		}
	})
	on.ReplicaRemoved.Subscribe(func(r event.Replica) { f.removalKnown(w.machine(r.Machine)) })
}

// disturbance is a way to disturb a membership change.
type disturbance int

const (
	undisturbed disturbance = iota
	othersDown
	leaderDown
	membersCrash
	memberIsolated
	disturbances
)

// disturbedChange is the membership change in progress.
type disturbedChange struct {
	how      disturbance
	removed  topology.NodeID // 0 if only a lost node is removed
	isolated topology.NodeID // the member that will meet the removed node before any other, or 0
	members  []*process
}

// changeBegins is called when the operator begins a membership change.
func (f *faults) changeBegins(t memberTask, staying []*process) {
	f.memberChange = disturbedChange{}
	if f.fires(onMemberChange) {
		f.disturb(cmp.Or(t.remove, t.back), t.lost, staying)
	}
}

// changeRequested is called when the controller asks for a change of one shard. There are many, so only some are disturbed.
func (f *faults) changeRequested(change replica.MemberChange, voters []topology.NodeID) {
	const disturbPercent = 25
	w := f.world
	if w.plan.cluster.placement.replicas == 0 || w.plan.Script != nil || w.plan.faultFree || f.stopped || w.Now() < f.nextDisturbance {
		return
	}

	f.nextDisturbance = w.Now() + 300*time.Millisecond
	if !f.triggers.random.Chance(disturbPercent) {
		return
	}

	var removed topology.NodeID
	if p := w.byNode(change.Member.Node()); p != nil && change.Kind == replica.RemoveMember {
		removed = p.id
	}

	f.disturb(removed, 0, lists.Map(voters, w.machineOf))
}

// disturb draws how a change is disturbed.
func (f *faults) disturb(removed, lost topology.NodeID, members []*process) {
	r := f.triggers.random
	f.memberChange = disturbedChange{how: disturbance(r.IntN(int(disturbances))), removed: removed, members: members}

	shuffled := lists.Map(r.Perm(len(members)), func(i int) topology.NodeID { return members[i].id })
	others := lists.Filter(shuffled, func(id topology.NodeID) bool { return id != removed && id != lost })

	switch f.memberChange.how {
	case othersDown:
		spare := (len(members) - 1) / 2
		if lost != 0 {
			spare--
		}
		f.takeDown(others[:min(max(spare, 0), len(others))])
	case memberIsolated:
		f.isolateMember(others)
	}
}

// takeDown crashes nodes, or drops their incoming frames, for a long time.
func (f *faults) takeDown(nodes []topology.NodeID) {
	for _, id := range nodes {
		f.injectAfter(0, FaultEvent{Kind: oneOf(f.triggers.random, faultCrash, faultDeaf), Node: id, Duration: f.drawTimeouts(4, 16)})
	}
}

// isolateMember partitions one member, often a leader, from the others.
func (f *faults) isolateMember(members []topology.NodeID) {
	r := f.triggers.random
	if len(members) == 0 || f.memberChange.removed == 0 {
		return
	}

	f.memberChange.isolated = members[0]
	if leader := f.world.anyLeader(r); slices.Contains(members, leader) && r.Chance(50) {
		f.memberChange.isolated = leader
	}
	f.injectAfter(0, FaultEvent{Kind: faultIsolate, Node: f.memberChange.isolated, Duration: f.drawTimeouts(10, 20)})
}

// changeAccepted is called when a leader has accepted a change.
func (f *faults) changeAccepted(leader *process) {
	const replacePercent = 30
	switch f.memberChange.how {
	case leaderDown:
		if f.world.plan.cluster.placement.replicas > 0 && f.triggers.random.Chance(replacePercent) {
			if spare := f.world.operator.spare(); spare != 0 { // the leader's replacement needs a spare
				f.injectAfter(f.triggers.random.Duration(0, 20*time.Millisecond), FaultEvent{Kind: faultReplace, Node: leader.id, Peer: spare})
				f.memberChange.how = undisturbed
				return
			}
		}

		kind := oneOf(f.triggers.random, faultCrash, faultIsolate)
		f.injectAfter(0, FaultEvent{Kind: kind, Node: leader.id, Duration: f.drawTimeouts(1, 4)})
	case membersCrash:
		f.memberChange.isolated = leader.id
		f.injectAfter(0, FaultEvent{Kind: faultStall, Node: leader.id, Duration: f.drawTimeouts(1, 2)})
	}
}

// changeConfirmed is called when a node confirms a removal.
func (f *faults) changeConfirmed(p *process) {
	if f.memberChange.how == leaderDown {
		f.injectAfter(0, FaultEvent{Kind: faultCrash, Node: p.id, Duration: f.triggers.random.Spread(100 * time.Millisecond)})
		f.memberChange.how = undisturbed
	}
}

// removalKnown is called when a node knows that it was removed.
func (f *faults) removalKnown(p *process) {
	if p.id != f.memberChange.removed {
		return
	}

	switch f.memberChange.how {
	case membersCrash:
		for _, member := range f.memberChange.members {
			if member == p {
				continue
			}
			e := FaultEvent{Kind: faultCrash, Node: member.id, Duration: f.drawTimeouts(2, 5)}
			if member.id == f.memberChange.isolated {
				e.Duration = f.triggers.random.Duration(0, 50*time.Millisecond)
			}
			f.injectAfter(0, e)
		}
	case memberIsolated:
		side := []topology.NodeID{f.memberChange.isolated}
		f.injectAfter(0, FaultEvent{Kind: faultPartition, Node: p.id, Side: side, Duration: f.drawTimeouts(3, 6)})
	default:
		return
	}

	f.memberChange.how = undisturbed
}

// crashDuringRebalance may restart the only voter in a zone while its shard has a surplus replica, once in a run. The controller removes
// the surplus within a fraction of a second, so random crashes rarely meet it.
func crashDuringRebalance(f *faults, on *events) {
	w := f.world
	done := false
	c := &w.plan.cluster.placement
	r := w.stream("crash during a rebalance")
	on.MembersChanged.Subscribe(func(e event.Members) {
		voters := e.After.Voters
		switch {
		case done, f.stopped, !w.plan.scenarios, w.plan.Script != nil:
			return
		case c.zones == 0, c.replicas == 0, len(voters) != c.replicas+1: // no zones, or no surplus
			return
		case slices.ContainsFunc(voters, func(id topology.NodeID) bool { return !w.isCurrent(id) }): // a repair, not a rebalance
			return
		}

		for _, id := range voters {
			p := w.byNode(id)
			isNeighbor := func(other topology.NodeID) bool {
				return other != id && w.plan.Zone(w.byNode(other).id) == w.plan.Zone(p.id)
			}
			done = !slices.ContainsFunc(voters, isNeighbor) && !mayHaveFailed(p) && r.Chance(50)
			if done {
				f.injectAfter(0, FaultEvent{Kind: faultCrash, Node: p.id, Duration: r.Duration(time.Second, 4*time.Second)})
				return
			}
		}
	})
}
