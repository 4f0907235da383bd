package sim

import (
	"errors"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/simnet"
)

// A removal that a leader has accepted cannot be called back. Once it is committed, the voters that stay must do without the
// removed one. So a majority of them must be alive at that moment, as far as the leader can know. And before the operator hears
// that the removal is done, and stops the removed node, a majority must know of it. Otherwise the leader may go down for good
// while the others wait for the vote of a node that is gone.

// Requested implements node.Observer.
func (o *replicaObserver) Requested(shard node.ShardID, change node.MemberChange, done func(error)) func(error) {
	w, p, m := o.world, o.process, o.process.member(int(shard))
	if change.Kind != node.PromoteMember {
		w.disturber.changeRequested(change, w.observer.members[shard].Voters)
	}
	m.requested = append(m.requested, &change)
	return func(err error) {
		m.requested = slices.DeleteFunc(m.requested, func(c *node.MemberChange) bool { return c == &change })
		if change.Kind == node.RemoveMember && (err == nil || errors.Is(err, node.ErrWasRemoved)) {
			w.checkConfirmed(p, shard, change.Member)
			w.disturber.changeConfirmed(p)
		}
		if change.Kind == node.AddMember && err == nil && change.By != "" {
			w.observer.claims = append(w.observer.claims, node.Claim{Node: change.Member.Node(), By: change.By})
		}
		done(err)
	}
}

// watchChanges is called after a replica has advanced. A request that it has not rejected by then is accepted.
func (w *World) watchChanges(p *process, s *node.Status) {
	m := p.member(int(s.Shard))
	accepted := m.requested
	if m.requested = nil; s.Failed != nil {
		return
	}
	if s.Removed {
		w.disturber.removalKnown(p)
	}
	w.checkClaims(p, s)
	for _, change := range accepted {
		if change.Kind == node.RemoveMember && s.Members.Has(change.Member) && s.Members.IsVoter(change.Member.Node()) {
			w.checkRemoval(p, s, change.Member.Node())
		}
		w.disturber.changeAccepted(p)
	}
}

// checkClaims checks that shard 0 knows for whom it added a learner. Otherwise a new node that asks again would get another ID.
func (w *World) checkClaims(p *process, s *node.Status) {
	for _, c := range w.observer.claims {
		if s.Shard == 0 && s.Members.IsLearner(c.Node) && s.Members.ID(c.Node).IsFirst() && !slices.Contains(s.Members.Claims, c) {
			engine.Violate(model.NoSilentCorruption, "", "node %d lost the claim under which node %d was added to %v", p.id, c.Node,
				model.Shard(s.Shard))
		}
	}
}

// checkRemoval checks that the shard can do without a voter that its leader is about to remove.
func (w *World) checkRemoval(leader *process, s *node.Status, id node.NodeID) {
	var stay, alive []node.NodeID
	for _, v := range s.Members.Voters {
		if v == id {
			continue
		}
		stay = append(stay, v)
		if v == leader.marker.Node || w.Now()-w.lastContact(leader, w.byNode(v)) <= w.noticeTime() {
			alive = append(alive, v)
		}
	}
	if len(alive) <= len(stay)/2 {
		engine.Violate(model.Live, "",
			"node %d began to remove node %d from %v, but of the remaining voters %v it can have heard recently only from %v", leader.id,
			id, model.Shard(s.Shard), stay, alive)
	}
}

// checkConfirmed checks that most voters know of a removal that is done. Nodes that were still running shortly before it, or
// have just started, count as knowing it.
func (w *World) checkConfirmed(leader *process, shard node.ShardID, id node.MemberID) {
	stay := leader.status(int(shard)).Members.Voters
	applied := w.causes.votersSince(shard) // a paused leader confirms much later
	var know []node.NodeID
	for _, v := range stay {
		p := w.byNode(v)
		switch {
		case !p.alive && applied-p.silentSince > w.noticeTime():
		case p.alive && w.Now()-p.startedAt > w.noticeTime() && p.status(int(shard)).Members.Has(id):
		default:
			know = append(know, v)
		}
	}
	if len(know) <= len(stay)/2 {
		engine.Violate(model.Live, "", "node %d confirmed the removal of node %d from %v, but of the remaining voters %v only %v know of it",
			leader.id, id.Node(), model.Shard(shard), stay, know)
	}
}

// noticeTime is how long a leader may take a node for alive that it no longer hears.
func (w *World) noticeTime() time.Duration {
	c := &w.plan.cluster
	return 2*time.Duration(c.electionTicks)*c.tick + w.plan.clock.maxSkew + w.tolerance()
}

// lastContact is when two nodes could last hear each other.
func (w *World) lastContact(p, q *process) time.Duration {
	last := w.Now()
	if !q.isRunning() {
		last = q.silentSince
	}
	for _, l := range []*simnet.Link{w.network.link(p.id, q.id), w.network.link(q.id, p.id)} {
		if l.Blocked {
			last = min(last, l.BlockedSince)
		}
	}
	return last
}
