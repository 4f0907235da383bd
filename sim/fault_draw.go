package sim

import (
	"time"

	"sqsd/node"
	"sqsd/sim/internal/engine"
)

// faultPlan is what may go wrong in a run.
type faultPlan struct {
	weights []int         // by number of the kind
	every   time.Duration // mean time between faults: the more kinds there are, the more often one of them happens
	lasts   time.Duration // mean time until a fault ends
	leaders int           // percent of faults aimed at a leader
	schedule
}

func drawFaults(r engine.Random, profile Profile, nodes int) faultPlan {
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
		if nodes == 1 && k.betweenNodes || profile == Lite && !k.lite || k.rare && profile != Corruption && !r.Chance(25) {
			f.weights[i] = 0
		}
		if k.rare && profile == Corruption && nodes > 1 {
			f.weights[i] = 2
		}
	}
	if r.Chance(50) { // a wrong clock widens the tolerance of the whole run
		f.weights[faultBadClock.number()], f.weights[faultStuck.number()] = 0, 0
	}
	return f
}

// has says whether the plan has one of some kinds.
func (f *faultPlan) has(these func(k *faultKind) bool) bool {
	for i, w := range f.weights {
		if w > 0 && these(faultKinds[i]) {
			return true
		}
	}
	return false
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
	return e
}

func (f *faults) aim() node.NodeID {
	w := f.world
	if f.random.Chance(f.plan.leaders) {
		if id := w.anyLeader(f.random); id != 0 && w.machine(id).inCluster() {
			return id
		}
	}
	return oneOf(f.random, w.cluster()...).id
}

// sparsest is the longest mean time between faults.
const sparsest = 6 * time.Second

// drawSparse gives some runs few, long faults on a reliable network.
func (p *Plan) drawSparse(r engine.Random) {
	if p.Profile == Lite || !r.Chance(20) && (p.Profile != Placement || r.Chance(75)) {
		return
	}
	p.faults.every, p.faults.lasts = sparsest, oneOf(r, time.Second, 10*time.Second)
	p.link.Loss, p.link.Tail = 0, 0
}
