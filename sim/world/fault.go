package world

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"sqsd/model/lists"
	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
)

// Fault model: each run enables a random subset of the fault kinds, with random weights, and draws faults from it at random intervals
// (fault_draw.go). A fault targets a node, often a leader, and ends after a while. Faults may overlap, but a new partition replaces the
// previous one. All nodes may be down at once. A crash never loses synced data, so every node that suffers no data loss keeps an intact
// copy. A fault that is impossible at its scheduled time is skipped. All faults end with the chaos phase.
//
// Fault kinds are defined with their feature, or in fault_*.go. Some wait for the moment at which they do most harm: see
// fault_trigger.go and workload_members_disturb.go.

var faultWorkload = workload{
	setUp: func(w *World) { w.faults = newFaults(w) },
	start: func(w *World) { w.faults.start() },
	probes: rarities{
		probeLinkOverflow: common, probeLateRequest: common, probeStopTransferred: {Default: 60, Moves: 60, Corruption: 100},
		probeNewAddress: {Default: 80, Moves: 80}, probeDivergedSaved: {Default: 150, Moves: 150, Placement: 100},
		probeEarlyFaults: common, probeOldBinaryFails: common, probeOldBinaryStops: {Default: 150, Moves: 150},
	},
}

const (
	probeLinkOverflow    replica.Probe = "network: queue of a link full"
	probeLateRequest     replica.Probe = "network: membership frame delivered again late"
	probeStopTransferred replica.Probe = "stop: leadership transferred"
	probeNewAddress      replica.Probe = "address: a node comes back at another address"
	probeOldBinaryFails  replica.Probe = "upgrade: old binary fails to start"
	probeOldBinaryStops  replica.Probe = "upgrade: old binary stops at the format upgrade"
)

// faultKind describes a kind of fault: its name, the runs that have it, and how it is drawn, validated and injected.
type faultKind struct {
	name  string
	about string // its effect, for the page of a failed run

	// fields lists the settings that follow the victim in a script: see FaultEvent.settings.
	fields []string
	// everyone is set if the fault hits all nodes and has no victim.
	everyone bool
	// lite is set if the lite profile includes the fault.
	lite bool
	// betweenNodes is set if the fault needs several nodes.
	betweenNodes bool
	// disconnects is set if the fault may make nodes unreachable.
	disconnects bool
	// rare is set if few runs have the fault.
	rare bool
	// ownDraw is set if a separate draw enables the fault, usually together with a feature that it needs.
	ownDraw bool

	// secondary is set if only another fault or the plan causes the fault.
	secondary bool
	// admin is set for an operator's command, which fault-free runs have too.
	admin bool

	// draw sets the fields that are specific to this kind; it may be nil.
	draw func(f *faults, e *FaultEvent)
	// check rejects an event that is invalid in the plan; it may be nil.
	check func(e *FaultEvent, p *Plan) error
	// inject injects the fault if possible, and calls happens just before.
	inject func(f *faults, e FaultEvent)
	// subscribe lets the kind follow the events of every run, for example to end on Healed; it may be nil.
	subscribe func(f *faults, on *events)
}

// faultKinds lists all kinds. The order matters: traces contain the indexes, and weights are drawn in this order.
var faultKinds = []*faultKind{
	faultCrash, faultStop, faultPowerLoss, faultCrashLoop, faultPause, faultSuspend,
	faultPartition, faultOneWay, faultIsolate, faultDeaf, faultMute, faultBridge, faultClog,
	faultStall, faultDiskError,
	faultJump, faultDrift,
	faultBadFrame,
	faultBadClock,
	faultFlap, faultSlowLink, faultSlow, faultFreeze, faultStuck, faultFull,
	faultUpgrade, faultDowngrade,
	faultCorrupt, faultDiskLoss, faultRollback,
	faultJoin, faultRemove, faultReplace,
	faultShortPause, faultRedeliver,
	faultLowSpace,
	faultDrain,
	faultRejoin,
	faultClockRestart,
	faultAddShards, faultBackup, faultRestart,
	faultOtherRegion, faultOtherAccount,
	faultAllLow, faultWipe,
	faultImport, faultSlowTasks, faultStallStreams, faultResetStreams,
	faultDiverge, faultDisaster, faultStaleRemovals,
	faultComeBack,
	faultStutter, faultAllStutter,
	faultRebuild, faultMoveAll,
	faultLogDamage,
	faultBadMetadata, faultVanish,
	faultOtherSettings,
	faultHang,
	faultAdvisedStop, faultSlowReads,
}

// number returns the kind's index in faultKinds.
func (k *faultKind) number() int { return slices.Index(faultKinds, k) }

// probe is the name of the probe that counts faults of this kind.
func (k *faultKind) probe() replica.Probe { return replica.Probe("fault: " + k.name) }

// word is the name of the kind in a script.
func (k *faultKind) word() string { return strings.ReplaceAll(k.name, " ", "-") }

// FaultDescription describes the effect of the named fault kind. It returns "" for an unknown name.
func FaultDescription(name string) string {
	if k := lists.Find(faultKinds, func(k *faultKind) bool { return k.name == name }); k != nil {
		return k.about
	}
	return ""
}

// faults draws and injects the faults of a run.
type faults struct {
	world  *World
	plan   faultPlan
	random engine.Random
	triggers
	coincidences   coincidences
	events         []FaultEvent // the remaining events of the plan's script
	script         []FaultEvent // all attempted events, including skipped ones
	stopped        bool
	partitions     int           // number of the latest partition
	wrongClock     *process      // the node whose clock is wrong, or nil
	hadWrongClock  bool          // wrongClock has been set at some point
	bootError      time.Duration // see noteBootError
	allSkewedAt    time.Duration // the start of ordinary skew, or 0
	majorityLostAt time.Duration // when a majority had lost data, or 0
	rolledBack     *process      // the rolled-back node; other faults wait until the rollback is detected
	longestFreeze  time.Duration // the longest time that a clock was frozen
	echoes         *echoes       // nil in runs without redelivery
	divergence     *divergence   // nil until a replica diverges
	formedAt       time.Duration // when all bootstrap members had met; 0 before that
	staleUntil     time.Duration // see faultStaleRemovals
	afterHealing   []func()      // inject the faults that wait for a healed cluster
	addressesFixed bool          // no node changes its address by itself, so that settings stay valid
	onlyCoreHealed bool
	healedAt       time.Duration // when faults were last healed; 0 before that
	stallsEnd      time.Duration // when the last slow sync completes
}

func newFaults(w *World) *faults {
	f := &faults{world: w, plan: w.plan.faults, random: w.stream("faults")}
	f.triggers.random = w.stream("ambushes")
	if w.plan.Script != nil {
		f.events = w.plan.Script.Faults
	}

	isEcho := func(e FaultEvent) bool { return e.Kind == faultRedeliver }
	if f.plan.has(func(k *faultKind) bool { return k == faultRedeliver }) || slices.ContainsFunc(f.events, isEcho) {
		f.echoes = newEchoes(w)
	}

	f.subscribeTriggers(&w.on)
	f.subscribeMemberChanges(&w.on)
	crashDuringRebalance(f, &w.on)
	for _, k := range faultKinds {
		if k.subscribe != nil {
			k.subscribe(f, &w.on)
		}
	}
	return f
}

func (f *faults) start() {
	f.scheduleCalm(f.plan.burst)
	if f.world.plan.Script != nil {
		f.play()
		return
	}

	f.awaitDisaster()
	f.events = f.world.plan.adminSteps()
	f.play()
	f.injectEarly()
	f.next()
}

// adminSteps draws the splits and backups that the plan's settings ask for, and adds its extra steps, in order of time.
func (p *Plan) adminSteps() []FaultEvent {
	steps := slices.Concat(p.splitSteps(), p.backupSteps(), p.extraSteps)
	slices.SortStableFunc(steps, func(a, b FaultEvent) int { return cmp.Compare(a.At, b.At) })
	return steps
}

// next schedules the next random fault, and repeats.
func (f *faults) next() {
	if f.plan.totalWeight() == 0 {
		return
	}

	f.at(f.world.Now()+f.random.Spread(f.plan.every), func() {
		if f.plan.burstLeft(f.world.Now()) > 0 {
			f.injectRandom(f.drawDuration())
		}
		f.next()
	})
}

// injectRandom injects a fault of one of the plan's kinds.
func (f *faults) injectRandom(lasts time.Duration) {
	kind := f.random.Pick(f.plan.weights)
	if kind < 0 || f.world.isFaultFree() {
		return
	}

	if faultKinds[kind].everyone && f.plan.calm > 0 { // these extend the given duration, and would leave no calm period
		lasts = min(lasts, (f.plan.burstLeft(f.world.Now())+overhang)/2)
	}
	if e := f.decideFor(faultKinds[kind], lasts); e.Node != 0 || e.Kind.everyone {
		f.injectOrDefer(e)
	}
}

// play injects the faults of the script, each at its time.
func (f *faults) play() {
	if len(f.events) == 0 {
		return
	}
	e := f.events[0]
	f.events = f.events[1:]
	f.at(max(e.At, f.world.Now()), func() {
		f.inject(e)
		f.play()
	})
}

// at schedules run before all other events of an instant, unless faults have stopped by then.
func (f *faults) at(at time.Duration, run func()) {
	f.world.First(at, 0, func() {
		if !f.stopped {
			run()
		}
	})
}

// inject injects a fault if possible. The script and the trace hash record it either way, so that a replay is identical.
func (f *faults) inject(e FaultEvent) {
	w := f.world
	if f.rolledBack != nil {
		return
	}

	e.At = w.Now()
	f.script = append(f.script, e)
	w.Trace.Hash(engine.KindFault, uint64(e.Node), uint64(e.Kind.number()))

	e.Kind.inject(f, e)
	w.on.injected.Publish(e)
}

// injectUnscripted injects a fault without adding it to the script, which has only those of the chaos phase.
func (w *World) injectUnscripted(e FaultEvent) {
	e.At = w.Now()
	e.Kind.inject(w.faults, e)
	w.on.injected.Publish(e)
}

// happens records that a fault has taken effect.
func (f *faults) happens(e FaultEvent) {
	w := f.world
	w.probe(e.Kind.probe())
	w.Trace.Printf(uint64(e.Node), "%s", e.line())
	w.record(Event{Kind: EventFault, Node: e.Node, Text: e.Kind.name, Step: e.line(), Until: w.Now() + e.Duration})
}

// happensOnce returns a function that calls happens only once, for a fault that strikes repeatedly.
func (f *faults) happensOnce(e FaultEvent) func() {
	happened := false
	return func() {
		if !happened {
			happened = true
			f.happens(e)
		}
	}
}

func (f *faults) victim(e FaultEvent) *process { return f.world.machine(e.Node) }

// heal ends all faults of the selected nodes and of the links between them. No new fault starts afterwards.
func (f *faults) heal(nodes func(i int) bool) {
	w := f.world
	r := w.stream("heal")
	f.stopped = true
	f.wrongClock = nil
	f.rolledBack = nil
	f.healedAt = w.Now()
	f.partitions++
	w.network.heal(nodes)
	f.allNewest()

	for i, p := range w.processes {
		p.staysFaulty = !nodes(i)
		if nodes(i) {
			f.healNode(p, r.Duration(-w.plan.clock.skew/2, w.plan.clock.skew/2))
		}
	}
}

func (f *faults) healNode(p *process, skew time.Duration) {
	p.healed = true
	p.control = controlFaults{}
	f.world.on.Healed.Publish(p.id)

	p.disk.StalledUntil, p.disk.HungUntil = 0, 0
	p.disk.FullUntil, p.disk.LowUntil = 0, 0
	p.disk.SlowReadsUntil = 0
	p.slowUntil = 0
	p.reportSpace()
	f.stallsEnd = max(f.stallsEnd, p.disk.SyncedAt())

	if p.disk.Failing != nil && p.alive {
		p.crash("failed disk replaced")
	}
	if p.stopping && !f.world.plan.faultFree {
		p.crash("stopped")
	}
	if p.disk.IsCorrupt() && p.open {
		p.takeOut()
	}

	p.hardware.thaw()
	p.hardware.setDrift(0)
	if !f.world.plan.faultFree {
		p.hardware.setSkew(skew)
	}

	p.start()
	p.resume()
}
