package replica

import (
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/disk"
	"sqsd/node/replica/internal/divergence"
	"sqsd/node/topology"
)

// A node that was removed from a shard may rejoin it under a new member id. Its replica then discards its log, state and vote, and receives
// a snapshot like a new node.
//
// The reset happens only when a leader addresses the new member id, which a leader does only after a quorum has learned of the removal.
// Until then the remaining members may need the old member's vote or commit index.

// rejoin resets this replica to the member id that a leader has addressed. It does nothing while disk writes are in flight, or while the
// replica may have entries that the leader lacks (see agreement_fork.go); the leader will send again.
func (r *Replica) rejoin(id topology.MemberID, m *raftpb.Message) {
	switch {
	case r.lead.leading: // this replica is a stale leader, and must step down first
		r.step(&raftpb.Message{
			Type: raftpb.MsgHeartbeat.Enum(), From: m.From, To: new(uint64(r.member)), Term: m.Term, Commit: new(uint64(0)),
		})
		return
	case r.isWriting(), r.rejectsForkedDeletion(m):
		return
	}

	r.probe(ProbeRejoined)
	r.env.Host.Logf(r.cfg.Shard, "this node was removed from the shard; deleting its replica")
	// A former leader may never apply another entry, so its proposals would hold their share of the node's budget forever.
	r.service.failProposalsOfOldMember()

	// The reset log points to a new, empty generation. The old generation is deleted only once the reset is durable.
	var b disk.Batch
	r.log.Reset(&b, r.unusedGeneration(), id)
	r.rejoining = true
	r.writeLog(&b, r.reopen)
}

// isWriting reports whether a log write or a snapshot is in progress, so that the replica cannot be reopened yet.
func (r *Replica) isWriting() bool {
	s := &r.snapshots
	syncsSnapshot := s.incoming != nil && s.incoming.syncing
	return len(r.unsynced.writes) > 0 || len(r.completions) > 0 || len(s.outgoing) > 0 || syncsSnapshot
}

// unusedGeneration returns a generation that no incarnation of the node has used, because a crash may resurrect deleted keys.
func (r *Replica) unusedGeneration() uint64 {
	return max(r.snapshots.lastGeneration, r.state.Generation(), r.cfg.Incarnation<<16) + 1
}

// reopen opens the replica on its rewritten log. Open calls are kept.
func (r *Replica) reopen() {
	r.rejoining = false
	r.unsaved = nil
	r.checkpoints = checkpointer{}
	r.snapshots = snapshotTable{}
	r.divergence = divergence.Detector{}
	r.committed = committedQueue{}
	r.changes.rejoin()
	r.lead.forgetLeader()

	for _, p := range r.peers { // order: the peers are independent
		p.forgetAcks()
	}
	if err := r.openMember(); err != nil {
		r.fail(fmt.Errorf("reopen the replica: %w", err))
	}
}
