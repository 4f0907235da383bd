package world

import (
	"cmp"
	"slices"
	"time"

	"sqsd/model/lists"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// Some bugs need a chain of rare operations: the first leaves state, the second carries it along, and only the third uses it. For example,
// a queue is purged, a split moves it, and then one of its dead letters is rejected. A run with chains therefore alternates two steps. A
// client exercises a queue: it uses every action, and the failure paths of dead letters. Then a split, a snapshot, a rebalance or an
// upgrade carries the queue's state elsewhere, after which the queue is exercised again.

var chainWorkload = workload{
	stream: "chains", draw: (*Plan).drawChains, start: startChains,
	probes: rarities{probeChain: common},
}

const probeChain replica.Probe = "chain: a queue is exercised again after its state was carried elsewhere"

// carriers are the probes of node that show that a shard's state has reached another shard, replica or format.
var carriers = []replica.Probe{
	queue.ProbeArrived, replica.ProbeSnapshotInstalled, replica.ProbeShardRecovered, replica.ProbeFormatUpgraded,
}

// chains is the state of this workload.
type chains struct {
	due       []string       // the queues that wait for an exercise
	exercises map[string]int // how many of them have begun, by queue
}

func (p *Plan) drawChains(r engine.Random) {
	percent := 10
	if p.cluster.later > 0 {
		percent = 60
	}
	if p.Profile == Lite || p.idle.until != 0 || p.solo.until != 0 || !r.Chance(percent) {
		return
	}
	p.work.chains = true
	p.work.weights[actCreate] = max(p.work.weights[actCreate], 8) // an exercise may fail to recreate a queue
}

func startChains(w *World) {
	const mostExercises = 4
	if !w.plan.work.chains || w.plan.Script != nil {
		return
	}

	all := &w.clients.chains
	all.exercises = map[string]int{}
	w.After(time.Second, func() { all.due = slices.Clone(w.plan.work.queues) })

	w.on.Probed.Subscribe(func(e event.Probe) {
		if !slices.Contains(carriers, e.Name) {
			return
		}
		for _, name := range w.plan.work.queues {
			if n := all.exercises[name]; w.ownerOf(name) == int(e.Shard) && n > 0 && n < mostExercises && !slices.Contains(all.due, name) {
				all.due = append(all.due, name)
			}
		}
	})
}

// exercise begins the next exercise that is due, and reports whether there was one.
func (c *client) exercise() bool {
	w := c.world
	all := &w.clients.chains
	if len(all.due) == 0 || c.readsCounters {
		return false
	}

	name := all.due[0]
	all.due = all.due[1:]
	all.exercises[name]++
	if all.exercises[name] > 1 {
		w.probe(probeChain)
	}

	c.callInTurn(c.drawExercise(name), func() {
		w.faults.carry(w.ownerOf(name))
		c.pause()
	})
	return true
}

// drawExercise draws the requests of an exercise, in random order. Other clients supply the requests that need receipt handles.
func (c *client) drawExercise(name string) []wire.Request {
	var parts [][]wire.Request
	for _, a := range []action{actPurge, actSetAttributes, actSendBatch, actReceive, actPeek, actAttributes, actTag, actPermit, actTasks} {
		parts = append(parts, []wire.Request{c.requestFor(a, name)})
	}

	if other := cmp.Or(c.elsewhere(name), c.world.plan.partnerOf(name)); other != name {
		parts = append(parts,
			append(c.deadLetter(name, other, false), c.taskFrom(other)),
			append(c.deadLetter(other, name, false), c.taskFrom(name)),
			c.deadLetter(name, other, true))
	}

	c.random.Shuffle(len(parts), func(i, j int) { parts[i], parts[j] = parts[j], parts[i] })
	return slices.Concat(parts...)
}

// carry starts an activity that takes a shard's state elsewhere, or that lets another replica lead.
func (f *faults) carry(shard int) {
	w := f.world
	if f.stopped || w.seen.Leaders.Latest[shard] == 0 {
		return
	}
	possible := lists.Filter([]Activity{splitCopy, rebalance, formatUpgrade, snapshot, leaderTransfer}, w.plan.allows)
	f.startActivity(oneOf(f.triggers.random, possible...), shard)
}
