package sim

import (
	"math"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/engine"
)

// Some runs limit the size of queues, and some let small queues accept sends on low disks. This file checks each send against the sizes
// that its queue had meanwhile. They are the sizes that replicas report, which the specification checks (check_readings.go).

// drawSizes draws the two thresholds.
func (p *Plan) drawSizes(r engine.Random) {
	if p.faultFree || p.solo.until != 0 {
		return
	}
	if r.Chance(8) {
		p.cluster.maxQueue = oneOf(r, 300, 3000)
	}
	if p.faults.has(func(k *faultKind) bool { return k == faultLowSpace || k == faultAllLow }) {
		p.cluster.smallQueue = oneOf(r, 0, 300, 3000)
	}
}

// sizeAt is the size of a queue from an instant on.
type sizeAt struct {
	from  time.Duration
	bytes int
	shard int // that reported it
}

// noteSizes is called when the first replica has applied an entry of a shard.
func (w *World) noteSizes(shard int, replica *node.Replica) {
	if c := &w.plan.cluster; c.maxQueue == 0 && c.smallQueue == 0 {
		return
	}
	queues := replica.Queues("", math.MaxInt)
	for _, name := range w.plan.work.queues {
		now, last := sizeAt{from: w.Now(), shard: shard}, sizeAt{shard: -1}
		if all := w.sizes[name]; len(all) > 0 {
			last = all[len(all)-1]
		}
		i := slices.IndexFunc(queues, func(q node.QueueStatus) bool { return q.Name == name })
		if i >= 0 {
			now.bytes = int(queues[i].Bytes)
		}
		if (i >= 0 || last.shard == shard) && (now.bytes != last.bytes || shard != last.shard) {
			w.sizes[name] = append(w.sizes[name], now)
		}
	}
}

// sizeRange returns the least and the most that a leader may have seen in a queue since an instant.
func (w *World) sizeRange(queue string, since time.Duration) (least, most int) {
	least = math.MaxInt
	for _, s := range slices.Backward(w.sizes[queue]) {
		if least, most = min(least, s.bytes), max(most, s.bytes); s.from < since-w.plan.failover() {
			return least, most
		}
	}
	return 0, most
}

// isAtLimit reports whether a send was rejected for a size limit that its queue had reached.
func (w *World) isAtLimit(op *operation) bool {
	return op.unavailable != nil && strings.Contains(op.unavailable.Text, "reached its limit") &&
		w.wasAtLimit(op.Request.Resource().Key(), time.Duration(op.Call))
}

// wasAtLimit reports whether a leader may have seen a queue at its size limit since an instant.
func (w *World) wasAtLimit(queue string, since time.Duration) bool {
	_, most := w.sizeRange(queue, since)
	return w.plan.cluster.maxQueue > 0 && most >= w.plan.cluster.maxQueue
}

// checkSize checks the outcome of a send. It reports whether the queue was small at some time.
func (w *World) checkSize(op *operation, result node.Result) (wasSmall bool) {
	c, name := &w.plan.cluster, op.Request.Resource().Key()
	least, most := w.sizeRange(name, time.Duration(op.Call))
	if result.Err == nil && c.maxQueue > 0 && least >= c.maxQueue {
		engine.Violate(model.NoSilentCorruption, name, "operation %d was accepted although the queue held at least %d bytes, and its limit is %d",
			model.OperationID(op.ID), least, c.maxQueue)
	}
	since := time.Duration(op.Call) - w.plan.failover() - w.noticeTime()
	wasFull := func(f *cause) bool { return f.what == fullDiskCause && f.overlaps(since, w.Now()) }
	if result.Err != nil && strings.Contains(result.Err.Text, "low on disk space") && most < c.smallQueue &&
		!slices.ContainsFunc(w.observer.upgradedAt[:w.shards()], func(at time.Duration) bool { return at > since }) &&
		!slices.ContainsFunc(w.causes.all, wasFull) {
		w.unavailable(name, nil, "operation %d was rejected for lack of space, although no disk was full and the queue held at most %d bytes",
			model.OperationID(op.ID), most)
	}
	return least < c.smallQueue
}
