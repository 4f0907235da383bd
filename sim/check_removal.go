package sim

import (
	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// A removal that a leader has accepted cannot be called back. Once it is committed, the voters that stay must do without the
// removed one. So a majority of them must be alive at that moment, as far as the leader can know. And before the operator hears
// that the removal is done, and stops the removed node, a majority must know of it. Otherwise the leader may go down for good
// while the others wait for the vote of a node that is gone.

func checkRemovals(w *World) {
	w.on.ChangeAccepted.Subscribe(func(e event.Change) {
		leader := w.machine(e.Machine)
		s := &leader.member(int(e.Shard)).status
		switch id := e.Member.Node(); {
		case e.Kind != node.RemoveMember || !s.Members.IsMember(id):
		case !s.Members.Has(e.Member):
			engine.Violate(model.Live, "", "node %d began to remove node %d from %v, but the request was for an earlier membership",
				leader.id, id, model.Shard(e.Shard))
		case s.Members.IsVoter(id):
			checkRemoval(w, leader, s, id)
		}
	})
	w.on.ChangeFinished.Subscribe(func(e event.Change) {
		if e.IsRemoved() {
			checkConfirmed(w, w.machine(e.Machine), e.Shard, e.Member)
		}
	})
}

// checkRemoval checks that the shard can do without a voter that its leader is about to remove.
func checkRemoval(w *World, leader *process, s *node.Status, id node.NodeID) {
	var stay, alive []node.NodeID
	for _, v := range s.Members.Voters {
		if v == id {
			continue
		}
		stay = append(stay, v)
		if v == leader.marker.Node || w.Now()-w.network.lastContact(leader, w.byNode(v)) <= w.noticeTime() {
			alive = append(alive, v)
		}
	}
	if len(alive) < check.Quorum(len(stay)) {
		engine.Violate(model.Live, "",
			"node %d began to remove node %d from %v, but of the remaining voters %v it can have heard recently only from %v", leader.id,
			id, model.Shard(s.Shard), stay, alive)
	}
}

// checkConfirmed checks that most voters know of a removal that is done. Nodes that were still running shortly before it, or
// have just started, count as knowing it.
func checkConfirmed(w *World, leader *process, shard node.ShardID, id node.MemberID) {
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
	if len(know) < check.Quorum(len(stay)) {
		engine.Violate(model.Live, "", "node %d confirmed the removal of node %d from %v, but of the remaining voters %v only %v know of it",
			leader.id, id.Node(), model.Shard(shard), stay, know)
	}
}
