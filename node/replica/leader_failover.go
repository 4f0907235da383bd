package replica

import (
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/replica/internal/leadership"
	"sqsd/node/topology"
)

// Followers miss a dead leader's heartbeats only after an election timeout, but its connections break at once and new ones are refused. A
// follower that sees this forgets the leader and campaigns. This is only a hint, and safety does not depend on it: followers that still
// hear the leader reject the pre-vote.

const (
	// firstCampaignTicks is the delay between the leader's exit and the first voter's campaign. The other voters must have noticed the exit by
	// then, or they ignore the pre-vote.
	firstCampaignTicks = 2
	// campaignStaggerTicks is the delay between the campaigns of successive voters. It allows for an election's round trips and syncs.
	campaignStaggerTicks = 4
	// tieTicks is how long after its own pre-vote a replica treats a rival's as simultaneous.
	tieTicks = 2
)

// election times this replica's campaigns while the shard has no leader.
type election struct {
	exited       topology.NodeID // the previous leader, if it was forgotten because its process exited; otherwise 0
	exitedAt     uint64          // the tick at which that leader was forgotten
	campaignedAt uint64          // the tick of this replica's latest pre-vote
}

// begin starts the voters' turns after a leader's exit.
func (e *election) begin(exited topology.NodeID, tick uint64) { e.exited, e.exitedAt = exited, tick }

// tickOfTurn returns when a voter campaigns, given the number of voters before it.
func (e *election) tickOfTurn(turn int) uint64 {
	return e.exitedAt + firstCampaignTicks + campaignStaggerTicks*uint64(turn)
}

// campaign records that this replica has sent a pre-vote.
func (e *election) campaign(tick uint64) { e.campaignedAt = tick }

// isTied reports whether a rival's pre-vote at the given tick is simultaneous with this replica's.
func (e *election) isTied(tick uint64) bool { return tick <= e.campaignedAt+tieTicks }

// PeerExited reports that a peer's process seems to have exited, because it refuses connections. At worst, a wrong or late report makes
// calls that were forwarded to that peer fail with ServiceUnavailable.
func (r *Replica) PeerExited(id topology.NodeID) { r.exited = append(r.exited, id) }

// noteExited stops waiting for responses from a peer whose process has exited. If the peer was the leader, the replica forgets it, so that
// it can vote immediately.
func (r *Replica) noteExited(id topology.NodeID) {
	clock := r.env.Clocks.Clock(id)
	clock.Exited = true // cleared by the peer's next pong
	r.env.Clocks.SetClock(id, clock)
	r.service.recallForwarded(0, func(f *sentCall) bool { return f.to == id })
	r.service.declinePollsOf(id)

	if s := r.raft.BasicStatus(); topology.MemberID(s.Lead).Node() != id || s.RaftState != raft.StateFollower {
		return
	}

	r.probe(ProbeExitedLeaderForgotten)
	_ = r.raft.ForgetLeader()
	r.observeLeader()
	r.lead.election.begin(id, r.clock.ticks)
}

// campaignInTurn campaigns after the leader's process has exited, once it is this replica's turn. Voters take turns to avoid split votes.
// If none wins, raft's election timeout applies as usual.
func (r *Replica) campaignInTurn() {
	if e := &r.lead.election; e.exited != 0 && r.clock.ticks == e.tickOfTurn(r.electionTurn(r.cfg.Node, e.exited)) {
		r.probe(ProbeFastElection)
		_ = r.raft.Campaign()
	}
}

// winsTie reports whether m is the pre-vote of a rival that campaigns at the same time, with the same log, and has the later turn. If both
// granted each other's pre-vote, each would then vote for itself, and the split vote would cost another election timeout.
func (r *Replica) winsTie(m *raftpb.Message) bool {
	switch {
	case m.GetType() != raftpb.MsgPreVote || r.raft.BasicStatus().RaftState != raft.StatePreCandidate:
		return false
	case !r.lead.election.isTied(r.clock.ticks) || m.GetTerm() != r.lead.term+1: // the two campaigns are not simultaneous
		return false
	case m.GetIndex() != r.log.Last(): // the logs differ, which decides the election
		return false
	}

	lastTerm, err := r.log.Term(r.log.Last())
	if err != nil || m.GetLogTerm() != lastTerm || r.conditions().Any(leadership.NoCampaign) {
		return false
	}

	// The order must not depend on the leader zones, which a node may not know yet. Two winners would repeat their pre-votes forever.
	order := rotated(r.cfg.Shard, r.members.Voters)
	return slices.Index(order, r.cfg.Node) < slices.Index(order, topology.MemberID(m.GetFrom()).Node())
}

// noteFailover is called when the leader changes; either may be 0. It holds a leader's silence against it only once another node is
// elected, because until then this node may be the one that is cut off.
func (r *Replica) noteFailover(old, next topology.NodeID) {
	if old != 0 && old != r.cfg.Node && (r.env.Clocks.Clock(old).Exited || r.elapsed()-r.heard(old) > r.electionTimeout()-r.cfg.Tick) {
		r.lostLeader = old
	}
	if next == 0 {
		return
	}

	if r.lostLeader != 0 && r.lostLeader != next {
		r.cfg.Fitness.NoteFailover(r.lostLeader)
	}
	r.lostLeader = 0
}
