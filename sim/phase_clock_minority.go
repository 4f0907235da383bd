package sim

import (
	"fmt"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// No minority of the cluster's clocks may expire a message, however often it is wrong. These trials use the timeline of
// phase_sole_voter.go with five nodes, of which two are a quorum of the shard and share a wrong clock.

const (
	probeMinorityClocks node.Probe = "trial: a shard's quorum boots with wrong clocks"
	probeHeldExpiry     node.Probe = "trial: the operator holds expiry after a long downtime"
)

var clockWorkload = workload{
	end:    clockPhase,
	probes: rarities{probeMinorityClocks: {Default: 30}, probeHeldExpiry: {Default: 30}, probeOrdinarySkew: {Default: 60}},
}

func clockPhase(w *World) {
	soleVoterPhase(w)
	r := engine.NewRandom(w.plan.environment(), "minority of clocks")
	if !w.plan.trials || !r.Chance(50) {
		return
	}
	t := newClockTrial(r, 5, 3, node.NewestFormat)
	t.call(&wire.CreateQueueRequest{QueueName: "q"})
	t.send()
	if r.Chance(30) {
		w.probe(probeHeldExpiry)
		t.returnFromHoliday()
		return
	}
	w.probe(probeMinorityClocks)
	t.bootMinorityWrong()
}

func (t *clockTrial) bootMinorityWrong() {
	r := t.random
	t.story = "two clocks of five were wrong"
	for range 3 {
		t.now += oneOf(r, time.Second, time.Hour, day)
		t.wrong, t.cutOff = oneOf[time.Duration](r, -1, 1)*r.Duration(time.Hour, maxWrongClock), r.Chance(70)
		t.story += fmt.Sprintf(", by %v (cut off: %t)", t.wrong, t.cutOff)
		t.restartAll()
		t.send()
		t.now += r.Duration(0, time.Hour)
		t.checkKept()

		if t.cutOff = false; r.Chance(50) { // no node sees the correction
			t.wrong = 0
			t.restartAll()
		}
		t.run(2 * time.Second)
		t.checkKept()
	}
	t.checkRetention(maxWrongClock)
}

// returnFromHoliday starts the cluster after all its messages have become overdue.
func (t *clockTrial) returnFromHoliday() {
	const hold = time.Hour
	t.story = "the cluster started with --hold-expiry after a week"
	for _, n := range t.nodes {
		n.config.HoldExpiry = hold
	}
	t.now += 7 * day
	t.restartAll()
	if t.now += hold - time.Minute; t.count() == 0 {
		engine.Violate(model.Durable, "", "a message expired during the hold: %s", t.story)
	}
	if t.now += time.Minute; t.count() > 0 && t.count() > 0 { // the first read may precede the entry that ends the hold
		engine.Violate(model.MonotonicTime, "", "a message outlasts the hold: %s", t.story)
	}
	if !t.loggedExpiry {
		engine.Violate(model.MonotonicTime, "", "no node has logged the expiry: %s", t.story)
	}
}

func (t *clockTrial) restartAll() {
	for _, n := range t.nodes {
		n.start()
	}
	t.awaitLeader()
}
