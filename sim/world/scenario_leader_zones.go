package world

import (
	"slices"

	"sqsd/model"
	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
)

// This scenario changes --leader-zone node by node, perhaps while one node is down. After each step, leaders must go where the majority's
// value puts them, and stay there.
//
// Blind spots: the edit restarts no node.

var leaderZoneEditWorkload = workload{end: editLeaderZones, probes: rarities{probeLeaderZonesEdited: {Default: 60}}}

const probeLeaderZonesEdited replica.Probe = "scenario: rolling edit of the leader zones"

func editLeaderZones(w *World) {
	const nodeDownPercent = 50
	z := &w.settings.zones
	nodes := w.cluster()
	if len(z.agreed) > 0 {
		checkLeadersSettle(w)
	}
	if !w.plan.scenarios || len(z.agreed) == 0 || !w.operator.isRedundant() {
		return
	}

	r := w.stream("leader zones")
	r.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	next := oneOf(r, append(slices.Clip(leaderZoneChoices), nil)...)
	last := nodes[len(nodes)-1]
	z.flags = map[*process][]string{}
	for _, p := range nodes {
		z.flags[p] = z.agreed
	}

	if w.plan.cluster.placement.replicas == 0 && r.Chance(nodeDownPercent) {
		last.stop(func() {})
		w.Until(w.Now()+recoveryTime, func() bool { return !last.alive })
	}

	for i, p := range nodes {
		if !p.alive { // it returns with the old value
			p.start()
			w.balancer.awaitReady()
			checkLeadersSettle(w)
		}
		z.flags[p] = next
		if i == len(nodes)/2 {
			z.agreed = next
		}
		p.daemon.Settings.Configure(p.loadSettings)
		w.causes.disturbedAt = max(w.causes.disturbedAt, w.Now())
		checkLeadersSettle(w)
	}

	z.flags = nil
	w.probe(probeLeaderZonesEdited)
}

// checkLeadersSettle checks that the leaders go where they belong, and then watches them for longer than two transfers take.
func checkLeadersSettle(w *World) {
	w.Until(w.causes.disturbedAt+settling, nil)
	checkLeadersPlaced(w)

	from := w.Now()
	w.Until(from+4*w.plan.electionRound(), nil)
	for _, g := range w.groups() {
		if slices.ContainsFunc(w.causes.shards[g].leaders, func(l leadership) bool { return l.from > from && !l.expected }) {
			engine.Violate(model.Live, "", "%v changes its leader at rest, with the leader zones %v", model.Shard(g), w.settings.zones.agreed)
		}
	}
}
