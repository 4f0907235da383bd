package node

import (
	"math"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"
)

// leadership is what the replica knows of its shard's leader.
type leadership struct {
	term    uint64
	leader  NodeID // 0 if unknown
	leading bool   // this replica is raft's leader of the term
	// ready says that this replica leads and has applied an entry of its own term. Then its state has everything that earlier
	// leaders acknowledged, and it serves requests.
	ready bool
	// since is when this leadership was noticed, or the latest transfer to the preferred node was started.
	since        time.Duration
	needed       bool          // the leader's last heartbeat said that it reaches no quorum with disk space; at a follower only
	heard        time.Duration // when the leader's last message came; at a follower only
	first        uint64        // index of the first entry of the term; set at the leader only
	transfers    int           // to the preferred node that this leader has started
	asked        []NodeID      // those to which it wanted to transfer, the last one last
	gone         NodeID        // the leader that was forgotten because its process has ended; 0 if none was
	goneAt       uint64        // the tick of that
	campaignedAt uint64        // the tick of this replica's latest pre-vote
	asleep       bool          // the shard sleeps, as far as this replica knows
	worked       uint64        // the tick at which raft had something to do last
}

// observeLeader notices changes of term and leader.
func (r *Replica) observeLeader() {
	s := r.raft.BasicStatus()
	l := leadership{
		term: s.HardState.GetTerm(), leader: MemberID(s.Lead).Node(), leading: s.RaftState == raft.StateLeader,
		since: r.elapsed(), worked: r.clock.ticks,
	}
	old := r.lead
	if l.term == old.term && l.leader == old.leader && l.leading == old.leading {
		return
	}
	if l.leader != old.leader && l.leader != 0 {
		logf := r.env.Host.Logf
		if l.leading && len(r.members.Voters) == 1 { // nobody else could
			logf = r.env.Host.Debugf
		}
		logf(r.cfg.Shard, "node %d is the leader for term %d", l.leader, l.term)
	}
	if old.asleep && !old.leading {
		r.probe(ProbeQuiescedLeaderLost)
	}
	r.lead = l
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

// forgetSilentLeader gives up a leader that is silent, at a follower that must not stand for election. Raft gets no ticks there,
// so it would believe in that leader for ever, and vote for no other.
func (r *Replica) forgetSilentLeader() {
	if r.lead.leader != 0 && r.elapsed()-max(r.lead.since, r.lead.heard) > r.electionTimeout() {
		r.probe(ProbeSilentLeaderForgotten)
		_ = r.raft.ForgetLeader()
	}
}

func (r *Replica) loseLeadership() {
	r.probe(ProbeLeaderDeposed)
	r.snapshots.dropPrepared()
	r.service.endLeadership()
	r.abandonChange()
}

func (r *Replica) startLeadership() {
	r.formats = formatTable{announced: map[NodeID]announcement{}}
	if r.hasUnappliedUpgrade() {
		r.upgradeTerm = r.lead.term
	}
	clear(r.snapshots.catchingUp)
	r.changes.spread = r.lead.first
	r.clock.startLeadership(r)
	r.service.startLeadership()
}

// becomeReady begins to serve requests: an entry of the leader's own term has been applied.
func (r *Replica) becomeReady() {
	r.lead.ready = true
	r.service.becomeReady()
}

func (r *Replica) preferred() NodeID { return PreferredLeader(r.cfg.Shard, r.members.Voters) }

// PreferredLeader returns the voter that should lead a shard; voters must be sorted. Consecutive shards prefer different voters, which
// spreads leaders across the nodes.
func PreferredLeader(shard ShardID, voters []NodeID) NodeID { return voters[int(shard)%len(voters)] }

// maxTransferDoublings bounds how often a leader doubles the pause between its transfers to the preferred node.
const maxTransferDoublings = 3

// transferToPreferred transfers leadership to the preferred node once that node has nearly the whole log, unless it is drained. If this
// node is avoiding leadership, it transfers immediately to any voter. The target may decline, for example because of its clock. A leader
// cannot propose during a transfer, so it backs off once it has tried every voter. The check runs at every tick, because raft resets its
// record of active peers once per election timeout, and a check in step with that reset would find none.
func (r *Replica) transferToPreferred() {
	rounds := r.lead.transfers
	if r.wantsOthersToLead() {
		rounds /= max(1, len(r.members.Voters)-1)
	}
	pause := 3 * r.electionTimeout() << min(rounds, maxTransferDoublings)
	if r.wantsOthersToLead() && r.lead.transfers == 0 {
		pause = 0
	}
	if !r.lead.ready || r.leaving.requested || r.elapsed()-r.lead.since < pause {
		return
	}
	to := r.preferred()
	if r.wantsOthersToLead() {
		to = r.successor()
	}
	if to != r.cfg.Node && r.canLead(to) && !r.env.Clocks.Clock(to).drained {
		r.probe(ProbeLeadershipToPreferred)
		r.lead.transfers++
		r.lead.since = r.elapsed()
		r.transferLeadershipTo(to)
	}
}

func (r *Replica) transferLeadershipTo(to NodeID) {
	r.lead.asked = append(slices.DeleteFunc(r.lead.asked, func(p NodeID) bool { return p == to }), to)
	r.raft.TransferLeader(uint64(r.members.ID(to)))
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

// successor is another voter that can lead, 0 if there is none. Of several it is the one that was heard last: a node that has just
// gone down still seems to be able to lead. Those that were asked and did not take over may be hard to reach, so others come first, then
// the one that was asked longest ago. A drained one is the last choice.
func (r *Replica) successor() (found NodeID) {
	heard := func(p NodeID) time.Duration {
		if r.env.Clocks.Clock(p).drained {
			return math.MinInt64
		}
		if i := slices.Index(r.lead.asked, p); i >= 0 {
			return time.Duration(-1 - i)
		}
		return r.heard(p)
	}
	for _, p := range r.members.Voters {
		if p != r.cfg.Node && r.canLead(p) && (found == 0 || heard(p) > heard(found)) {
			found = p
		}
	}
	return found
}

// canLead says whether a voter is there, and has nearly the whole log and a clock that is not known to be wrong.
func (r *Replica) canLead(p NodeID) bool {
	return r.caughtUp(p) && r.clockNear(p) && !r.env.Clocks.Clock(p).gone
}

// caughtUp says whether a member is active and has nearly the whole log. Raft does not know who is active in a shard that sleeps.
func (r *Replica) caughtUp(p NodeID) bool {
	caught, heard := false, r.heard(p)
	r.raft.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
		if MemberID(id).Node() == p {
			caught = heard != 0 && r.elapsed()-heard < r.electionTimeout() && pr.State == tracker.StateReplicate && pr.Match+8 >= r.applied.Index
		}
	})
	return caught
}

func (r *Replica) electionTimeout() time.Duration {
	return time.Duration(r.cfg.ElectionTicks) * r.cfg.Tick
}

// leaving is the state of a graceful stop: before its node stops, a replica that leads transfers leadership.
type leaving struct {
	requested bool
	ledTerm   uint64   // the latest term in which it has led since the request; 0 if it has not
	done      []func() // called when this replica does not lead any more
}

// PrepareStop starts a graceful shutdown. From then on the replica does not campaign, and if it leads, it transfers leadership as soon as another
// voter can take it. A later Advance calls done: the next one if this replica is not the leader, otherwise once another replica leads or
// this one has stepped down for lack of a quorum.
func (r *Replica) PrepareStop(done func()) {
	r.leaving.requested = true
	r.wake()
	r.leaving.done = append(r.leaving.done, done)
}

// continueLeaving transfers leadership if this replica is about to stop and leads, and reports when it leads no more.
func (r *Replica) continueLeaving() {
	d := &r.leaving
	switch {
	case !d.requested:
	case r.lead.leading:
		d.ledTerm = r.lead.term
		r.probe(ProbeLeadershipBeforeShutdown)
		r.transferLeadership()
	case d.ledTerm == 0, d.ledTerm == r.lead.term, r.lead.leader != 0: // it has not led, or has stepped down, or another one leads
		for _, done := range d.done {
			done()
		}
		d.done = nil
	}
}
