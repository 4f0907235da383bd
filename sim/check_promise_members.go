package sim

import (
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/controller"
	"sqsd/sim/internal/event"
)

// newRegistryPromise returns a promise that depends on the node registry, which a recovery may roll back.
func newRegistryPromise[S comparable](w *World, origin string) *promise[S] {
	pr := newPromise[S](w, model.Durable, origin)
	w.on.RolledBack.Subscribe(func(event.Rollback) { pr.endAll() })
	return pr
}

// checkMemberPromises checks that a node stays removed, empty or active until another command changes that.
func checkMemberPromises(w *World) {
	removed := newRegistryPromise[node.NodeID](w, "it was removed")
	empty := newRegistryPromise[node.NodeID](w, "it was emptied")
	active := newRegistryPromise[node.NodeID](w, "it was undrained")
	w.on.memberCommand.Subscribe(func(c memberCommand) {
		succeeded := c.ended && c.err == nil && !w.disaster.running
		switch c.name {
		case "remove":
			if active.end(c.id); succeeded {
				removed.begin(c.id)
			}
		case "empty":
			active.end(c.id)
			empty.follow(c.id, succeeded)
		case "undrain":
			empty.end(c.id)
			active.follow(c.id, succeeded && !c.machine.retired)
		}
	})
	empty.probeNewGroups(probeGroupWhileEmpty)
	for _, pr := range []*promise[node.NodeID]{removed, empty} {
		enforce(pr, &w.on.RegistryChanged, func(id node.NodeID, _ time.Duration, _ *controller.Registry) string { return w.unlessRemoved(id) })
		enforce(pr, &w.on.MembersChanged, func(id node.NodeID, since time.Duration, e event.Members) string {
			// A delayed request may still add a learner, which the controller removes again.
			if e.After.IsVoter(id) || w.plan.faultFree && e.After.IsLearner(id) && !e.Before.IsLearner(id) && w.Now() > since+w.plan.failover() {
				return fmt.Sprintf("node %d has a replica of %v", id, model.Shard(e.Shard))
			}
			return ""
		})
	}
	enforce(active, &w.on.RegistryChanged, func(id node.NodeID, _ time.Duration, _ *controller.Registry) string { return w.unlessActive(id) })
	enforce(removed, &w.on.readiness, func(id node.NodeID, since time.Duration, e readiness) string {
		switch from := e.began - removalNoticed; {
		case e.machine.marker.Node != id || from < since:
		case e.err != nil:
			w.probe(probeRemovedUnready)
		case w.plan.faultFree || w.wasAllConnected(since):
			return fmt.Sprintf("node %d is ready", id)
		}
		return ""
	})
}

// removalNoticed is how long a removed node may stay ready: a round of the controller, and its timeout.
const removalNoticed = 4 * time.Second

// checkFencing checks that the nodes which a recovery has declared lost stay out, also after the survivors restart.
func checkFencing(w *World) {
	type fence struct{ survivor, lost node.NodeID }
	const origin = "sqsd recover had fenced it"
	lost, fenced := newRegistryPromise[node.NodeID](w, origin), newPromise[fence](w, model.Durable, origin)
	w.on.fenced.Subscribe(func(e fencing) {
		for _, id := range e.lost {
			lost.begin(id)
			for _, p := range e.survivors {
				fenced.begin(fence{p.marker.Node, id})
			}
		}
	})
	enforce(lost, &w.on.MembersChanged, func(id node.NodeID, _ time.Duration, e event.Members) string {
		if !e.Before.IsEmpty() && !e.Before.IsMember(id) && e.After.IsVoter(id) {
			return fmt.Sprintf("node %d became a voter of %v", id, model.Shard(e.Shard))
		}
		return ""
	})
	enforce(lost, &w.on.RegistryChanged, func(id node.NodeID, _ time.Duration, r *controller.Registry) string {
		if !slices.Contains(r.Lost(), id) {
			return fmt.Sprintf("the node registry no longer lists node %d as lost", id)
		}
		return ""
	})
	enforce(fenced, &w.on.Opened, func(f fence, _ time.Duration, machine node.NodeID) string {
		if p := w.machine(machine); p.marker.Node == f.survivor && !p.isAbandoned() && !slices.Contains(p.daemon.Peers.Lost(), f.lost) {
			return fmt.Sprintf("node %d has restarted and accepts node %d", p.id, f.lost)
		}
		return ""
	})
}
