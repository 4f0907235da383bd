package world

import (
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// A cluster must keep serving with low disks or one wrong clock. A wrong reaction shows only if the condition lasts while nothing else
// fails, which random faults rarely allow. Some runs therefore end with such a condition instead of a failover.

// degrade runs that scenario in some runs, and reports whether it has.
func (t *failoverScenario) degrade(leader *process, shard int) bool {
	const degradePercent = 30
	const wrongClockPercent = 20
	w := t.world
	r := w.stream("degraded")
	if !r.Chance(degradePercent) {
		return w.plan.scenarios && r.Chance(wrongClockPercent) && t.bootWithWrongClock(leader, r)
	}

	e := oneOf(r,
		FaultEvent{Kind: faultAllLow, Full: true},
		FaultEvent{Kind: faultLowSpace, Node: leader.id, Full: r.Chance(50)},
		FaultEvent{Kind: faultBadClock, Node: leader.id, Skew: oneOf[time.Duration](r, -5, 5, 5) * w.plan.clock.maxSkew},
	)

	e.At, e.Duration = w.Now(), time.Minute
	w.injectUnscripted(e)
	w.verdicts.surveyWithin(time.Millisecond)
	if w.plan.scenarios && e.Full {
		w.After(time.Microsecond, func() { t.send(leader) }) // before it can transfer its leadership
	}

	w.Until(w.Now()+w.noticeTime()+w.plan.failover(), nil)
	t.send(t.waiting[0])
	if !t.servesAllBy(w.Now() + 2*w.plan.failover()) {
		w.timeOutScenario("%v serves no write through node %d, %v into the only fault (%s)", model.Shard(shard), t.waiting[0].id,
			(w.Now() - e.At).Round(time.Millisecond), e.text())
	}
	t.send(leader) // only a repeated rejection refutes sqsd status
	w.clients.awaitResponses()
	return true
}

// bootWithWrongClock restarts all nodes after a power loss: the leader with a wrong clock, and another node late. The cluster may wait for
// that node, but checkEffectTimes requires the right time of every write.
func (t *failoverScenario) bootWithWrongClock(wrong *process, r engine.Random) bool {
	w := t.world
	w.faults.addressesFixed = true
	cutPower(w.cluster())

	skew := oneOf[time.Duration](r, -1, 1) * r.Duration(time.Minute, maxWrongClock)
	w.injectUnscripted(FaultEvent{Kind: faultBadClock, Node: wrong.id, Skew: skew, Duration: time.Minute})
	w.Until(w.Now()+2*time.Second, nil)

	late := oneOf(r, t.waiting...)
	startAll(lists.Filter(w.cluster(), func(p *process) bool { return p != late }))
	w.Until(w.Now()+w.plan.electionRound(), nil)
	t.write(wrong, nil)
	w.Until(w.Now()+w.plan.electionRound(), nil)
	late.start()

	if !t.servesAllBy(w.Now() + recoveryTime) {
		engine.Violate(model.OneBadNode, "", "node %d serves no write, although only the clock of node %d is wrong", t.waiting[0].id, wrong.id)
	}
	w.clients.awaitResponses()
	return true
}

// degradeOnlyNode leaves a single node low on space. No other leader can hide its decisions.
func degradeOnlyNode(p *process, shard int, full bool) {
	w := p.world
	w.phase("failover")
	t := &failoverScenario{world: w, client: newClient(w, len(w.clients.all)), queue: unusedName(w, shard)}
	w.injectUnscripted(FaultEvent{Kind: faultLowSpace, Node: p.id, Full: full, Duration: time.Minute})
	w.Until(w.Now()+w.noticeTime()+time.Millisecond, nil)
	t.send(p)
	w.clients.awaitResponses()
}

// send sends a message and a batch. The availability oracle decides whether they may be rejected, and checkSends whether they must be.
func (t *failoverScenario) send(p *process) {
	single := func() wire.Request {
		return &wire.SendMessageRequest{QueueRef: refTo(t.queue), NewMessage: t.client.plainMessage()}
	}
	for _, req := range []wire.Request{single(), otherForm(single())} {
		t.client.sendTo(p.id, req, nil)
	}
}

const probeOneLinkCut replica.Probe = "scenario: one link between voters is cut"

// cutOneLink blocks the link between two voters until both have noticed, in some runs, and reports whether it has.
func (t *failoverScenario) cutOneLink(voters []*process) bool {
	const scenarioPercent = 25
	w := t.world
	r := w.stream("one link")
	if !w.plan.scenarios || !r.Chance(scenarioPercent) {
		return false
	}

	w.probe(probeOneLinkCut)
	order := r.Perm(len(voters))
	isEnd := func(i int) bool { return w.processes[i] == voters[order[0]] || w.processes[i] == voters[order[1]] }
	w.network.partition(func(from, to int) bool { return isEnd(from) && isEnd(to) })
	w.Until(w.Now()+cutNoticed+time.Millisecond, nil)
	w.verdicts.awaitSurvey() // the caller's survey may ask another node
	if w.plan.surveys > 0 {
		t.stopBesideCut(voters[order[2]], voters[order[0]], voters[order[1]])
	}
	return true
}

// stopBesideCut tries to stop a third voter. The link's ends are drained, because a leader there would make the other end lag, and that
// alone would forbid the stop.
func (t *failoverScenario) stopBesideCut(third *process, ends ...*process) {
	w := t.world
	for _, p := range ends {
		p.setDrained(true)
	}
	w.Until(w.Now()+w.plan.failover(), nil)

	stop := w.plan.drawStop(t.client.random, []*process{third})
	w.injectUnscripted(stop)
	t.client.probe(t.queue, ends, w.Now()+stop.Duration)
	w.Until(w.Now()+stop.Duration+time.Second, nil)
	w.clients.awaitResponses()
	for _, p := range ends {
		p.setDrained(false)
	}
}
