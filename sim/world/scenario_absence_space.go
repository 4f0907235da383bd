package world

import (
	"time"

	"sqsd/model"
	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// These parts of the absence scenario give the follower a disk of limited size, which its snapshot can fill.

// smallReserve is the reserve of that disk. A disk is full when less than half of its reserve is free.
const smallReserve = 8 * backlogBody

// limitDisk leaves the follower too little space for a second copy of the backlog.
func (a *absenceScenario) limitDisk() { a.absent.limitDisk(a.shard, smallReserve) }

// canLimitDisk reports whether a snapshot has many chunks, and the replica has nowhere else to go.
func (a *absenceScenario) canLimitDisk() bool {
	c := &a.world.plan.cluster
	return c.chunk <= 2*backlogBody && c.placement.replicas == 0
}

// watchDisk counts the chunks that the follower stores, and reports a full disk for a second when they have filled it.
func (a *absenceScenario) watchDisk() {
	w := a.world
	p := a.absent
	w.on.SnapshotChunk.Subscribe(func(e event.Replica) {
		if e.Machine != p.id || int(e.Shard) != a.shard {
			return
		}
		a.chunks++
		w.After(0, func() {
			if free, _ := p.diskSpace(); free < smallReserve/2 && p.disk.Space() == replica.SpaceOK {
				a.fills++
				w.injectUnscripted(FaultEvent{Kind: faultLowSpace, Node: p.id, Full: true, Duration: time.Second})
			}
		})
	})
}

// outgrowDisk checks that the follower replaces its replica, without filling its disk first.
func (a *absenceScenario) outgrowDisk() {
	w := a.world
	p := a.absent
	if !a.canLimitDisk() {
		return
	}

	old := w.seen.Members.Of[a.shard].ID(p.metadata.Node)
	a.limitDisk()
	w.Until(w.Now()+time.Second, nil) // a heartbeat announces the size
	a.unthrottle()

	w.expectWithin(slowCopy/2, func() bool { return !w.seen.Members.Of[a.shard].Has(old) },
		"node %d keeps its replica of %v, beside which the snapshot does not fit", p.id, model.Shard(a.shard))
	if a.fills > 0 {
		engine.Violate(model.Live, "", "node %d filled its disk with a snapshot of %v that could not fit", p.id, model.Shard(a.shard))
	}
	a.snapshots = 0
}

// overflowDisk makes the quorum wait for a snapshot that does not fit. The follower must try it once, and again when its disk has grown.
func (a *absenceScenario) overflowDisk(r engine.Random) {
	w := a.world
	others := a.others()
	p := others[0]
	member := w.seen.Members.Of[a.shard].ID(a.absent.metadata.Node)
	if p.leads(a.shard) {
		p = others[1]
	}

	a.limitDisk()
	p.crash("leaves the quorum waiting for a snapshot")
	w.Until(w.Now()+r.Duration(recoveryTime, 2*recoveryTime), nil) // the disk grows during or between the follower's attempts to leave
	if a.fills != 1 {
		engine.Violate(model.Live, "", "node %d tried %d times, not once, to store a snapshot of %v that the quorum needs but does not fit",
			a.absent.id, a.fills, model.Shard(a.shard))
	}

	a.resumeSnapshot("the growth of its disk")
	p.start()
	if w.Until(w.Now()+settling, func() bool { return !w.seen.Members.Of[a.shard].Has(member) }) {
		engine.Violate(model.Live, "", "node %d gave up its replica of %v after it had caught up", a.absent.id, model.Shard(a.shard))
	}
}

// returnWithLowDisk checks that a disk which is low, but not full, does not let a rollout continue during a catch-up.
func (a *absenceScenario) returnWithLowDisk() {
	w := a.world
	a.lowAtStart = slowSnapshots
	a.leaveAgain()
	w.Until(max(w.Now(), a.absent.disk.LowUntil), nil)
	a.unthrottle()
	a.awaitCaughtUp("of its return with a low disk", catchingUp)
}

// resumeSnapshot lifts the disk's limit and the throttle. It allows the follower the longest retransmission timeout and a failover to store
// chunks again.
func (a *absenceScenario) resumeSnapshot(after string) {
	w := a.world
	a.absent.diskLimit.capacity = 0
	a.unthrottle()

	before := a.chunks
	if limit := retransmitTicks*w.plan.cluster.tick + w.plan.failover(); !w.Until(w.Now()+limit, func() bool { return a.chunks > before }) {
		w.timeOutScenario("node %d receives no snapshot of %v, %v after %s", a.absent.id, model.Shard(a.shard), limit, after)
	}
	a.awaitCaughtUp("of "+after, catchingUp)
}

// leaveAgain repeats the long absence, and reports whether its snapshot has begun.
func (a *absenceScenario) leaveAgain() bool {
	w := a.world
	a.absent.diskLimit.capacity = 0
	awaitRejoined(w)
	a.absent.crash("misses writes")
	w.Until(w.Now()+w.plan.failover(), nil)
	a.snapshots = 0
	a.chunks = 0
	a.fills = 0
	a.longestPause = time.Second / 2
	return a.returnForSnapshot() && w.Until(w.Now()+recoveryTime, func() bool { return a.chunks > 0 })
}
