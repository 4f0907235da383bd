package node

import (
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/disk"
)

// A node that was removed from a shard may come back to it, as another member. Then its replica begins anew, like that of a new node: it
// forgets its log, its state and what it has promised, and gets a snapshot.
//
// It does so when a leader speaks to the next member, and not before. A leader does that only when a majority knows that the one before is
// removed. Until then others may need its vote, or what it knows to be committed.

// mayForget says that this replica was removed, and waits for a leader to say that nobody needs it. Leaders do when their shard has format 3,
// which it may have got since.
func (r *Replica) mayForget() bool { return r.isRemoved() && r.cfg.Format > codec.Format2 }

// comeBack makes this replica the member that a leader takes it for. It does nothing while the disk is at work, as the leader speaks again.
func (r *Replica) comeBack(id MemberID, said *raftpb.Message) {
	s := &r.snapshots
	switch {
	case r.lead.leading: // of an earlier term, and nobody has told it
		r.step(&raftpb.Message{
			Type: raftpb.MsgHeartbeat.Enum(), From: said.From, To: new(uint64(r.member)), Term: said.Term, Commit: new(uint64(0)),
		})
		return
	case len(r.writing.writes) > 0, len(r.completions) > 0, s.outgoing != nil, s.incoming != nil && s.incoming.syncing:
		return
	}
	r.env.Host.Mark("removed node comes back as another member")
	r.env.Host.Logf(r.cfg.Shard, "this node was removed from the shard, and forgets what it had of it")
	// The new beginning of the log says which generation is the state. The old one is dropped when that is durable. No earlier incarnation of
	// the node has used its number: a crash may bring back what was deleted.
	var b disk.Batch
	r.log.Reset(&b, max(s.lastGeneration, r.state.Generation(), r.cfg.Incarnation<<16)+1, id)
	r.beginning = true
	r.writeLog(&b, r.beginAnew)
}

// beginAnew opens the replica on its new log. Clients' calls go on.
func (r *Replica) beginAnew() {
	r.beginning = false
	r.unsaved, r.checkpoints, r.snapshots = nil, checkpointer{}, snapshotTable{}
	r.snapshots.init()
	r.changes.toldRemoved = false
	r.lead.leader = 0 // raft does not say so, as it begins without one

	for _, p := range r.peers { // order: each by itself
		p.promised = promise{} // to the member before
	}
	if err := r.openMember(); err != nil {
		r.fail(fmt.Errorf("begin anew: %w", err))
	}
}
