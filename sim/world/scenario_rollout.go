package world

import (
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/replica"
	"sqsd/node/topology"
)

// Some runs end with a rollout under writes that is driven only by the signal of Kubernetes or systemd. It must never stop a node before
// the previous one can take its place in every quorum, and it must end, also with a full disk or after a power loss.

const probeRollout replica.Probe = "scenario: rollout driven only by readiness"

const (
	// slowSnapshots is how long after a node's return its snapshots are throttled, which outlasts a few readiness checks.
	slowSnapshots = 3 * checkEvery
	// signalDelay is how long after its catch-up a node may take to give the signal.
	signalDelay = 10 * time.Second
)

type rolloutScenario struct {
	*absenceScenario
	systemd bool
	writing bool
}

// rollOut runs that scenario in some runs, and reports whether it has.
func (t *failoverScenario) rollOut(shard int) bool {
	const (
		scenarioPercent = 20
		systemdPercent  = 50
		newDisksPercent = 25
		fullDiskPercent = 50
	)

	w := t.world
	placement := w.plan.cluster.placement
	mayBeReplaced := placement.replicas > 0 && placement.replaceAfter < slowCopy
	r := w.stream("rollout")
	if !w.plan.scenarios || !r.Chance(scenarioPercent) || mayBeReplaced || !w.operator.isRedundant() {
		return false
	}

	o := t.newRollout(shard, r.Chance(systemdPercent))
	if w.stream("new disks").Chance(newDisksPercent) {
		o.replaceDisks()
		return true
	}

	voters := w.having(shard)
	o.keepWriting(func(p *process) { o.write(p, func() {}) })
	o.restart(voters[0])
	o.restart(voters[1])
	if r.Chance(fullDiskPercent) {
		o.restartWithFullDisk(voters[2])
		o.endWrites()
	} else {
		o.endWrites()
		o.coldStart()
	}

	w.probe(probeRollout)
	return true
}

// newRollout begins a rollout that throttles the catch-ups of one shard.
func (t *failoverScenario) newRollout(shard int, systemd bool) *rolloutScenario {
	w := t.world
	a := &absenceScenario{failoverScenario: t, shard: shard, longestPause: checkEvery}
	w.trueSizes = true
	w.faults.addressesFixed = true
	return &rolloutScenario{absenceScenario: a, systemd: systemd, writing: true}
}

// keepWriting sends writes through the nodes that are ready. The availability oracle checks them.
func (o *rolloutScenario) keepWriting(write func(*process)) {
	w := o.world
	if !o.writing {
		return
	}
	if p := lists.Find(w.cluster(), func(p *process) bool { return p != o.absent && p.open && p.wasReady }); p != nil {
		write(p)
	}
	w.After(2*w.plan.cluster.tick, func() { o.keepWriting(write) })
}

func (o *rolloutScenario) endWrites() {
	o.writing = false
	o.world.clients.awaitResponses()
}

// stop shuts a node down, and lets it miss some writes.
func (o *rolloutScenario) stop(p *process) {
	w := o.world
	o.absent = p
	p.stop(func() {})
	w.Until(w.Now()+recoveryTime, func() bool { return !p.alive })
	w.Until(w.Now()+50*w.plan.cluster.tick, nil)
}

func (o *rolloutScenario) restart(p *process) {
	w := o.world
	o.stop(p)
	missed := w.committed()
	isDue := func() bool { return o.signals(p) || p.firstBehind(missed) < 0 }
	o.startThrottled(p, isDue)
	w.Until(w.Now()+catchingUp, isDue)
	o.awaitSignal(p, signalDelay, "its catch-up")
	p.checkCaughtUp(missed)
}

// startThrottled starts a node, and slows its catch-up for so long that the node could mistake it for a stall.
func (o *rolloutScenario) startThrottled(p *process, until func() bool) {
	p.start()
	o.throttle()
	o.world.Until(o.world.Now()+stallTime+slowSnapshots, until)
	o.unthrottle()
}

func (o *rolloutScenario) restartWithFullDisk(p *process) {
	o.world.injectUnscripted(FaultEvent{Kind: faultLowSpace, Node: p.id, Full: true, Duration: 2 * time.Minute})
	o.stop(p)
	p.start()
	o.awaitSignal(p, signalDelay, "its start with a full disk")
}

// coldStart starts the other nodes only after "systemctl start" has returned on the first.
func (o *rolloutScenario) coldStart() {
	w := o.world
	cutPower(w.cluster())

	o.systemd = true
	w.cluster()[0].start()
	o.awaitSignal(w.cluster()[0], signalDelay, "its start without peers")
	startAll(w.cluster())
	w.balancer.awaitReady()
}

func (o *rolloutScenario) signals(p *process) bool {
	return p.open && (p.wasReady || (o.systemd && p.daemon.Starting() == nil))
}

func (o *rolloutScenario) awaitSignal(p *process, limit time.Duration, after string) {
	o.world.expectWithin(limit, func() bool { return o.signals(p) }, "a rollout still waits for node %d, %v after %s", p.id, limit, after)
}

// committed returns the last committed index of each group.
func (w *World) committed() map[int]uint64 {
	last := map[int]uint64{}
	for _, g := range w.groups() {
		last[g] = uint64(max(len(w.seen.Log.Terms[g]), 1) - 1)
	}
	return last
}

// firstBehind returns a group in which a machine should vote, but does not or has not applied an index. It returns -1 if there is none.
func (p *process) firstBehind(indexes map[int]uint64) int {
	w := p.world
	for _, g := range w.groups() {
		m := w.seen.Members.Of[g]
		if votes := m.IsVoter(p.metadata.Node); (votes && p.status(g).Applied < indexes[g]) || (!votes && len(m.Voters) == 2) {
			return g
		}
	}
	return -1
}

// checkCaughtUp checks that a node has caught up when it lets a rollout continue. It assumes at least three voters per group.
func (p *process) checkCaughtUp(missed map[int]uint64) {
	if g := p.firstBehind(missed); g >= 0 {
		p.world.findings.Unavailable("", "node %d lets a rollout continue before it has caught up with %v", p.id, model.Shard(g))
	}
}

// checkNextReady applies checkCaughtUp to a machine that is about to start.
func (p *process) checkNextReady() {
	boot := p.boot + 1
	missed := p.world.committed()
	p.world.on.Ready.Subscribe(func(machine topology.NodeID) {
		if machine == p.id && p.boot == boot {
			p.checkCaughtUp(missed)
		}
	})
}
