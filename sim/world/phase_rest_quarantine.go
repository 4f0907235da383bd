package world

import (
	"fmt"
	"math"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/identity"
	nodestore "sqsd/node/store"
	"sqsd/node/topology"
)

// awaitQuarantinesReviewed waits until each node has deleted its quarantined data, or has decided to keep it. Only a recovery, a lost
// disk, a lost commit index or a command that the cluster lacks is a reason to keep it.
func awaitQuarantinesReviewed(w *World) {
	w.operator.awaitEnd(func() string {
		for _, p := range w.cluster() {
			mayKeep := w.disaster.strikes > 0 || w.bootstraps.rebuilt[p] || (p.loss != nil && p.loss.expected == identity.ErrDataLost)
			switch {
			case p.quarantine == nil: // it is deleted
			case p.metadata.KeepQuarantine && (mayKeep || p.quarantine.lostCommit || p.quarantinesLostCommand()): // it is kept for a reason
			default:
				return fmt.Sprintf("node %d has not deleted its quarantined data", p.id)
			}
		}
		return ""
	})
}

// quarantinesLostCommand reports whether a machine has rejoined, other than for space, with a command that the canonical log lacks.
func (p *process) quarantinesLostCommand() bool {
	for shard, terms := range p.world.seen.Log.Terms {
		for _, e := range commandsIn(p.quarantine.log, topology.ShardID(shard)) {
			if e.GetIndex() >= uint64(len(terms)) || terms[e.GetIndex()] != e.GetTerm() {
				return !p.metadata.HandedOver
			}
		}
	}
	return false
}

// commandsIn returns the entries of a log that have commands.
func commandsIn(log disk.Reader, shard topology.ShardID) (all []*raftpb.Entry) {
	_ = nodestore.ScanReadable(log, shard, 0, math.MaxUint64, codec.NextFormat, func(e *raftpb.Entry) bool {
		if nodestore.EntryFormat(e) != 0 {
			all = append(all, e)
		}
		return true
	})
	return all
}
