package world

import (
	"errors"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
)

// Fault model of repeated stalls: a node alternates between a pause and normal work, as under CPU throttling or on a swapping host. All
// nodes may share the stalls. A crash ends them.
//
// Blind spots: seeds require neither a leadership transfer for a slow disk nor a growing probation. Scenarios and unit tests do.

var slowNodeWorkload = workload{
	stream: "stutter", draw: (*Plan).drawStutter, start: checkSlowNodes,
	setUp:  func(w *World) { w.stalls = newStallRecord(w) },
	probes: rarities{probeSlowNodeYielded: {Default: 100}},
}

var faultStutter = &faultKind{
	name: "stutter", about: "the node stalls repeatedly",
	fields: []string{"times", "for"}, disconnects: true, ownDraw: true, check: checkStutter,
	inject: func(f *faults, e FaultEvent) { f.stutter(e, f.victim(e)) },
}

var faultAllStutter = &faultKind{
	name: "all stutter", about: "all nodes stall repeatedly, at the same times",
	fields: []string{"times", "for"}, everyone: true, disconnects: true, ownDraw: true, check: checkStutter,
	inject: func(f *faults, e FaultEvent) { f.stutter(e, f.world.cluster()...) },
}

func checkStutter(e *FaultEvent, _ *Plan) error {
	if len(e.Times) != 2 || slices.Min(e.Times) <= 0 {
		return errors.New("want two positive times: stalled, running")
	}
	return nil
}

// stallRecord records the repeated stalls of a run.
type stallRecord struct {
	latest      []stutter // by machine
	otherFaults bool      // another fault or command may have moved leaders
}

func newStallRecord(w *World) *stallRecord {
	s := &stallRecord{latest: make([]stutter, w.plan.cluster.nodes+w.plan.cluster.spares)}
	w.on.injected.Subscribe(func(e FaultEvent) {
		s.otherFaults = s.otherFaults || (e.Kind != faultStutter && e.Kind != faultBackup && e.Kind != faultImport)
	})
	return s
}

func stutterOf(p *process) *stutter { return &p.world.stalls.latest[p.id-1] }

// stutter is a machine's latest period of repeated stalls.
type stutter struct {
	from, to         time.Duration // the start of the first stall, and that of the one after the latest
	stalled, running time.Duration
	shared           bool
}

func (s *stutter) period() time.Duration { return s.stalled + s.running }

func (f *faults) stutter(e FaultEvent, victims ...*process) {
	w := f.world
	happens := f.happensOnce(e)
	for _, p := range victims {
		if !p.isRunning() || stutterOf(p).to > w.Now() {
			continue
		}
		happens()
		*stutterOf(p) = stutter{from: w.Now(), stalled: e.Times[0], running: e.Times[1], shared: e.Kind.everyone}
		f.stallAgain(p, p.boot, w.Now()+e.Duration)
	}
}

func (f *faults) stallAgain(p *process, boot uint64, until time.Duration) {
	if now := f.world.Now(); now < until && p.alive && p.boot == boot && f.rolledBack == nil {
		stutterOf(p).to = now + stutterOf(p).period()
		p.pause(stutterOf(p).stalled)
		f.at(stutterOf(p).to, func() { f.stallAgain(p, boot, until) })
	}
}

// drawStutter adds repeated stalls to some runs. Where nothing else moves leaders, they become the only fault, because only then does
// checkSlowNodes know who must lead.
func (p *Plan) drawStutter(r engine.Random) {
	const (
		allNodesPercent   = 40
		onlyFaultPercent  = 35
		extraFaultPercent = 8
	)

	c := &p.cluster
	if p.faultFree || c.nodes < 3 || p.Profile == Lite || p.Profile == Recovery {
		return
	}
	if p.idle.until != 0 || p.solo.until != 0 { // stalls would disturb these periods
		return
	}

	stalled := r.Duration(minStall, oneOf(r, 2*minStall, 20*c.tick))
	e := FaultEvent{
		At: r.Duration(3*time.Second, 5*time.Second), Kind: faultStutter, Node: p.nodes()[r.IntN(min(c.first(), c.nodes))],
		Times: []time.Duration{stalled, r.Duration(minStall, stalled)}, Duration: p.Chaos,
	}
	if r.Chance(allNodesPercent) {
		e.Kind, e.Node = faultAllStutter, 0
	}

	switch {
	case p.Profile == Default && p.isSteady() && r.Chance(onlyFaultPercent):
		p.Chaos = max(p.Chaos, drawLongChaos(r)) // the node has yieldTicks to give up leadership
		e.Duration = p.Chaos
		clear(p.faults.weights)
		p.link.Loss = 0
		p.link.Tail = 0
		p.link.Bandwidth = 0
		p.link.Far = 0
		p.link.FarLatency = 0
		p.link.FarZones = ""
		p.core = nil
		p.coinciding = 0
		p.extraSteps = []FaultEvent{e}
	case r.Chance(extraFaultPercent):
		e.Duration /= 2
		p.extraSteps = append(p.extraSteps, e)
	}
}

// isSteady reports whether a run has no joins, splits, upgrades or bursts.
func (p *Plan) isSteady() bool {
	return p.cluster.spares == 0 && p.cluster.later == 0 && len(p.cluster.old) == 0 && p.load.from == 0
}

// "Slow nodes" of docs/reference/health.md is checked in both directions: a node that stalls repeatedly transfers leadership and does not
// regain it, and no node declares itself slow without a fault of its own. The rest phase checks that leadership returns.
//
// In an otherwise healthy cluster, a node that stalls for at least half of the time, and runs for 0.2 to 5 seconds in between, leads no
// shard after six stalls and 15 seconds. It does not lead again for nine seconds after the start of its last stall.

const (
	// minStall is the shortest stall that must be noticed, and the least time between two stalls in which a node must transfer leadership.
	minStall = 200 * time.Millisecond
	// The manual's times, in ticks.
	yieldTicks, probationTicks = 100, 60
	// runningTicks is the longest time between two stalls that counts as repeated.
	runningTicks = 34
	// yieldStalls is how many stalls a node may lead for, besides yieldTicks.
	yieldStalls = 6

	probeSlowNodeYielded replica.Probe = "stalling node leads no shard"
)

func checkSlowNodes(w *World) {
	for _, p := range w.cluster() {
		if !p.open {
			continue
		}
		if w.causes.mustHaveYielded(p, w.Now(), w.Now()) {
			checkYielded(w, p)
		}
		if p.daemon.Fitness.IsSlow(p.metadata.Node) && !w.causes.mayBeSlow(p) {
			engine.Violate(model.Live, "", "node %d gives up leadership for a slow %s, although it was no slower than its peers", p.id,
				p.daemon.Fitness.SlowNodes()[p.metadata.Node])
		}
	}
	w.After(5*w.plan.cluster.tick, func() { checkSlowNodes(w) })
}

func checkYielded(w *World, p *process) {
	w.probe(probeSlowNodeYielded)
	for _, g := range w.groups() {
		if p.leads(g) {
			engine.Violate(model.Live, "", "node %d leads %v, although it has stalled for %v in every %v from %v to %v", p.id, model.Shard(g),
				stutterOf(p).stalled, stutterOf(p).period(), model.TrueTime(stutterOf(p).from), model.TrueTime(stutterOf(p).to))
		}
	}
}

// mustHaveYielded reports whether a machine must not lead throughout an interval, because it alone stalls in a healthy cluster.
func (c *causes) mustHaveYielded(p *process, from, to time.Duration) bool {
	s := stutterOf(p)
	plan := &c.world.plan
	due := s.from + yieldTicks*plan.cluster.tick + yieldStalls*s.period()

	switch {
	case s.shared: // no other node would do better
		return false
	case s.running < minStall: // it has no time to transfer leadership
		return false
	case s.running > min(s.stalled, runningTicks*plan.cluster.tick): // the stalls are too rare to count as repeated
		return false
	case due > min(from, s.to): // it has not stalled for long enough
		return false
	case to > s.to-s.period()+probationTicks*plan.cluster.tick: // its probation may be over
		return false
	case plan.cluster.nodes < 3 || !plan.isSteady() || c.world.stalls.otherFaults: // it may have no successor, or leaders may move anyway
		return false
	case plan.link.Loss != 0 || plan.hasUnevenLinks(): // other nodes may look slow too
		return false
	}

	return !slices.ContainsFunc(c.all, func(f *cause) bool {
		return f.overlaps(s.from, to) && f.kind() != lagging && f.kind() != controlPlane && (f.at != p || !f.isStall())
	})
}

// isStall reports whether a fault belongs to its machine's repeated stalls.
func (c *cause) isStall() bool {
	return c.what == stutterCause || (c.what == pauseCause && stutterOf(c.at).from <= c.from && c.from < stutterOf(c.at).to)
}

// mayBeSlow reports whether anything has made a machine slower than others since it started. Load does not count, and neither do stalls
// that all machines have shared.
func (c *causes) mayBeSlow(p *process) bool {
	uniform := !slices.ContainsFunc(c.world.processes, func(q *process) bool { return q.joined && *stutterOf(q) != *stutterOf(p) })
	return c.world.plan.hasUnevenLinks() || slices.ContainsFunc(c.all, func(f *cause) bool {
		harmless := f.what == downtime || f.kind() == lagging || f.kind() == lowSpace || (uniform && f.isStall())
		return (f.at == p || f.peer == p) && f.to > p.startedAt && !harmless
	})
}

func (p *Plan) hasUnevenLinks() bool {
	return p.hasFarLinks() || p.link.Tail > 0 || p.link.Bandwidth > 0
}

func (p *Plan) hasFarLinks() bool { return p.link.FarLatency > 0 }

// isTooFar reports whether the links of a machine may make it give up leadership, by "Slow nodes" of docs/reference/health.md.
func isTooFar(w *World, p *process) bool {
	if !w.plan.hasFarLinks() {
		return false
	}

	trip := w.majorityTrip(p)
	isBadLink := func(q *process) bool {
		return w.plan.Zone(q.id) == w.plan.Zone(p.id) && w.exceedsTrip(w.network.trip(p.id, q.id), 0) && w.exceedsTrip(trip, w.majorityTrip(q))
	}
	return w.exceedsTrip(trip, w.usualTrip(p)) && (!inLeaderZone(p) || slices.ContainsFunc(w.fellowVoters(p), isBadLink))
}

// mayStayDistant reports whether a machine that became distant during a fault need not lead again. That is no reason for a new transfer.
func mayStayDistant(w *World, p *process) bool {
	if !w.plan.hasFarLinks() || w.plan.Zone(p.id) == "" || inLeaderZone(p) {
		return false
	}
	trip := w.majorityTrip(p)
	return w.exceedsTrip(trip, 0) && trip > 2*w.usualTrip(p)
}

func (w *World) exceedsTrip(trip, usual time.Duration) bool {
	return trip+2*w.plan.link.Jitter > 4*usual+40*time.Millisecond
}

// fellowVoters returns the other running voters of a machine's groups.
func (w *World) fellowVoters(p *process) (peers []*process) {
	for _, g := range w.groups() {
		if voters := w.having(g); slices.Contains(voters, p) {
			peers = lists.AppendNew(peers, voters...)
		}
	}
	return slices.DeleteFunc(peers, func(q *process) bool { return q == p || !q.alive })
}

// majorityTrip returns a machine's round trip to a majority of the voters in its groups, itself included.
func (w *World) majorityTrip(p *process) time.Duration {
	trips := lists.Map(w.fellowVoters(p), func(q *process) time.Duration { return w.network.trip(p.id, q.id) })
	return upperMedian(append(trips, 0))
}

// usualTrip returns the majorityTrip that most of a machine's peers do not exceed. Peers that do not vote with it may report to it too.
func (w *World) usualTrip(p *process) time.Duration {
	others := lists.Filter(w.cluster(), func(q *process) bool { return q != p && q.alive && len(w.fellowVoters(q)) > 0 })
	return min(upperMedian(lists.Map(w.fellowVoters(p), w.majorityTrip)), upperMedian(lists.Map(others, w.majorityTrip)))
}

func upperMedian(trips []time.Duration) time.Duration {
	if len(trips) == 0 {
		return 0
	}
	slices.Sort(trips)
	return trips[len(trips)/2]
}

func (n *network) trip(a, b topology.NodeID) time.Duration {
	return n.link(a, b).Latency + n.link(b, a).Latency
}
