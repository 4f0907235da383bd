package node

import (
	"cmp"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"sqsd/node/internal/catchup"
	"sqsd/node/topology"
)

// leadership is the replica's view of its shard's leader. It is reset whenever the term or the leader changes.
type leadership struct {
	term    uint64
	leader  NodeID // 0 if unknown
	leading bool   // this replica is the raft leader
	// ready is true once this replica has applied an entry of its own term as leader. Its state then includes every write that earlier leaders
	// acknowledged, so it can serve requests.
	//
	// Invariant: ready implies leading.
	ready bool
	// since is when the leader change was observed, or when transferToPreferred last started a leadership transfer.
	since        time.Duration
	superseded   bool          // a new term has directly ended that of a known leader; see awaitsSuccessor
	needed       bool          // follower only: the last heartbeat reported that no quorum has disk space
	heard        time.Duration // follower only: when the leader's last message arrived
	offer        snapshotOffer // follower only: from the last heartbeat that had one
	first        uint64        // leader only: index of the term's first entry
	stall        catchup.Stall // leader only
	transfers    int           // leader only: number of attempts by transferToPreferred
	transferees  []NodeID      // leader only: targets of leadership transfers, most recent last
	transferAt   uint64        // leader only: the tick at which the latest transfer began
	declined     bool          // leader only: the target of the latest transfer has declined
	exited       NodeID        // the previous leader, if it was forgotten because its process exited; otherwise 0
	exitedAt     uint64        // the tick at which it was forgotten
	campaignedAt uint64        // the tick of this replica's latest pre-vote
	quiesced     bool          // this replica is quiesced; see quiesce.go
	lastActive   uint64        // the tick of the latest raft activity
}

// observeLeader updates r.lead from raft's status, and handles a change of term or leader.
func (r *Replica) observeLeader() {
	s := r.raft.BasicStatus()
	l := leadership{
		term: s.HardState.GetTerm(), leader: MemberID(s.Lead).Node(), leading: s.RaftState == raft.StateLeader,
		since: r.elapsed(), lastActive: r.clock.ticks,
	}
	old := r.lead
	if l.term == old.term && l.leader == old.leader && l.leading == old.leading {
		return
	}
	l.superseded = old.leader != 0 && l.term > old.term
	if l.leader != old.leader && l.leader != 0 {
		logf := r.env.Host.Logf
		if l.leading && len(r.members.Voters) == 1 { // a sole voter's election is routine
			logf = r.env.Host.Debugf
		}
		logf(r.cfg.Shard, "node %d is the leader for term %d", l.leader, l.term)
	}
	if old.quiesced && !old.leading {
		r.probe(ProbeQuiescedLeaderLost)
	}
	r.noteFailover(old.leader, l.leader)
	r.lead = l
	if r.cfg.Flow != nil {
		r.cfg.Flow.SetLeader(r.cfg.Shard, l.leader)
	}
	if old.leading {
		r.loseLeadership()
	}
	if l.leading {
		r.lead.first = r.firstOfTerm()
		r.startLeadership()
	}
	r.service.recheckForwarded(old.term)
	if l.leader != 0 {
		r.service.retryParked()
	}
}

// awaitsSuccessor reports whether the replica is between two leaders. A candidate begins a term only at the leader's request or after a
// successful pre-vote, so the next leader is normally one round trip away.
func (r *Replica) awaitsSuccessor() bool {
	return r.lead.leader == 0 && r.lead.superseded && r.elapsed()-r.lead.since < r.electionTimeout()
}

// forgetSilentLeader forgets an unresponsive leader on a follower that may not campaign. Such a follower does not tick raft, so its
// leader's lease would never expire and it would never grant a vote.
func (r *Replica) forgetSilentLeader() {
	if r.lead.leader != 0 && r.elapsed()-max(r.lead.since, r.lead.heard) > r.electionTimeout() {
		r.probe(ProbeSilentLeaderForgotten)
		_ = r.raft.ForgetLeader()
	}
}

func (r *Replica) loseLeadership() {
	r.probe(ProbeLeaderDeposed)
	r.abandonSnapshots()
	clear(r.catchUps)
	r.service.endLeadership()
	r.abandonChange()
}

func (r *Replica) startLeadership() {
	r.formats = formatTable{announced: map[NodeID]announcement{}}
	if r.hasUnappliedUpgrade() {
		r.upgradeTerm = r.lead.term
	}
	r.changes.confirmIndex = r.lead.first
	for _, p := range r.peers { // order: the peers are independent
		p.full = false // only a leader gets these reports, so they are as old as this replica's previous term
	}
	r.clock.startLeadership(r)
	r.service.startLeadership()
}

// becomeReady starts serving requests. The leader must have applied an entry of its own term.
func (r *Replica) becomeReady() {
	r.lead.ready = true
	r.service.becomeReady()
}

func (r *Replica) preferred() NodeID { return PreferredLeader(r.cfg.Shard, r.members.Voters) }

// PreferredLeader returns the voter that should lead a shard; voters must be sorted. Consecutive shards prefer different voters, which
// spreads leaders across the nodes.
func PreferredLeader(shard ShardID, voters []NodeID) NodeID { return voters[int(shard)%len(voters)] }

// maxTransferDoublings caps the exponential backoff between leadership transfers to the preferred node.
const maxTransferDoublings = 3

// transferToPreferred transfers leadership to the preferred node once that node has nearly the whole log, if it is fit. If this
// node is not fit, it transfers immediately to a voter of a better rank. The target may decline, for example if it is shutting down.
func (r *Replica) transferToPreferred() {
	if !r.lead.ready || r.shutdown.requested {
		return
	}
	own := r.rankOf(r.cfg.Node)
	if r.elapsed()-r.lead.since < r.transferPause(own) {
		return
	}
	if own == rankFit && slices.ContainsFunc(r.allMembers(), r.wasSentSnapshot) { // the next leader might have to start over
		return
	}
	to := r.preferred()
	if own != rankFit {
		to = r.successor()
	}
	if to != r.cfg.Node && r.canLead(to) && (r.rankOf(to) == rankFit || r.rankOf(to) < own) && r.mayReturnTo(to) {
		r.probe(ProbeLeadershipToPreferred)
		if observer, ok := r.env.Observer.(LeaderObserver); ok {
			observer.Balancing(r.cfg.Shard, to)
		}
		r.lead.transfers++
		r.lead.since = r.elapsed()
		r.transferLeadershipTo(to)
	}
}

// mayReturnTo reports false for a voter that has just handed leadership over. A leader does that for its own removal, even to a drained or
// slow node, and an immediate return would undo it. Only a leader that cannot serve does not wait.
func (r *Replica) mayReturnTo(p NodeID) bool {
	return r.elapsed() >= r.peer(p).keptUntil || r.space != SpaceOK || r.checksums.diverged
}

// transferPause returns the interval between the transfers of a leader of some rank. A leader cannot propose during a transfer, so it backs
// off after as many attempts as it has followers. It does not if only its own full disk stops sends, because waiting prolongs that outage.
func (r *Replica) transferPause(own rank) time.Duration {
	rounds, stopsSends := r.lead.transfers, r.space == SpaceFull && r.quorumHasSpace()
	switch {
	case own != rankFit && rounds == 0, stopsSends && r.lead.declined:
		return 0
	case stopsSends:
		return 2 * r.electionTimeout() // a lost transfer takes one, which leaves the other for receives and deletes
	case own != rankFit:
		rounds /= max(1, len(r.members.Voters)-1)
	}
	return 3 * r.electionTimeout() << min(rounds, maxTransferDoublings)
}

func (r *Replica) transferLeadershipTo(to NodeID) {
	r.lead.declined, r.lead.transferAt = false, r.clock.ticks
	r.lead.transferees = append(slices.DeleteFunc(r.lead.transferees, func(p NodeID) bool { return p == to }), to)
	r.raft.TransferLeader(uint64(r.members.ID(to)))
}

// withholdsTimeoutNow reports whether m is a MsgTimeoutNow that comes too late to be sent. Raft aborts a transfer an election timeout after
// its start, however long the target took to catch up. If the leader then appends an entry while m is in flight, the target deposes it but
// cannot win. The transfer therefore starts again, which repeats m with a full timeout.
func (r *Replica) withholdsTimeoutNow(m *raftpb.Message) bool {
	if m.GetType() != raftpb.MsgTimeoutNow || r.lead.transferAt == r.clock.ticks {
		return false
	}
	if r.raft.BasicStatus().LeadTransferee == m.GetTo() {
		r.abortTransfer()
		r.lead.since = r.elapsed() // see transferPause
		r.transferLeadershipTo(MemberID(m.GetTo()).Node())
	}
	return true
}

func (r *Replica) abortTransfer() { r.raft.TransferLeader(uint64(r.member)) }

// receiveTimeoutNow campaigns at the leader's request, or declines. Raft has no response for that, and the leader would propose nothing for
// an election timeout. The replica therefore sends a heartbeat response with Reject set, which releases up to 0.3.0 take for a plain one.
func (r *Replica) receiveTimeoutNow(m *raftpb.Message) {
	switch {
	case !r.knowsTime():
		r.probe(ProbeLeadershipDeclinedClock)
	case r.shutdown.requested:
		r.probe(ProbeLeadershipDeclinedShutdown)
	case !topology.HasQuorum(r.members.Voters, r.hasMet): // its vote requests would depose the leader, but not elect it
		r.pingVoters(func(p NodeID) bool { return !r.hasMet(p) })
	case !r.checksums.diverged:
		r.peer(MemberID(m.GetFrom()).Node()).keptUntil = r.elapsed() + 3*r.electionTimeout()
		r.step(m) // raft declines too, for example until a membership change is applied
	}
	if r.raft.BasicStatus().GetTerm() == m.GetTerm() { // a campaign would have begun the next term
		r.wake()
		r.sendRaft(&raftpb.Message{Type: raftpb.MsgHeartbeatResp.Enum(), From: m.To, To: m.From, Term: m.Term, Reject: new(true)})
	}
}

// receiveDecline ends a leadership transfer that its target has declined. That voter gets no other offer for an election timeout, because
// each transfer postpones raft's quorum check.
func (r *Replica) receiveDecline(m *raftpb.Message) {
	if s := r.raft.BasicStatus(); s.GetTerm() != m.GetTerm() || s.LeadTransferee != m.GetFrom() {
		return
	}
	r.peer(MemberID(m.GetFrom()).Node()).eligibleAt = r.clock.ticks + uint64(r.cfg.ElectionTicks)
	r.lead.declined = true
	if !r.mustNotLead() {
		r.abortTransfer()
	} else if to := r.successor(); to != 0 { // new entries would keep the followers from electing another leader
		r.transferLeadershipTo(to)
	}
}

// Drain sets whether this node avoids leadership. A drained node still leads if no other voter can. Drain may be called between Advances.
func (r *Replica) Drain(drained bool) { r.drained = drained }

// transferLeadership transfers leadership to a voter that can lead.
func (r *Replica) transferLeadership() {
	if r.raft.BasicStatus().LeadTransferee != 0 {
		return
	}
	if to := r.successor(); to != 0 {
		r.transferLeadershipTo(to)
	}
}

// successor picks the target of a leadership transfer, or returns 0 if no other voter can lead. It prefers the best rank, and then the
// voter heard from most recently, because a node that has just failed still appears eligible. Targets of failed transfers may be
// unreachable, so they come later, least recently tried first. Voters that would be no improvement come last.
func (r *Replica) successor() (found NodeID) {
	heard := func(p NodeID) time.Duration {
		if i := slices.Index(r.lead.transferees, p); i >= 0 {
			return time.Duration(-1 - i)
		}
		return r.heard(p)
	}
	own := r.rankOf(r.cfg.Node)
	useless := func(p NodeID) bool { return r.rankOf(p) >= cmp.Or(own, rankAvoiding) }
	better := func(p, q NodeID) bool {
		switch {
		case useless(p) != useless(q):
			return useless(q)
		case r.rankOf(p) != r.rankOf(q) && heard(p) > 0 && heard(q) > 0:
			return r.rankOf(p) < r.rankOf(q)
		}
		return heard(p) > heard(q)
	}
	for _, p := range r.members.Voters {
		if p != r.cfg.Node && r.canLead(p) && (found == 0 || better(p, found)) {
			found = p
		}
	}
	return found
}

// canLead reports whether a voter is live, has nearly caught up, has responded to a ping, and has not just declined.
// One that is being removed could only campaign in vain.
func (r *Replica) canLead(p NodeID) bool {
	if c := r.changes.pending; c != nil && c.removes == p {
		return false
	}
	pong := r.env.Clocks.Clock(p)
	return r.caughtUp(p) && pong.at != 0 && !pong.exited && r.clock.ticks >= r.peer(p).eligibleAt
}

// caughtUpLag is how many applied entries a member may lack and still count as caught up.
const caughtUpLag = 8

// caughtUp reports whether a member is live and has nearly the whole log. It does not use raft's RecentActive, which is not maintained
// while the shard is quiesced.
func (r *Replica) caughtUp(p NodeID) bool {
	caught, heard := false, r.heard(p)
	r.raft.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
		if MemberID(id).Node() == p {
			caught = heard != 0 && r.elapsed()-heard < r.electionTimeout() && pr.State == tracker.StateReplicate &&
				pr.Match+caughtUpLag >= r.applied.Index
		}
	})
	return caught
}

func (r *Replica) electionTimeout() time.Duration {
	return time.Duration(r.cfg.ElectionTicks) * r.cfg.Tick
}

// shutdown is the state of a graceful shutdown, in which a leader transfers leadership before its node stops.
type shutdown struct {
	requested bool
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

// continueShutdown advances a graceful shutdown: it transfers leadership, and runs the callbacks once this replica no longer leads.
func (r *Replica) continueShutdown() {
	d := &r.shutdown
	switch {
	case !d.requested:
	case r.lead.leading:
		d.ledTerm = r.lead.term
		r.probe(ProbeLeadershipBeforeShutdown)
		r.transferLeadership()
	case d.ledTerm == 0, d.ledTerm == r.lead.term, r.lead.leader != 0: // never led, stepped down, or has a successor
		for _, done := range d.done {
			done()
		}
		d.done = nil
	}
}
