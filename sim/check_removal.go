package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
)

// A removal that a leader has accepted cannot be called back. Once it is committed, the voters that stay must do without the
// removed one. So a majority of them must be alive at that moment, as far as the leader can know. And before the operator hears
// that the removal is done, and stops the removed node, a majority must know of it. Otherwise the leader may go down for good
// while the others wait for the vote of a node that is gone.

func (p *process) askChange(s shardChange, done func(error)) {
	m := &p.members[s.shard]
	m.pendingChange = s.change
	m.replica.ChangeMembers(s.change, func(err error) {
		m.pendingChange = node.MemberChange{}
		if s.change.Kind == node.RemoveMember && (err == nil || errors.Is(err, node.ErrWasRemoved)) {
			p.world.operator.checkConfirmed(p, s.shard, s.change.Member)
			p.world.operator.observer.changeConfirmed(p)
		}
		done(err)
	})
}

// watch is called after a replica has advanced. A request that it has not refused by then is accepted.
func (o *operator) watch(p *process, s *node.Status) {
	m := &p.members[s.Shard]
	change := m.pendingChange
	m.pendingChange = node.MemberChange{}
	if s.Failed != nil {
		return
	}
	if s.Removed {
		o.observer.removalKnown(p)
	}
	o.checkClaims(p, s)
	if o.rebalancer != nil {
		o.rebalancer.checkStrength(s)
		o.rebalancer.checkVoters(s)
	}
	if change.Kind == 0 || change.Kind == node.PromoteMember {
		return
	}
	if change.Kind == node.RemoveMember && isVoter(s, change.Member) {
		o.checkRemoval(p, s, change.Member.Node())
	}
	o.observer.changeAccepted(p)
}

// claimOf says for whom the operator adds a node.
func claimOf(id node.NodeID) string { return fmt.Sprint("node ", id) }

// checkClaims checks that a shard knows for whom its learners were added. Otherwise a new node that asks again would get another
// number.
func (o *operator) checkClaims(p *process, s *node.Status) {
	for _, id := range s.Members.Learners {
		if !slices.Contains(s.Members.Claims, node.Claim{Node: id, By: claimOf(id)}) {
			o.world.violate(model.NoSilentCorruption, "", "node %d lost the claim under which node %d was added to %v", p.id, id,
				model.Shard(s.Shard))
		}
	}
}

// checkRemoval checks that the shard can do without a voter that its leader is about to remove.
func (o *operator) checkRemoval(leader *process, s *node.Status, id node.NodeID) {
	w := o.world
	var stay, alive []node.NodeID
	for _, v := range s.Members.Voters {
		if v == id {
			continue
		}
		stay = append(stay, v)
		if v == leader.id || w.now-w.lastContact(leader, w.processes[v-1]) <= w.noticeTime() {
			alive = append(alive, v)
		}
	}
	if len(alive) <= len(stay)/2 {
		w.violate(model.Live, "",
			"node %d began to remove node %d from %v, but of the remaining voters %v it can have heard recently only from %v", leader.id,
			id, model.Shard(s.Shard), stay, alive)
	}
}

// checkConfirmed checks that most voters know of a removal that is done. Nodes that have just gone down or started count as
// knowing it.
func (o *operator) checkConfirmed(leader *process, shard node.ShardID, id node.MemberID) {
	w := o.world
	stay := leader.members[shard].replica.Status().Members.Voters
	var know []node.NodeID
	for _, v := range stay {
		p := w.processes[v-1]
		switch {
		case !p.alive && w.now-p.silentSince > w.noticeTime():
		case p.alive && w.now-p.startedAt > w.noticeTime() && p.members[shard].replica.Status().Members.Has(id):
		default:
			know = append(know, v)
		}
	}
	if len(know) <= len(stay)/2 {
		w.violate(model.Live, "", "node %d confirmed the removal of node %d from %v, but of the remaining voters %v only %v know of it",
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
	last := w.now
	if !q.isRunning() {
		last = q.silentSince
	}
	for _, l := range []*link{&w.network.links[p.id-1][q.id-1], &w.network.links[q.id-1][p.id-1]} {
		if l.blocked {
			last = min(last, l.blockedSince)
		}
	}
	return last
}
