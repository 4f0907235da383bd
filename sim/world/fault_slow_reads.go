package world

import (
	"time"

	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// Fault model of slow reads: each background read of one node takes up to three seconds, as on a throttled volume with an empty cache.
// Syncs keep their speed. The node's replicas then have unfinished work for most of the time, so the fault is usually followed by another
// that changes their life cycle: a shutdown, a leadership transfer, a snapshot, a removal or a rejoin. Conversely, reads
// become slow on the next node that sends a snapshot or loses a replica.

var slowReadWorkload = workload{
	stream: "slow reads", draw: (*Plan).drawSlowReads, setUp: watchSlowReads,
	probes: rarities{probeDeposedWhileReading: {Default: 60, Moves: 60}, probeReplacedWhileReading: {Default: 150, Moves: 150}},
}

const (
	probeDeposedWhileReading  replica.Probe = "slow reads: a leader is replaced meanwhile"
	probeReplacedWhileReading replica.Probe = "slow reads: a snapshot, a rejoin or a recovery replaces a replica meanwhile"
)

const slowestRead = 3 * time.Second

var faultSlowReads = &faultKind{
	name: "slow reads", about: "the node's background reads are slow",
	fields: []string{"late", "for"}, ownDraw: true,
	draw: func(f *faults, e *FaultEvent) {
		e.Delay = oneOf(f.random, 100*time.Millisecond, time.Second, slowestRead)
		e.Duration += 2 * e.Delay
		f.waiting[onReplicaChange] = true
	},
	inject: func(f *faults, e FaultEvent) {
		f.happens(e)
		d := f.victim(e).disk
		d.ReadDelay, d.SlowReadsUntil = e.Delay, f.world.Now()+e.Duration
		f.waiting[onSlowRead] = f.world.plan.Script == nil
	},
}

// drawSlowReads makes a fifth of the faults slow reads, in some runs. A node that misses a few entries then needs a snapshot.
func (p *Plan) drawSlowReads(r engine.Random) {
	const runPercent = 25
	if others := p.faults.totalWeight(); others > 0 && !p.faultFree && p.Profile != Lite && r.Chance(runPercent) {
		p.faults.weights[faultSlowReads.number()] = 1 + others/4
		p.cluster.keep = min(p.cluster.keep, 3)
		p.cluster.checkpoint = min(p.cluster.checkpoint, 4000)
		p.cluster.retain = min(p.cluster.retain, 20)
	}
}

func watchSlowReads(w *World) {
	f := w.faults
	w.on.Advanced.Subscribe(func(e event.Progress) {
		if p := w.machine(e.Machine); p.disk.HasSlowReads() && f.fires(onSlowRead) {
			f.disturbReader(p)
		}
	})

	slowDown := func(p *process) {
		if p != nil && f.fires(onReplicaChange) {
			f.begin(FaultEvent{Kind: faultSlowReads, Node: p.id, Delay: slowestRead, Duration: slowestRead})
		}
	}
	w.on.SnapshotStarted.Subscribe(func(e event.SnapshotStart) { slowDown(w.machine(e.Machine)) })
	w.on.ChangeRequested.Subscribe(func(e event.Change) {
		if e.Kind == replica.RemoveMember {
			slowDown(w.byNode(e.Member.Node()))
		}
	})

	w.on.Probed.Subscribe(func(e event.Probe) {
		if !w.machine(e.Machine).disk.HasSlowReads() {
			return
		}
		switch e.Name {
		case replica.ProbeLeaderDeposed:
			w.probe(probeDeposedWhileReading)
		case replica.ProbeSnapshotInstalled, replica.ProbeRejoined, replica.ProbeShardRecovered:
			w.probe(probeReplacedWhileReading)
		}
	})
}

// disturbReader aims a fault or an admin command at a node that has just begun to wait for a slow read.
func (f *faults) disturbReader(p *process) {
	kinds := []*faultKind{faultStop, faultDrain, faultIsolate, faultDeaf}
	if f.plan.has(func(k *faultKind) bool { return k == faultRejoin }) {
		kinds = append(kinds, faultRejoin, faultRejoin, faultRejoin, faultRemove)
	}

	e := f.decideFor(oneOf(f.triggers.random, kinds...), f.drawTimeouts(0, 1))
	e.Node, e.Side = p.id, nil
	f.begin(e)
}
