package replica

import (
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/replica/internal/leadership"
	"sqsd/node/topology"
)

// MemberChange is a change to a shard's membership. It names a member rather than a node, so a delayed change cannot affect a node that has
// since rejoined.
type MemberChange struct {
	Kind   MemberChangeKind
	Member topology.MemberID // see [Members.ID]
	// Keep is the minimum number of voters after a removal. It guards against a decision that is stale because another voter has left
	// since, or a learner has been promoted.
	Keep int
}

// MemberChangeKind selects what a [MemberChange] does.
type MemberChangeKind uint8

const (
	// AddMember adds a node as a learner, which receives the log but does not vote. A delayed request therefore cannot affect the quorum.
	AddMember MemberChangeKind = iota + 1
	// RemoveMember removes a member permanently: its id is never reused.
	RemoveMember
	// PromoteMember makes a learner a voter once it has nearly caught up. The request is acknowledged immediately and is not replicated, so
	// it may have to be sent to the next leader again.
	PromoteMember
)

// Errors of [Replica.ChangeMembers]. Except for ErrOutcomeUnknown, they mean that nothing has changed.
var (
	ErrChangeInProgress = errors.New("another membership change is in progress in the shard")
	ErrBusy             = errors.New("the shard cannot accept a membership change right now; retry later")
	ErrIsMember         = errors.New("the node is already a member of the shard")
	ErrNotMember        = errors.New("the node is not a member of the shard")
	ErrWasRemoved       = errors.New("the node was removed from the shard and cannot rejoin with the same id")
	ErrLastVoter        = errors.New("the shard's last voter cannot be removed")
	ErrWouldLoseQuorum  = errors.New("the remaining voters would not have a reachable quorum")
	ErrTooFewVoters     = errors.New("the shard has lost another voter since this removal was planned")
	// ErrIsLeader means that the node to be removed is the leader. It has started a leadership transfer, if another voter can lead.
	ErrIsLeader = errors.New("the node is the shard's leader; retry after the leadership transfer")
	// ErrOutcomeUnknown means that the leader stepped down before a quorum knew of the change.
	ErrOutcomeUnknown = errors.New("the leader stepped down; the membership change may or may not take effect")
)

// NotLeaderError rejects a membership change on a replica that is not the leader.
type NotLeaderError struct{ Leader topology.NodeID } // Leader is 0 if unknown

func (e NotLeaderError) Error() string {
	if e.Leader == 0 {
		return "this node is not the shard's leader, and the leader is unknown"
	}
	return fmt.Sprintf("this node is not the shard's leader; node %d is", e.Leader)
}

// changeTable tracks the membership changes requested on this replica.
type changeTable struct {
	requested []requestedChange   // requests since the last Advance
	pending   *pendingChange      // the change in progress, proposed in this term; nil if none
	toPromote []topology.MemberID // learners to promote once they have caught up
	// confirmIndex is the index of the first entry that this leader appends after its election or after applying a change. Followers persist
	// the commit index along with entries, so once this entry commits, a quorum of the new voters durably knows that the change is committed.
	confirmIndex uint64
	// toldRemoved is true once a member has reported this node's removal. The replica may never receive the removal entry itself.
	toldRemoved bool
}

// confirmBy makes further changes wait until the entry at the given index is applied; see confirmIndex.
func (t *changeTable) confirmBy(index uint64) { t.confirmIndex = index }

// rejoin forgets the notice of a removal, which concerned the replica's previous member id.
func (t *changeTable) rejoin() { t.toldRemoved = false }

type requestedChange struct {
	MemberChange
	done func(error)
}

// pendingChange is a change that this leader has proposed but not yet acknowledged.
type pendingChange struct {
	done    func(error)
	applied bool            // its entry is applied, and it waits for confirmIndex
	removes topology.NodeID // 0 unless it is a removal
}

// ChangeMembers requests a membership change. Only the leader makes changes, one at a time. A later Advance calls done exactly once: with
// nil when a quorum knows that the change is committed, or when the leader has recorded a [PromoteMember]; otherwise with one of the errors
// above.
func (r *Replica) ChangeMembers(change MemberChange, done func(error)) {
	if r.env.Observer != nil {
		done = r.env.Observer.Requested(r.cfg.Shard, change, done)
	}
	r.changes.requested = append(r.changes.requested, requestedChange{change, done})
}

// startChanges proposes or rejects the changes requested since the last Advance.
func (r *Replica) startChanges() {
	requested := r.changes.requested
	r.changes.requested = nil
	for _, a := range requested {
		if err := r.startChange(a); err != nil {
			a.done(err)
		}
	}
}

// startChange proposes a change if that is safe. Quorums are sure to overlap only between memberships that differ by one voter, so changes
// must not overlap. A new leader waits until it is ready, because an uncommitted change of its predecessor could otherwise still commit.
func (r *Replica) startChange(a requestedChange) error {
	m := r.members
	id := a.Member.Node()
	switch {
	case !r.lead.ready:
		return NotLeaderError{r.lead.leader}
	case a.Kind == PromoteMember:
		return r.promote(a)
	case r.changeInProgress():
		return ErrChangeInProgress
	case a.Member < m.ID(id):
		return ErrWasRemoved
	case a.Member > m.ID(id):
		return ErrNotMember
	case a.Kind == AddMember && id != 0 && !m.IsMember(id):
		return r.proposeChange(raftpb.ConfChangeAddLearnerNode, id, a.done)
	case a.Kind == AddMember && id != 0:
		return ErrIsMember
	case a.Kind != RemoveMember || !m.IsMember(id):
		return ErrNotMember
	case m.IsOnly(id):
		return ErrLastVoter
	case id == r.cfg.Node && r.quorumWithout(id, r.respondsToPings) && !r.quorumWithout(id, r.canJoinQuorum):
		return ErrBusy // a lagging voter would block the successor too, and each leadership transfer would restart its snapshot
	case id == r.cfg.Node:
		r.probe(ProbeLeaderSelfRemoval)
		r.reviewLeadership(r.conditions() | leadership.Removing)
		return ErrIsLeader
	case m.IsVoter(id) && len(m.Voters) <= a.Keep:
		r.probe(ProbeRemovalTooFewVoters)
		return ErrTooFewVoters
	case m.IsVoter(id) && !r.quorumWithout(id, r.respondsToPings):
		r.probe(ProbeRemovalLosesQuorum)
		return ErrWouldLoseQuorum
	case m.IsVoter(id) && !r.quorumWithout(id, r.canJoinQuorum): // the shard would commit nothing until a voter has caught up
		return ErrBusy
	}
	return r.proposeChange(raftpb.ConfChangeRemoveNode, id, a.done)
}

// changeInProgress reports whether there may be a membership change that a quorum does not yet know to be committed.
func (r *Replica) changeInProgress() bool {
	return r.changes.pending != nil || r.applied.Index < r.changes.confirmIndex
}

// quorumWithout reports whether this node and the peers that count would still be a quorum after removing a voter. A node that is
// shutting down never counts: it still responds, but the shard would lose its quorum at the exit.
func (r *Replica) quorumWithout(id topology.NodeID, counts func(topology.NodeID) bool) bool {
	left := slices.DeleteFunc(slices.Clone(r.members.Voters), func(v topology.NodeID) bool { return v == id })
	return topology.HasQuorum(left, func(v topology.NodeID) bool {
		if v == r.cfg.Node {
			return !r.shutdown.requested
		}
		return counts(v) && !r.env.Clocks.Clock(v).Stopping
	})
}

// canJoinQuorum reports whether a voter is reachable, needs no snapshot and has nearly the whole log. A voter that is low on disk space may
// lag further, because it may accept entries only once the quorum needs it.
func (r *Replica) canJoinQuorum(p topology.NodeID) bool {
	match := r.progressOf(r.members.ID(p)).Match
	return r.respondsToPings(p) && match >= r.log.Meta().Index && (r.isCloseBehind(p, match) || r.isLowOnDisk(p))
}

// promote marks a learner for promotion by promoteLearners, and acknowledges the request.
func (r *Replica) promote(a requestedChange) error {
	if !r.members.Has(a.Member) {
		return ErrNotMember
	}

	others := slices.DeleteFunc(r.changes.toPromote, func(m topology.MemberID) bool { return m.Node() == a.Member.Node() })
	r.changes.toPromote = append(others, a.Member)
	a.done(nil)
	return nil
}

// promoteLearners proposes the promotion of at most one marked learner that has nearly caught up and is still running.
func (r *Replica) promoteLearners() {
	if !r.lead.ready || r.changeInProgress() {
		return
	}

	for _, id := range r.members.Learners {
		if slices.Contains(r.changes.toPromote, r.members.ID(id)) && r.caughtUp(id) {
			if !r.isRunning(id) || r.awaitsSpaceReport(id) {
				r.ping(id)
				continue
			}
			_ = r.proposeChange(raftpb.ConfChangeAddNode, id, func(error) {}) // on error, a later tick retries
			return
		}
	}
}

// isRunning reports whether a learner has just responded to a ping, and was not shutting down. Its log is no proof: it stays current
// during a shutdown, and in an idle shard even after the exit.
func (r *Replica) isRunning(learner topology.NodeID) bool {
	at := r.peer(learner).runningAt
	return at != 0 && r.elapsed()-at <= 2*r.cfg.Tick
}

func (r *Replica) proposeChange(kind raftpb.ConfChangeType, id topology.NodeID, done func(error)) error {
	if r.raft.ProposeConfChange(singleChange(kind, r.members.ID(id))) != nil {
		return ErrBusy // a leadership transfer is in progress, or too much of the log is uncommitted
	}

	r.changes.pending = &pendingChange{done: done}
	if kind == raftpb.ConfChangeRemoveNode {
		r.changes.pending.removes = id
	}
	return nil
}

func singleChange(kind raftpb.ConfChangeType, id topology.MemberID) *raftpb.ConfChangeV2 {
	return &raftpb.ConfChangeV2{Changes: []*raftpb.ConfChangeSingle{{Type: kind.Enum(), NodeId: new(uint64(id))}}}
}

// setMembers saves a new membership and reports whether it succeeded. It must precede ApplyConfChange, which may request a snapshot
// immediately.
func (r *Replica) setMembers(members topology.Members) bool {
	r.members = members
	r.state.SetMembers(members)
	return r.saveState()
}

// applyChange applies an entry that changes the membership.
func (r *Replica) applyChange(e *raftpb.Entry) error {
	change := &raftpb.ConfChangeV2{}
	if err := proto.Unmarshal(e.GetData(), change); err != nil {
		return fmt.Errorf("%w: %w", disk.ErrCorrupt, err)
	}
	if isRecovery(change) {
		return r.applyRecovery(change)
	}

	members, err := r.members.After(change)
	if err != nil {
		return fmt.Errorf("%w: %w", disk.ErrCorrupt, err)
	}
	if !r.setMembers(members) {
		return r.failed
	}

	if conf := r.raft.ApplyConfChange(change); !members.Matches(conf) {
		return fmt.Errorf("%w: raft's membership is %v, but the state's is %v", queue.ErrInvariant, conf, members)
	}

	r.changes.confirmBy(r.log.Written() + 1)
	r.service.confirmations.restart()
	r.logChange(e.GetIndex(), change.GetChanges()[0])
	if p := r.changes.pending; p != nil { // changes are serialized, so this entry is the pending one
		p.applied = true
	}
	return nil
}

func (r *Replica) logChange(index uint64, change *raftpb.ConfChangeSingle) {
	r.env.Host.Logf(r.cfg.Shard, "membership change: %v for node %d at entry %d", change.GetType(),
		topology.MemberID(change.GetNodeId()).Node(), index)
	if change.GetType() == raftpb.ConfChangeAddNode {
		r.probe(ProbeLearnerPromoted)
	}
	if index <= r.lastAtOpen {
		r.probe(ProbeMemberChangeReapplied)
	}
}

// confirmChange acknowledges the pending change once a quorum knows that it is committed, and proposes a tick if no other entry would tell
// them. A removed node must keep running until then: if this leader fails, the remaining voters may need its vote.
func (r *Replica) confirmChange() {
	if !r.lead.ready || !r.changeInProgress() {
		return
	}

	if r.applied.Index < r.changes.confirmIndex {
		if r.log.Written() < r.changes.confirmIndex {
			r.service.enqueueTick()
		}
		return
	}

	if p := r.changes.pending; p.applied {
		r.changes.pending = nil
		p.done(nil)
	}
}

// abandonChange fails the pending change with ErrOutcomeUnknown when this replica loses leadership.
func (r *Replica) abandonChange() {
	if p := r.changes.pending; p != nil {
		r.probe(ProbeMemberChangeUndecided)
		r.changes.pending = nil
		p.done(ErrOutcomeUnknown)
	}
}

// isRemoved reports whether this node is known to have been removed from the shard.
func (r *Replica) isRemoved() bool { return r.changes.toldRemoved || r.members.WasRemoved(r.cfg.Node) }

// isOutside reports whether this node has not yet joined the shard, or was removed from it. Such a replica only forwards calls.
func (r *Replica) isOutside() bool { return r.members.IsEmpty() || r.isRemoved() }

// noteRemoved handles a member's notice that this node was removed.
func (r *Replica) noteRemoved() {
	if !r.isRemoved() {
		r.probe(ProbeRemovalNoticeReceived)
	}
	r.changes.toldRemoved = true
}

// shareCommitted exchanges commit indexes with the sender of a pre-vote. In raft only leaders propagate the commit index, which can
// deadlock an election: a node that does not know that a removal in its log is committed waits for the votes of departed nodes, and if its
// log is the longest, no other node can win either. (raft-rs attaches commit indexes to votes for the same reason.)
//
// The index travels in a synthetic, empty MsgApp. This is safe by log matching: raft accepts the message only if its log contains the entry
// that the message names, and hence all earlier ones. The recipient then campaigns with the updated membership.
//
// The term travels with the index. A leader of an earlier term may lack the committed entries, and its appends would look like a fork.
func (r *Replica) shareCommitted(m *raftpb.Message) {
	if m.GetType() != raftpb.MsgPreVote || m.GetIndex() > r.log.Last() {
		return
	}
	if term, err := r.log.Term(m.GetIndex()); err != nil || term != m.GetLogTerm() {
		return // raft would reject the append, but still reset its election timer
	}

	own := r.raft.BasicStatus()
	latestTerm := max(own.GetTerm(), m.GetTerm()-1) // a pre-vote has the term after its sender's
	switch {
	case r.members.WasRemoved(r.cfg.Node):
		committed := min(m.GetIndex(), r.applied.Index)
		term, err := r.log.Term(committed)
		if err == nil && m.GetIndex() < r.log.Last() { // this node must deny its vote, yet never campaigns itself
			r.probe(ProbeCommitSentByRemoved)
			r.sendRaft(&raftpb.Message{
				Type: raftpb.MsgApp.Enum(), From: m.To, To: m.From, Term: &latestTerm,
				Index: &committed, LogTerm: &term, Commit: &committed,
			})
		}
	case own.Lead == raft.None && m.GetCommit() > own.GetCommit():
		r.probe(ProbeCommitLearnedFromVote)
		r.step(&raftpb.Message{
			Type: raftpb.MsgApp.Enum(), From: m.From, To: m.To, Term: &latestTerm,
			Index: m.Index, LogTerm: m.LogTerm, Commit: m.Commit,
		})
		_ = r.raft.ForgetLeader() // the MsgApp made raft treat its sender as the leader
	}
}
