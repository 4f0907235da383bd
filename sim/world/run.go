package world

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/linearize"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/calls"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/sim/internal/follow"
	"sqsd/sim/internal/simdisk"
	"sqsd/wire"
)

// Options control how a run is observed. They never change its trace.
type Options struct {
	// Trace, if not nil, receives a text line for every event.
	Trace io.Writer
	// Watch, if not nil, is called for every event, in order.
	Watch func(Event)
	// Follow is set by package explain.
	Follow *follow.Log
	// Calls is set by package explain too.
	Calls *calls.Recorder
	// Pebble keeps the nodes' stores on real Pebble over a memory file system.
	Pebble bool
}

// Report is the result of a run.
type Report struct {
	// Plan is the run's plan with a script of all its requests and faults. Running it reproduces the trace. If Violation is from an
	// isolated scenario, the plan runs only that.
	Plan Plan
	// Skipped lists the steps of the given script that did not run. A fault that is injected without effect is not among them.
	Skipped []SkippedStep
	// Hash is the digest of everything that happened. It is a function of seed, profile and code.
	Hash uint64
	// Violation is the violation that is closest to the cause, or nil if the run passed.
	Violation *model.Violation
	// FailedAt is the virtual time at which Violation was exposed.
	FailedAt time.Duration
	// Also lists the other violations that the checkers found. They often share a cause.
	Also []*model.Violation
	// Searches counts the linearizability searches, and Inconclusive those that ended without a verdict.
	Searches, Inconclusive int
	// Offending are the parts of the history that porcupine found illegal.
	Offending []*linearize.Partition
	// Virtual is the virtual time that the run took.
	Virtual time.Duration
	// Events, Operations and Commands count simulator events, client calls and log commands.
	Events, Operations, Commands int
	// Judged and Excused count the operations for which a failure would have been a violation, and those that a fault could have failed.
	// Both are 0 in a fault-free run.
	Judged, Excused int
	// Excuses counts each kind of excuse, in fault-free runs too.
	Excuses map[Excuse]ExcuseCount
	// Failover is the result of the failover phase, or nil if the run had none.
	Failover *Failover
	// Probes counts the hits of each coverage probe.
	Probes map[string]int
	// Overlaps are the pairs of activities that were in progress in a shard at the same time.
	Overlaps []Pair
	// History is the input of the checkers. It is incomplete if a violation stopped the run early.
	History model.History
}

// World holds the components of one run.
type World struct {
	*engine.Engine
	plan   Plan
	on     events
	watch  func(Event)     // Options.Watch; may be nil
	follow *follow.Log     // Options.Follow; may be nil
	calls  *calls.Recorder // Options.Calls; may be nil
	probes map[replica.Probe]int

	// The simulated cluster.
	processes []*process // by machine, the spares last
	network   *network
	disks     *simdisk.Env
	balancer  *balancer
	task      *coroutine    // the task that is running, if any
	advancing event.Replica // the replica that is advancing; zero if none is

	// The state of the workloads.
	clients        *clients
	faults         *faults
	hooks          *hooks
	operator       *operator
	keys           *keyRotation
	splits         *splits
	backups        *backups
	imports        *imports
	disaster       *disaster
	verdicts       *verdicts
	readings       *readings
	stalls         *stallRecord
	activities     *activities
	bootstraps     *bootstraps
	settings       settingsFaults
	outgrown       *process // its own data fills its disk, until it rejoins
	deletion       failedDeletion
	throttle       catchUpThrottle
	queueWithQuota string // the scenario that has set its byte quota checks the responses to its sends; "" if there is none
	trueSizes      bool   // stores report the size of their state, even if shards do not count as large

	// The observed state of the cluster.
	seen     *check.Record
	causes   *causes
	oracle   *availability
	leavers  *leavers
	findings check.Findings
	scenario string                             // the latest isolated scenario that has begun
	timedOut bool                               // a scenario is ending with a tolerable violation
	foundAt  map[*model.Violation]time.Duration // when each finding was made
}

// events adds the feeds whose events have types of this package.
type events struct {
	event.Bus
	retried       event.Feed[nodeRetry] // a node retries a client's request
	failed        event.Feed[failedRequest]
	ended         event.Feed[*operation] // a client has a response, or has given up
	buffered      event.Feed[buffer]     // a node starts to read or write a body
	submitted     event.Feed[*operation] // a node hands a request to a replica, which starts its timeout
	aborted       event.Feed[*operation] // a node disconnects a slow client
	commandEnded  event.Feed[commandOutcome]
	acknowledged  event.Feed[string] // an admin command has succeeded
	memberCommand event.Feed[memberCommand]
	fenced        event.Feed[fencing]
	readiness     event.Feed[readiness]
	spaceReported event.Feed[*process] // a node has measured its free disk space
	stopBegan     event.Feed[*process] // a node has received SIGTERM
	taskBegan     event.Feed[memberTask]
	recoveryStep  event.Feed[*process] // the coordinator of a recovery reports progress
	recovered     event.Feed[struct{}] // sqsd recover has nothing left to do
	drained       event.Feed[struct{}] // the drain phase has emptied every queue
	injected      event.Feed[FaultEvent]
	activityBegan event.Feed[shardActivity]

	// At the end of a run, components add what they have collected to the report. If no violation has ended the run early, the final
	// checks then add theirs.
	reporting event.Feed[*Report]
	finished  event.Feed[func(*model.Violation)]
}

type nodeRetry struct {
	op      *operation
	request wire.Request
}

// stream returns a new random stream for the lasting properties of a component. Frequent draws use [engine.Engine.Jitter].
func (w *World) stream(format string, ids ...any) engine.Random {
	return engine.NewRandom(w.plan.environment(), fmt.Sprintf(format, ids...))
}

// Run executes a plan and checks the result. A process can execute only one run at a time.
func Run(plan Plan, options Options) *Report {
	defer engine.SeedRaft(plan.environment())()
	w := newWorld(plan, options)
	violation := w.run()
	for _, p := range w.processes {
		p.close()
	}
	return w.report(violation)
}

func newWorld(plan Plan, options Options) *World {
	w := &World{
		Engine: engine.New(options.Trace), plan: plan, watch: options.Watch, follow: options.Follow, calls: options.Calls,
		probes: map[replica.Probe]int{},
	}
	w.JitterSeed = plan.environment() ^ engine.Vary(0, plan.Timing<<16)
	w.disks = &simdisk.Env{
		Engine: w.Engine, Late: plan.disk.late, Device: plan.disk.device, Pebble: options.Pebble, Seed: plan.environment(),
		Misused: func(err error) { w.findings.Differ(model.NoSilentCorruption, "", "%v", err) },
	}

	nodes := plan.cluster.nodes + plan.cluster.spares
	// The order of construction is the order of subscription. The recorder comes first, so that it sees an event that a check rejects.
	recordEvents(w)
	startFollowing(w)
	w.foundAt = map[*model.Violation]time.Duration{}
	w.findings.Found.Subscribe(func(v *model.Violation) { w.foundAt[v] = w.Now() })
	w.seen = check.Start(plan.checkConfig(), clusterView{w}, &w.on.Bus, &w.findings)
	w.causes = newCauses(w)
	w.balancer = newBalancer(w)
	w.network = newNetwork(w, plan.link, nodes)

	w.runStage(func(l workload) stage { return l.setUp })
	for i := range nodes {
		w.processes = append(w.processes, newProcess(w, topology.NodeID(i+1)))
	}
	return w
}

// run executes the phases and returns the violation that stopped them, if any.
func (w *World) run() *model.Violation {
	return w.guard(func() {
		if w.plan.Scenario != "" {
			w.phase(w.plan.Scenario)
			w.runIsolated()
			return
		}

		if w.plan.StopAt > 0 {
			w.At(w.plan.StopAt, func() { panic(abandoned{}) })
		}
		w.boot()
		w.phase("chaos")
		w.runStage(func(l workload) stage { return l.start })
		w.Until(w.plan.Chaos, w.faults.shouldEndEarly)
		w.healAndCheck()
	})
}

// abandoned is the panic value that ends a run at [Plan.StopAt].
type abandoned struct{}

// guard calls part and returns the violation or panic that stopped it, if any.
func (w *World) guard(part func()) (violation *model.Violation) {
	defer func() {
		switch r := recover().(type) {
		case nil, abandoned:
			return
		case engine.Stop:
			violation = r.Violation
		default:
			violation = w.panicked(r)
		}
		violation.Scenario = w.scenario
		w.Trace.Printf(0, "%v", violation)
	}()
	part()
	return nil
}

func (w *World) boot() {
	for _, p := range w.processes {
		p.start()
	}
	w.causes.start()
	w.balancer.start()
}

// healAndCheck ends all faults, those of the core first if there is one, and checks what must hold then: calls get responses, nodes with
// data loss have stopped, queues can be drained, and replicas agree.
func (w *World) healAndCheck() {
	if len(w.plan.core) > 0 && w.allAdmitted() {
		corePhase(w)
	}
	w.phase("heal")
	w.faults.heal(func(int) bool { return true })
	w.Until(w.Now()+w.plan.settle, nil)

	w.runStage(func(l workload) stage { return l.healed })
	w.clients.stopped = true
	w.runStage(func(l workload) stage { return l.stopped })
	w.faults.awaitLossesNoticed()
	if w.faults.hasLostMajority() {
		w.probe(probeMajorityLost)
		w.clients.finish()
		compareHealthy(w)
		return
	}

	w.runStage(func(l workload) stage { return l.finish })
	w.clients.finish()
	w.balancer.awaitReady()
	w.runStage(func(l workload) stage { return l.check })
	w.phase("quiet")
	w.Until(max(w.Now()+w.plan.quiet, w.faults.stallsEnd), nil)
	compareHealthy(w)

	w.phase("drain")
	drainPhase(w)

	convergePhase(w)
	restPhase(w)
	w.runStage(func(l workload) stage { return l.end })
	w.runIsolated()
}

func (w *World) phase(name string) {
	w.Trace.Hash(engine.KindPhase, 0, uint64(len(name)))
	w.Trace.Printf(0, "phase: %s", name)
	w.record(Event{Kind: EventPhase, Text: name})
}

// report collects the results of a run that has ended, early if there is a violation, and checks its history.
func (w *World) report(violation *model.Violation) *Report {
	log := w.seen.Log
	r := &Report{
		Plan: w.plan, Violation: violation, Hash: w.Trace.Sum(), Virtual: w.Now(), Events: int(w.Events()), Commands: len(log.All),
		History: model.History{
			Operations: w.clients.operations(), Commits: log.All, Config: w.plan.modelConfig(), Tolerance: int64(w.faults.tolerance()),
			LeaderTime: w.faults.leaderTime,
		},
	}

	r.Skipped = w.skippedSteps()
	r.Plan.Script = &Script{Steps: w.clients.script, Faults: w.faults.script}
	r.Plan.work.clients = len(w.clients.all) // a script does not distinguish those of a burst

	w.on.reporting.Publish(r)
	slices.SortStableFunc(r.History.Backups, func(a, b model.Backup) int {
		return slices.CompareFunc(a.Barrier, b.Barrier, func(a, b model.Position) int { return cmp.Compare(a.Entry(), b.Entry()) })
	})

	r.Operations = len(r.History.Operations)
	r.check(w)
	if r.Violation != nil && r.Violation.Scenario != "" {
		r.isolate(w)
	}
	return r
}

// Failover is the time from a leader's fault until the last of the other nodes first served a write, and the limit for that time.
type Failover struct {
	Idle        bool
	Took, Limit time.Duration
}
