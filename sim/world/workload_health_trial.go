package world

import (
	"context"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/control/health"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// The operator acts on advice, and the clients' requests show whether the advice was right:
//
//   - Beside a lasting fault or a change of the cluster, the operator kills as many nodes as sqsd safe-to-stop allows. Their shards must
//     serve again within the failover time.
//   - After sqsd status has passed, requests must not keep failing for lack of a quorum. Nor may status pass once they have failed for two
//     call timeouts, whatever the cause (docs/reference/health.md).
//
// The availability oracle excuses all these failures. Here, only a fault that the survey need not have noticed does.
//
// Blind spots: no request depends on the control group, and most faults end before a request times out. checkStop covers both.

const (
	probeDisrupted       replica.Probe = "verdict: requests keep failing"
	probeServesAfterStop replica.Probe = "verdict: a shard serves after an advised stop"
)

var faultAdvisedStop = &faultKind{
	name: "advised stop", about: "the operator asks this node, and kills as many of the listed nodes as sqsd safe-to-stop allows",
	fields: []string{"with", "for"}, secondary: true, betweenNodes: true,
	inject: func(f *faults, e FaultEvent) { f.world.verdicts.trials.stopAsAdvised(e) },
}

// period is an interval of virtual time.
type period struct{ from, to time.Duration }

// advice is a verdict of sqsd status, or one of sqsd safe-to-stop on which the operator has acted.
type advice struct {
	period // from the start of the survey until the advice takes effect

	at        *process
	stopped   []*process // nil for sqsd status
	isAlarmed bool       // sqsd status has failed
}

// failingRequests identifies requests that share their fate. Without an entry node, it covers those through all nodes.
type failingRequests struct {
	route
	needSpace bool
}

// trials compares the advice with the periods in which all requests of some kind have failed.
type trials struct {
	world   *World
	random  engine.Random
	inject  func(FaultEvent) // faults.begin, which a fault kind cannot name without an initialization cycle
	advice  []advice
	failing map[failingRequests]period
	hung    map[*process]period // when a log write has waited for a hung disk
}

func newTrials(w *World) *trials {
	t := &trials{w, w.stream("advised stops"), w.faults.begin, nil, map[failingRequests]period{}, map[*process]period{}}
	w.on.ended.Subscribe(t.noteRequest)
	w.on.Crashed.Subscribe(func(machine topology.NodeID) { delete(t.hung, w.machine(machine)) })
	w.on.Advanced.Subscribe(func(e event.Progress) {
		p := w.machine(e.Machine)
		if end := p.disk.HungUntil; w.Now() < end && end <= p.disk.SyncedAt() && e.Status.Applied < e.Status.Last && t.hung[p].to < w.Now() {
			t.hung[p] = period{w.Now(), end}
		}
	})
	return t
}

// noteStatus records a verdict. In the chaos phase, an advised stop may follow one with problems, if a trial could be conclusive.
func (t *trials) noteStatus(at *process, began time.Duration, verdict *health.Verdict) {
	const stopPercent = 20
	w := t.world
	a := advice{period{began, w.Now()}, at, nil, len(verdict.Of(health.Disruptive...)) > 0}
	t.advice = append(t.advice, a)

	allowsFaults := w.plan.Script == nil && w.plan.faults.totalWeight() > 0 && !w.isFaultFree() && w.Now() >= w.faults.exclusiveUntil
	if allowsFaults && !w.faults.stopped && !verdict.Healthy && t.isBinding(a) && t.random.Chance(stopPercent) {
		t.inject(w.plan.drawStop(t.random, w.cluster()))
	}
}

// drawStop orders the candidates at random. The stop lasts until a request that follows the failover has timed out.
func (p *Plan) drawStop(r engine.Random, candidates []*process) FaultEvent {
	ids := lists.Map(r.Perm(len(candidates)), func(i int) topology.NodeID { return candidates[i].id })
	return FaultEvent{Kind: faultAdvisedStop, Node: ids[0], Side: ids, Duration: p.failover() + p.cluster.callTimeout + time.Second}
}

func (t *trials) stopAsAdvised(e FaultEvent) {
	w := t.world
	began := w.Now()
	var stopped []*process
	w.operator.runAt(w.machine(e.Node), "safe-to-stop", commandTimeout, func(ctx context.Context, at *process) error {
		s := at.daemon.Survey(ctx)
		for _, p := range lists.Map(e.Side, w.machine) {
			ids := lists.Map(append(stopped, p), func(p *process) topology.NodeID { return p.metadata.Node })
			if verdict, _ := s.SafeToStop(ids...); verdict.Safe && p.open {
				stopped = append(stopped, p)
			}
		}
		return nil
	}, func(error) {
		if stopped == nil || w.faults.healedAt > began || w.faults.rolledBack != nil {
			return
		}

		w.faults.happens(e)
		for _, p := range stopped {
			w.injectUnscripted(FaultEvent{Kind: faultCrash, Node: p.id, Duration: e.Duration})
		}
		t.advice = append(t.advice, advice{period{began, w.Now()}, w.machine(e.Node), stopped, false})
	})
}

// mustBeNoticed reports whether a survey that begins at an instant must see a fault.
func (t *trials) mustBeNoticed(c *cause, at time.Duration) bool {
	switch c.what {
	case downtime, shutdownCause, pauseCause, lowDiskCause, fullDiskCause:
		return c.from < at
	case partitionCause, reversePartitionCause:
		return max(c.from, c.at.resumedAt, c.peer.resumedAt) < at-cutNoticed
	case slowDiskCause:
		stallNoticed := t.world.plan.electionRound() + 3*t.world.plan.cluster.tick // the manual's 1.5 s are two election timeouts
		return t.hung[c.at].from < at-stallNoticed && at < t.hung[c.at].to
	}
	return false
}

// isBinding reports whether no fault has intervened since the survey began.
func (t *trials) isBinding(a advice) bool {
	t.world.causes.update()
	return !slices.ContainsFunc(t.world.causes.all, func(c *cause) bool {
		switch {
		case c.to < a.from, c.kind() == controlPlane: // it affects no request since
			return false
		case c.kind() == lagging, c.peer != nil && !(c.at.alive && c.peer.alive): // it adds nothing to another fault
			return false
		case c.from <= a.to && slices.Contains(a.stopped, c.at):
			return false
		}
		return !t.mustBeNoticed(c, a.from)
	})
}

// covers reports whether the advice promises that a shard serves at an instant. A stop promises that only to the shards that it affects.
func (a *advice) covers(shard int, at time.Duration) bool {
	w := a.at.world
	isMissing := func(p *process) bool {
		return p.crashedAt == a.to && (!p.alive || p.startedAt > at) && slices.Contains(w.having(shard), p)
	}
	return at > a.to+w.plan.failover() && (a.stopped == nil || slices.ContainsFunc(a.stopped, isMissing))
}

func (t *trials) noteRequest(op *operation) {
	const longestGap = time.Second // in which no request is failing
	w := t.world
	call := time.Duration(op.Call)
	shards := w.oracle.shardsOf(op, op.inquiry(call, w.Now()))
	if op.isCommitted() { // during a split, too, it is known which shard has served
		shards = []int{int(op.At.Shard)}
	}
	if op.node == nil || len(shards) != 1 {
		return
	}

	for _, entry := range []*process{op.node, nil} {
		key := failingRequests{route{shards[0], entry}, needsSpace(op.Request)}
		switch {
		case op.isCommitted():
			delete(t.failing, key)
		case op.unavailable != nil && !isByDesign(op.unavailable) && !w.oracle.isExplainedByLoad(op):
			p, found := t.failing[key]
			if !found || call > p.to+longestGap {
				p.from = call
			}
			t.failing[key] = period{p.from, w.Now()}
			t.check(key, op)
		}
	}

	isTried := func(a advice) bool { return a.stopped != nil && a.covers(shards[0], call) && t.isBinding(a) }
	if op.isCommitted() && slices.ContainsFunc(t.advice, isTried) {
		w.probe(probeServesAfterStop)
	}
}

// check judges the advice from before a request that has failed.
func (t *trials) check(key failingRequests, op *operation) {
	w := t.world
	call := time.Duration(op.Call)
	since := t.failing[key].from
	for _, a := range t.advice {
		isLater := func(c *cause) bool { return c.from >= a.from }
		isBetween := since+2*w.plan.cluster.callTimeout <= a.from && a.to <= call
		isOverdue := isBetween && a.stopped == nil && (key.entry == nil || key.entry == a.at) && !slices.ContainsFunc(w.causes.all, isLater)
		if isOverdue {
			w.probe(probeDisrupted)
		}

		isPromised := key.entry == nil && since < call && a.covers(key.shard, call) && t.isBinding(a)
		lacksQuorum := isPromised && w.causes.find(key.shard, op.inquiry(call, w.Now())) == ExcuseNoQuorum
		switch {
		case lacksQuorum && a.stopped != nil:
			engine.Violate(model.Live, "", "node %d called it safe to stop nodes %v, but %v has not served since: operation %d failed with %q",
				a.at.id, machineIDs(a.stopped), model.Shard(key.shard), model.OperationID(op.ID), op.unavailable.Text)
		case (lacksQuorum || isOverdue) && !a.isAlarmed:
			engine.Violate(model.Live, "", "sqsd status at node %d passes, although requests to %v keep failing, such as operation %d with %q",
				a.at.id, model.Shard(key.shard), model.OperationID(op.ID), op.unavailable.Text)
		}
	}
}
