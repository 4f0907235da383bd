package sim

import (
	"sqsd/model"
	"sqsd/node/queue"
	"sqsd/sim/internal/event"
)

// checkApplyBatches checks that a follower which catches up takes new events between short batches of entries. Requests at its node wait
// for a batch, and simulated backlogs are mostly too short for them to be late.
func checkApplyBatches(w *World) {
	type batch struct {
		hadLeader      bool
		bytes, largest int
	}
	var encoded []byte
	sizes, batches := map[model.Location]int{}, map[event.Replica]batch{}
	w.on.Committed.Subscribe(func(e event.Command) {
		at := model.Location{Shard: uint32(e.Shard), Index: e.At.Index}
		if encoded = queue.AppendCommand(encoded[:0], e.Request); e.At.Sub == 0 { // a recovery reuses indexes
			sizes[at] = 0
		}
		sizes[at] += len(encoded)
	})
	w.on.ReplicaOpening.Subscribe(func(r event.Replica) { delete(batches, r) })
	w.on.Applying.Subscribe(func(e event.Entry) {
		b, size := batches[e.Replica], sizes[model.Location{Shard: uint32(e.Shard), Index: e.Index}]
		batches[e.Replica] = batch{b.hadLeader, b.bytes + size, max(b.largest, size)}
	})
	w.on.Advanced.Subscribe(func(e event.Progress) {
		b, follows := batches[e.Replica], e.Status.Leader != 0 && e.Status.Leader != e.Status.Member.Node()
		// A completed log write can add a second batch.
		if limit := 2 * max(w.plan.cluster.maxEntry/16, 2<<10, b.largest); b.hadLeader && follows && b.bytes > limit {
			w.findings.Unavailable("", "node %d applied %d bytes of the log of %v while its requests waited, want at most %d", e.Machine,
				b.bytes, model.Shard(e.Shard), limit)
		}
		if next := (batch{hadLeader: follows}); b != next {
			batches[e.Replica] = next
		}
	})
}
