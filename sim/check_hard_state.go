package sim

import (
	"go.etcd.io/raft/v3/raftpb"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/membership"
)

// hardState is what peers know of the term and the vote of a replica. Raft sends such answers only when both are on the disk, so
// a crash must not change them. They are those of a member: when a node comes back to a shard as another one, it begins anew.
type hardState struct {
	member node.MemberID
	term   uint64        // the latest of its answers
	vote   node.MemberID // who got its vote in that term; 0 if nobody did
}

// of begins anew if a member is a later one.
func (s *hardState) of(id node.MemberID) *hardState {
	if id > s.member {
		*s = hardState{member: id}
	}
	return s
}

// checkHardState checks the term with which a replica starts.
func (n *network) checkHardState(id node.NodeID, s node.Status) {
	p := n.hardStates[id-1][s.Shard].of(s.Member)
	if n.world.processes[id-1].hasLostData() {
		return
	}
	if s.Term < p.term {
		n.world.violate(model.Durable, "",
			"node %d started in term %d of %v, but had already responded in term %d: the term was not on stable storage", id, s.Term,
			model.Shard(s.Shard), p.term)
	}
}

// checkMessage checks the term and the vote in a message, and the commit index.
func (n *network) checkMessage(from node.NodeID, shard node.ShardID, frame []byte) {
	m := node.RaftMessage(frame)
	if m == nil || shard == membership.FrameShard {
		return
	}
	if m.GetType() == raftpb.MsgVote {
		n.world.causes.noteCampaign(shard, m.GetTerm())
	}
	n.checkCommitIndex(from, shard, m)
	if n.world.processes[from-1].hasLostData() {
		return
	}
	p := n.hardStates[from-1][shard].of(node.MemberID(m.GetFrom()))
	switch {
	case m.GetType() != raftpb.MsgVoteResp && m.GetType() != raftpb.MsgAppResp:
		return
	case m.GetTerm() < p.term:
		n.world.violate(model.Durable, "",
			"node %d responded in term %d of %v, but had already responded in term %d: the term was not on stable storage", from,
			m.GetTerm(), model.Shard(shard), p.term)
	case m.GetTerm() > p.term:
		p.term, p.vote = m.GetTerm(), 0
	}
	if m.GetType() == raftpb.MsgAppResp || m.GetReject() {
		return
	}
	to := node.MemberID(m.GetTo())
	if p.vote != 0 && p.vote != to {
		n.world.violate(model.Durable, "",
			"node %d voted for node %d in term %d of %v, but had already voted for node %d: the vote was not on stable storage", from,
			to.Node(), p.term, model.Shard(shard), p.vote.Node())
	}
	p.vote = to
}
