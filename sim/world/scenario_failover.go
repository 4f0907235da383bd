package world

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/wire"
)

// The failover phase ends a run with one fault of a leader in a healthy cluster, and bounds the time until every other node has served a
// write for its shard. The chaos phase cannot measure that, because its faults overlap and its clients block.
//
// A busy shard gets requests throughout. An idle shard gets none until it has a new leader, because a request would wake its followers.
//
// Blind spots: nothing requires the early election after a leader's exit, and elections rarely need the vote of a follower that may not
// campaign.

var failoverWorkload = workload{
	end: func(w *World) { w.runScenario(failoverPhase) },
	probes: rarities{
		probeRollout: {Default: 60}, probeForkSaved: {Default: 60}, probeForkKept: {Default: 120}, probeOneLinkCut: {Default: 60},
		probeDisksReplaced: {Default: 200}, probeMachinesReplaced: {Placement: 100},
	},
}

// failoverScenario is the shard that the failover phase measures.
type failoverScenario struct {
	world   *World
	client  *client
	queue   string        // a name in the shard; no such queue exists
	faultAt time.Duration // only later requests count
	waiting []*process    // the nodes that have not served a write yet
}

// hasFailoverPhase is false in a run with load, because checkCapacity has filled the pools.
func (p *Plan) hasFailoverPhase() bool { return p.timesFailover && !p.faultFree && !p.hasLoad() }

func failoverPhase(w *World) {
	r := w.stream("failover")
	shard := r.IntN(w.shards())
	idle := r.Chance(50)
	voters := w.having(shard)
	leads := func(p *process) bool { return p.leads(shard) }
	if !w.plan.hasFailoverPhase() || !slices.ContainsFunc(voters, leads) {
		return
	}

	if len(voters) < 3 {
		if w.plan.scenarios && len(w.cluster()) == 1 {
			const fullPercent = 30
			degradeOnlyNode(voters[0], shard, r.Chance(fullPercent))
		}
		return
	}

	w.phase("failover")
	leader := lists.Find(voters, leads)
	t := &failoverScenario{
		world: w, client: newClient(w, len(w.clients.all)), queue: unusedName(w, shard),
		faultAt: w.Now() + r.Duration(2*w.plan.cluster.tick, 6*w.plan.cluster.tick),
		waiting: slices.DeleteFunc(w.cluster(), func(p *process) bool { return p == leader }),
	}

	if t.missWrites(leader, shard) || degradeLinks(leader, shard) {
		return
	}
	if t.forkLog(leader, shard) || t.rollOut(shard) || t.skewAllClocks(leader) || outliveMachines(w) {
		return
	}
	if t.degrade(leader, shard) || t.cutOneLink(voters) || t.fillDisksInTurn(leader, shard) || t.shareCluster() {
		if w.plan.scenarios { // no other defect can make the verdict negative now
			w.verdicts.awaitSurvey()
		}
		return
	}

	idle = idle && leader.status(shard).Asleep
	if !idle {
		t.keepAsking()
	}
	w.Until(t.faultAt, nil)
	kind := oneOf(r, faultCrash, faultPause, faultIsolate, faultMute, faultDeaf)
	e := FaultEvent{Kind: kind, Node: leader.id, Duration: time.Minute}
	w.injectUnscripted(e)

	limit := func() time.Duration {
		return w.plan.failoverLimit(kind, idle, w.causes.shards[shard].splitVotesIn(t.faultAt, w.Now()))
	}
	await := func(what string, done func() bool) {
		w.Until(t.faultAt+e.Duration, func() bool { return done() || w.Now() > t.faultAt+limit() })
		if !done() {
			w.timeOutScenario("%v %s %v after the only fault (%s of its leader, node %d)", model.Shard(shard), what,
				limit().Round(time.Millisecond), kind.name, leader.id)
		}
	}

	if idle {
		await("is idle and has no new leader", func() bool { return slices.ContainsFunc(t.waiting, leads) })
		t.keepAsking()
	}
	await("does not serve writes through all other nodes", func() bool { return len(t.waiting) == 0 })

	result := &Failover{Idle: idle, Took: w.Now() - t.faultAt, Limit: limit()}
	w.on.reporting.Subscribe(func(r *Report) { r.Failover = result })
	w.clients.awaitResponses()
	if !idle {
		t.checkInterruptedWrites(t.faultAt + result.Took)
	}
}

// checkInterruptedWrites checks that the writes which met the fault ended soon after all nodes served again. A client cannot retry a write
// while its node waits for the failed leader.
func (t *failoverScenario) checkInterruptedWrites(servedAt time.Duration) {
	plan := &t.world.plan
	for _, op := range t.world.clients.history {
		isInterrupted := op.client == t.client && time.Duration(op.Call) < t.faultAt+plan.cluster.tick && !op.isCommitted()
		if late := op.settledAt - servedAt; isInterrupted && late > plan.electionRound()+plan.promptness() {
			t.world.findings.Tolerable(model.Live, "", "node %d held operation %d until %v after the end of a failover", op.node.id,
				model.OperationID(op.ID), late.Round(time.Millisecond))
		}
	}
}

// failoverLimit is the manual's limit for the time from a leader's fault to the first success.
func (p *Plan) failoverLimit(kind *faultKind, idle bool, splitVotes int) time.Duration {
	limit := p.failover() + time.Duration(splitVotes)*p.electionRound() + p.cluster.tick // the interval of keepAsking
	if !idle {
		limit -= idleTicks * p.cluster.tick
	}
	if kind == faultDeaf { // it sends heartbeats until raft's quorum check fails, and an idle one must first wake up
		limit += p.electionRound()
		if idle {
			limit += p.electionRound() / 2
		}
	}
	return limit
}

// servesAllBy keeps asking the waiting nodes, and reports whether each has served a write by a deadline.
func (t *failoverScenario) servesAllBy(deadline time.Duration) bool {
	t.keepAsking()
	return t.world.Until(deadline, func() bool { return len(t.waiting) == 0 })
}

// keepAsking sends a write to each waiting node at every tick, without waiting for responses.
func (t *failoverScenario) keepAsking() {
	w := t.world
	for _, p := range t.waiting {
		var op *operation
		op = t.write(p, func() {
			if op.isCommitted() && time.Duration(op.Call) > t.faultAt {
				t.waiting = slices.DeleteFunc(t.waiting, func(q *process) bool { return q == p })
			}
		})
	}
	if len(t.waiting) > 0 {
		w.After(w.plan.cluster.tick, t.keepAsking)
	}
}

func (t *failoverScenario) write(p *process, then func()) *operation {
	req := &wire.TagQueueRequest{QueueRef: refTo(t.queue), Tags: wire.Pairs{{Name: "key-0", Value: "up"}}}
	return t.client.sendTo(p.id, req, then)
}
