package world

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// Ordinary operation: another program fills a node's disk for a few seconds. The node must keep its replica, and count toward the quorum
// again as soon as the space is back, whatever the full disk has interrupted.

var fullDiskWorkload = workload{
	setUp:  fillDiskDuringFork,
	probes: rarities{probeBrieflyFull: {Default: 100}, probeBrieflyFullInSnapshot: {Default: 150}},
}

const (
	probeBrieflyFull           replica.Probe = "ordinary: briefly full disk"
	probeBrieflyFullInSnapshot replica.Probe = "ordinary: briefly full disk during a snapshot"
)

func (p *process) fillDiskBriefly(r engine.Random) {
	w := p.world
	lasts := r.Duration(time.Second, 3*time.Second)
	w.injectUnscripted(FaultEvent{Kind: faultLowSpace, Node: p.id, Full: true, Duration: lasts})
	w.Until(w.Now()+lasts, nil)
}

// fillDisksInTurn fills the disk of each voter in some runs, and reports whether it has. The quorum then needs the previous one.
func (t *failoverScenario) fillDisksInTurn(leader *process, shard int) bool {
	const scenarioPercent = 15
	w := t.world
	r := w.stream("briefly full disks")
	if !w.plan.scenarios || !r.Chance(scenarioPercent) || !w.operator.isRedundant() {
		return false
	}

	a := &absenceScenario{failoverScenario: t, shard: shard, leader: leader}
	a.call(&wire.CreateQueueRequest{QueueName: t.queue})
	stop := t.keepSending(r, w.cluster())
	before := w.seen.Members.Of[shard]

	for _, a.absent = range w.having(shard) {
		member := before.ID(a.absent.metadata.Node)
		// Where shards count as large, the scenario's own messages make the controller move replicas.
		wasMoved := func() bool { return w.plan.cluster.placement.large && !w.seen.Members.Of[shard].Has(member) }
		a.absent.fillDiskBriefly(r)
		a.awaitCaughtUpUnless(wasMoved, "of a briefly full disk", w.plan.failover())
		w.Until(w.Now()+w.noticeTime(), nil)
	}

	stop()
	a.deleteQueue()
	w.probe(probeBrieflyFull)
	return true
}

// keepSending sends messages through some nodes, for the availability oracle to judge.
func (t *failoverScenario) keepSending(r engine.Random, nodes []*process) (stop func()) {
	w := t.world
	stopped := false
	var send func()
	send = func() {
		if !stopped {
			t.client.sendTo(oneOf(r, nodes...).id, sendRequest(t.queue, "m"), nil)
			w.After(r.Spread(400*time.Millisecond), send)
		}
	}
	send()
	return func() {
		stopped = true
		w.clients.awaitResponses()
	}
}

// fillDiskDuringSnapshot fills the follower's disk gradually: for a moment, its snapshot fits only in place of its replica.
func (a *absenceScenario) fillDiskDuringSnapshot() {
	w := a.world
	p := a.absent
	r := w.stream("briefly full disk in a snapshot")

	member := w.seen.Members.Of[a.shard].ID(p.metadata.Node)
	stop := a.keepSending(r, a.others())
	a.limitDisk()
	w.Until(w.Now()+time.Second, nil)

	if p.member(a.shard).replica.Status().MissingSpace == 0 {
		engine.Violate(model.Live, "", "node %d does not wait for the space that its snapshot of %v lacks", p.id, model.Shard(a.shard))
	}

	p.fillDiskBriefly(r)
	a.resumeSnapshot("a briefly full disk")
	stop()

	if !w.seen.Members.Of[a.shard].Has(member) {
		engine.Violate(model.Live, "", "node %d gave up its replica of %v because its disk was briefly full", p.id, model.Shard(a.shard))
	}
	w.probe(probeBrieflyFullInSnapshot)
}

// fillDiskDuringFork leaves a node briefly without the space to save a forked replica, in some runs. The fork scenario has the deadline.
func fillDiskDuringFork(w *World) {
	const skipPercent = 50
	if w.stream("briefly full disk in a fork").Chance(skipPercent) {
		return
	}
	w.on.Opened.Subscribe(func(machine topology.NodeID) {
		p := w.machine(machine)
		isForked := func(shard int) bool { return p.hasForked(topology.ShardID(shard)) }
		if slices.ContainsFunc(w.plan.groups(), isForked) {
			w.injectUnscripted(FaultEvent{Kind: faultLowSpace, Node: p.id, Duration: 3 * time.Second})
		}
	})
}
