package sim

import (
	"sqsd/model"
	"sqsd/node/queue"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// checkEntrySizes checks the limit on the size of a log entry, on which the memory ceiling and the latency of light queues depend. The
// first command may exceed it, and small ones may add a sixteenth. Only sends count, because clients choose their size.
func checkEntrySizes(w *World) {
	var (
		entries [groupIDs]struct{ first, total int }
		encoded []byte
	)
	w.on.Committed.Subscribe(func(e event.Command) {
		if encoded = encoded[:0]; wire.IsSend(e.Request) {
			encoded = queue.AppendCommand(encoded, e.Request)
		}
		entry, limit := &entries[e.Shard], w.plan.cluster.maxEntry
		if e.At.Sub == 0 {
			entry.first, entry.total = len(encoded), 0
		}
		if entry.total += len(encoded); entry.total > max(entry.first, limit)+limit/16 {
			w.findings.Overloaded("", "entry %d of %v has %d bytes of sends, but the limit is %d", e.At.Index, model.Shard(e.Shard),
				entry.total, limit)
		}
	})
}
