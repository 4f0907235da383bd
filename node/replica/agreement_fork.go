package replica

import (
	"bytes"
	"fmt"

	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/encoding/protowire"

	"sqsd/node/codec"
	"sqsd/node/store"
	"sqsd/node/topology"
)

// Raft assumes that a leader has every committed entry, so a follower acknowledges its commit index without comparing the logs. That
// assumption fails if a node votes on an older copy of its whole disk while the only peer that could tell is down. The log then forks, and
// the returning peer holds the only copy of the forgotten entries. It must not count toward the leader's quorums, and must not be
// overwritten or deleted before package daemon has saved it.

// isReplaying reports whether committed entries from before the start have yet to be applied. The checks below rely on applied entries,
// so they cannot rule out a fork yet.
func (r *Replica) isReplaying() bool {
	return r.applied.Index < r.lastAtOpen && r.applied.Index < r.raft.BasicStatus().GetCommit()
}

// rejectsFork reports whether a message must be dropped because the logs of its sender and this replica have forked, or may have.
func (r *Replica) rejectsFork(from topology.NodeID, m *raftpb.Message) bool {
	switch {
	case m.GetType() == raftpb.MsgApp && r.isReplaying() && m.GetIndex() < r.raft.BasicStatus().GetCommit():
		return true
	case m.GetType() == raftpb.MsgApp:
		if r.contradictsApplied(m) || r.hasOtherLeader(m) {
			r.markForked(m)
		}
		return r.divergence.Forked()
	case m.GetType() == raftpb.MsgAppResp && !m.GetReject() && m.GetIndex() > r.log.Written():
		r.peer(from).forgetAppend() // the next probe then has entries, which the follower can compare
		return m.GetTerm() == r.lead.term
	case m.GetType() == raftpb.MsgPreVote || m.GetType() == raftpb.MsgVote:
		return r.divergence.Forked() // a leader that needs this vote could commit nothing, and would hide the loss of the quorum
	}
	return false
}

// isOutdatedAppend reports whether m is an append that ends before the last applied entry. Raft would acknowledge the commit index,
// although m has nothing to compare with the entries in between.
func (r *Replica) isOutdatedAppend(m *raftpb.Message) bool {
	return m.GetType() == raftpb.MsgApp && m.GetTerm() == r.lead.term && endOfAppend(m) < r.applied.Index
}

// acknowledgeCompared acknowledges an outdated append only up to its end, once the term is durable. The leader then sends the next entries.
func (r *Replica) acknowledgeCompared(m *raftpb.Message) {
	ack := &raftpb.Message{Type: raftpb.MsgAppResp.Enum(), From: m.To, To: m.From, Term: m.Term, Index: new(endOfAppend(m))}
	r.persist(&raftpb.Message{Responses: []*raftpb.Message{ack}})
}

func endOfAppend(m *raftpb.Message) uint64 { return m.GetIndex() + uint64(len(m.Entries)) }

// rejectsForkedSnapshot reports whether a received snapshot must not be installed, because its log has forked from this replica's.
func (r *Replica) rejectsForkedSnapshot(in *incomingSnapshot, m *raftpb.Message) bool {
	snapshot := store.NewState(r.env.Disk.State, r.cfg.Shard, in.generation)
	if r.contradicts(&store.Lineage{Term: in.Term, Index: in.Index, History: r.historyOf(snapshot)}) {
		r.markForked(m)
	}
	return r.failed != nil || r.divergence.Forked()
}

// rejectsForkedDeletion reports whether this removed replica must ignore a leader that tells it to delete its data. It gets no entries or
// snapshots that it could compare, so it waits for the leader's history, which comes in response to its pings.
func (r *Replica) rejectsForkedDeletion(m *raftpb.Message) bool {
	if r.applied.Index == 0 || r.divergence.Saved() {
		return r.divergence.Forked() && !r.divergence.Saved()
	}
	if r.isReplaying() {
		return true
	}

	r.noteRemoved()
	var leader store.Lineage
	if encoded, _ := protowire.ConsumeBytes(rawField(m, historyField, protowire.BytesType)); codec.Read(encoded, &leader) != nil {
		return true
	}

	// A recovery gives up entries on purpose. The message's term may be lower than this replica's: even a deposed leader's history is
	// committed, and a removed member cannot force an election.
	if leader.Epoch == r.machine.Epoch() && r.contradicts(&leader) {
		r.markForked(&raftpb.Message{From: m.From, To: new(uint64(r.member)), Term: new(max(m.GetTerm(), r.raft.BasicStatus().GetTerm()))})
	}
	return r.failed != nil || r.divergence.Forked()
}

// MarkSaved allows the deletion of a forked replica, once it has been saved.
func (r *Replica) MarkSaved() { r.divergence.MarkSaved() }

// Lineage identifies the entries that this replica has applied. It is zero if the replica has failed.
func (r *Replica) Lineage() *store.Lineage {
	r.Save()
	if r.failed == nil {
		if history := r.historyOf(r.state); r.failed == nil {
			return &store.Lineage{Epoch: r.machine.Epoch(), Term: r.applied.Term, Index: r.applied.Index, History: history}
		}
	}
	return &store.Lineage{}
}

// attachHistory adds historyField to a message.
func (r *Replica) attachHistory(m *raftpb.Message) {
	encoded := codec.Append(nil, r.Lineage())
	m.ProtoReflect().SetUnknown(protowire.AppendBytes(protowire.AppendTag(nil, historyField, protowire.BytesType), encoded))
}

// contradicts reports whether this replica and another one's state cannot be from the same log.
func (r *Replica) contradicts(other *store.Lineage) bool {
	return (r.Lineage().Contradicts(other) || r.endsWithOtherLeader(&other.History)) && r.failed == nil
}

// endsWithOtherLeader reports whether a history has another leader for a term of this log's unapplied entries. The commit index lags, so
// those may have been acknowledged. The latest entry that can be compared decides, since one leader's entries follow one log.
func (r *Replica) endsWithOtherLeader(history *store.History) bool {
	for index := r.log.Written(); index > r.applied.Index; index-- {
		term, _ := r.log.Term(index) // leaderOfEntry returns 0 if it fails
		if ours, theirs := r.leaderOfEntry(index, term), history.Leader(term); ours != 0 && theirs != 0 {
			return ours != theirs
		}
	}
	return false
}

// historyOf reads a state's history. An error stops the replica.
func (r *Replica) historyOf(state *store.State) store.History {
	history, err := state.History()
	if err != nil {
		r.fail(fmt.Errorf("read the term history: %w", err))
	}
	return history
}

// markForked reacts to a leader's message that contradicts this replica's log, unless that leader has been deposed.
func (r *Replica) markForked(m *raftpb.Message) {
	if r.divergence.Forked() || m.GetTerm() < r.raft.BasicStatus().GetTerm() {
		return
	}
	r.env.Host.Warnf(r.cfg.Shard, "the leader, node %d, lacks entries that this replica has committed, so a node has run on an older "+
		"copy of its data; this replica will be saved as a backup and rebuilt", topology.MemberID(m.GetFrom()).Node())

	// The commit index lags, so all entries may have been acknowledged. Committing them puts them into the backup. They complete no call;
	// see resolveEntry.
	end := r.log.Written()
	r.step(&raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), From: m.From, To: m.To, Term: m.Term, Commit: &end})
	r.divergence.MarkForked()
	r.reportDiverged()
}

// contradictsApplied reports whether an append differs from this replica's log at the last applied index that it covers.
func (r *Replica) contradictsApplied(m *raftpb.Message) bool {
	if m.GetIndex() > r.applied.Index || r.log.Restarting() {
		return false
	}

	overlap := min(uint64(len(m.Entries)), r.applied.Index-m.GetIndex())
	index, term := m.GetIndex()+overlap, m.GetLogTerm()
	if overlap > 0 {
		term = m.Entries[overlap-1].GetTerm()
	}

	if start := r.log.Meta(); index < start.Index {
		return term > start.Term // terms never decrease along a log
	} else if overlap == 0 || index == start.Index {
		own, err := r.log.Term(index)
		return err == nil && own != term
	}

	// A forgotten vote can elect a second leader in one term, so equal terms prove nothing.
	own, err := r.log.Entries(index, index+1, 0)
	return err == nil && (own[0].GetTerm() != term || !bytes.Equal(own[0].GetData(), m.Entries[overlap-1].GetData()))
}

// hasOtherLeader reports whether an append and this log have entries of different leaders in one term. Raft matches logs by their terms, so
// it would take those entries for the same.
func (r *Replica) hasOtherLeader(m *raftpb.Message) bool {
	for index := min(endOfAppend(m), r.log.Last()); index > m.GetIndex(); index-- {
		e := m.Entries[index-m.GetIndex()-1]
		if ours, theirs := r.leaderOfEntry(index, e.GetTerm()), r.proposerBoot(e); ours != 0 && theirs != 0 {
			return ours != theirs
		}
	}

	theirs := varintField(m, previousLeaderField)
	if theirs == 0 {
		return false
	}
	ours := r.leaderOfEntry(m.GetIndex(), m.GetLogTerm())
	return ours != 0 && ours != theirs
}

// probesEarlierTerm reports whether m is an append that looks for the point at which a follower's log joins that of an earlier term.
func (r *Replica) probesEarlierTerm(m *raftpb.Message) bool {
	return m.GetType() == raftpb.MsgApp && m.GetLogTerm() < m.GetTerm() &&
		r.progressOf(topology.MemberID(m.GetTo())).State == tracker.StateProbe
}

// leaderOfEntry returns the boot nonce of the leader that has written an entry. It is 0 if the log lacks the entry, or does not tell.
func (r *Replica) leaderOfEntry(index, term uint64) uint64 {
	if index > r.log.Written() || r.log.Restarting() { // a write is replacing the entry
		return 0
	}
	if own, err := r.log.Term(index); err != nil || own != term {
		return 0
	}

	for ; ; index-- { // raft's own entries name no leader
		own, err := r.log.Entries(index, index+1, 0)
		if err != nil || own[0].GetTerm() != term {
			break
		}
		if boot := r.proposerBoot(own[0]); boot != 0 {
			return boot
		}
	}
	history := r.historyOf(r.state) // the log may begin after the term's commands
	return history.Leader(term)
}

// proposerBoot returns the boot nonce of the leader that has proposed an entry. Raft's own entries have 0.
func (r *Replica) proposerBoot(e *raftpb.Entry) uint64 {
	if store.EntryFormat(e) == 0 {
		return 0
	}
	header, _, _ := store.ReadEntry(e.GetData(), r.cfg.Format) // applying the entry reports an error
	return header.Boot
}
