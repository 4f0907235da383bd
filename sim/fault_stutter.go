package sim

import (
	"errors"
	"slices"
	"time"

	"sqsd/sim/internal/engine"
)

// Fault model of repeated stalls: a node alternates between a pause and normal work, as under CPU throttling or on a swapping host. All
// nodes may share the stalls. A crash ends them.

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

// stutter is a machine's latest period of repeated stalls.
type stutter struct {
	from, to         time.Duration // the start of the first stall, and that of the one after the latest
	stalled, running time.Duration
	shared           bool
}

func (s *stutter) period() time.Duration { return s.stalled + s.running }

func (f *faults) stutter(e FaultEvent, victims ...*process) {
	w, happens := f.world, f.happensOnce(e)
	for _, p := range victims {
		if !p.isRunning() || p.stutter.to > w.Now() {
			continue
		}
		happens()
		p.stutter = stutter{from: w.Now(), stalled: e.Times[0], running: e.Times[1], shared: e.Kind.everyone}
		f.stallAgain(p, p.boot, w.Now()+e.Duration)
	}
}

func (f *faults) stallAgain(p *process, boot uint64, until time.Duration) {
	if now := f.world.Now(); now < until && p.alive && p.boot == boot && f.rolledBack == nil {
		p.stutter.to = now + p.stutter.period()
		p.pause(p.stutter.stalled)
		f.at(p.stutter.to, func() { f.stallAgain(p, boot, until) })
	}
}

// drawStutter adds repeated stalls to some runs. Where nothing else moves leaders, they become the only fault, because only then does
// check_slow.go know who must lead.
func (p *Plan) drawStutter(r engine.Random) {
	c := &p.cluster
	if p.faultFree || c.nodes < 3 || p.Profile == Lite || p.Profile == Recovery || p.idle.until != 0 || p.solo.until != 0 {
		return
	}
	stalled := r.Duration(minStall, oneOf(r, 2*minStall, 20*c.tick))
	e := FaultEvent{
		At: r.Duration(3*time.Second, 5*time.Second), Kind: faultStutter, Node: p.nodes()[r.IntN(min(c.first(), c.nodes))],
		Times: []time.Duration{stalled, r.Duration(minStall, stalled)}, Duration: p.Chaos,
	}
	if r.Chance(40) {
		e.Kind, e.Node = faultAllStutter, 0
	}
	switch {
	case p.Profile == Default && p.isSteady() && r.Chance(35):
		clear(p.faults.weights)
		p.link.Loss, p.link.Tail, p.link.Bandwidth, p.link.Far, p.link.FarLatency = 0, 0, 0, 0, 0
		p.core, p.coinciding, p.extraSteps = nil, 0, []FaultEvent{e}
	case r.Chance(8):
		e.Duration /= 2
		p.extraSteps = append(p.extraSteps, e)
	}
}

// isSteady reports whether a run has no joins, splits, upgrades or bursts.
func (p *Plan) isSteady() bool {
	return p.cluster.spares == 0 && p.cluster.later == 0 && len(p.cluster.old) == 0 && p.load.from == 0
}
