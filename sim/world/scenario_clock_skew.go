package world

import (
	"slices"
	"time"

	"sqsd/node/replica"
)

// Without NTP, all clocks drift apart by seconds. That is no fault, and excuses nothing: the cluster must keep serving, also if it restarts
// with one node down.

const probeOrdinarySkew replica.Probe = "ordinary: all clocks are seconds apart"

// skewAllClocks runs that scenario in some runs, and reports whether it has.
func (t *failoverScenario) skewAllClocks(leader *process) bool {
	const scenarioPercent = 15
	w := t.world
	r := w.stream("ordinary skew")
	if !w.plan.scenarios || !r.Chance(scenarioPercent) {
		return false
	}

	w.probe(probeOrdinarySkew)
	w.faults.allSkewedAt = w.Now()
	for _, p := range w.cluster() {
		p.hardware.setSkew(r.Duration(-ordinarySkew, ordinarySkew))
	}

	survivors := slices.Clone(t.waiting)
	t.faultAt = w.Now() + w.plan.failover()
	t.awaitWrites(w.plan.failover())

	w.faults.addressesFixed = true
	w.injectUnscripted(FaultEvent{Kind: faultCrash, Node: leader.id, Duration: time.Minute})
	cutPower(survivors)
	w.Until(w.Now()+2*time.Second, nil)
	startAll(survivors)
	t.faultAt = w.Now()
	t.waiting = survivors
	t.awaitWrites(recoveryTime)
	return true
}

// awaitWrites requires each waiting node to serve a write within a limit after t.faultAt.
func (t *failoverScenario) awaitWrites(limit time.Duration) {
	w := t.world
	if !t.servesAllBy(t.faultAt + limit) {
		w.timeOutScenario("node %d serves no write while the clocks are only seconds apart", t.waiting[0].id)
	}
	w.clients.awaitResponses()
}
