package check

import (
	"sqsd/model"
	"sqsd/node/queue"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// checkEntrySizes checks the limit on the size of a log entry, on which the memory ceiling and the latency of light queues depend. The
// first command may exceed it, and small ones may add a sixteenth. Only sends count, because clients choose their size.
func checkEntrySizes(env *env, findings *Findings) {
	var (
		entries [Groups]struct{ first, total int }
		encoded []byte
	)
	env.on.Committed.Subscribe(func(e event.Command) {
		encoded = encoded[:0]
		if wire.IsSend(e.Request) {
			encoded = queue.AppendCommand(encoded, e.Request)
		}

		entry := &entries[e.Shard]
		limit := env.MaxEntryBytes
		if e.At.Sub == 0 {
			entry.first = len(encoded)
			entry.total = 0
		}
		entry.total += len(encoded)
		if entry.total > max(entry.first, limit)+limit/16 {
			findings.Overloaded("", "entry %d of %v has %d bytes of sends, but the limit is %d", e.At.Index, model.Shard(e.Shard),
				entry.total, limit)
		}
	})
}

// checkApplyBatches checks that a follower which catches up takes new events between short batches of entries. Requests at its node wait
// for a batch, and simulated backlogs are usually too short for them to be late.
func checkApplyBatches(env *env, findings *Findings) {
	type batch struct {
		hadLeader      bool
		bytes, largest int
	}
	var encoded []byte
	sizes := map[model.Location]int{}
	batches := byReplica[batch]{}

	env.on.Committed.Subscribe(func(e event.Command) {
		at := model.Location{Shard: uint32(e.Shard), Index: e.At.Index}
		encoded = queue.AppendCommand(encoded[:0], e.Request)
		if e.At.Sub == 0 { // a recovery reuses indexes
			sizes[at] = 0
		}
		sizes[at] += len(encoded)
	})

	env.on.ReplicaOpening.Subscribe(batches.reset)
	env.on.Applying.Subscribe(func(e event.Entry) {
		b := batches.of(e.Replica)
		size := sizes[model.Location{Shard: uint32(e.Shard), Index: e.Index}]
		b.bytes += size
		b.largest = max(b.largest, size)
	})

	env.on.Advanced.Subscribe(func(e event.Progress) {
		b := batches.of(e.Replica)
		follows := e.Status.Leader != 0 && e.Status.Leader != e.Status.Member.Node()
		// Raft adds an entry of any size to a batch that waits for the disk and is not full.
		if limit := max(env.MaxEntryBytes/16, 2<<10) + b.largest; b.hadLeader && follows && b.bytes > limit {
			findings.Unavailable("", "node %d applied %d bytes of the log of %v while its requests waited, want at most %d", e.Machine,
				b.bytes, model.Shard(e.Shard), limit)
		}
		*b = batch{hadLeader: follows}
	})
}
