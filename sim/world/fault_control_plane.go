package world

import (
	"slices"
	"time"

	"sqsd/sim/internal/engine"
)

// Fault model of the control plane: some runs force the paths that a healthy network and an idle CPU never take, such as timeouts between
// nodes, decisions on a stale view, and streams that end in the middle. Replicas, API requests and health checks are not affected, so
// these faults explain a failed admin command, but no failed request.

// controlFaults are the faults of a machine's control plane.
type controlFaults struct {
	slowBy                              time.Duration
	slowUntil, stalledUntil, resetUntil time.Duration
}

func (c *controlFaults) until() time.Duration { return max(c.slowUntil, c.stalledUntil, c.resetUntil) }

var faultSlowTasks = &faultKind{
	name: "slow tasks", about: "the node's background tasks and admin commands are often scheduled late",
	fields: []string{"late", "for"}, secondary: true,
	inject: func(f *faults, e FaultEvent) {
		f.happens(e)
		c := &f.victim(e).control
		c.slowBy, c.slowUntil = e.Delay, f.world.Now()+e.Duration
	},
}

var faultStallStreams = &faultKind{
	name: "stall streams", about: "join requests, queries and backups from and to the node make no progress",
	fields: []string{"for"}, secondary: true, betweenNodes: true,
	inject: func(f *faults, e FaultEvent) {
		f.happens(e)
		f.victim(e).control.stalledUntil = f.world.Now() + e.Duration
	},
}

var faultResetStreams = &faultKind{
	name: "reset streams", about: "join requests, queries and backups from and to the node often lose their connection",
	fields: []string{"for"}, secondary: true, betweenNodes: true,
	inject: func(f *faults, e FaultEvent) {
		f.happens(e)
		f.victim(e).control.resetUntil = f.world.Now() + e.Duration
	},
}

// controlSteps draws the control plane faults of a run. They last long enough for the product's timeouts to pass.
func (p *Plan) controlSteps() (steps []FaultEvent) {
	r := engine.NewRandom(p.environment(), "control plane")
	if p.faultFree || p.cluster.nodes == 1 {
		return nil
	}

	for _, kind := range []*faultKind{faultSlowTasks, faultStallStreams, faultResetStreams} {
		// The placement profile has a second chance: few of its nodes have all shards, so streams matter most there.
		const kindPercent, secondChancePercent = 15, 20
		isEnabled := r.Chance(kindPercent) || (p.Profile == Placement && r.Chance(secondChancePercent))
		if !isEnabled {
			continue
		}
		for range r.Between(1, 3) {
			e := FaultEvent{At: p.drawActiveTime(r), Kind: kind, Node: oneOf(r, p.nodes()...)}
			e.Duration = r.Duration(time.Second, 12*time.Second)
			if kind == faultSlowTasks {
				e.Delay = oneOf(r, 50*time.Millisecond, time.Second, time.Second)
			}
			steps = append(steps, e)
		}
	}
	return steps
}

// drawActiveTime draws an instant of the chaos phase outside of the idle period.
func (p *Plan) drawActiveTime(r engine.Random) time.Duration {
	idle := p.idle.until - p.idle.from
	at := r.Duration(time.Second, p.Chaos-idle)
	if at >= p.idle.from {
		at += idle
	}
	return at
}

// lateBy draws how much later than usual a task resumes.
func (p *process) lateBy(c *coroutine) time.Duration {
	w := p.world
	if p.control.slowUntil <= w.Now() || c.op != nil || c.checksHealth || p.jitter("slow tasks").Chance(50) {
		return 0
	}
	return min(p.jitter("slow tasks").Duration(0, p.control.slowBy), p.control.slowUntil-w.Now())
}

func (s *pipe) isStalled() bool {
	return max(s.from.control.stalledUntil, s.to.control.stalledUntil) > s.from.world.Now()
}

// drawReset may replace the end of the bytes that are about to arrive by a connection reset.
func (s *pipe) drawReset() {
	w := s.from.world
	if max(s.from.control.resetUntil, s.to.control.resetUntil) > w.Now() && s.from.jitter("resets").Chance(15) {
		s.sent = append(s.sent[:s.from.jitter("resets").IntN(len(s.sent))], segment{err: errReset})
		s.ended = true
	}
}

// hindersCommand reports whether a control plane has had a fault since an instant that can fail a command.
func (c *causes) hindersCommand(name string, since time.Duration) bool {
	return slices.ContainsFunc(c.all, func(f *cause) bool { return f.kind() == controlPlane && f.to >= since && !f.isHarmlessHold(name) })
}
