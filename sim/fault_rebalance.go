package sim

import (
	"slices"
	"time"

	"sqsd/node"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// crashDuringRebalance may restart the only voter in a zone while its shard has a surplus replica, once in a run. The controller removes
// the surplus within a fraction of a second, so random crashes rarely meet it.
func crashDuringRebalance(f *faults, on *events) {
	w, done := f.world, false
	c, r := &w.plan.cluster.placement, engine.NewRandom(w.plan.environment(), "crash during a rebalance")
	on.MembersChanged.Subscribe(func(e event.Members) {
		voters := e.After.Voters
		if done || f.stopped || !w.plan.trials || w.plan.Script != nil || c.zones == 0 || c.replicas == 0 || len(voters) != c.replicas+1 ||
			slices.ContainsFunc(voters, func(id node.NodeID) bool { return !w.isCurrent(id) }) {
			return
		}
		for _, id := range voters {
			p := w.byNode(id)
			isNeighbor := func(other node.NodeID) bool {
				return other != id && w.plan.zone(w.byNode(other).id) == w.plan.zone(p.id)
			}
			if done = !slices.ContainsFunc(voters, isNeighbor) && !mayHaveFailed(p) && r.Chance(50); done {
				f.injectAfter(0, FaultEvent{Kind: faultCrash, Node: p.id, Duration: r.Duration(time.Second, 4*time.Second)})
				return
			}
		}
	})
}
