package sim

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"sqsd/node"
	"sqsd/sim/internal/engine"
)

// Fault model: each run enables a random subset of the fault kinds, with random weights, and draws faults from it at random
// intervals (fault_draw.go). A fault targets a node, often a leader, and ends after a while. Faults may overlap, but a new
// partition replaces the previous one. All nodes may be down at once. A crash never loses synced data, so every node that suffers no data
// loss keeps an intact copy. A fault that is impossible when its time comes is skipped. All faults end with the chaos phase.
//
// Fault kinds are defined with their feature, or in fault_*.go. Some wait for the moment at which they do most harm: see
// fault_trigger.go and members_disturb.go.

var faultWorkload = workload{
	setUp: func(w *World) { w.faults = newFaults(w) },
	start: func(w *World) { w.faults.start() },
	probes: rarities{
		probeLinkOverflow: common, probeLateRequest: common, probeStopTransferred: {Default: 60, Moves: 60, Corruption: 100},
		probeNewAddress: {Default: 80, Moves: 80}, probeDivergedSaved: {Default: 150, Moves: 150, Placement: 100},
		probeOldBinaryFails: common, probeOldBinaryStops: {Default: 150, Moves: 150},
	},
}

const (
	probeLinkOverflow    node.Probe = "network: queue of a link full"
	probeLateRequest     node.Probe = "network: membership frame delivered again late"
	probeStopTransferred node.Probe = "stop: leadership transferred"
	probeNewAddress      node.Probe = "address: a node comes back at another address"
	probeOldBinaryFails  node.Probe = "upgrade: old binary fails to start"
	probeOldBinaryStops  node.Probe = "upgrade: old binary stops at the format upgrade"
)

// faultKind is a kind of fault: what it is called, which runs have it, and how it is drawn, checked and injected.
type faultKind struct {
	name  string
	about string // its effect, for the page of a failed run
	// formerly is the older name, if any. Plan files may still use it.
	formerly string

	// fields are what a script says behind the victim: see FaultEvent.settings.
	fields []string
	// everyone says that it hits all nodes and has no victim.
	everyone bool
	// lite says that runs of that profile have it.
	lite bool
	// betweenNodes says that it needs several nodes.
	betweenNodes bool
	// disconnects is set if the fault may make nodes unreachable.
	disconnects bool
	// rare says that few runs have it.
	rare bool
	// ownDraw says that a separate draw turns it on, mostly together with something else that it needs.
	ownDraw bool

	// secondary says that it only follows from another fault or from the plan.
	secondary bool
	// admin says that it is an operator's command, which fault-free runs have too.
	admin bool

	// draw adds what only this kind has; it may be nil.
	draw func(f *faults, e *FaultEvent)
	// check refuses what is not possible in a plan; it may be nil.
	check func(e *FaultEvent, p *Plan) error
	// inject makes it happen, if it can. It calls happens just before.
	inject func(f *faults, e FaultEvent)
	// subscribe lets the kind follow the events of every run, for example to end on Healed; it may be nil.
	subscribe func(f *faults, on *events)
}

// faultKinds are all kinds. The order counts: traces have their numbers, and weights are drawn in it.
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
	faultBadMarker, faultVanish,
	faultOtherSettings,
}

// number is the place of the kind among all.
func (k *faultKind) number() int { return slices.Index(faultKinds, k) }

// probe is the name of the probe that counts faults of this kind.
func (k *faultKind) probe() node.Probe { return node.Probe("fault: " + k.name) }

// word is the name of the kind in a script.
func (k *faultKind) word() string { return strings.ReplaceAll(k.name, " ", "-") }

// FaultDescription describes the effect of the named fault kind. It returns "" for an unknown name.
func FaultDescription(name string) string {
	for _, k := range faultKinds {
		if k.name == name {
			return k.about
		}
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
	events         []FaultEvent // of the plan's script that are left
	script         []FaultEvent // all that were injected, possible or not
	stopped        bool
	partitions     int           // number of the latest partition
	wrongClock     *process      // whose clock is too far off to lead; nil if there is none
	hadWrongClock  bool          // there has been one
	majorityLostAt time.Duration // when most nodes had lost data; 0 if they have not
	rolledBack     *process      // that runs on an older copy of its disk; no other fault happens until that is noticed
	longestFreeze  time.Duration // the longest time that a clock stood still
	echoes         *echoes       // nil in runs without
	divergence     *divergence   // nil until a replica diverges
	formedAt       time.Duration // when all bootstrap members had met; 0 before that
	staleUntil     time.Duration // see faultStaleRemovals
	afterHealing   []func()      // inject the faults that wait for a healed cluster
	addressesFixed bool          // no node moves on its own, so that settings stay right
	onlyCoreHealed bool
	healedAt       time.Duration // when faults were last healed; 0 before that
	stallsEnd      time.Duration // when the last slow sync completes
}

func newFaults(w *World) *faults {
	f := &faults{world: w, plan: w.plan.faults, random: engine.NewRandom(w.plan.environment(), "faults")}
	f.triggers.random = engine.NewRandom(w.plan.environment(), "ambushes")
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
	f.next()
}

// adminSteps draws the splits and backups that the plan's settings ask for, and adds its extra steps, in order of time.
func (p *Plan) adminSteps() []FaultEvent {
	steps := slices.Concat(p.splitSteps(), p.backupSteps(), p.extraSteps)
	slices.SortStableFunc(steps, func(a, b FaultEvent) int { return cmp.Compare(a.At, b.At) })
	return steps
}

// next draws a fault after a while, and so on.
func (f *faults) next() {
	if !f.plan.has(func(*faultKind) bool { return true }) {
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
	if faultKinds[kind].everyone && f.plan.calm > 0 { // these prolong what they are given, and would leave no calm period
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

// at runs something at an instant, before everything else that happens then, unless all faults have ended.
func (f *faults) at(at time.Duration, run func()) {
	f.world.First(at, 0, func() {
		if !f.stopped {
			run()
		}
	})
}

// inject makes a fault happen, if it can. Script and hash have it in any case, so that a run of the script is the same.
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

// happens notes that a fault really happens.
func (f *faults) happens(e FaultEvent) {
	w := f.world
	w.probe(e.Kind.probe())
	w.Trace.Printf(uint64(e.Node), "%s", e.line())
	w.record(Event{Kind: EventFault, Node: e.Node, Text: e.Kind.name, Step: e.line(), Until: w.Now() + e.Duration})
}

// happensOnce is happens for a fault that strikes several times: only the first one counts.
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

// heal ends all faults of some nodes and of the links between them. From now on none begins.
func (f *faults) heal(nodes func(i int) bool) {
	w, r := f.world, engine.NewRandom(f.world.plan.environment(), "heal")
	f.stopped, f.wrongClock, f.rolledBack, f.healedAt = true, nil, nil, w.Now()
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
	p.healed, p.control = true, controlFaults{}
	f.world.on.Healed.Publish(p.id)
	p.disk.StalledUntil, p.disk.FullUntil, p.disk.LowUntil, p.slowUntil = 0, 0, 0, 0
	p.reportSpace()
	f.stallsEnd = max(f.stallsEnd, p.disk.SyncedAt())
	if p.disk.Failing != nil && p.alive {
		p.crash("failed disk replaced")
	}
	crowded := func(m *member) bool { return m.replica.Status().Crowded }
	if p.alive && slices.ContainsFunc(p.members, crowded) {
		p.crash("disk space freed") // else it takes no snapshot for minutes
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
		f.setSkew(p, skew)
	}
	p.start()
	p.resume()
}
