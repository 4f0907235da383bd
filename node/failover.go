package node

import (
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// Followers miss a dead leader's heartbeats only after an election timeout, but its connections break at once and new ones are refused. A
// follower that sees this forgets the leader and campaigns. This is only a hint, and safety does not depend on it: followers that still
// hear the leader reject the pre-vote.

// PeerExited reports that a peer's process seems to have exited, because it refuses connections. At worst, a wrong or late report makes calls
// that were forwarded to that peer fail with ServiceUnavailable.
func (r *Replica) PeerExited(id NodeID) { r.gone = append(r.gone, id) }

// noteGone gives up waiting for the answers of a node whose process has ended, and forgets it if it led.
func (r *Replica) noteGone(id NodeID) {
	clock := r.env.Clocks.Clock(id)
	clock.gone = true // until it answers again
	r.env.Clocks.SetClock(id, clock)
	r.service.recallForwarded(0, func(f *sentCall) bool { return f.to == id })
	if s := r.raft.BasicStatus(); MemberID(s.Lead).Node() != id || s.RaftState != raft.StateFollower {
		return
	}
	r.probe(ProbeExitedLeaderForgotten)
	_ = r.raft.ForgetLeader()
	r.observeLeader()
	r.lead.gone, r.lead.goneAt = id, r.clock.ticks
}

const (
	// firstStands is after how many ticks the first voter stands for election when the leader has gone. The others must have
	// noticed by then, or they do not vote for it.
	firstStands = 2
	// nextStands is how many ticks each further voter leaves to the one before. An election takes a few round trips and syncs.
	nextStands = 4
)

// campaignInTurn campaigns after the leader's process has exited, once it is this replica's turn. Voters take turns to avoid split votes.
// If none wins, raft's election timeout applies as usual.
func (r *Replica) campaignInTurn() {
	if r.lead.gone != 0 && r.clock.ticks == r.lead.goneAt+firstStands+nextStands*uint64(r.electionTurn(r.cfg.Node, r.lead.gone)) {
		r.probe(ProbeFastElection)
		_ = r.raft.Campaign()
	}
}

// electionTurn returns how many voters other than gone campaign before a node. The preferred leader is first.
func (r *Replica) electionTurn(of, gone NodeID) int {
	first := int(r.cfg.Shard) % len(r.members.Voters)
	order := slices.Concat(r.members.Voters[first:], r.members.Voters[:first])
	return slices.Index(slices.DeleteFunc(order, func(id NodeID) bool { return id == gone }), of)
}

// tieTicks is how long after its own pre-vote a replica treats a rival's as simultaneous.
const tieTicks = 2

// winsTie reports whether m is the pre-vote of a rival that campaigns at the same time, with the same log, and has the later turn. If both
// granted each other's pre-vote, each would then vote for itself, and the split vote would cost another election timeout.
func (r *Replica) winsTie(m *raftpb.Message) bool {
	if m.GetType() != raftpb.MsgPreVote || r.raft.BasicStatus().RaftState != raft.StatePreCandidate ||
		r.clock.ticks > r.lead.campaignedAt+tieTicks || m.GetTerm() != r.lead.term+1 || m.GetIndex() != r.log.Last() {
		return false
	}
	lastTerm, err := r.log.Term(r.log.Last())
	return err == nil && m.GetLogTerm() == lastTerm && r.electionTurn(r.cfg.Node, 0) < r.electionTurn(MemberID(m.GetFrom()).Node(), 0)
}
