package sim

import (
	"context"
	"slices"

	"sqsd/node"
	"sqsd/sim/internal/event"
)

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
	var requests [groupIDs][]node.MemberChange
	on.ChangeRequested.Subscribe(func(e event.Change) {
		if e.Kind == node.RemoveMember && e.Keep > 0 && !slices.Contains(requests[e.Shard], e.MemberChange) {
			requests[e.Shard] = append(requests[e.Shard], e.MemberChange)
		}
	})
	on.MembersChanged.Subscribe(func(e event.Members) {
		if w.Now() >= f.staleUntil {
			return
		}
		for _, change := range requests[e.Shard] {
			if e.After.IsMember(change.Member.Node()) {
				f.requestLate(e.Shard, change)
			}
		}
		if left := e.After.Voters; len(left) < len(e.Before.Voters) && len(left) == w.plan.cluster.placement.replicas {
			f.requestLate(e.Shard, node.MemberChange{Kind: node.RemoveMember, Member: e.After.ID(oneOf(w.random.tasks, left...)), Keep: len(left)})
		}
	})
}

// requestLate asks a group's leader for a change, a few ticks from now.
func (f *faults) requestLate(shard node.ShardID, change node.MemberChange) {
	w := f.world
	w.After(w.random.tasks.Spread(2*w.plan.cluster.tick), func() {
		if leader := w.seen.Leaders.Latest[shard]; !f.stopped && leader != 0 && w.machine(leader).leads(int(shard)) {
			p := w.machine(leader)
			p.tasks.Go(func() { _ = p.daemon.Host.ChangeMembers(context.Background(), shard, change) })
		}
	})
}
