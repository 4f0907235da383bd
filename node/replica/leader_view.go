package replica

import (
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/replica/internal/catchup"
	"sqsd/node/replica/internal/leadership"
	"sqsd/node/replica/internal/snapshot"
	"sqsd/node/topology"
)

// leaderView is the replica's view of its shard's leader. observeLeader replaces the view, with all its parts, whenever the term or the
// leader changes.
type leaderView struct {
	term   uint64          // raft's current term
	leader topology.NodeID // the leader of that term; 0 if unknown
	// leading is true while this replica is the raft leader.
	//
	// Invariant: leading implies that leader is this node.
	leading bool
	// ready is true once this leader serves requests. The leader has then applied an entry of its own term, so its state includes every
	// write that earlier leaders acknowledged. prepareToServe has the other conditions.
	//
	// Invariant: ready implies leading.
	ready      bool
	since      time.Duration // when the leader change was observed
	superseded bool          // a new term has directly ended that of a known leader; see awaitsSuccessor

	asFollower followerState
	asLeader   leaderState
	election   election
	quiescence quiescence
}

// leads reports whether this replica is the raft leader of the given term.
func (l *leaderView) leads(term uint64) bool { return l.leading && l.term == term }

// isFollower reports whether another node is known to lead.
func (l *leaderView) isFollower() bool { return !l.leading && l.leader != 0 }

// silence returns how long a follower has not heard from its leader.
func (l *leaderView) silence(now time.Duration) time.Duration {
	return now - max(l.since, l.asFollower.heard)
}

// forgetLeader is for a new raft node, which starts without a leader and therefore reports no change.
func (l *leaderView) forgetLeader() { l.leader = 0 }

// observeLeader updates r.lead from raft's status, and handles a change of term or leader.
func (r *Replica) observeLeader() {
	s := r.raft.BasicStatus()
	l := leaderView{
		term: s.HardState.GetTerm(), leader: topology.MemberID(s.Lead).Node(), leading: s.RaftState == raft.StateLeader,
		since: r.elapsed(), quiescence: quiescence{lastActive: r.clock.ticks},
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
	if old.quiescence.quiesced && !old.leading {
		r.probe(ProbeQuiescedLeaderLost)
	}

	r.noteFailover(old.leader, l.leader)
	r.lead = l
	if r.cfg.Flow != nil {
		r.cfg.Flow.SetLeader(r.cfg.Shard, l.leader)
	}

	// The request layer must see the new r.lead: it parks the calls that it declines only if this replica no longer leads.
	if old.leading {
		r.probe(ProbeLeaderDeposed)
		r.abandonSnapshots()
		clear(r.catchUps)
		r.service.endLeadership()
		r.abandonChange()
	}

	if l.leading {
		r.lead.asLeader = leaderState{first: r.progressOf(r.member).Match + 1}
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

func (r *Replica) startLeadership() {
	r.formats = formatTable{announced: map[topology.NodeID]announcement{}}
	r.upgrade = upgradeState{}
	r.changes.confirmBy(r.lead.asLeader.first)
	r.succession = leadership.Transfers{Since: r.lead.since, EligibleAt: r.succession.EligibleAt, KeptUntil: r.succession.KeptUntil}
	for _, p := range r.peers { // order: the peers are independent
		p.reportFull(false) // only a leader gets these reports, so they are as old as this replica's previous term
	}

	r.clock.startLeadership(r)
	r.service.startLeadership()
}

// serveIfPrepared makes a new leader ready once prepareToServe allows it.
func (r *Replica) serveIfPrepared() {
	if !r.lead.ready && r.prepareToServe() {
		r.lead.ready = true
		r.service.becomeReady()
	}
}

// prepareToServe reports whether a new leader may start to serve requests. If an entry must precede them, it proposes that entry, and
// afterApply tries again once the entry is applied.
func (r *Replica) prepareToServe() bool {
	switch {
	case !r.lead.leads(r.applied.Term): // the state may lack writes that earlier leaders acknowledged
		return false
	case r.mayLeadAbandonedCopy(): // the shard may have been recovered on another node
		return false
	case r.awaitsSettings(): // it might authorize and admit requests by outdated settings
		return false
	case r.upgradeBeforeServing():
		return false
	}

	// A single-node server that was restarted with another namespace adopts it before it serves any request.
	return !r.changeNamespace()
}

// followerState is what a follower has heard from its leader.
type followerState struct {
	heard  time.Duration // when the leader's last message arrived
	needed bool          // the last heartbeat reported that no quorum has disk space
	offer  snapshotOffer // from the last heartbeat or chunk that had one
}

// hear records a message from the leader.
func (f *followerState) hear(m *raftpb.Message, now time.Duration) {
	f.heard = now
	if m.GetType() != raftpb.MsgHeartbeat {
		return
	}
	f.needed = varintField(m, neededField) != 0
	if index := varintField(m, snapshotIndexField); index > 0 { // an offer also covers the pause between two attempts
		f.offer = snapshotOffer{index, varintField(m, snapshotBytesField), varintField(m, snapshotCanWaitField) != 0}
	}
}

// hearPong lets a pong from a quiesced leader's node count as a message from the leader.
func (f *followerState) hearPong(at time.Duration) { f.heard = at }

// hearChunk records the offer in a snapshot's chunk, which may arrive before the first heartbeat with an offer.
func (f *followerState) hearChunk(c snapshot.Chunk) {
	if c.Offer.DiskBytes > 0 {
		f.offer = snapshotOffer{c.Index, c.Offer.DiskBytes, c.Offer.CanWait}
	}
}

// leaderState is what a leader knows of its own term's log.
type leaderState struct {
	first     uint64        // index of the term's first entry
	announced uint64        // the latest entry for which a follower may have responded; see call_sync_notice.go
	stall     catchup.Stall // for how many ticks the leader has failed to commit
	tickIndex uint64        // the applied index at the latest tick; 0 before the first
	perTick   uint64        // how many entries were applied between the last two ticks
}

// tick measures the progress of the log since the previous tick.
func (l *leaderState) tick(applied, commit, last uint64) {
	l.stall.Tick(commit, last)
	if l.tickIndex != 0 {
		l.perTick = applied - l.tickIndex
	}
	l.tickIndex = applied
}

// announce records that a follower may commit an entry by itself. Every later read must wait for that entry.
func (l *leaderState) announce(index uint64) { l.announced = index }
