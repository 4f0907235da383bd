package sim

import (
	"io"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/linearize"
	"sqsd/node"
	"sqsd/node/recovery"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/simdisk"
)

// Options control how a run is observed. They never change its trace.
type Options struct {
	// Trace, if not nil, receives a text line for every event.
	Trace io.Writer
	// Watch, if not nil, is called for every event, in order.
	Watch func(Event)
	// Pebble keeps the nodes' stores on real Pebble over a memory file system.
	Pebble bool
}

// Report is the result of a run.
type Report struct {
	// Plan is the run's plan with a script of all its requests and faults. Running it reproduces the trace.
	Plan Plan
	// Hash is the digest of everything that happened. It is a function of seed, profile and code.
	Hash uint64
	// Violation is the most specific violation found, or nil if the run passed.
	Violation *model.Violation
	// Also are the other violations that the checkers found; they often follow from one cause.
	Also []*model.Violation
	// Searches counts the linearizability searches, and Inconclusive those that ended without a verdict.
	Searches, Inconclusive int
	// Offending are the parts of the history that porcupine found illegal.
	Offending []*linearize.Partition
	// Virtual is the virtual time that the run took.
	Virtual time.Duration
	// Events, Operations and Commands count what happened: events of the queue, calls of clients, commands in the logs.
	Events, Operations, Commands int
	// Judged and Excused count the operations for which a failure would have been a violation, and those that a fault could have failed.
	// Both are 0 in a fault-free run.
	Judged, Excused int
	// Probes counts the hits of each coverage probe.
	Probes map[string]int
	// Overlaps are the pairs of activities that were in progress in a shard at the same time.
	Overlaps []Pair
	// History is the input of the checkers. It is incomplete if a violation stopped the run early.
	History model.History
}

// World is the state of one run: the event queue, nodes, network, clients and fault injector.
type World struct {
	*engine.Engine
	plan            Plan
	watch           func(Event) // nil if nobody watches
	random          streams
	processes       []*process // by number, the spare ones last
	operator        *operator
	balancer        *balancer
	causes          *causes
	keys            *keyRotation
	splits          *splits
	disaster        *disaster
	network         *network
	disks           *simdisk.Env
	clients         *clients
	faults          *faults
	disturber       disturber
	observer        *observer
	fanOut          *fanOutRecord
	formats         *formats
	lastLeader      []node.NodeID // by shard: the newest leader; 0 if there was none
	probes          map[string]int
	onlyCoreHealed  bool                // only the core has no faults any more
	formedAt        time.Duration       // when all nodes had met; 0 before that
	stallsEnd       time.Duration       // when the last slow sync is done
	healedAt        time.Duration       // when all faults had ended; 0 before that
	drainedAt       time.Duration       // when all queues were empty; 0 before that
	difference      *model.Violation    // the first difference between replicas, or in a store
	outage          *model.Violation    // the first request that failed without a cause
	judged, excused int                 // requests without and with a possible cause of failure
	backups         int                 // in progress
	sizes           map[string][]sizeAt // by queue; see check_size.go
	divergence      *divergence         // nil until a replica diverges
	lastBackup      []byte              // the latest complete one
	imports         []*importJob
	activities      []shardActivities
	task            *coroutine      // that is running now, if any
	advancing       replicaID       // the replica that is working now
	readings        []model.Reading // what operators saw
	archives        []model.Backup  // of complete backups, and of intact states that were rebuilt
	repairs         []model.Repair
	otherResult     *model.Commit // what the second replica made of a command, if it differs
}

type replicaID struct {
	node  node.NodeID // 0 for none
	shard int
}

// streams are the random streams of parts that have none of their own.
type streams struct {
	network, refusals, clocks, schedule, spares, inspections, placement, readings, tasks, operator, balancer engine.Random
}

// Run executes a plan and checks the result. A process can execute only one run at a time.
func Run(plan Plan, options Options) *Report {
	defer engine.SeedRaft(plan.environment())()
	w := newWorld(plan, options)
	report := &Report{Plan: plan}
	report.Violation = w.run()
	report.Plan.Script = &Script{Steps: w.clients.script, Faults: w.faults.script}
	for _, p := range w.processes {
		p.close()
	}
	report.History = w.history()
	if report.Violation == nil || w.difference != nil || w.outage != nil {
		report.check(w)
	}
	if !w.plan.faultFree {
		report.Judged, report.Excused = w.judged, w.excused
	}
	report.Hash, report.Virtual, report.Probes = w.Trace.Sum(), w.Now(), w.probes
	report.Overlaps = overlaps(w.probes)
	report.Events, report.Operations, report.Commands = int(w.Events()), len(report.History.Operations), len(w.observer.all)
	return report
}

func newWorld(plan Plan, options Options) *World {
	w := &World{
		Engine: engine.New(options.Trace), plan: plan, watch: options.Watch, probes: map[string]int{}, sizes: map[string][]sizeAt{},
		lastLeader: make([]node.NodeID, groupIDs),
	}
	w.random = streams{
		network: engine.NewRandom(plan.environment(), "network"), refusals: engine.NewRandom(plan.environment(), "refusals"),
		clocks:   engine.NewRandom(plan.environment(), "clocks"),
		schedule: engine.NewRandom(plan.environment(), "schedule"), spares: engine.NewRandom(plan.environment(), "spares"),
		inspections: engine.NewRandom(plan.environment(), "inspections"), tasks: engine.NewRandom(plan.environment(), "tasks"),
		operator: engine.NewRandom(plan.environment(), "operator"), balancer: engine.NewRandom(plan.environment(), "health checks"),
		placement: engine.NewRandom(plan.environment(), "places"), readings: engine.NewRandom(plan.environment(), "readings"),
	}
	w.disks = &simdisk.Env{
		Engine: w.Engine, Random: engine.NewRandom(plan.environment(), "disk"), Late: plan.disk.late, Pebble: options.Pebble,
		Misused: func(err error) { w.differ(model.NoSilentCorruption, "", "%v", err) },
	}
	nodes := plan.cluster.nodes + plan.cluster.spares
	w.causes, w.balancer = newCauses(w), newBalancer(w)
	w.network = newNetwork(w, plan.link, nodes)
	w.observer, w.fanOut = newObserver(w), newFanOutRecord(w)
	w.formats, w.activities = newFormats(w), make([]shardActivities, groupIDs)
	w.clients = newClients(w)
	w.faults = newFaults(w)
	w.disturber = w.faults
	w.operator = newOperator(w)
	w.keys = newKeyRotation(w)
	w.splits = newSplits(w)
	w.disaster = &disaster{world: w, ledger: ledger{world: w, announced: map[node.ShardID]recovery.ShardPlan{}}}
	for i := range nodes {
		w.processes = append(w.processes, newProcess(w, node.NodeID(i+1)))
	}
	return w
}

// run executes the phases and returns the violation that stopped them, if any.
func (w *World) run() *model.Violation {
	return w.guard(func() {
		w.boot()
		w.phase("chaos")
		w.clients.start()
		w.faults.start()
		w.inspect()
		w.readFigures()
		w.keys.start()
		w.Until(w.plan.Chaos, w.shouldEndEarly)
		w.healAndCheck()
	})
}

// guard calls part and returns the violation or panic that stopped it, if any.
func (w *World) guard(part func()) (violation *model.Violation) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case engine.Stop:
			violation = r.Violation
			w.record(Event{Kind: EventViolation, Violation: violation})
			w.Trace.Printf(0, "%v", violation)
		default:
			violation = w.panicked(r)
			w.record(Event{Kind: EventViolation, Violation: violation})
		}
	}()
	part()
	return nil
}

// cluster are the nodes that take part, whether or not they are up.
func (w *World) cluster() []*process {
	var list []*process
	for _, p := range w.processes {
		if p.inCluster() {
			list = append(list, p)
		}
	}
	return list
}

func (w *World) boot() {
	for _, p := range w.processes {
		p.start()
	}
	w.causes.start()
	w.balancer.start()
}

// healAndCheck ends all faults, those of the core first if there is one, and checks what must hold then: calls are answered,
// nodes with data loss have stopped, queues can be drained, replicas agree.
func (w *World) healAndCheck() {
	if len(w.plan.core) > 0 && w.allAdmitted() {
		w.liveCore()
	}
	w.phase("heal")
	w.healedAt = w.Now()
	w.faults.heal(func(int) bool { return true })
	w.Until(w.Now()+w.plan.settle, nil)
	w.clients.stopped = true
	for _, p := range w.cluster() {
		if p.disk.IsCorrupt() && p.open { // it was down when the faults ended, and has not read that part since
			p.takeOut()
		}
	}
	w.disaster.finish()
	w.checkLossesNoticed()
	if w.hasLostMajority() {
		w.probe("data loss: the cluster may stop")
		w.finishCalls()
		w.compareHealthy()
		return
	}

	w.operator.finish()
	w.finishImports()
	w.finishCalls()
	w.checkReady()
	w.checkRepairs()
	w.splits.finish()
	w.operator.finish() // the added shards, too
	w.keys.checkReplicated()
	if w.plan.outage > 0 {
		w.liveOutage()
	}
	w.phase("quiet")
	w.Until(max(w.Now()+w.plan.quiet, w.stallsEnd), nil)
	w.compareHealthy()

	w.phase("drain")
	w.drain()
	w.disaster.ledger.audit()

	w.converge()
	w.checkPreferredLeaders()
	w.checkLogsTrimmed()
	w.checkAfterTimeouts()
}

// checkAfterTimeouts waits until clients have given up whose answers were lost, and checks that nothing is left of their calls.
func (w *World) checkAfterTimeouts() {
	waits := func(op *operation) bool { return !op.ended }
	w.Until(w.Now()+time.Minute, func() bool { return !slices.ContainsFunc(w.clients.history, waits) })
	w.checkCallsForgotten()
	w.checkIdle()
}

func (w *World) phase(name string) {
	w.Trace.Hash(engine.KindPhase, 0, uint64(len(name)))
	w.Trace.Printf(0, "phase: %s", name)
	w.record(Event{Kind: EventPhase, Text: name})
}

// finishCalls waits until every client has an answer or has given up, and no node has an open call.
func (w *World) finishCalls() {
	var longest time.Duration
	for _, op := range w.clients.history {
		longest = max(longest, w.plan.clientTimeout(op.Request))
	}
	done := func() bool {
		for _, calls := range w.clients.inFlight {
			if len(calls) > 0 {
				return false
			}
		}
		return w.clients.open == 0
	}
	if !w.Until(w.Now()+longest+recoveryTime, done) {
		for _, calls := range w.clients.inFlight {
			for _, op := range calls {
				engine.Violate(model.Live, op.Request.Resource().Key(), "operation %d on node %d has no response %v after all faults ended: %s",
					model.OperationID(op.ID), op.node.id, longest+recoveryTime, describeRequest(op.Request))
			}
		}
	}
	w.Until(w.Now()+time.Second, nil) // the last answers reach their clients
}

func (w *World) history() model.History {
	h := model.History{
		Operations: w.clients.operations(), Commits: w.observer.all, Readings: w.readings, Backups: w.archives, Repairs: w.repairs,
		Config: w.plan.modelConfig(), Tolerance: int64(w.tolerance()), LeaderTime: w.leaderTime, DrainedAt: int64(w.drainedAt),
	}
	h.Operations = append(h.Operations, w.importRequests()...)
	if cut := w.observer.cut; cut != nil {
		h = cut.before(h)
	}
	slices.SortStableFunc(h.Backups, func(a, b model.Backup) int { return slices.CompareFunc(a.Barrier, b.Barrier, comparePositions) })
	byID := map[int]*operation{}
	for _, op := range w.clients.history {
		byID[op.ID] = op
	}
	h.Disturbed, h.MaxPollLatency = w.isDisturbed(byID), int64(w.plan.promptness())
	return h
}

// tolerance bounds how far a span of replicated time may differ from the same span of true time.
func (w *World) tolerance() time.Duration {
	skew := w.plan.clock.skew + w.faults.longestFreeze
	if w.faults.hadWrongClock {
		skew = max(skew, w.plan.clock.maxSkew)
	}
	return 2*skew + millionths(w.Now(), 2*int64(w.plan.clock.drift)) + 5*time.Millisecond
}
