package world

import (
	"slices"
	"time"

	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// faultPlan configures the faults of a run.
type faultPlan struct {
	weights []int         // by index in faultKinds
	every   time.Duration // mean time between faults; shorter with more kinds
	lasts   time.Duration // mean time until a fault ends
	leaders int           // percent of faults aimed at a leader
	schedule
}

func drawFaults(r engine.Random, profile Profile, nodes int) faultPlan {
	const keepRarePercent, noWrongClockPercent = 25, 50
	f := faultPlan{
		weights: make([]int, len(faultKinds)),
		every:   oneOf(r, densest, 500*time.Millisecond, 1500*time.Millisecond),
		lasts:   oneOf(r, 200*time.Millisecond, time.Second, 3*time.Second),
		leaders: oneOf(r, 0, 50, 90),
	}

	for i, k := range faultKinds {
		if k.ownDraw || k.secondary {
			continue
		}
		f.weights[i] = oneOf(r, 0, 0, 1, 1, 5)
		switch {
		case nodes == 1 && k.betweenNodes, profile == Lite && !k.lite: // the run cannot have it
			f.weights[i] = 0
		case k.rare && profile != Corruption && !r.Chance(keepRarePercent):
			f.weights[i] = 0
		}
		if k.rare && profile == Corruption && nodes > 1 {
			f.weights[i] = 2
		}
	}

	if r.Chance(noWrongClockPercent) { // a wrong clock widens the tolerance of the whole run
		f.weights[faultBadClock.number()], f.weights[faultStuck.number()] = 0, 0
	}
	return f
}

// has reports whether the plan enables a kind that matches the predicate.
func (f *faultPlan) has(these func(k *faultKind) bool) bool {
	for i, w := range f.weights {
		if w > 0 && these(faultKinds[i]) {
			return true
		}
	}
	return false
}

func (f *faultPlan) totalWeight() (total int) {
	for _, weight := range f.weights {
		total += weight
	}
	return total
}

func (f *faultPlan) dropRare() {
	for i, k := range faultKinds {
		if k.rare {
			f.weights[i] = 0
		}
	}
}

func (f *faultPlan) names() []string {
	var names []string
	for i, w := range f.weights {
		if w > 0 {
			names = append(names, faultKinds[i].word())
		}
	}
	return names
}

func (f *faults) decide(k *faultKind) FaultEvent {
	return f.decideFor(k, f.random.Spread(f.plan.lasts))
}

func (f *faults) decideFor(k *faultKind, lasts time.Duration) FaultEvent {
	e := FaultEvent{Kind: k, Node: f.aim(), Duration: lasts}
	if k.everyone {
		e.Node = 0
	}
	if k.draw != nil {
		k.draw(f, &e)
	}
	if !slices.Contains(k.fields, "for") { // it has no duration in a plan either
		e.Duration = 0
	}
	return e
}

func (f *faults) aim() topology.NodeID {
	w := f.world
	if f.random.Chance(f.plan.leaders) {
		if id := w.anyLeader(f.random); id != 0 && w.machine(id).inCluster() {
			return id
		}
	}
	return oneOf(f.random, w.cluster()...).id
}

const probeEarlyFaults replica.Probe = "bootstrap: several faults precede the first election"

// injectEarly begins some runs with several faults at once. A cluster makes some decisions only once, in its first moments: its ID, its
// settings, its namespace and its first registry.
func (f *faults) injectEarly() {
	const earlyPercent = 20
	w := f.world
	r := w.stream("early faults")
	if w.plan.faultFree || w.plan.Profile == Lite || f.plan.totalWeight() == 0 || !r.Chance(earlyPercent) {
		return
	}

	f.at(oneOf(r, 0, 0, r.Duration(0, 3*w.plan.cluster.tick)), func() {
		if w.seen.Leaders.Elections == 0 {
			w.probe(probeEarlyFaults)
		}
		f.injectRandom(f.drawDuration())
		for range r.Between(2, max(2, w.plan.cluster.nodes-1)) {
			f.begin(f.decideFor(oneOf(r, faultCrash, faultCrash, faultPartition, faultBridge, faultOtherSettings), f.drawDuration()))
		}
	})
}

// sparsest is the longest mean time between faults.
const sparsest = 6 * time.Second

// drawSparse gives some runs few, long faults on a reliable network.
func (p *Plan) drawSparse(r engine.Random) {
	const sparsePercent, placementDensePercent = 20, 75
	switch {
	case p.Profile == Lite: // never sparse
		return
	case r.Chance(sparsePercent): // chosen at the first draw
	case p.Profile == Placement && !r.Chance(placementDensePercent): // a placement run has a second chance
	default:
		return
	}

	p.faults.every = sparsest
	p.faults.lasts = oneOf(r, time.Second, 10*time.Second)
	p.link.Loss, p.link.Tail = 0, 0
}

// Fault model of the schedule: a recent fault excuses a failed request, so a run with faults throughout cannot check availability. Most
// runs therefore alternate bursts of faults with calm periods, in which links are reliable and no random fault begins. Some calm periods
// have a single fault that lasts throughout. Triggered faults and the plan's steps ignore the schedule.

// schedule divides the chaos phase into cycles of a burst and a calm period. The zero value is one endless burst.
type schedule struct{ burst, calm time.Duration }

// densest is the shortest mean time between faults.
const densest = 150 * time.Millisecond

// drawSchedule moves a run's faults into bursts, without making them fewer unless they are at their densest already.
func (p *Plan) drawSchedule(r engine.Random) {
	f := &p.faults
	if p.faultFree || f.every == sparsest {
		return
	}

	f.burst = r.Duration(2*time.Second, min(5*time.Second, p.Chaos/2))
	f.calm = p.failover() + r.Duration(3*time.Second, 5*time.Second)

	if r.Chance(7) { // some bugs need several faults that outlast every timeout
		f.burst = r.Duration(8*time.Second, 15*time.Second)
	}
	p.Chaos = max(p.Chaos, f.burst+f.calm) // availability is judged in the calm period
	f.every = max(densest, f.every*(100*f.burst/(f.burst+f.calm))/100)
}

// burstLeft returns how long the burst at an instant continues. It returns 0 in a calm period.
func (s schedule) burstLeft(at time.Duration) time.Duration {
	if s.calm == 0 {
		return longest
	}
	return max(0, s.burst-at%(s.burst+s.calm))
}

// isCalm reports whether a calm period is past its start.
func (w *World) isCalm() bool {
	return !w.faults.stopped && w.plan.faults.burstLeft(w.Now()-2*overhang)+w.plan.faults.burstLeft(w.Now()) == 0
}

// isBusy reports whether a client sends faster than usual. It does so in a calm period, as long as its requests succeed and have no excuse,
// because only such requests check availability.
func (c *client) isBusy() bool {
	return c.latest != nil && !c.latest.Unknown && !c.latest.excused && c.world.isCalm()
}

// skipsPoll drops most long polls of a calm period, which would otherwise block most clients for all of it.
func (c *client) skipsPoll(req wire.Request) bool {
	return c.isBusy() && longestWait(req) > 0 && c.random.Chance(75)
}

// overhang is how long a fault may outlast its burst, so that the faults of a burst end in any order.
const overhang = 500 * time.Millisecond

// drawDuration draws how long a fault of the current burst lasts.
func (f *faults) drawDuration() time.Duration {
	return min(f.random.Spread(f.plan.lasts), f.plan.burstLeft(f.world.Now())+f.random.Duration(0, overhang))
}

// scheduleCalm schedules the calm periods from an instant on.
func (f *faults) scheduleCalm(at time.Duration) {
	const loneFaultPercent = 30
	if f.plan.calm == 0 {
		return
	}
	f.at(at, func() {
		f.world.network.SuspendFaults(f.plan.calm)
		if f.world.plan.Script == nil && len(f.world.cluster()) >= 3 && f.random.Chance(loneFaultPercent) {
			f.injectRandom(f.plan.calm + overhang)
		}
		f.scheduleCalm(at + f.plan.calm + f.plan.burst)
	})
}

// latestStart is when clients start even if faults have kept the cluster from forming.
const latestStart = 2 * time.Second

// awaitCluster calls then once every shard has a leader. One client in five does not wait, and tests a cluster that is still starting.
func (c *client) awaitCluster(then func()) {
	if w := c.world; (w.plan.Seed+uint64(c.id))%5 == 0 || w.Now() >= latestStart || w.led() {
		c.wait(c.random.Spread(c.think), then)
		return
	}
	c.wait(c.world.plan.cluster.tick, func() { c.awaitCluster(then) })
}
