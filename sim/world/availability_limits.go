package world

import (
	"time"

	"sqsd/model/lists"
	"sqsd/node/replica"
	"sqsd/sim/internal/event"
	"sqsd/sim/internal/simdisk"
	"sqsd/wire"
)

// Many plans have tiny limits, so that small runs reach the code that handles a full entry, chunk or batch of timers. Ordinary traffic then
// takes many round trips where production needs one, and its duration says nothing about the product. Such a run is not timed. It must
// still be safe, its failed requests still need a cause, and all its work must end.

// hasRealisticLimits reports whether the run is timed: each limit on the work of one round trip is at least that of production, at the
// scale of a run. A run's stores are smaller still, and so may its chunks be.
func (p *Plan) hasRealisticLimits() bool {
	const smallestChunk = 2000
	return p.hasRealisticEntries() && p.cluster.chunk >= smallestChunk
}

func (p *Plan) hasRealisticEntries() bool {
	c := &p.cluster
	production := replica.DefaultConfig()
	return c.maxEntry >= production.MaxEntryBytes/loadScale && c.limits.DueBatch >= production.Limits.DueBatch/loadScale
}

// readinessLimit is how long nodes may take to become ready after all faults, for which they may need a snapshot.
func (p *Plan) readinessLimit() time.Duration {
	if p.hasRealisticLimits() {
		return recoveryTime
	}
	return catchingUp
}

// pollLimit is how long a long poll may take once a message is available. A run that is not timed still detects a lost wake-up.
func (p *Plan) pollLimit() time.Duration {
	if p.hasRealisticLimits() {
		return p.promptness()
	}
	return 5 * p.promptness()
}

// allowDelaySteps extends a long poll's limit for the changes of FIFO delays ahead of it in its shard, for at most three. Each change
// applies the delay to up to 256 messages at once, and promptness covers only one such step.
func (a *availability) allowDelaySteps() {
	const most, maxStep = 3, 256
	w := a.world
	messages := time.Duration(min(maxStep, w.plan.cluster.limits.DueBatch))
	step := messages * simdisk.Work{Reads: 2, Writes: 3}.Cost() * time.Duration(1+w.plan.disk.busy)
	changedAt := map[int][]time.Duration{} // by shard

	w.on.Committed.Subscribe(func(e event.Command) {
		if set, ok := e.Request.(*wire.SetQueueAttributesRequest); ok && wire.IsFIFO(set.Name) && e.Result.Err == nil {
			if _, hasDelay := set.Attributes.Get(wire.AttrDelaySeconds); hasDelay {
				changedAt[int(e.Shard)] = appendBounded(changedAt[int(e.Shard)], w.Now(), most)
			}
		}
	})

	w.on.ended.Subscribe(func(op *operation) {
		if len(changedAt) == 0 {
			return
		}
		since := max(time.Duration(op.Call), w.Now()-w.plan.pollLimit()) - step
		for _, shard := range a.shardsOf(op, op.inquiry(since, w.Now())) {
			changes := lists.Count(changedAt[shard], func(at time.Duration) bool { return at > since })
			op.HeldUp += int64(step) * int64(max(0, changes-1))
		}
	})
}

// isSlowedByLimits reports whether a request of a run that is not timed was only late, or was shed after waiting for tiny entries.
func (a *availability) isSlowedByLimits(op *operation) bool {
	if !op.Unknown {
		return !a.world.plan.hasRealisticLimits()
	}
	return !a.world.plan.hasRealisticEntries() && saysLogBacklog.matches(op.unavailable) && op.hasWaitedForCapacity()
}
