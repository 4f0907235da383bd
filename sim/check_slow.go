package sim

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/engine"
)

// This file checks "Slow nodes" of docs/guarantees.md in both directions: a node that stalls repeatedly hands over and stays out, and no
// node declares itself slow without a fault of its own. The rest phase checks that leadership returns.

const (
	// minStall is the shortest stall that must be noticed, and the least time between two stalls in which a node must hand over.
	minStall = 200 * time.Millisecond
	// The manual's times, in ticks.
	yieldTicks, probationTicks = 100, 60
	// runningTicks is the longest time between two stalls that counts as repeated.
	runningTicks = 34
	// yieldStalls is how many stalls a node may lead for, besides yieldTicks.
	yieldStalls = 6

	pauseCause, stutterCause = "a pause", "repeated stalls"

	probeSlowNodeYielded node.Probe = "stalling node leads no shard"
)

func checkSlowNodes(w *World) {
	for _, p := range w.cluster() {
		if !p.open {
			continue
		}
		if w.causes.mustHaveYielded(p, w.Now(), w.Now()) {
			checkYielded(w, p)
		}
		if p.daemon.Fitness.IsSlow(p.marker.Node) && !w.causes.mayBeSlow(p) {
			engine.Violate(model.Live, "", "node %d gives up leadership for a slow %s, although it was no slower than its peers", p.id,
				p.daemon.Fitness.SlowNodes()[p.marker.Node])
		}
	}
	w.After(5*w.plan.cluster.tick, func() { checkSlowNodes(w) })
}

func checkYielded(w *World, p *process) {
	w.probe(probeSlowNodeYielded)
	for _, g := range w.groups() {
		if p.leads(g) {
			engine.Violate(model.Live, "", "node %d leads %v, although it has stalled for %v in every %v from %v to %v", p.id, model.Shard(g),
				p.stutter.stalled, p.stutter.period(), model.TrueTime(p.stutter.from), model.TrueTime(p.stutter.to))
		}
	}
}

// mustHaveYielded reports whether a machine must not lead throughout an interval, because it alone stalls in a healthy cluster.
func (c *causes) mustHaveYielded(p *process, from, to time.Duration) bool {
	s, plan := &p.stutter, &c.world.plan
	due := s.from + yieldTicks*plan.cluster.tick + yieldStalls*s.period()
	if s.shared || s.running < minStall || s.running > min(s.stalled, runningTicks*plan.cluster.tick) ||
		due > min(from, s.to) || to > s.to-s.period()+probationTicks*plan.cluster.tick {
		return false
	}
	return plan.cluster.nodes >= 3 && plan.isSteady() && plan.link.Loss == 0 && !plan.hasUnevenLinks() &&
		!c.otherFaults &&
		!slices.ContainsFunc(c.all, func(f *cause) bool { return f.overlaps(s.from, to) && f.kind != lagging && (f.at != p || !f.isStall()) })
}

// isStall reports whether a fault belongs to its machine's repeated stalls.
func (c cause) isStall() bool {
	return c.what == stutterCause || c.what == pauseCause && c.at.stutter.from <= c.from && c.from < c.at.stutter.to
}

// mayBeSlow reports whether anything has made a machine slower than others since it started. Load does not count, and neither do stalls
// that all machines have shared.
func (c *causes) mayBeSlow(p *process) bool {
	uniform := !slices.ContainsFunc(c.world.processes, func(q *process) bool { return q.joined && q.stutter != p.stutter })
	return c.world.plan.hasUnevenLinks() || slices.ContainsFunc(c.all, func(f *cause) bool {
		harmless := f.what == downtime || f.kind == lagging || f.kind == lowSpace || uniform && f.isStall()
		return (f.at == p || f.peer == p) && f.to > p.startedAt && !harmless
	})
}

func (p *Plan) hasUnevenLinks() bool {
	return p.link.Far > 0 || p.link.Tail > 0 || p.link.Bandwidth > 0
}

// isRemote reports whether a machine is so far from most that share a group with it that it may count as slow permanently.
func isRemote(w *World, p *process) bool {
	const margin = 40 * time.Millisecond
	peers, near := 0, 0
	for _, q := range w.cluster() {
		hasBoth := func(g int) bool { return slices.Contains(w.having(g), p) && slices.Contains(w.having(g), q) }
		if q == p || !slices.ContainsFunc(w.groups(), hasBoth) {
			continue
		}
		if peers++; w.network.link(p.id, q.id).Latency+w.network.link(q.id, p.id).Latency+2*w.plan.link.Jitter < margin {
			near++
		}
	}
	return w.plan.link.Far > 0 && 2*near < peers
}
