package membership

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"

	"sqsd/node/control/controller"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// Only the controller changes shard membership. The leader of the registry's home writes a requested node state to the registry, and
// the request is done when the shards match it.

// reconcileInRegistry handles a request on a shard leader. handled is false for one that concerns only the shard's own membership.
func (r *Reconciler) reconcileInRegistry(ctx context.Context, q request, m topology.Members) (a response, handled bool) {
	has := slices.Contains(m.Voters, q.Node) || slices.Contains(m.Learners, q.Node)
	switch q.Desired {
	case vote:
		return response{State: done, Text: fmt.Sprintf("node %d will receive its share of the replicas", q.Node)}, true
	case admit:
		return r.register(ctx, q, m), true
	case empty, stay:
		return r.stateHere(ctx, q, m), true
	case replace:
		if r.cfg.Network.Reaches(q.Node) {
			return a, false
		}
	case remove:
	default:
		return a, false
	}

	if q.Shard == r.resolve(home) {
		a = r.stateHere(ctx, q, m)
		if a.State != done {
			return a, true
		}
	} else if has || !r.known().Is(q.Node, controller.Removed) {
		// The node left shard 0 before the registry existed, or the request is already satisfied.
		if a, err := r.retry(ctx, request{Shard: home, Desired: q.Desired, Node: q.Node}, r.debug); err != nil && a.State != rejected {
			return response{State: waits, Text: a.Text}, true
		}
	}
	return response{State: waits, Text: fmt.Sprintf("node %d still has a replica", q.Node)}, has
}

var stateFor = map[desired]controller.State{stay: controller.Active, replace: controller.Removed}

// stateHere writes the requested node state to the registry, and responds whether the shards match it yet.
func (r *Reconciler) stateHere(ctx context.Context, q request, m topology.Members) response {
	var rejection error
	wasLeaving := false
	rec, err := r.updateRegistry(ctx, func(rec *controller.Registry) (changed bool) {
		if since := q.Since; since > 0 {
			if q.Desired == replace { // another node has its address, so a later drain or undrain does not supersede this
				since = rec.Version
			}
			wasLeaving = rec.Is(q.Node, controller.Leaving)
			changed, rejection = rec.SetState(q.Node, cmp.Or(stateFor[q.Desired], controller.Leaving), since)
		}
		return changed
	})

	switch {
	case err != nil:
		return response{State: waits, Text: err.Error()}
	case rec.Version == 0 && q.Desired == stay: // no node can be leaving yet
		return response{State: done}
	case rec.Version == 0:
		return initializing
	case q.Desired == replace && rec.Node(q.Node) == nil && m.WasRemoved(q.Node): // it is entered once the other shards have leaders
		return initializing
	case q.Since == 0: // this may be a delayed request that its sender has abandoned
		return response{State: waits, Since: rec.Version}
	case rejection != nil:
		return response{State: rejected, Text: rejection.Error()}
	case q.Desired == stay && !wasLeaving:
		return response{State: done}
	case q.Desired == stay:
		r.hear(rec)
		r.survey(ctx) // otherwise a recovery of the registry's home could resume the emptying
		return response{State: done, Text: fmt.Sprintf("node %d will receive its share of the replicas", q.Node)}
	case rec.Is(q.Node, controller.Removed) && q.Desired != empty: // a replaced node may still be a voter
		return response{State: done, Text: fmt.Sprintf("node %d is removed", q.Node)}
	}
	return r.completeLeave(ctx, q, rec)
}

// completeLeave responds whether a leaving node is empty, and then retires it if it is to be removed.
func (r *Reconciler) completeLeave(ctx context.Context, q request, rec *controller.Registry) response {
	r.hear(rec) // so that the view includes the newest shards
	now := r.collectView(ctx)
	switch has := now.ReplicaCount(q.Node); {
	case has > 0:
		why := cmp.Or(awaited(rec), obstacle(now, q.Node))
		return response{State: waits, Text: fmt.Sprintf("node %d still has %s%s", q.Node, english.Plural(has, "replica", ""), why)}
	case !now.Covers(q.Node):
		return response{State: waits, Text: "some shards have no leader"}
	case q.Desired == empty:
		return response{State: done, Text: fmt.Sprintf("node %d is empty", q.Node)}
	}

	after, err := r.updateRegistry(ctx, func(after *controller.Registry) bool { return after.Retire(q.Node, rec, now) })
	switch {
	case err != nil:
		return response{State: waits, Text: err.Error()}
	case !after.Is(q.Node, controller.Removed):
		return response{State: waits, Text: "the node registry changed; retrying"}
	}
	return response{State: done, Text: fmt.Sprintf("node %d is removed", q.Node)}
}

// awaited names a node that a leaving node waits for, as a suffix for a progress message, or returns "".
func awaited(rec *controller.Registry) string {
	i := slices.IndexFunc(rec.Nodes, rec.IsAwaited)
	if i < 0 || rec.ActiveNodes() >= rec.ReplicationFactor() {
		return ""
	}
	return fmt.Sprintf("; node %d at %s has joined but not started: start it, or remove it", rec.Nodes[i].ID, rec.Nodes[i].Address)
}

// obstacle says what keeps the replicas of a leaving node in place, as a suffix for a progress message, or returns "".
func obstacle(now *controller.ClusterView, leaving topology.NodeID) string {
	isSilent := func(id topology.NodeID) bool { return id != leaving && now.Nodes[id] == nil }
	for _, v := range now.Groups() {
		if !slices.Contains(v.Voters, leaving) {
			continue
		}

		silent := slices.IndexFunc(v.Voters, isSilent)
		switch {
		case v.Leader == 0:
			return fmt.Sprintf("; %s has no leader", v.Shard.Name())
		case len(v.Learners) > 0 && slices.Contains(now.LowDisk, v.Learners[0]):
			return fmt.Sprintf("; node %d is short of disk space for a copy of %s", v.Learners[0], v.Shard.Name())
		case len(v.Learners) > 0:
			return fmt.Sprintf("; waiting for node %d to copy %s", v.Learners[0], v.Shard.Name())
		case silent >= 0:
			return fmt.Sprintf("; node %d, which also has %s, is unreachable: start it, or add a node", v.Voters[silent], v.Shard.Name())
		}
	}
	return ""
}

// register assigns an ID to a new node.
func (r *Reconciler) register(ctx context.Context, q request, m topology.Members) response {
	if a, final := r.rejectJoin(q); final {
		return a
	}

	defer r.joining.Notify()
	var id topology.NodeID
	used := m.Known()
	if lost := r.cfg.Lost(); len(lost) > 0 { // the recovery may have rolled the registry back, and not have completed it yet
		used = slices.Concat(used, lost, r.cfg.Network.Known().IDs())
	}

	rec, err := r.updateRegistry(ctx, func(rec *controller.Registry) (changed bool) {
		if rec.Version > 0 {
			a := controller.JoinRequest{Address: q.For.Address, FormerIDs: q.For.FormerIDs, Wanted: q.For.Wanted}
			id, changed = rec.Register(a, used, cluster.MaxNodes)
		}
		return changed
	})

	switch {
	case err != nil:
		return response{State: waits, Text: err.Error()}
	case rec.Version == 0:
		return initializing
	case id == 0:
		return response{State: rejected, Text: fmt.Sprintf("the cluster already has %d nodes, which is the maximum", cluster.MaxNodes)}
	case rec.Node(id) == nil:
		return response{State: done, Offer: id}
	}
	return response{State: done, Node: id}
}

// initializing is the response until the controller has created the node registry.
var initializing = response{State: waits, Text: "the node registry is still being initialized"}
