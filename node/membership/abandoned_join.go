package membership

import (
	"context"
	"slices"
	"time"

	"sqsd/node"
	"sqsd/node/controller"
)

// A rejoining node may restart before it has stored its new ID, and then find its old data readable again. Without a node registry, the
// unused ID is a learner of shard 0. It never announces a format, so it would block the upgrade that introduces the registry forever.

// joinGrace is how long a join must appear abandoned. A connection may outlive its process, and two nodes may swap addresses as they start.
const joinGrace = 30 * time.Second

// dropAbandonedJoins removes the learners of abandoned joins, if this node leads shard 0 and that has no registry.
func (r *Reconciler) dropAbandonedJoins(ctx context.Context, all []node.Status) {
	earlier := r.abandonedAt
	r.abandonedAt = nil
	s, _ := statusOf(all, 0)
	if !s.Leading || controller.HasRegistry(s) {
		return
	}

	r.abandonedAt = map[node.NodeID]time.Duration{}
	for _, c := range s.Members.Claims {
		if !r.isAbandoned(c, s.Members) {
			continue
		}

		since, found := earlier[c.Node]
		if !found {
			since = r.rt.Elapsed()
		}
		r.abandonedAt[c.Node] = since
		if r.rt.Elapsed()-since >= joinGrace {
			r.cfg.Logger.Info("removing an unused node ID, because an older member runs at its address", "node", c.Node, "address", c.By)
			r.debug(0, r.ask(ctx, r.cfg.Self, request{Desired: replace, Node: c.Node}).Text)
		}
	}
}

// isAbandoned reports whether a learner has never been heard of, while an older voter runs at the address from which it joined.
func (r *Reconciler) isAbandoned(c node.Claim, m node.Members) bool {
	reached := r.reached()
	hasReturned := func(id node.NodeID) bool { return id < c.Node && reached[id] == c.By }
	return r.cfg.Network.Known()[c.Node] == "" && slices.ContainsFunc(m.Voters, hasReturned)
}
