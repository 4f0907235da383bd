package world

import (
	"time"

	"sqsd/node/replica"
	"sqsd/node/topology"
)

// Fault model of admin commands: in runs with admin scenarios, a command's own node, or any that it may ask, shuts down during the command.
// Or one of that node's queries of its replicas times out, on which surveys and preconditions rely. That excuses no request.

const (
	probeCommandInShutdown replica.Probe = "operator: command at a node that shuts down"
	probeQueryFailed       replica.Probe = "operator: query of the replicas timed out"
)

// disturbCommands causes each of the two faults only a few times, because they suspend the invariants that need a time without faults.
func (o *operator) disturbCommands() {
	const failingQueryPercent = 25
	w := o.world
	r := w.stream("command faults")
	untilStop := r.IntN(20)
	queries := oneOf(r, 0, 4)
	o.began.Subscribe(func(at *process) {
		if w.plan.faultFree || w.faults.stopped || w.isFaultFree() || w.isCalm() {
			return
		}

		p := oneOf(r, at, oneOf(r, w.cluster()...))
		lasts := r.Duration(0, conditionLasts/2)
		untilStop--
		if untilStop == 0 && w.plan.Script == nil && w.Now() >= w.faults.exclusiveUntil {
			w.faults.begin(FaultEvent{Kind: faultStop, Node: p.id, Delay: lasts, Duration: 100 * time.Millisecond})
		}
		if queries > 0 && r.Chance(failingQueryPercent) {
			queries--
			o.failingQuery[p] = r.Between(1, oneOf(r, 3, 12))
		}
	})
	w.on.Healed.Subscribe(func(topology.NodeID) { clear(o.failingQuery) })
}

// stuckLoop is a little longer than a node waits for the response of an event loop.
const stuckLoop = 2100 * time.Millisecond

// stuckLoops responds too late to the query that operator.failingQuery selects.
type stuckLoops struct{ *loops }

func (l stuckLoops) Inspect(shards []topology.ShardID, f func(int, *replica.Replica), done func()) {
	p := l.process
	w := l.world
	// Requests and health checks are spared, and so is the start, in which the loops are still idle.
	if left := w.operator.failingQuery; left[p] > 0 && w.task.op == nil && !w.task.checksHealth && p.openedAt < w.Now() {
		left[p]--
		if left[p] == 0 {
			w.probe(probeQueryFailed)
			p.printf("a query at %s times out", w.hooks.currentSite(callSiteDepth).lines)
			w.causes.add(cause{what: controlCause, at: p, from: w.Now(), to: w.Now() + stuckLoop})
			p.after(stuckLoop, func() { l.loops.Inspect(shards, f, done) })
			return
		}
	}
	l.loops.Inspect(shards, f, done)
}

// conditionLasts is long enough for two rounds of the controller.
const conditionLasts = 7 * time.Second

// linger calls then, in runs with admin scenarios often only after a while.
func (o *operator) linger(then func()) {
	const lingerPercent = 50
	if w := o.world; w.plan.adminScenarios && !w.faults.stopped && o.scenarios.Chance(lingerPercent) {
		w.After(conditionLasts, then)
		return
	}
	then()
}
