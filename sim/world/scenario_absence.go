package world

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/node/codec"
	"sqsd/node/replica"
	nodestore "sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// Some runs end with a follower that misses writes to a shard with a backlog. If it has missed much less than the backlog, it must catch up
// from the log of any other replica. If it has missed much more, no replica may keep that log, and one snapshot must suffice whatever
// happens meanwhile. Random faults rarely meet so large a backlog or so slow a snapshot.
//
// Blind spots: only unit tests check the throttle of a replay, that stalled writes lift a throttle, and the pacing of a snapshot by the
// disk. Few seeds hide the outcome of a proposal in a snapshot.

var absenceWorkload = workload{
	stream: "retention", draw: (*Plan).drawRetention,
	probes: rarities{probeShortAbsence: {Default: 100}, probeLongAbsence: {Default: 100}},
}

const (
	probeShortAbsence replica.Probe = "scenario: absent follower caught up from the log"
	probeLongAbsence  replica.Probe = "scenario: absent follower caught up from one snapshot"
)

const (
	// The backlog has backlogMessages of backlogBody bytes. A short absence misses a third of that, and a long one three times as much.
	backlogMessages, backlogBody = 18, 1000
	// slowCopy is how long the backlog takes to copy at the scenario's throttled rate.
	slowCopy = time.Minute
)

type absenceScenario struct {
	*failoverScenario
	shard          int
	leader, absent *process
	snapshots      int           // snapshots that were started for the follower since it left
	longestPause   time.Duration // between two throttled chunks
	lowAtStart     time.Duration // how long the follower's disk is low when it returns
	chunks, fills  int           // see watchDisk
}

// drawRetention gives half of the runs a low limit, which makes snapshots common. Some others truncate their logs early, for this scenario.
func (p *Plan) drawRetention(r engine.Random) {
	const earlyTruncationPercent = 25
	c := &p.cluster
	c.retain = oneOf[uint64](r, 0, 20, 1_000_000, 1_000_000)
	if c.retain > 20 && !p.hasLoad() && r.Chance(earlyTruncationPercent) {
		c.keep = 0
		c.checkpoint = min(c.checkpoint, 4000)
		c.chunk = min(c.chunk, 2*backlogBody)
	}
}

// missWrites runs that scenario in some runs, and reports whether it has.
func (t *failoverScenario) missWrites(leader *process, shard int) bool {
	const shortAbsencePercent = 50
	if !t.canMissWrites(leader, shard) {
		return false
	}

	w := t.world
	r := w.stream("absence")

	followers := slices.DeleteFunc(w.having(shard), func(p *process) bool { return p == leader })
	a := &absenceScenario{failoverScenario: t, shard: shard, leader: leader, absent: oneOf(r, followers...), longestPause: slowCopy / 4}
	w.trueSizes = true
	forbid(w, &w.on.SnapshotInstalled, model.Live, a.unthrottledSnapshot)

	send := sendRequest(t.queue, strings.Repeat("b", backlogBody))
	if a.do(&wire.CreateQueueRequest{QueueName: t.queue}, 1) == 1 && a.do(send, backlogMessages) == backlogMessages {
		a.awaitCaughtUp("before its absence", recoveryTime)
		w.Until(w.Now()+10*w.plan.cluster.tick, nil) // heartbeats spread its position
		w.on.SnapshotStarted.Subscribe(func(e event.SnapshotStart) {
			if int(e.Shard) == shard && e.To.Node() == a.absent.metadata.Node {
				a.snapshots++
			}
		})

		a.absent.crash("misses writes")
		if r.Chance(shortAbsencePercent) {
			a.short(r)
		} else {
			a.long(r)
		}
	}

	a.deleteQueue()
	return true
}

func (t *failoverScenario) canMissWrites(leader *process, shard int) bool {
	w := t.world
	switch c := &w.plan.cluster; {
	case !w.plan.scenarios:
		return false
	case c.retain < 1000 || c.checkpoint > 4000 || c.keep > 0: // logs must be truncated early, but retained for an absent node
		return false
	case c.placement.replicas > 0 && c.placement.replaceAfter < 10*slowCopy: // the controller could replace the absent replica
		return false
	case c.placement.replicas > 0 && c.placement.large: // the backlog itself would make the controller move replicas
		return false
	}
	return w.operator.isRedundant() && leader.status(shard).Format >= codec.NewestFormat
}

func (a *absenceScenario) deleteQueue() {
	w := a.world
	for deadline := w.Now() + recoveryTime; w.Now() < deadline && !a.call(&wire.DeleteQueueRequest{QueueRef: refTo(a.queue)}).isCommitted(); {
		w.Until(w.Now()+w.plan.cluster.tick, nil)
	}
}

func (a *absenceScenario) call(req wire.Request) *operation {
	op := a.client.sendTo(a.leader.id, req, nil)
	a.world.clients.awaitResponses()
	return op
}

// do repeats a request, and returns how often it has succeeded.
func (a *absenceScenario) do(req wire.Request, times int) (succeeded int) {
	for range times {
		if op := a.call(req); op.isCommitted() && op.Err == nil {
			succeeded++
		}
	}
	return succeeded
}

// miss grows the log, but not the state, by about as much as some messages of the backlog. It reports whether all writes have succeeded.
func (a *absenceScenario) miss(messages int) bool {
	tags := &wire.TagQueueRequest{QueueRef: refTo(a.queue)}
	for _, name := range []string{"key-0", "key-1", "key-2", "key-3"} {
		tags.Tags = append(tags.Tags, wire.Pair{Name: name, Value: strings.Repeat("t", backlogBody/4)})
	}
	return a.do(tags, messages) == messages
}

func (a *absenceScenario) awaitCaughtUp(when string, limit time.Duration) {
	a.awaitCaughtUpUnless(func() bool { return false }, when, limit)
}

func (a *absenceScenario) awaitCaughtUpUnless(isExempt func() bool, when string, limit time.Duration) {
	w := a.world
	want := uint64(len(w.seen.Log.Terms[a.shard]) - 1)
	hasCaughtUp := func() bool { return a.absent.open && a.absent.status(a.shard).Applied >= want }
	if !w.Until(w.Now()+limit, func() bool { return hasCaughtUp() || isExempt() }) {
		w.timeOutScenario("node %d has not caught up with %v within %v %s", a.absent.id, model.Shard(a.shard), limit, when)
	}
}

func (a *absenceScenario) short(r engine.Random) {
	const leaderCrashPercent = 60
	w := a.world
	a.miss(backlogMessages / 3)
	w.Until(w.Now()+time.Second, nil) // wait for checkpoints

	if r.Chance(leaderCrashPercent) {
		a.leader.crash("leaves the catch-up to another node")
		defer a.leader.start()
	}

	a.absent.start()
	a.awaitCaughtUp("of its return", recoveryTime)
	if a.snapshots > 0 {
		engine.Violate(model.Live, "", "node %d was sent a snapshot of %v, although it had missed only a third of its size", a.absent.id,
			model.Shard(a.shard))
	}
	w.probe(probeShortAbsence)
}

func (a *absenceScenario) others() []*process {
	return slices.DeleteFunc(a.world.having(a.shard), func(p *process) bool { return p == a.absent })
}

// returnForSnapshot starts the follower after many writes, and reports whether it needs a snapshot, which is then throttled.
func (a *absenceScenario) returnForSnapshot() bool {
	w := a.world
	left := uint64(len(w.seen.Log.Terms[a.shard]))
	size := backlogOf(a.leader.member(a.shard).replica).size(mostOverhead) // the run's queues may keep deleted messages
	if !a.miss(3*backlogMessages) || size > 2*backlogMessages*backlogBody {
		a.absent.start()
		return false
	}

	for _, p := range a.others() {
		w.expectWithin(recoveryTime, func() bool { return p.logStart(a.shard) > left },
			"node %d retains a log of %v that is much larger than its state", p.id, model.Shard(a.shard))
	}

	a.throttle()
	if a.lowAtStart > 0 {
		w.injectUnscripted(FaultEvent{Kind: faultLowSpace, Node: a.absent.id, Duration: a.lowAtStart})
	}
	a.absent.checkNextReady()
	a.absent.start()
	w.Until(w.Now()+recoveryTime, func() bool { return a.snapshots > 0 })
	return true
}

func (a *absenceScenario) long(r engine.Random) {
	w := a.world
	a.watchDisk()
	if !a.returnForSnapshot() {
		return
	}

	term := a.leader.status(a.shard).Term
	a.disturb(r, a.others())
	if a.snapshots > 1 && a.leader.status(a.shard).Term == term {
		engine.Violate(model.Live, "", "the snapshot of %v for node %d was started %d times", model.Shard(a.shard), a.absent.id, a.snapshots)
	}
	w.probe(probeLongAbsence)

	if a.canLimitDisk() && a.leaveAgain() {
		a.fillDiskDuringSnapshot()
		if len(a.others()) == 2 && a.leaveAgain() {
			a.overflowDisk(r)
		}
		a.returnWithLowDisk()
	}
}

// disturb causes one disturbance during the throttled snapshot, and waits for the snapshot to end. others are the shard's other voters.
func (a *absenceScenario) disturb(r engine.Random, others []*process) {
	w := a.world
	when := "of a burst of writes"
	switch r.IntN(5) {
	case 0:
		a.miss(3 * backlogMessages)
	case 1: // the snapshot must resume, not restart
		when = "of the end of a partition"
		cut := 120 * w.plan.cluster.tick
		w.injectUnscripted(FaultEvent{Kind: faultIsolate, Node: a.absent.id, Duration: cut})
		w.Until(w.Now()+cut, nil)
	case 2: // a snapshot that the quorum needs must bypass the throttle
		if len(others) == 2 {
			p := others[1-slices.Index(others, a.leader)]
			p.crash("leaves the quorum waiting for a snapshot")
			a.awaitCaughtUp("while the quorum waits for it", slowCopy/2)
			p.start()
		}
	case 3: // the follower must replace its old replica, because the snapshot no longer fits beside it (if canLimitDisk)
		when = "of its replacement"
		a.outgrowDisk()
	case 4: // the next leader must finish the snapshot before it hands the shard back
		when = "of a change of leader"
		for _, drained := range []bool{true, false} {
			a.leader.setDrained(drained)
			w.Until(w.Now()+2*w.plan.failover(), nil)
		}
	}

	a.unthrottle()
	a.awaitCaughtUp(when, catchingUp)
}

// logStart returns the last entry that a machine has truncated on its disk.
func (p *process) logStart(shard int) uint64 {
	meta, _ := nodestore.ReadLogMeta(p.disk.Log.Visible, topology.ShardID(shard), codec.NextFormat)
	return meta.Index
}

// throttle makes the shard's catch-ups so slow that the backlog takes slowCopy.
func (a *absenceScenario) throttle() {
	a.world.throttle.shard = a.shard
	a.world.throttle.pause = func(bytes int) time.Duration {
		return min(slowCopy*time.Duration(bytes)/(backlogMessages*backlogBody), a.longestPause)
	}
}

func (a *absenceScenario) unthrottle() { a.world.throttle.pause = nil }

// unthrottledSnapshot: a snapshot never exceeds --move-rate while the other voters are up.
func (a *absenceScenario) unthrottledSnapshot(w *World, e event.Snapshot) string {
	if w.throttle.pause == nil || a.snapshots != 1 || a.absent.replica(a.shard) != e.Replica || w.plan.cluster.chunk > 2*backlogBody {
		return ""
	}

	isDown := func(p *process) bool { return !p.open }
	least := min(slowCopy/4, 4*a.longestPause) // the backlog has eight chunks
	if took := w.Now() - a.absent.startedAt; took < least && !slices.ContainsFunc(w.having(a.shard), isDown) {
		return fmt.Sprintf("node %d received %v in %v, but --move-rate needs at least %v", e.Machine, model.Shard(e.Shard), took, least)
	}
	return ""
}
