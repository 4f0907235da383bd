package world

import (
	"math"
	"slices"

	"sqsd/model"
	"sqsd/sim/internal/engine"
)

// Some runs have --leader-zone, so the rest phase expects their leaders there.
//
// Blind spots: the chaos phase has only a wrong value on one node.

var leaderZoneWorkload = workload{
	stream: "leader zones", draw: (*Plan).drawLeaderZones,
	setUp: func(w *World) { w.settings.zones.agreed = w.plan.cluster.leaderZones },
}

// leaderZoneChoices are values of the setting. No node is in zone z.
var leaderZoneChoices = [][]string{{"a"}, {"b"}, {"a", "b"}, {"a", "c"}, {"b", "c"}, {"b", "z"}}

// leaderZones is the state of the setting.
type leaderZones struct {
	agreed []string              // the latest value that a majority had
	flags  map[*process][]string // each node's own value during the edit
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

func inLeaderZone(p *process) bool {
	return slices.Contains(p.world.settings.zones.agreed, p.world.plan.Zone(p.id))
}

// dueLeaders returns the voters of which one should lead a shard: those in the leader zones, if there are any.
func dueLeaders(w *World, shard int) []*process {
	if inZone := slices.DeleteFunc(w.having(shard), func(p *process) bool { return !inLeaderZone(p) }); len(inZone) > 0 {
		return inZone
	}
	return []*process{voterInTurn(w, shard)}
}

// misplacedLeader describes a group that none of its due leaders leads although one is fit, or a node that is far from its share of the
// shards. The due leaders of a shard have equal shares of it.
func misplacedLeader(w *World) model.Phrase {
	excess := map[*process]float64{}
	tolerance := 0.99 // rounding
	for _, g := range w.groups() {
		due := dueLeaders(w, g)
		fit := slices.DeleteFunc(slices.Clone(due), func(p *process) bool {
			return !p.alive || hasWrongClock(w, p, g) || isTooFar(w, p) || mayStayDistant(w, p)
		})
		leader := slices.IndexFunc(due, func(p *process) bool { return p.leads(g) })
		switch {
		case leader < 0 && len(fit) > 0:
			return model.NewPhrase("%v is not led by a preferred node, such as node %d", model.Shard(g), fit[0].id)
		case len(fit) < len(due): // any of the others may stand in
			tolerance = math.Inf(1)
		case g != controlGroup:
			excess[due[leader]]++
			for _, p := range due {
				excess[p] -= 1 / float64(len(due))
			}
			if !slices.Equal(due, dueLeaders(w, 0)) { // a shard knows only its own voters
				tolerance = max(tolerance, 2.01)
			}
		}
	}

	for _, p := range w.cluster() {
		if math.Abs(excess[p]) > tolerance {
			return model.NewPhrase("node %d is %+.1f shards off its share of the leaders", p.id, excess[p])
		}
	}
	return model.Phrase{}
}
