package world

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/model/spec"
	"sqsd/node/task/hook"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// The availability oracle checks G10 for each queue: every request that fails or is late needs a cause in the fault record
// (availability_causes.go) that concerns the shard of its queue, or the node that it was sent to.
type availability struct {
	world           *World
	judged, excused int // the requests without and with a possible cause of failure
	excuses         map[Excuse]ExcuseCount
	delayed         map[*operation]bool // see countDelay
}

func checkAvailability(w *World) {
	a := &availability{world: w, excuses: map[Excuse]ExcuseCount{}, delayed: map[*operation]bool{}}
	w.oracle = a

	w.on.ended.Subscribe(a.checkRequest)
	checkOverload(a)
	a.allowDelaySteps()
	w.on.commandEnded.Subscribe(a.checkCommand)
	w.on.finished.Subscribe(func(func(*model.Violation)) { a.checkElections() })

	w.on.reporting.Subscribe(func(r *Report) {
		r.History.Disturbed = a.isDisturbed()
		r.History.MaxPollLatency = int64(w.plan.pollLimit())
		if !w.plan.faultFree {
			r.Judged, r.Excused = a.judged, a.excused
		}
		r.Excuses = a.excuses
	})
}

// checkRequest is called when a client has a response or has given up. A violation does not end the run, because its consequences may be
// worse.
func (a *availability) checkRequest(op *operation) {
	w := a.world
	q := op.inquiry(time.Duration(op.Call), w.Now())
	if a.count(excuseFor[clientFault](a, op, q), op.Unknown) {
		return
	}

	var what model.Phrase // the symptom, whose words also name the group of a sweep
	switch {
	case op.unavailable != nil:
		what = model.NewPhrase("failed with %q", op.unavailable.Text)
	case op.neverArrived && op.node == nil:
		what = model.NewPhrase("found no ready node at the load balancer")
	case op.Unknown:
		what = model.NewPhrase("got no response")
	case q.to-q.from > longestWait(op.Request)+w.plan.failover()+w.plan.longestHold(op.Request)+op.step.Slow*11/10:
		what = model.NewPhrase("took %v", q.to-q.from)
	}
	failed := what.Words != ""

	w.causes.update()
	// Readiness lags behind service, so the load balancer may still disconnect a node that has recovered.
	q.resumes = !q.balanced || op.node == nil || w.balancer.servers[op.node.id-1].up
	q.resumes = q.resumes && !a.mayAwaitPong(op, q)
	q.local = !a.mayAwaitTransfer(op, q)
	excuse := a.causeOf(op, q)
	if excuse == "" {
		excuse = excuseFor[nodeState](a, op, q)
	}
	if excuse == "" && failed {
		excuse = firstExcuse(func(applies reachedLimit) bool { return applies(a, op) })
	}

	a.countRequest(op, q, excuse, failed)
	if excuse == "" && failed {
		guarantee := model.Live
		if isRejection(op.unavailable) || w.clients.underPressure(nil, q.from, q.to) {
			guarantee = model.GracefulOverload
		}
		w.findings.Tolerable(guarantee, op.Request.Resource().Key(), "%s, operation %d, %v, although %s",
			op.Request.Action(), model.OperationID(op.ID), what, a.healthOf(op, q))
	}
}

// mayAwaitPong reports whether a send was rejected for lack of space just after a fault that loses or delays pings. A node counts as having
// space only once it responds to them again, which may be later than the first write. A node that starts exchanges pings at once.
func (a *availability) mayAwaitPong(op *operation, q inquiry) bool {
	since := q.from - a.world.plan.failover()
	delaysPings := func(f *cause) bool {
		return (f.kind() == absent || f.kind() == slow) && f.what != downtime && f.overlaps(since, q.to)
	}
	return saysLowSpace.matches(op.unavailable) && slices.ContainsFunc(a.world.causes.all, delaysPings)
}

// mayAwaitTransfer reports whether a request can wait for a transfer for longer than its response may be held.
func (a *availability) mayAwaitTransfer(op *operation, q inquiry) bool {
	_, publishes := op.Request.(*wire.PublishRequest)
	name := op.Request.Resource().Key()
	q.delay = true
	if needsAllShards(op.Request) || redriveTargetOf(op.Request) != "" {
		name = ""
	}
	return publishes || a.world.splits.cutovers.wasFrozen(name, q)
}

// isClientsFault reports whether the client chose a node that is down, did not wait, or has a bad or slow connection.
func (*availability) isClientsFault(op *operation, _ inquiry) bool {
	if op.unavailable != nil || (op.neverArrived && op.node == nil) { // a node or the load balancer rejected it
		return false
	}
	return op.neverArrived || (op.step.Timeout != 0 && op.Unknown) || op.lost || op.interrupted
}

// startsBesideSilentPeer reports whether all running nodes are still starting, and cannot know yet that a peer is down.
func (a *availability) startsBesideSilentPeer(q inquiry) bool {
	const detection = 5 * time.Second
	hasStarted := func(p *process) bool { return p.open && p.wasReady }
	isUndetected := func(f *cause) bool { return f.kind() == absent && f.from > q.from-detection-balancerNotices }
	return !slices.ContainsFunc(a.world.cluster(), hasStarted) && slices.ContainsFunc(a.world.causes.all, isUndetected)
}

// meetsSlowStart reports whether slow or held tasks have delayed the entry node's startup until the load balancer disconnected it, or a
// silent peer has delayed that of all nodes.
func (a *availability) meetsSlowStart(op *operation, q inquiry) bool {
	if op.node == nil {
		return a.startsBesideSilentPeer(q)
	}

	since := max(op.node.startedAt, q.from-a.world.plan.failover()-balancerNotices)
	isHold := func(f *cause) bool {
		return (f.hold == "hold-membership" || f.hold == "hold-daemon") && f.at == op.node && f.from >= op.node.startedAt && f.to > since
	}
	return !q.resumes && !op.node.wasReady && (op.node.control.slowUntil > since || slices.ContainsFunc(a.world.causes.all, isHold))
}

// meetsShortLog reports whether a former leader lost the outcome of a request in a snapshot. Some plans keep so little log that a healthy
// replica needs one after a single slow sync; production keeps thousands of entries.
func (a *availability) meetsShortLog(op *operation, q inquiry) bool {
	const fewEntries = 30
	plan := &a.world.plan
	truncates := func(h enabledHook) bool { return h.point == hook.TruncateLog }
	isShort := plan.cluster.keep <= fewEntries || slices.ContainsFunc(plan.hooks, truncates)
	return isShort && saysSnapshot.matches(op.unavailable) && slices.ContainsFunc(a.shardsOf(op, q), func(shard int) bool {
		return slices.ContainsFunc(a.world.causes.shards[shard].leaders, func(l leadership) bool {
			return q.from <= l.to && l.to <= l.at.restored[shard]
		})
	})
}

func (a *availability) meetsRemovedNode(_ *operation, q inquiry) bool {
	return q.entry != nil && a.world.causes.awaitsShutdown(q.entry)
}

// longestHold is how long a response may wait for dead letters or copies to arrive.
func (p *Plan) longestHold(req wire.Request) time.Duration {
	if _, publishes := req.(*wire.PublishRequest); publishes {
		return p.cluster.callTimeout * 3 / 5
	}
	return p.cluster.callTimeout / 5
}

// healthOf describes why a request had no reason to fail.
func (a *availability) healthOf(op *operation, q inquiry) model.Phrase {
	var shards model.Phrase
	for i, shard := range a.shardsOf(op, q) {
		next := model.NewPhrase("%v", model.Shard(shard))
		if i > 0 {
			next = model.NewPhrase("%v and %v", shards, next)
		}
		shards = next
	}

	return model.NewPhrase("%v had a healthy quorum and no fault since its previous write or for %v before the request",
		shards, a.world.plan.failover().Round(time.Millisecond))
}

func (op *operation) inquiry(from, to time.Duration) inquiry {
	return inquiry{from: from, to: to, entry: op.node, balanced: op.step.Node == 0, send: needsSpace(op.Request)}
}

// needsSpace reports whether the manual lets a request fail on full disks.
func needsSpace(req wire.Request) bool {
	switch req.(type) {
	case *wire.CreateQueueRequest, *wire.UndeleteRequest:
		return true
	}
	return wire.IsSend(req)
}

// causeOf returns a fault that could have failed or delayed an operation, or "".
func (a *availability) causeOf(op *operation, q inquiry) Excuse {
	for _, shard := range a.shardsOf(op, q) {
		if what := a.world.causes.find(shard, q); what != "" {
			return what
		}
	}
	return excuseFor[requestFault](a, op, q)
}

const (
	// settling is how long after the node registry has recorded a complete split a request may still start at the old shard.
	settling = 5 * time.Second
	// retryWindow is how long a retry of a send is recognized, and therefore starts at the old shard.
	retryWindow = 20 * time.Second
)

// shardsOf returns the shards that an operation depends on: those of its queue and of the dead-letter queue that it names, and the
// earlier ones of a recent split.
func (a *availability) shardsOf(op *operation, q inquiry) []int {
	w := a.world
	name := op.Request.Resource().Key()
	grace := settling
	if needsAllShards(op.Request) {
		return a.allShards(q.to)
	}

	if op.mayBeRetry() {
		grace += retryWindow
	}
	learned := q.from - grace
	if q.entry != nil && !w.plan.faultFree && w.plan.cluster.later > 0 { // a node hears of it when it has recovered from its own faults
		for _, f := range w.causes.all {
			if (f.at == q.entry || f.peer == q.entry) && f.kind() == absent && f.overlaps(learned, q.to) && f.to != engine.Forever {
				learned = min(learned, f.from-grace)
			}
		}
	}

	shards := a.ownersOf(name, learned, q.to)
	if target := redriveTargetOf(op.Request); target != "" {
		shards = lists.AppendNew(shards, a.ownersOf(target, learned, q.to)...)
	}
	return shards
}

// ownersOf returns the shards that may have held a queue or topic during an interval.
func (a *availability) ownersOf(name string, from, to time.Duration) (shards []int) {
	sharding := a.world.plan.sharding()
	s := a.world.splits
	for shard := sharding.First(name); ; {
		next := sharding.Next(name, shard)
		if uint64(next) >= uint64(len(s.added)) || s.added[next] > to {
			return append(shards, int(shard))
		}
		if s.settled[next] > from {
			shards = append(shards, int(shard))
		}
		shard = next
	}
}

func (a *availability) allShards(at time.Duration) (shards []int) {
	for shard, added := range a.world.splits.added {
		if added <= at {
			shards = append(shards, shard)
		}
	}
	return shards
}

func needsAllShards(req wire.Request) bool {
	switch req.(type) {
	case *wire.ListDeadLetterSourceQueuesRequest, *wire.StartMessageMoveTaskRequest:
		return true
	}
	return req.Resource().Name == ""
}

func redriveTargetOf(req wire.Request) string {
	switch r := req.(type) {
	case *wire.CreateQueueRequest:
		return spec.DeadLetterQueue(r.Attributes)
	case *wire.SetQueueAttributesRequest:
		return spec.DeadLetterQueue(r.Attributes)
	}
	return ""
}

// longestWait is how long a receive may wait for messages. The queue's own wait time counts if the request has none.
func longestWait(req wire.Request) time.Duration {
	if r, ok := req.(*wire.ReceiveMessageRequest); ok {
		return time.Duration(r.WaitTimeSeconds.Or(longestQueueWait)) * time.Second
	}
	return 0
}

// isDisturbed implements model.History.Disturbed, which times long polls.
func (a *availability) isDisturbed() func(o *model.Operation, from, to int64) bool {
	w := a.world
	byID := map[int]*operation{}
	for _, op := range w.clients.history {
		byID[op.ID] = op
	}

	return func(o *model.Operation, from, to int64) bool {
		op := byID[o.ID]
		if op == nil { // no client has sent it
			return true
		}
		q := op.inquiry(time.Duration(from), time.Duration(to))
		return a.countDelay(op, excuseFor[pollDelay](a, op, q)) || a.countDelay(op, excuseFor[faultDelay](a, op, q))
	}
}

// isUntimed reports whether dead letters, a shutdown or a slow client decided when a response arrived.
func (a *availability) isUntimed(op *operation, q inquiry) bool {
	return (a.world.seen.Moves.Held(&op.Operation) && int64(q.to) >= op.Return) || (op.EndedByShutdown && op.ended) || op.step.Slow > 0
}

func (a *availability) meetsLoad(op *operation, q inquiry) bool {
	return a.competesWithLoad(op, q.from, q.to)
}

// mayBeDelayed reports whether a fault, a change of leader or a cutover may have delayed an operation.
func (a *availability) mayBeDelayed(op *operation, q inquiry) bool {
	q.delay = true
	q.balanced = false
	return a.meetsLeaderChange(op, q) || a.causeOf(op, q) != ""
}

// meetsLeaderChange reports whether a shard of an operation changed its leader at about that time, and had a reason to.
func (a *availability) meetsLeaderChange(op *operation, q inquiry) bool {
	w := a.world
	margin := w.plan.handover()
	changes := func(l leadership) bool { return l.expected && q.from-margin <= l.from && l.from <= q.to+margin }
	return slices.ContainsFunc(a.shardsOf(op, q), func(g int) bool { return slices.ContainsFunc(w.causes.shards[g].leaders, changes) })
}

// isBrieflyLate reports whether a request took longer than a prompt one. Hooks, held responses and retransmissions all cost some ticks.
func (a *availability) isBrieflyLate(op *operation, q inquiry) bool { return a.wasSlow(op, q.to) }

// handover is how long a leadership transfer may delay a request: up to a tick until it is tried again.
func (p *Plan) handover() time.Duration { return 2*p.cluster.tick + p.promptness() }

// commandOutcome is the result of an admin command that needs all groups.
type commandOutcome struct {
	name     string
	at       *process
	since    time.Duration // when it began
	possible time.Duration // the cluster could not execute it before then
	err      error
}

// checkCommand checks that a failed admin command had a cause.
func (a *availability) checkCommand(c commandOutcome) {
	w := a.world
	if c.err != nil && !a.count(firstExcuse(func(applies commandFault) bool { return applies(a, c) }), true) {
		w.findings.Tolerable(model.Live, "",
			"%s failed at node %d, although all shards had a healthy quorum and no fault: %v", c.name, c.at.id, c.err)
	}
}

func (a *availability) commandMayFail(c commandOutcome) bool {
	w := a.world
	if c.since < c.at.startedAt+settling || (c.since < c.possible+settling && w.causes.follows(recoveryTime)) {
		return true
	}
	// An import waits for a frozen queue like any request, and its own messages may have outpaced the copy.
	if c.name == "sqsd import" && w.splits.cutovers.wasFrozen("", inquiry{from: w.Now() - w.plan.cluster.callTimeout, to: w.Now()}) {
		return true
	}

	w.causes.update()
	q := inquiry{from: c.since, to: w.Now(), entry: c.at, delay: true}
	return w.causes.hindersCommand(c.name, c.since) || slices.ContainsFunc(w.groups(), func(g int) bool { return w.causes.find(g, q) != "" })
}

// checkElections checks that a fault-free run has few elections besides those that the operator causes, if its clocks are good enough.
func (a *availability) checkElections() {
	w := a.world
	const first, perChange = 3, 8 // leaders per shard: the first, the preferred one and a margin; and for each node that joins or leaves
	keepsLeaders := func(e FaultEvent) bool { return e.Kind == faultBackup || e.Kind == faultImport }
	changes := len(slices.DeleteFunc(slices.Clone(w.faults.script), keepsLeaders))
	most := first + perChange*changes + 2*len(w.plan.cluster.old) // the run ends with a restart of each old node, which regains its shards
	if len(w.plan.cluster.leaderZones) > 0 && (w.plan.hasFarLinks() || w.plan.hasLoad()) {
		most++ // the move into the zones uses up the margin, and a voter there may stand in for one that lags
	}

	n := w.seen.Leaders.Elections
	skewed := slices.ContainsFunc(w.causes.all, func(c *cause) bool { return c.kind() == slow })
	if w.plan.faultFree && !skewed && n > most*len(w.plan.groups()) {
		w.findings.Tolerable(model.Live, "", "%d leaders were elected in %d shards during a fault-free run", n, len(w.plan.groups()))
	}
}

// isTopicLimit reports whether a request for a topic failed for a reason that the manual gives, and that applied.
func (a *availability) isTopicLimit(op *operation) bool {
	w := a.world
	if op.Request.Resource().Kind != wire.TopicKind {
		return false
	}

	sent := time.Duration(op.Call)
	since := sent - w.plan.failover()
	shards := a.shardsOf(op, op.inquiry(sent, w.Now()))
	switch {
	case saysPendingCopies.matches(op.unavailable):
		w.probe(probeFullOutbox)
		return w.seen.FanOut.WasFull(topology.ShardID(shards[0]), since)
	case saysChangingFilters.matches(op.unavailable):
		const minChanges = 4
		return w.seen.FanOut.Changes(sent) >= minChanges
	}
	return false
}
