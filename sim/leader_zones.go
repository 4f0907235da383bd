package sim

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// Some runs have --leader-zone, so the rest phase expects their leaders there. A trial then changes the setting node by node, perhaps while
// one node is down. After each step, leaders must go where the majority's value puts them, and stay there.
//
// Blind spots: the edit restarts no node, and the chaos phase has only a wrong value on one node.

var leaderZoneWorkload = workload{
	stream: "leader zones", draw: (*Plan).drawLeaderZones, setUp: watchLeaderZones, end: editLeaderZones,
	probes: rarities{probeLeaderZonesEdited: {Default: 60}, probeLeaderZoneStandIn: {Default: 400}},
}

const (
	probeLeaderZonesEdited node.Probe = "trial: rolling edit of the leader zones"
	probeLeaderZoneStandIn node.Probe = "trial: leader zones change while the preferred leader is down"
)

// leaderZoneChoices are values of the setting. No node is in zone z.
var leaderZoneChoices = [][]string{{"a"}, {"b"}, {"a", "b"}, {"a", "c"}, {"b", "c"}, {"b", "z"}}

// leaderZones is the state of the setting.
type leaderZones struct {
	agreed  []string              // the latest value that a majority had
	flags   map[*process][]string // each node's own value during the edit
	settled bool                  // the leaders are where they belong
}

func (z *leaderZones) flagOf(p *process) []string {
	if own, isEditing := z.flags[p]; isEditing {
		return own
	}
	return z.agreed
}

func (p *Plan) drawLeaderZones(r engine.Random) {
	const runPercent = 25
	c := &p.cluster.placement
	if p.cluster.nodes < 3 || !r.Chance(runPercent) {
		return
	}

	if c.replicas == 0 {
		c.zones = 3
	}
	p.cluster.leaderZones = oneOf(r, leaderZoneChoices...)
}

// watchLeaderZones checks that a fit leader keeps a shard that prefers it.
func watchLeaderZones(w *World) {
	w.settings.zones.agreed = w.plan.cluster.leaderZones
	w.on.Balancing.Subscribe(func(e event.Transfer) {
		p := w.machine(e.Machine)
		g := int(e.Shard)
		if w.settings.zones.settled && p == preferredLeader(w, g) && !p.mayAvoidLeading(e.Shard) {
			engine.Violate(model.Live, "", "node %d hands %v to node %d, although the leader zones %v prefer it", p.id, model.Shard(g), e.To,
				w.settings.zones.agreed)
		}
	})
}

// votersInZone returns the voters of a shard in the leader zones.
func votersInZone(w *World, shard int) []node.NodeID {
	return slices.DeleteFunc(slices.Clone(w.seen.Members.Of[shard].Voters), func(id node.NodeID) bool {
		p := w.byNode(id)
		return p == nil || !slices.Contains(w.settings.zones.agreed, w.plan.Zone(p.id))
	})
}

func editLeaderZones(w *World) {
	const nodeDownPercent = 50
	z := &w.settings.zones
	nodes := w.cluster()
	if !w.plan.trials || len(z.agreed) == 0 || !w.operator.isRedundant() {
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
		checkLeadersSettle(w)
	}

	z.flags = nil
	w.probe(probeLeaderZonesEdited)
}

// checkLeadersSettle waits until the leaders are where they belong, and then for longer than a leader waits before a transfer.
func checkLeadersSettle(w *World) {
	w.Until(w.Now()+voteTime, nil)
	checkPreferredLeaders(w)

	w.settings.zones.settled = true
	w.Until(w.Now()+4*time.Duration(w.plan.cluster.electionTicks)*w.plan.cluster.tick, nil)
	w.settings.zones.settled = false
}

// hasStandIn reports whether a shard whose preferred leader is down is led from the leader zones, or cannot be.
func hasStandIn(w *World, shard int) bool {
	voters := votersInZone(w, shard)
	isFit := func(id node.NodeID) bool { return w.byNode(id).alive && !mayNotLead(w.byNode(id), shard) }
	if !slices.ContainsFunc(voters, isFit) {
		return true
	}
	w.probe(probeLeaderZoneStandIn)
	return slices.ContainsFunc(voters, func(id node.NodeID) bool { return w.byNode(id).leads(shard) })
}
