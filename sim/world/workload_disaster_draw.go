package world

import (
	"slices"
	"time"

	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// twoDisasters is the length of a chaos phase that has a second disaster.
const twoDisasters = 28 * time.Second

// drawDisaster turns a plan into one of the recovery profile.
func (p *Plan) drawDisaster(r engine.Random) {
	c := &p.cluster
	c.nodes = oneOf(r, 3, 3, 4, 5, 5, 6)
	if c.nodes > 3 && (c.nodes != 5 || r.Chance(40)) {
		c.placement = placementPlan{replicas: 3, zones: oneOf(r, 0, 3), replaceAfter: oneOf(r, 3*time.Second, 10*time.Minute)}
	}

	p.core = nil
	p.idle, p.solo = idlePlan{}, soloPlan{}
	c.spares = oneOf(r, 0, 1, 2)
	p.Chaos = r.Duration(18*time.Second, 22*time.Second)
	p.faults.every = oneOf(r, time.Second, 4*time.Second)
	if r.Chance(40) {
		p.Chaos = twoDisasters
	}
	p.clock.drift = min(p.clock.drift, int((p.clock.maxSkew-p.clock.skew)*1_000_000/p.Chaos))

	p.backups = oneOf(r, 0, 2*time.Second, 2*time.Second)
	p.faults.dropRare()
	p.drawSplits(r)
	p.extraSteps = p.controlSteps()
}

// awaitDisaster schedules the disaster of a run in the recovery profile. In a run with splits, it usually strikes while a queue moves.
func (f *faults) awaitDisaster() {
	const duringMovePercent, lagPercent = 85, 85
	w := f.world
	r := f.triggers.random
	if w.plan.Profile != Recovery {
		return
	}

	w.on.recovered.Subscribe(func(struct{}) { f.drawAftermath() })
	at := r.Duration(3*time.Second, 7*time.Second)
	if w.plan.cluster.later > 0 && r.Chance(duringMovePercent) {
		at = 9 * time.Second
		f.waiting[oneOf(r, onCopy, onCutover)] = true
	}

	f.at(f.prepareDisaster(at), func() {
		f.waiting[onCopy], f.waiting[onCutover] = false, false
		f.waiting[onTransfer] = false
		if w.disaster.strikes == 0 {
			f.aimDisaster(w.busyShard(r), r.Chance(lagPercent))
		}
	})
}

// busyShard draws a shard that has one of the run's queues.
func (w *World) busyShard(r engine.Random) int {
	return w.ownerOf(oneOf(r, w.plan.work.queues...))
}

// seeCopy is called when a shard begins to copy a queue. The disaster may hit that shard or the new one.
func (f *faults) seeCopy(from topology.ShardID, queue string) {
	switch {
	case !f.fires(onCopy):
	case f.world.plan.disasterFocus() == missedCutover:
		f.aimDisaster(int(from), true)
	default:
		f.aimDisaster(int(oneOf(f.triggers.random, uint32(from), f.world.plan.sharding().Next(queue, uint32(from)))), true)
	}
}

// seeDeadLetter is called for every command. If it sends a dead letter, the disaster may hit the target shard and spare the source.
func (f *faults) seeDeadLetter(e event.Command) {
	if !f.waiting[onTransfer] || e.Result.Transferred.Next == 0 {
		return
	}

	target := int(queue.TargetShard(e.Result.Transferred.To))
	spared := f.world.having(int(e.Shard))
	if !slices.Equal(spared, f.world.having(target)) && f.fires(onTransfer) {
		f.aimDisaster(target, true, spared...)
	}
}

// aimDisaster loses a majority of a shard's voters, or all of them. If lags is set, one of the others misses the latest entries before.
// The spared machines are the last to be lost.
func (f *faults) aimDisaster(shard int, lags bool, spared ...*process) {
	const (
		corruptPercent         = 10
		corruptLastCopyPercent = 50
		comeBackPercent        = 25
	)
	w := f.world
	r := f.triggers.random
	voters := machineIDs(w.having(shard))

	if w.disaster.running || len(voters) == 0 {
		return
	}

	r.Shuffle(len(voters), func(i, j int) { voters[i], voters[j] = voters[j], voters[i] })
	slices.SortStableFunc(voters, func(a, b topology.NodeID) int {
		return slices.Index(spared, w.machine(a)) - slices.Index(spared, w.machine(b))
	})

	victims := len(voters) - check.Quorum(len(voters)) + 1
	lag := time.Duration(0)
	switch {
	case len(voters) == 3 && len(w.cluster()) > 3 && r.Chance(f.totalLossPercent()):
		victims = 3
	case lags && victims < len(voters):
		lag = r.Duration(0, 4*time.Second)
		f.injectAfter(0, FaultEvent{Kind: faultIsolate, Node: voters[victims], Duration: lag + time.Millisecond})
	}

	e := FaultEvent{Kind: faultDisaster, Node: voters[0], Side: voters[1:victims], Persistent: r.Chance(25)}
	e.State = r.Chance(corruptPercent) || (victims == len(voters) && r.Chance(corruptLastCopyPercent))
	if !e.State && r.Chance(comeBackPercent) {
		e.Duration = r.Duration(4*time.Second, 8*time.Second)
	}
	f.injectAfter(lag, e)
}

// disasterFocus is a kind of disaster that has too many preconditions for independent draws. Some runs arrange them all.
type disasterFocus int

const (
	anyDisaster   disasterFocus = iota
	needsImport                 // a shard loses all replicas after a backup
	atCutover                   // a shard loses its quorum while it and the new shard both have a queue
	missedCutover               // the survivor of a shard has missed the move of a queue
	missedArrival               // the survivor of a shard has missed transfers, whose source keeps its quorum
)

func (p *Plan) disasterFocus() disasterFocus {
	switch r := engine.NewRandom(p.Seed, "disaster focus"); {
	case p.work.crossing && p.cluster.placement.replicas > 0 && r.Chance(45):
		return missedArrival
	case p.cluster.placement.replicas > 0 && r.Chance(45):
		return needsImport
	case p.cluster.later > 0 && r.Chance(40):
		return atCutover
	case p.cluster.later > 0 && p.cluster.placement.replicas > 0: // the new shard needs other survivors
		return missedCutover
	}
	return anyDisaster
}

// prepareDisaster schedules the commands that must precede the first disaster, and returns its latest time.
func (f *faults) prepareDisaster(at time.Duration) time.Duration {
	plan := &f.world.plan
	switch focus := plan.disasterFocus(); focus {
	case needsImport:
		at = max(at, 7*time.Second)
		for _, before := range []time.Duration{3 * time.Second, time.Second} {
			f.injectAfter(at-before, FaultEvent{Kind: faultBackup, Node: oneOf(f.triggers.random, plan.nodes()...)})
		}
		f.waiting[onCopy], f.waiting[onCutover] = false, false
	case missedArrival:
		f.waiting[onCopy], f.waiting[onCutover] = false, false
		f.waiting[onTransfer] = true
		f.world.on.Committed.Subscribe(f.seeDeadLetter)
		at = 12 * time.Second
	case atCutover, missedCutover:
		f.injectAfter(2*time.Second, FaultEvent{Kind: faultAddShards, Node: 1, Count: plan.cluster.shards})
		at = 12 * time.Second
		f.waiting[onCopy] = focus == missedCutover
		f.waiting[onCutover] = focus == atCutover
		if focus == missedCutover { // its split often begins late
			at = plan.Chaos - 5*time.Second
		}
	}
	return at
}

// totalLossPercent is how often a disaster takes all replicas of a shard, if it can.
func (f *faults) totalLossPercent() int {
	return [...]int{anyDisaster: 55, needsImport: 90, atCutover: 25, missedCutover: 0, missedArrival: 0}[f.world.plan.disasterFocus()]
}
