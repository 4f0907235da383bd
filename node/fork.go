package node

import (
	"bytes"
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/store"
)

// Raft assumes that a leader has every committed entry, so a follower acknowledges its commit index without comparing the logs. That
// assumption fails if a node votes on an older copy of its whole disk while the only peer that could tell is down. The log then forks, and
// the returning peer holds the only copy of the forgotten entries. It must not count toward the leader's quorums, and must not be
// overwritten before package daemon has saved it.

// rejectsFork reports whether a message must be dropped because the logs of its sender and this replica have forked.
func (r *Replica) rejectsFork(from NodeID, m *raftpb.Message) bool {
	switch {
	case m.GetType() == raftpb.MsgApp:
		if r.contradictsApplied(m) {
			r.markForked(m)
		}
		return r.checksums.forked
	case m.GetType() == raftpb.MsgAppResp && !m.GetReject() && m.GetIndex() > r.log.Written():
		r.peer(from).lastAppend = sentAppend{} // the next probe then has entries, which the follower can compare
		return m.GetTerm() == r.lead.term
	}
	return false
}

// rejectsForkedSnapshot reports whether a received snapshot must not be installed, because it lacks this replica's last applied entry.
func (r *Replica) rejectsForkedSnapshot(in *incomingSnapshot, m *raftpb.Message) bool {
	snapshot := store.NewState(r.env.Disk.State, r.cfg.Shard, in.generation)
	excluded, err := snapshot.Excludes(r.applied.Term, r.applied.Index)
	if err == nil && !excluded {
		excluded, err = snapshot.HasOtherLeader(r.state)
	}
	if err != nil {
		r.fail(fmt.Errorf("read a snapshot: %w", err))
	} else if excluded {
		r.markForked(m)
	}
	return err != nil || r.checksums.forked
}

// markForked reacts to a leader's message that contradicts this replica's log, unless that leader has been deposed.
func (r *Replica) markForked(m *raftpb.Message) {
	if r.checksums.forked || m.GetTerm() < r.raft.BasicStatus().GetTerm() {
		return
	}
	r.env.Host.Warnf(r.cfg.Shard, "the leader, node %d, lacks entries that this replica has committed, so a node has run on an older "+
		"copy of its data; this replica will be saved as a backup and rebuilt", MemberID(m.GetFrom()).Node())
	// The stored commit index lags, so all entries from before the start may have been acknowledged. No client waits for them any more, and
	// committing them puts them into the backup.
	end := min(r.lastAtOpen, r.log.Written())
	r.step(&raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), From: m.From, To: m.To, Term: m.Term, Commit: &end})
	r.checksums.forked = true
	r.markDiverged()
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
