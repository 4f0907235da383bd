package sim

import (
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/membership"
	"sqsd/sim/internal/engine"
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
		engine.Violate(model.Durable, "",
			"node %d started in term %d of %v, but had already responded in term %d: the term was not on stable storage", id, s.Term,
			model.Shard(s.Shard), p.term)
	}
}

// checkMessage checks the term and the vote in a message, and the commit index.
func (n *network) checkMessage(from node.NodeID, shard node.ShardID, frame []byte) {
	if shard == membership.FrameShard {
		return
	}
	m, ok := readRaftHeader(frame)
	if !ok {
		return
	}
	if m.kind == raftpb.MsgVote {
		n.world.causes.noteCampaign(shard, m.term)
	}
	n.checkCommitIndex(from, shard, m)
	if n.world.processes[from-1].hasLostData() {
		return
	}
	p := n.hardStates[from-1][shard].of(m.from)
	switch {
	case m.kind != raftpb.MsgVoteResp && m.kind != raftpb.MsgAppResp:
		return
	case m.term < p.term:
		engine.Violate(model.Durable, "",
			"node %d responded in term %d of %v, but had already responded in term %d: the term was not on stable storage", from,
			m.term, model.Shard(shard), p.term)
	case m.term > p.term:
		p.term, p.vote = m.term, 0
	}
	if m.kind == raftpb.MsgAppResp || m.reject {
		return
	}
	to := m.to
	if p.vote != 0 && p.vote != to {
		engine.Violate(model.Durable, "",
			"node %d voted for node %d in term %d of %v, but had already voted for node %d: the vote was not on stable storage", from,
			to.Node(), p.term, model.Shard(shard), p.vote.Node())
	}
	p.vote = to
}

// raftHeader has the integer fields of a raft message.
type raftHeader struct {
	kind                raftpb.MessageType
	to, from            node.MemberID
	term, index, commit uint64
	reject              bool
}

// readRaftHeader reads a frame without decoding its entries, which would take a twentieth of a run's time.
func readRaftHeader(frame []byte) (h raftHeader, ok bool) {
	var fields [11]uint64 // by their numbers in raft.proto
	b := node.RaftPayload(frame)
	for ok = b != nil; len(b) > 0; {
		number, kind, size := protowire.ConsumeField(b)
		if size < 0 {
			return h, false
		}
		if kind == protowire.VarintType && int(number) < len(fields) {
			fields[number], _ = protowire.ConsumeVarint(b[protowire.SizeTag(number):])
		}
		b = b[size:]
	}
	return raftHeader{
		kind: raftpb.MessageType(fields[1]), to: node.MemberID(fields[2]), from: node.MemberID(fields[3]),
		term: fields[4], index: fields[6], commit: fields[8], reject: fields[10] != 0,
	}, ok
}
