package replica

import "sqsd/node/store"

// A replica stores a snapshot's chunks only while the rest of the snapshot fits on the disk. It compares sizes whenever it is asked, so a
// wait ends as soon as space is freed or the snapshot shrinks. The size of a snapshot is the larger of:
//
//   - the leader's estimate. That may be too high, so it never stops a replica without which the shard has no quorum;
//   - what an earlier attempt had stored when the disk became full. A snapshot that has filled the disk therefore waits for more space
//     than it had, whereas one that another program has interrupted starts again.

// snapshotOffer is what a heartbeat or a chunk says about the snapshot that the leader is sending.
type snapshotOffer struct {
	index, diskBytes uint64
	canWait          bool // the shard has a quorum without the receiver
}

// droppedSnapshot is a snapshot that was deleted because the disk became full.
type droppedSnapshot struct {
	index           uint64
	offered, stored uint64 // the leader's estimate, and the disk space that it had taken
}

// excess returns by how much a exceeds b.
func excess(a, b uint64) uint64 { return a - min(a, b) }

// diskBytes estimates the disk space of a key range in the state store. It is 0 if that is unknown.
func (r *Replica) diskBytes(lo, hi []byte) uint64 {
	if r.cfg.StateSize == nil {
		return 0
	}
	return r.cfg.StateSize(lo, hi)
}

// incomingBytes returns the disk space that the incoming snapshot has taken.
func (r *Replica) incomingBytes() uint64 {
	in := r.snapshots.incoming
	if in == nil {
		return 0
	}
	return r.diskBytes(store.GenerationPrefix(r.cfg.Shard, in.generation), store.GenerationPrefix(r.cfg.Shard, in.generation+1))
}

// snapshotSize returns both sizes of the snapshot that this replica still has to receive. They are 0 if there is none.
func (r *Replica) snapshotSize() (estimated, proven uint64) {
	isReceived := r.snapshots.incoming != nil && r.snapshots.incoming.syncing
	if r.changes.toldRemoved || isReceived {
		return 0, 0
	}

	if r.lead.asFollower.offer.index > r.applied.Index {
		estimated = r.lead.asFollower.offer.diskBytes
	}
	if d := r.snapshots.dropped; d.index > r.applied.Index {
		shrunk := excess(d.offered, estimated)
		proven = excess(d.stored, shrunk)
	}
	return estimated, proven
}

// snapshotSpace returns the disk space that the rest of that snapshot needs, and how much of it is missing.
func (r *Replica) snapshotSpace() (needed, missing uint64) {
	estimated, proven := r.snapshotSize()
	if max(estimated, proven) == 0 {
		return 0, 0
	}

	stored := r.incomingBytes()
	_, free := r.freeBytes()
	if r.lead.asFollower.offer.canWait {
		reservedByOthers := r.cfg.Budget.ReservedByOthers(&r.usage)
		free = excess(free, reservedByOthers)
	} else {
		estimated = min(estimated, stored+free)
	}

	needed = excess(max(estimated, proven), stored)
	return needed, excess(needed, free)
}

func (r *Replica) lacksSnapshotSpace() bool {
	_, missing := r.snapshotSpace()
	return missing > 0
}

// reserveSnapshotSpace keeps the node's other replicas from counting on the space that the incoming snapshot needs. A snapshot that waits
// reserves nothing, so two never wait for each other. It is called at every tick.
func (r *Replica) reserveSnapshotSpace() {
	needed, missing := r.snapshotSpace()
	if missing > 0 || r.snapshots.incoming == nil {
		needed = 0
	}
	r.cfg.Budget.SetIncoming(&r.usage, r.snapshots.incoming != nil, needed)

	if missing > 0 && !r.snapshots.waitLogged {
		r.snapshots.waitLogged = true
		r.env.Host.Logf(r.cfg.Shard, "the snapshot waits for free disk space; sqsd status shows how much it needs")
	}
}

// blocksSnapshot reports whether the snapshot fits on the disk only in place of the current state.
func (r *Replica) blocksSnapshot() bool {
	estimated, proven := r.snapshotSize()
	size := max(estimated, proven)
	if size == 0 || r.isOutside() || r.space == SpaceFull {
		return false
	}

	_, free := r.freeBytes()
	if size <= free {
		return false
	}

	usable := free + r.diskBytes(store.StateRange(r.cfg.Shard)) // other generations are part of this snapshot, or about to be reclaimed
	return size <= usable && size+r.diskBytes(r.state.Bounds()) > usable
}
