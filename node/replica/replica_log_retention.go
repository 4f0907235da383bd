package replica

import (
	"encoding/binary"
	"fmt"
	"math"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"

	"sqsd/node/disk"
	"sqsd/node/replica/internal/catchup"
	"sqsd/node/topology"
)

// Every replica retains the log for members that lag, because any of them may lead when such a member returns. The leader's heartbeats tell
// the followers how far each member is. These positions are only hints: a wrong one costs disk space or a snapshot.

// messageOverhead approximates the bytes of a stored message beyond its payload.
const messageOverhead = 64

// stateBytes estimates the size of a snapshot.
func (r *Replica) stateBytes() uint64 {
	total, _ := r.machine.Total()
	return total.Bytes + total.KeptBytes + messageOverhead*(uint64(total.Visible+total.InFlight+total.Delayed)+total.Kept)
}

// freeBytes returns how much the node can write before its disk is low, and before it is close to full.
func (r *Replica) freeBytes() (untilLow, untilFull uint64) {
	if r.cfg.DiskSpace == nil {
		return math.MaxInt64, math.MaxInt64
	}
	free, reserve := r.cfg.DiskSpace()
	return free - min(free, reserve), free - min(free, reserve/8*5)
}

// retentionLimits allows a shard as much memory and disk space as is still unused, so that all shards together never exhaust either.
func (r *Replica) retentionLimits() catchup.Limits {
	_, keepBytes := r.cfg.logLimits()
	untilLow, untilFull := r.freeBytes()
	return catchup.Limits{
		Worthwhile: catchup.Size{Entries: r.cfg.RetainEntries, Bytes: min(r.stateBytes(), untilLow)},
		Affordable: catchup.Size{Entries: r.cfg.Budget.UnusedEntries(), Bytes: max(untilFull, uint64(keepBytes))},
	}
}

// appliedAfter returns the size of the applied entries after an index.
func (r *Replica) appliedAfter(index uint64) catchup.Size {
	return catchup.Size{Entries: r.applied.Index - min(index, r.applied.Index), Bytes: r.log.Bytes(index, r.applied.Index)}
}

// laggingMembers returns the other members whose missing entries are all in the log.
func (r *Replica) laggingMembers() (all []catchup.Member) {
	start := r.log.Meta().Index
	for _, id := range r.allMembers() {
		p := r.peer(id)
		p.assumePosition(start)
		if id != r.cfg.Node && p.has >= start {
			all = append(all, catchup.Member{Has: p.has, Missed: r.appliedAfter(p.has), SentSnapshot: r.wasSentSnapshot(id)})
		}
	}
	return all
}

// truncateLog truncates what the latest checkpoint allows and no member needs. It reports whether there was anything.
func (r *Replica) truncateLog(limits catchup.Limits) bool {
	before := r.log.Meta().Index
	if err := r.log.TrimTo(limits.TruncateTo(r.checkpoints.truncatable, r.laggingMembers())); err != nil {
		r.fail(fmt.Errorf("trim the log: %w", err))
	}
	return r.log.Meta().Index > before
}

// releaseLog runs at every tick, because an idle shard has neither a checkpoint to release its retained log, nor a write to carry that.
func (r *Replica) releaseLog() {
	if r.log.Meta().Index < r.checkpoints.truncatable && r.truncateLog(r.retentionLimits()) {
		var b disk.Batch
		r.log.AddTrim(&b)
		r.writeLog(&b, func() {})
	}

	retained := max(int(r.checkpoints.truncatable)-int(r.log.Meta().Index), 0)
	r.cfg.Budget.SetRetained(&r.usage, retained)
}

// appendPositions appends positionsField to a heartbeat.
func (r *Replica) appendPositions(frame []byte) []byte {
	positions := make([]byte, 0, 64)
	for _, id := range r.allMembers() {
		positions = binary.AppendUvarint(binary.AppendUvarint(positions, uint64(id)), r.peer(id).has)
	}
	return protowire.AppendBytes(protowire.AppendTag(frame, positionsField, protowire.BytesType), positions)
}

// notePositions reads positionsField from a heartbeat.
func (r *Replica) notePositions(m *raftpb.Message) {
	rest, _ := protowire.ConsumeBytes(rawField(m, positionsField, protowire.BytesType))
	for {
		id, idLength := binary.Uvarint(rest)
		has, length := binary.Uvarint(rest[max(idLength, 0):])
		if length <= 0 {
			return
		}

		rest = rest[idLength+length:]
		if r.members.IsMember(topology.NodeID(id)) {
			r.peer(topology.NodeID(id)).reach(has)
		}
	}
}
