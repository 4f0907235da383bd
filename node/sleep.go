package node

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"sqsd/node/codec"
)

// A shard in which nothing happens sleeps: its leader sends no heartbeats. It falls asleep when raft has had nothing to do for drowsyTicks,
// and every voter is there and has the whole log. Its last heartbeats say so, and name the last entry. A follower that has all up to there
// sleeps, too. One that has not answers, and the leader wakes, as it does by every message of raft.
//
// Replicas that sleep go on with everything else. So a leader notices what is due, and that it should not lead or that a voter is away.
// Whatever it then has raft do reaches the followers, and wakes them. For these an answer of the leader's node to a ping is as good as a
// heartbeat: a node that falls silent is noticed as if it had sent heartbeats.
//
// A follower may wake alone, by a frame that was late or by a call that it passes on, or may not get the last heartbeat. It reminds the
// leader before it would stand for election.

const (
	// drowsyTicks is after how many ticks without work a shard falls asleep.
	drowsyTicks = 20
	// missedTicks is how many ticks without a heartbeat make a follower remind the leader.
	missedTicks = 2
	// napTicks is how often a replica ticks that has nothing to do. Its node asks others for their clocks as often.
	napTicks = pingTicks
)

// mayNap says that the next ticks may be left out: this replica has nothing to do, and if it follows a leader it has just heard it. That
// may be the answer to the ping of one nap ago, and a real nap always lasts a little longer than it should.
func (r *Replica) mayNap() bool {
	if r.isOutside() {
		return r.service.calls.isEmpty() && !r.mayForget()
	}
	return r.lead.asleep && (r.lead.leading || r.elapsed()-r.lead.heard < (napTicks+1)*r.cfg.Tick)
}

// isDrowsy says whether the leader may let the shard sleep, as far as it can see.
func (r *Replica) isDrowsy() bool {
	if !r.lead.ready || r.applied.Format < codec.FormatQuiescence || r.applied.Format < r.cfg.Format || r.namespaceDiffers() ||
		r.preferred() != r.cfg.Node || r.wantsOthersToLead() || r.leaving.requested || r.changeInProgress() || len(r.members.Learners) > 0 {
		return false
	}
	for _, p := range r.members.Voters {
		if p != r.cfg.Node && !r.isWell(p) {
			return false
		}
	}
	all := true
	r.raft.WithProgress(func(_ uint64, _ raft.ProgressType, pr tracker.Progress) { all = all && pr.Match == r.log.Last() })
	return all && r.applied.Index == r.log.Last()
}

// isWell says that a node answers pings, and does not want others to lead.
func (r *Replica) isWell(p NodeID) bool {
	c := r.env.Clocks.Clock(p)
	return c.at != 0 && !c.gone && !c.drained && r.elapsed()-c.at < r.electionTimeout()
}

// leaderSleeps is called at every tick of a leader, and says that raft needs none.
func (r *Replica) leaderSleeps() bool {
	slept := r.lead.asleep
	if !r.isDrowsy() {
		r.wake()
	}
	r.lead.asleep = r.clock.ticks-r.lead.worked >= drowsyTicks
	if r.lead.asleep && !slept {
		r.probe(ProbeQuiesced)
	}
	return r.lead.asleep && slept // the first tick sends the last heartbeats
}

// wake is called when raft has something to do.
func (r *Replica) wake() { r.lead.asleep, r.lead.worked = false, r.clock.ticks }

// followLeader is called at every tick of a follower.
func (r *Replica) followLeader() {
	l := &r.lead
	if l.leading || l.leader == 0 || r.isOutside() || r.applied.Format < codec.FormatQuiescence {
		return
	}
	said := &raftpb.Message{From: new(uint64(r.members.ID(l.leader))), To: new(uint64(r.member)), Term: new(l.term)}
	switch at := r.env.Clocks.Clock(l.leader).at; {
	case l.asleep && at > l.heard && r.isWell(l.leader):
		l.heard = at
		said.Type = raftpb.MsgHeartbeat.Enum()
		r.step(said)
	case !l.asleep && r.elapsed()-max(l.since, l.heard) > missedTicks*r.cfg.Tick:
		r.probe(ProbeQuiescedLeaderNotified)
		said.Type, said.From, said.To = raftpb.MsgHeartbeatResp.Enum(), said.To, said.From
		r.sendRaft(said)
	}
}

// noteWork is called for every message of raft that this replica sends. It says whether to send it: who sleeps does not answer heartbeats.
func (r *Replica) noteWork(m *raftpb.Message) bool {
	switch {
	case len(m.GetContext()) > 0:
		r.wake()
	case m.GetType() == raftpb.MsgHeartbeatResp:
		return !r.lead.asleep
	case m.GetType() != raftpb.MsgHeartbeat:
		r.wake()
	}
	return true
}

// noteSleep is called for every message that raft has got from a peer.
func (r *Replica) noteSleep(m *raftpb.Message) {
	said := additional(m, sleepField) > 0
	if r.lead.leading {
		if r.lead.asleep {
			r.probe(ProbeQuiescedLeaderWoken)
			r.wake()
		}
		return
	}
	r.lead.asleep = said && m.GetCommit() == r.log.Last() && m.GetTerm() == r.lead.term && MemberID(m.GetFrom()).Node() == r.lead.leader
}
