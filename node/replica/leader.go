package replica

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"sqsd/node/replica/internal/leadership"
	"sqsd/node/topology"
)

// conditions returns the reasons against this replica's leadership.
func (r *Replica) conditions() leadership.Conditions {
	return leadership.Diverged.If(r.divergence.Diverged()) | leadership.Outside.If(r.isOutside() || r.ignoresLeader()) |
		leadership.NoTime.If(!r.time.IsConfirmed()) | leadership.StaleClocks.If(!topology.HasQuorum(r.members.Voters, r.knowsClockOf)) |
		leadership.DiskStalled.If(r.diskStalled()) | leadership.LowDisk.If(r.space != SpaceOK) |
		leadership.Stopping.If(r.shutdown.requested) | leadership.Drained.If(r.drained || r.isUpgradeOverdue()) |
		leadership.BlocksOlder.If(r.blocksOlderRelease()) |
		leadership.Slow.If(r.cfg.Fitness.IsSlow(r.cfg.Node)) | leadership.Unmet.If(!topology.HasQuorum(r.members.Voters, r.hasMet))
}

// mustNotLead reports whether this replica must give up leadership even without a successor.
func (r *Replica) mustNotLead() bool { return r.conditions().Any(leadership.StepsDown) }

// peerConditions returns the reasons against another voter's leadership, as far as the leader knows them.
func (r *Replica) peerConditions(p topology.NodeID) leadership.Conditions {
	pong := r.env.Clocks.Clock(p)
	change := r.changes.pending
	s := &r.succession
	return leadership.Drained.If(pong.Drained) | leadership.LowDisk.If(pong.LowOnDisk) | leadership.Slow.If(r.cfg.Fitness.IsSlow(p)) |
		leadership.Unstable.If(r.cfg.Fitness.IsUnstable(p) || !r.respondsToPings(p)) | // a full disk may end the pongs before one reports it
		leadership.Behind.If(!r.caughtUp(p) || pong.At == 0 || pong.Exited) | leadership.Removing.If(change != nil && change.removes == p) |
		leadership.Declined.If(r.clock.ticks < s.EligibleAt[p]) | leadership.Predecessor.If(r.elapsed() < s.KeptUntil[p])
}

// reviewLeadership starts the leadership transfer that the rule calls for, if any, given this replica's conditions.
func (r *Replica) reviewLeadership(own leadership.Conditions) {
	if !r.lead.leading {
		return
	}

	inZone := r.votersInZone()
	peers := make([]leadership.Peer, 0, 8) // stays on the stack
	for _, p := range r.members.Voters {
		if p != r.cfg.Node {
			peers = append(peers, leadership.Peer{
				ID: p, Conditions: r.peerConditions(p), Heard: r.heard(p), OutOfZone: !slices.Contains(inZone, p),
			})
		}
	}

	to, reason := leadership.Decide(leadership.Facts{
		Transfers: r.succession, Own: own, Peers: peers, Now: r.elapsed(), ElectionTimeout: r.electionTimeout(),
		Preferred: PreferredLeader(r.cfg.Shard, inZone), OutOfZone: !slices.Contains(inZone, r.cfg.Node),
		Ready: r.lead.ready, Transferring: r.raft.BasicStatus().LeadTransferee != 0, BlocksSends: r.space == SpaceFull && !r.needsFullVoters(),
		SendsSnapshot: slices.ContainsFunc(r.members.Voters, r.wasSentSnapshot) || slices.ContainsFunc(r.members.Learners, r.wasSentSnapshot),
	})
	if to == 0 {
		return
	}

	if !reason.Any(leadership.Leaves) {
		r.probe(ProbeLeadershipToPreferred)
		if observer, ok := r.env.Observer.(LeaderObserver); ok {
			observer.Balancing(r.cfg.Shard, to)
		}
		r.succession.Attempts++
	}
	r.transferLeadershipTo(to)
}

// transferLeadershipTo aborts any leadership transfer in progress, and starts a new one unless the target is this node.
func (r *Replica) transferLeadershipTo(to topology.NodeID) {
	if s := &r.succession; to != r.cfg.Node {
		r.transferLeadershipTo(r.cfg.Node) // raft would ignore a second transfer to the same target
		s.Rejected = false
		s.Since = r.elapsed()
		s.StartedAt = r.clock.ticks
		s.Tried = append(slices.DeleteFunc(s.Tried, func(p topology.NodeID) bool { return p == to }), to)
	}
	r.raft.TransferLeader(uint64(r.members.ID(to)))
}

// withholdsTimeoutNow reports whether m is a MsgTimeoutNow that comes too late to be sent. Raft aborts a transfer an election timeout after
// its start, however long the target took to catch up. If the leader then appends an entry while m is in flight, the target deposes it but
// cannot win. The transfer therefore starts again, which repeats m with a full timeout.
func (r *Replica) withholdsTimeoutNow(m *raftpb.Message) bool {
	if m.GetType() != raftpb.MsgTimeoutNow || r.succession.StartedAt == r.clock.ticks {
		return false
	}
	if r.raft.BasicStatus().LeadTransferee == m.GetTo() {
		r.transferLeadershipTo(topology.MemberID(m.GetTo()).Node())
	}
	return true
}

// receiveTimeoutNow campaigns at the leader's request, or declines. Raft has no response for that, and the leader would propose nothing for
// an election timeout. The replica therefore sends a heartbeat response with Reject set.
func (r *Replica) receiveTimeoutNow(m *raftpb.Message) {
	switch reason := r.conditions() & leadership.Declines; {
	case r.awaitsUpgrade(): // the sender may run an older release, which can serve the shard
	case reason.Any(leadership.NoTime | leadership.StaleClocks):
		r.probe(ProbeLeadershipDeclinedClock)
	case reason.Any(leadership.Stopping):
		r.probe(ProbeLeadershipDeclinedShutdown)
	case reason.Any(leadership.Unmet):
		r.pingVoters(func(p topology.NodeID) bool { return !r.hasMet(p) })
	case reason == 0:
		r.succession.KeptUntil[topology.MemberID(m.GetFrom()).Node()] = r.elapsed() + 3*r.electionTimeout()
		r.step(m) // raft declines too, for example until a membership change is applied
	}

	if r.raft.BasicStatus().GetTerm() == m.GetTerm() { // a campaign would have begun the next term
		r.wake()
		r.sendRaft(&raftpb.Message{Type: raftpb.MsgHeartbeatResp.Enum(), From: m.To, To: m.From, Term: m.Term, Reject: new(true)})
	}
}

// receiveDecline ends a leadership transfer that its target has declined.
func (r *Replica) receiveDecline(m *raftpb.Message) {
	if s := r.raft.BasicStatus(); s.GetTerm() != m.GetTerm() || s.LeadTransferee != m.GetFrom() {
		return
	}

	r.succession.EligibleAt[topology.MemberID(m.GetFrom()).Node()] = r.clock.ticks + uint64(r.cfg.ElectionTicks)
	r.succession.Rejected = true
	if own := r.conditions(); own.Any(leadership.StepsDown) {
		r.reviewLeadership(own) // after an abort, new entries would keep the followers from electing another leader
	} else {
		r.transferLeadershipTo(r.cfg.Node)
	}
}

// yieldToCandidate lets a leader that steps down vote for the sender of m. Without raft ticks, its own lease would never expire, and no
// heartbeat would make it resend the entries that the candidate needs for its vote. A stalled disk cannot store a vote.
func (r *Replica) yieldToCandidate(m *raftpb.Message) {
	asksForVote := m.GetType() == raftpb.MsgPreVote || m.GetType() == raftpb.MsgVote
	if !asksForVote || !r.lead.leading || !r.mustNotLead() || r.diskStalled() {
		return
	}

	m.Context = []byte("CampaignTransfer") // raft exempts the target of a leadership transfer from the lease
	if m.GetIndex() < r.log.Last() || m.GetLogTerm() < r.lead.term {
		r.step(&raftpb.Message{Type: raftpb.MsgHeartbeatResp.Enum(), From: m.From, To: m.To, Term: new(r.lead.term)})
	}
}

// Drain sets whether this node avoids leadership. A drained node still leads if no other voter can. Drain may be called between Advances.
func (r *Replica) Drain(drained bool) { r.drained = drained }

// caughtUpLag is how many applied entries a member may lack and still count as caught up.
const caughtUpLag = 8

// caughtUp reports whether a member is live and has nearly the whole log. It does not use raft's RecentActive, which is not maintained
// while the shard is quiesced.
func (r *Replica) caughtUp(p topology.NodeID) bool {
	pr := r.progressOf(r.members.ID(p))
	heard := r.heard(p)
	return heard != 0 && r.elapsed()-heard < r.electionTimeout() && pr.State == tracker.StateReplicate && r.isCloseBehind(p, pr.Match)
}

// isCloseBehind reports whether a member that has acknowledged an index has nearly the whole log. A busy shard commits many entries while
// the acknowledgement of a member that is farther than the quorum is on its way. Those do not count, or it would never catch up.
func (r *Replica) isCloseBehind(p topology.NodeID, match uint64) bool {
	farther := max(0, r.cfg.Fitness.ShortestTrip(p)-r.service.pacer.RoundTrip())
	inTransit := r.lead.asLeader.perTick * uint64(farther) / uint64(r.cfg.Tick)
	return match+inTransit+caughtUpLag >= r.applied.Index
}

func (r *Replica) electionTimeout() time.Duration {
	return time.Duration(r.cfg.ElectionTicks) * r.cfg.Tick
}

// shutdown is the state of a graceful shutdown, in which a leader transfers leadership before its node stops.
type shutdown struct {
	requested bool     // PrepareStop was called; never cleared
	ledTerm   uint64   // the latest term that this replica has led since the request; 0 if none
	done      []func() // callbacks to run once this replica is no longer the leader
}

// PrepareStop starts a graceful shutdown. From then on the replica does not campaign, and if it leads, it transfers leadership as soon as
// another voter can take it. A later Advance calls done: the next one if this replica is not the leader, otherwise once another replica
// leads or this one has stepped down for lack of a quorum.
func (r *Replica) PrepareStop(done func()) {
	r.shutdown.requested = true
	r.wake()
	r.shutdown.done = append(r.shutdown.done, done)
}

// continueShutdown runs the callbacks of a graceful shutdown once this replica no longer leads.
func (r *Replica) continueShutdown() {
	d := &r.shutdown
	switch {
	case !d.requested:
	case r.lead.leading:
		d.ledTerm = r.lead.term
		r.probe(ProbeLeadershipBeforeShutdown)
	case d.ledTerm != 0 && r.service.owesResponses(): // clients still wait for commands that it has committed
	case d.ledTerm == 0, d.ledTerm == r.lead.term, r.lead.leader != 0: // never led, stepped down, or has a successor
		for _, done := range d.done {
			done()
		}
		d.done = nil
	}
}
