package world

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/model"
	"sqsd/node/codec"
	"sqsd/node/control/controller"
	"sqsd/node/disk"
	"sqsd/node/replica"
	"sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// These invariants hold throughout a run, and have the form "never do X". Breaking one usually does harm only if a fault follows at the
// wrong moment, so each is checked on the event in which X would happen.

func checkPermanentInvariants(w *World) {
	on := &w.on
	removals := followRemovals(w)

	forbid(w, &on.RaftSent, model.Durable, unsyncedResponse)
	forbid(w, &on.RaftSent, model.Durable, conflictingTail)
	forbid(w, &on.RaftSent, model.Live, uselessCampaign)
	forbid(w, &on.Probed, model.Live, balancingDuringSnapshot)
	forbid(w, &on.ChangeAccepted, model.Live, removalBeforeCatchUp)
	forbid(w, &on.ChangeAccepted, model.Live, deadLearner)
	forbid(w, &on.ChangeFinished, model.Live, removals.earlyConfirmation)
	forbid(w, &on.Probed, model.Live, removals.earlyDeletion)
	forbid(w, &on.Applying, model.NoSilentCorruption, entryInOldFormat)
	forbid(w, &on.retried, model.AtMostOnce, unsafeRetry)
	forbidConcurrentChanges(w)
	forbidUnrecordedUndrains(w)
	if w.plan.hasLoad() { // otherwise no response waits for long enough to renew its lease
		forbid(w, &on.Advanced, model.GracefulOverload, overlongLease)
	}
}

// forbid checks an invariant on every event of a feed. broken describes how the event breaks it, or returns "".
func forbid[E any](w *World, feed *event.Feed[E], g model.Guarantee, broken func(*World, E) string) {
	feed.Subscribe(func(e E) {
		if how := broken(w, e); how != "" {
			engine.Violate(g, "", "%s", phraseOf(how))
		}
	})
}

// withoutEntries lets store.OpenLog read only the meta record and the hard state.
type withoutEntries struct{ disk.Reader }

func (withoutEntries) Scan(_, _ []byte, _ func(key, value []byte) bool) error { return nil }

// syncedLog returns the meta record and hard state that a member would keep in a power cut. It returns nil if the member's log has been
// replaced or damaged.
func (w *World) syncedLog(shard topology.ShardID, id topology.MemberID) *store.Log {
	p := w.byNode(id.Node())
	if p == nil || p.metadata.Node != id.Node() || (p.loss != nil && !p.loss.rejoined) {
		return nil
	}

	l, found, err := store.OpenLog(shard, withoutEntries{p.disk.Log.Durable()}, 0, codec.NextFormat)
	if !found || err != nil || l.Meta().Member > id {
		return nil
	}
	return l
}

// termAt returns the term of an entry in a log store, or 0 if there is none.
func termAt(log disk.Reader, shard topology.ShardID, index uint64) (term uint64) {
	_ = store.ScanReadable(log, shard, index, index+1, codec.NextFormat, func(e *raftpb.Entry) bool {
		term = e.GetTerm()
		return false
	})
	return term
}

// entryInOldFormat: no entry precedes a shard's upgrade to a format that serves. Package check covers the commands after it.
func entryInOldFormat(w *World, e event.Entry) (how string) {
	p := w.machine(e.Machine)
	if p.status(int(e.Shard)).Format >= check.ServedFormat {
		return ""
	}

	_ = store.ScanReadable(p.disk.Log.Visible, e.Shard, e.Index, e.Index+1, codec.NextFormat, func(entry *raftpb.Entry) bool {
		if format := store.EntryFormat(entry); format != 0 && format < check.ServedFormat {
			how = fmt.Sprintf("entry %d of %v has format %d, in which no node may propose", e.Index, model.Shard(e.Shard), format)
		}
		return false
	})
	return how
}

// anyTerm makes lacksEntry accept every entry at its index.
const anyTerm = 0

// lacksEntry reports whether a member's synced log ends before an index, or has an entry of another term there.
func (w *World) lacksEntry(shard topology.ShardID, id topology.MemberID, index, term uint64) bool {
	if p := w.byNode(id.Node()); p != nil {
		if has := termAt(p.disk.Log.Durable(), shard, index); has != 0 && (term == anyTerm || has == term) {
			return false
		}
	}
	l := w.syncedLog(shard, id)
	return l != nil && l.Meta().Index < index
}

// unsyncedResponse: a replica never acknowledges a term, a vote or an entry that is not on stable storage. A write of a later term may
// already have replaced them. Reading the disk is slow, so only some of the entries are checked.
func unsyncedResponse(w *World, m event.RaftMessage) string {
	const sampleEvery = 8 // entries
	isVote := m.Kind == raftpb.MsgVoteResp
	if m.Reject || (!isVote && (m.Kind != raftpb.MsgAppResp || m.Index%sampleEvery != 0)) {
		return ""
	}

	var what string
	switch l := w.syncedLog(m.Shard, m.From); {
	case l == nil, l.HardState().GetTerm() > m.Term:
		return ""
	case l.HardState().GetTerm() < m.Term:
		what = "the term"
	case isVote && l.HardState().GetVote() != uint64(m.To):
		what = "its vote"
	case !isVote && w.lacksEntry(m.Shard, m.From, m.Index, anyTerm):
		what = fmt.Sprint("entry ", m.Index)
	default:
		return ""
	}

	return fmt.Sprintf("node %d responded in term %d of %v before %s was on stable storage", m.Machine, m.Term, model.Shard(m.Shard), what)
}

// conflictingTail: a follower never keeps entries behind one that has replaced their predecessor. The next append would hide them, but a
// restart before that finds the log corrupt.
func conflictingTail(w *World, m event.RaftMessage) (how string) {
	if m.Kind != raftpb.MsgAppResp || m.Reject {
		return ""
	}
	log := w.machine(m.Machine).disk.Log.Visible
	if next := termAt(log, m.Shard, m.Index+1); next != 0 && next < m.Term && next < termAt(log, m.Shard, m.Index) {
		how = fmt.Sprintf("node %d has replaced entry %d of %v, but kept the next from term %d", m.Machine, m.Index, model.Shard(m.Shard), next)
	}
	return how
}

// uselessCampaign: a replica never campaigns once it knows that it was removed or has diverged.
func uselessCampaign(w *World, m event.RaftMessage) string {
	if m.Kind != raftpb.MsgPreVote {
		return ""
	}
	if s := &w.machine(m.Machine).member(int(m.Shard)).status; s.Member == m.From && (s.Removed || s.Diverged) {
		return fmt.Sprintf("node %d campaigns in %v, although its replica is removed or has diverged", m.Machine, model.Shard(m.Shard))
	}
	return ""
}

// balancingDuringSnapshot: a fit leader never transfers leadership while it sends a snapshot, which its successor would start again.
func balancingDuringSnapshot(w *World, e event.Probe) string {
	if e.Name != replica.ProbeLeadershipToPreferred {
		return ""
	}

	p := w.machine(e.Machine)
	s := p.member(int(e.Shard)).replica.Status()
	i := slices.IndexFunc(s.Lags, func(l replica.Lag) bool { return l.CatchUp != nil && l.CatchUp.Snapshot })
	if i < 0 || p.mayAvoidLeading(e.Shard) {
		return ""
	}
	return fmt.Sprintf("node %d gives up the leadership of %v during its snapshot for node %d", p.id, model.Shard(e.Shard), s.Lags[i].Node)
}

func (p *process) mayAvoidLeading(shard topology.ShardID) bool {
	s := p.member(int(shard)).replica.Status()
	return s.Drained || s.Diverged || p.disk.Space() != replica.SpaceOK || p.world.causes.hadNoSpace(p) ||
		p.daemon.Fitness.IsSlow(p.metadata.Node)
}

// removalBeforeCatchUp: a leader never removes a voter while the others need one that is far behind for their quorum. A voter without disk
// space may lag, because it accepts entries only once it is needed.
func removalBeforeCatchUp(w *World, e event.Change) string {
	const farBehind = 14 // entries: the permitted lag, and what the leader has applied since its decision
	s := &w.machine(e.Machine).member(int(e.Shard)).status
	if e.Kind != replica.RemoveMember || !s.Members.IsVoter(e.Member.Node()) || s.Applied <= farBehind {
		return ""
	}

	current := slices.DeleteFunc(slices.Clone(s.Members.Voters), func(id topology.NodeID) bool {
		isBehind := w.lacksEntry(e.Shard, s.Members.ID(id), s.Applied-farBehind, anyTerm)
		return id == e.Member.Node() || (isBehind && !w.causes.hadNoSpace(w.byNode(id)))
	})

	if len(current) >= check.Quorum(len(s.Members.Voters)-1) {
		return ""
	}
	return fmt.Sprintf("node %d began to remove node %d from %v, but of the voters %v only %v would remain with nearly the whole log",
		e.Machine, e.Member.Node(), model.Shard(e.Shard), s.Members.Voters, current)
}

// deadLearner: a leader never adds a replica on a node that it must know to be down.
func deadLearner(w *World, e event.Change) string {
	p := w.byNode(e.Member.Node())
	switch {
	case e.Kind != replica.AddMember:
		return ""
	case p == nil || p.alive || p.silentSince > w.Now()-cutNoticed: // the node has not been down for long enough
		return ""
	case !w.wasFaultless([]*process{w.machine(e.Machine)}, p.silentSince): // a fault may have kept the leader from noticing
		return ""
	}
	return fmt.Sprintf("node %d adds a replica of %v on node %d, which has been down for %v", e.Machine, model.Shard(e.Shard), p.id,
		w.Now()-p.silentSince)
}

// forbidConcurrentChanges: a leader never begins a membership change before its previous one has ended.
func forbidConcurrentChanges(w *World) {
	open := map[event.Replica]int{} // requests without an outcome; after a round of work, all of them have been accepted
	w.on.ReplicaOpening.Subscribe(func(r event.Replica) { delete(open, r) })
	w.on.ChangeRequested.Subscribe(func(e event.Change) { open[e.Replica]++ })
	w.on.ChangeFinished.Subscribe(func(e event.Change) { open[e.Replica]-- })
	forbid(w, &w.on.ChangeAccepted, model.Live, func(_ *World, e event.Change) string {
		begun := open[e.Replica]
		return unless(begun <= 1, "node %d has begun %d membership changes of %v at once", e.Machine, begun, model.Shard(e.Shard))
	})
}

// forbidUnrecordedUndrains: an undrain never succeeds without a new version of the node registry, which makes the delayed requests and
// writes of an abandoned removal fail.
func forbidUnrecordedUndrains(w *World) {
	var writtenAt time.Duration
	w.on.RegistryChanged.Subscribe(func(*controller.Registry) { writtenAt = w.Now() })
	forbid(w, &w.on.memberCommand, model.Live, func(_ *World, c memberCommand) string {
		switch {
		case c.name != "undrain" || !c.ended || c.err != nil: // not a successful undrain
		case writtenAt >= c.since: // the registry was written
		case !w.seen.Registry.Latest.Is(c.id, controller.Active): // no registry lists the node yet, so no removal can have begun
		case w.disaster.strikes > 0 || w.faults.nodesWithLoss() > 0: // the registry may have been rolled back
		default:
			return fmt.Sprintf("the undrain of node %d succeeded without writing the node registry, so a delayed request can still empty it", c.id)
		}
		return ""
	})
}

// removals are the committed removals of voters since their group's latest recovery. Until a quorum of the remaining voters has synced
// the commit index of one, they may need the removed member's vote.
type removals [groupIDs]map[topology.MemberID]removal

type removal struct {
	after uint64 // an entry that precedes it
	left  topology.Members
	at    time.Duration
}

func followRemovals(w *World) *removals {
	var all removals
	var applied [groupIDs]uint64
	w.on.GroupAdvanced.Subscribe(func(e event.Progress) { applied[e.Shard] = e.Status.Applied })

	w.on.MembersChanged.Subscribe(func(e event.Members) {
		if e.Before.IsEmpty() {
			all[e.Shard] = map[topology.MemberID]removal{}
		}
		for _, id := range e.Before.Voters {
			if !e.After.IsVoter(id) && !w.disaster.running {
				all[e.Shard][e.Before.ID(id)] = removal{applied[e.Shard], e.After, w.Now()}
			}
		}
	})
	return &all
}

func (all *removals) unlessSynced(w *World, by event.Replica, act string, id topology.MemberID) string {
	r, found := all[by.Shard][id]
	know := slices.DeleteFunc(slices.Clone(r.left.Voters), func(voter topology.NodeID) bool {
		l := w.syncedLog(by.Shard, r.left.ID(voter))
		return l != nil && l.HardState().GetCommit() <= r.after && w.byNode(voter).startedAt < r.at // a start also reads it from the state
	})

	if !found || len(know) >= check.Quorum(len(r.left.Voters)) || w.disaster.running {
		return ""
	}
	return fmt.Sprintf("node %d %s, but of the voters %v only %v have synced that node %d has left %v", by.Machine, act, r.left.Voters, know,
		id.Node(), model.Shard(by.Shard))
}

// earlyConfirmation: a leader never confirms a removal earlier, because the operator then stops the node.
func (all *removals) earlyConfirmation(w *World, e event.Change) string {
	if !e.IsRemoved() {
		return ""
	}
	return all.unlessSynced(w, e.Replica, "confirmed a removal", e.Member)
}

// earlyDeletion: a removed member never deletes its replica earlier.
func (all *removals) earlyDeletion(w *World, e event.Probe) string {
	if e.Name != replica.ProbeRejoined {
		return ""
	}
	return all.unlessSynced(w, e.Replica, "deletes its replica", w.machine(e.Machine).status(int(e.Shard)).Member)
}

// overlongLease: a leader never lends credit for more than one timeout ahead, which is all that a crash of the borrower may cost.
func overlongLease(w *World, e event.Progress) string {
	if !e.Status.Leading {
		return ""
	}
	now := w.machine(e.Machine).member(int(e.Shard)).clock.Elapsed()
	for _, lease := range fieldOf(reflect.ValueOf(e.State), "service", "credits", "order").Seq2() {
		if left := time.Duration(fieldOf(lease, "until").Int()) - now; left > w.plan.cluster.callTimeout {
			return fmt.Sprintf("node %d has lent credit for %v, want at most %v", e.Machine, left, w.plan.cluster.callTimeout)
		}
	}
	return ""
}

// unsafeRetry: a node retries a request only once, after the loss of its leader, and never if it could take effect twice.
func unsafeRetry(_ *World, e nodeRetry) string {
	var why string
	_, isReceive := e.request.(*wire.ReceiveMessageRequest)
	switch err := e.op.result.Err; {
	case e.op.submits > 2:
		why = "it had done so before"
	case err == nil || !err.LeaderLost:
		why = "it had not lost its leader"
	case !isReceive && inspect.DeletedHandles(e.request) == nil && e.request.By().Attempt.Number == 0:
		why = "no leader can recognize that"
	default:
		return ""
	}
	return fmt.Sprintf("node %d retried %s, operation %d, although %s", e.op.node.id, e.request.Action(), model.OperationID(e.op.ID), why)
}

// forbidEarlyRepairs returns an invariant that begins when the cluster is healthy: whatever fails next, no replica is replaced before
// --replace-after has passed. Its subject is that setting.
func forbidEarlyRepairs(w *World) *invariant[time.Duration] {
	healthy := newRegistryInvariant[time.Duration](w, "--replace-after has not passed: the cluster was healthy")
	healthy.guarantee = model.Live
	enforce(healthy, &w.on.MembersChanged, func(wait, since time.Duration, e event.Members) string {
		if len(e.After.Learners) > 0 && w.Now() < since+wait-2*beatEvery {
			return fmt.Sprintf("%v gets a new replica on node %d", model.Shard(e.Shard), e.After.Learners[0])
		}
		return ""
	})
	w.on.MembersChanged.Subscribe(func(event.Members) { healthy.endAll() })
	w.on.RegistryChanged.Subscribe(func(*controller.Registry) { healthy.endAll() })
	return healthy
}
