package world

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// Fault model of clocks: wall clocks jump and drift within bounds. A wall clock may stop for a while and then be corrected. One clock at a
// time may be wrong, by a second or by weeks, and its node may restart with it. See node_clock.go for what a
// node reads.
//
// A wrong clock may overlap with every other fault, from the first boot on. It is corrected only if a shard is left with a sole voter,
// which may have no other clock to read: scenario_timeline.go covers that.

// maxWrongClock bounds the offset of a wrong clock. It exceeds the longest retention period.
const maxWrongClock = 30 * 24 * time.Hour

// agreement is how far apart the manual lets two clocks be without any effect on service.
const agreement = 10 * time.Second

var faultJump = &faultKind{
	name: "jump", about: "the wall clock jumps",
	fields: []string{"skew"},
	draw: func(f *faults, e *FaultEvent) {
		skew := f.world.plan.clock.skew
		e.Skew = f.random.Duration(-skew, skew)
	},
	check: func(e *FaultEvent, p *Plan) error { return e.checkSkew(e.Skew, p) },
	inject: func(f *faults, e FaultEvent) {
		if p := f.victim(e); p != f.wrongClock {
			f.happens(e)
			p.hardware.setSkew(e.Skew)
		}
	},
}

var faultDrift = &faultKind{
	name: "drift", about: "the clock rate changes",
	fields: []string{"ppm"},
	draw: func(f *faults, e *FaultEvent) {
		drift := f.world.plan.clock.drift
		e.Drift = f.random.Between(-drift, drift)
	},
	check: func(e *FaultEvent, p *Plan) error {
		if abs(e.Drift) > p.clock.drift {
			return fmt.Errorf("the drift exceeds clock-drift (%d)", p.clock.drift)
		}
		return nil
	},
	inject: func(f *faults, e FaultEvent) {
		f.happens(e)
		f.victim(e).hardware.setDrift(int64(e.Drift))
	},
}

var faultBadClock = &faultKind{
	name: "bad clock", about: "the wall clock is wrong",
	fields: []string{"skew", "for", "then"}, betweenNodes: true,
	draw: func(f *faults, e *FaultEvent) {
		r := f.random
		clock := &f.world.plan.clock
		e.Duration *= 3

		e.Skew = oneOf(r, r.Duration(2, 5)*clock.maxSkew, r.Duration(2, 5)*clock.maxSkew, r.Duration(1, 20)*time.Minute, time.Hour,
			r.Duration(time.Hour, 3*24*time.Hour), r.Duration(3*24*time.Hour, maxWrongClock))
		e.SkewAfter = r.Duration(-clock.skew, clock.skew)
		if r.Chance(50) {
			e.Skew = -e.Skew
		}
	},
	check: func(e *FaultEvent, p *Plan) error {
		return cmp.Or(checkMajority(p), e.checkSkew(e.SkewAfter, p))
	},
	inject: func(f *faults, e FaultEvent) {
		p := f.victim(e)
		if !p.hardware.frozen && f.misset(p, e.Duration, func() { p.hardware.setSkew(e.SkewAfter) }) {
			f.happens(e)
			p.hardware.setSkew(e.Skew)
		}
	},
}

var faultClockRestart = &faultKind{
	name: "clock restart", about: "the node crashes and restarts while its wall clock is wrong",
	fields: []string{"for"}, secondary: true, betweenNodes: true,
	inject: func(f *faults, e FaultEvent) {
		if f.victim(e) == f.wrongClock {
			faultCrash.inject(f, e)
		}
	},
}

var faultFreeze = &faultKind{
	name: "freeze", about: "the wall clock stops, then is corrected",
	fields: []string{"for"},
	draw: func(f *faults, e *FaultEvent) {
		e.Duration = f.random.Duration(0, f.world.plan.clock.maxSkew-f.world.plan.clock.skew)
	},
	check: func(e *FaultEvent, p *Plan) error {
		if e.Duration+p.clock.skew > p.clock.maxSkew {
			return fmt.Errorf("the skew would exceed clock-max-skew (%v): use the fault stuck", p.clock.maxSkew)
		}
		return nil
	},
	inject: func(f *faults, e FaultEvent) {
		p := f.victim(e)
		if p.hardware.frozen || p == f.wrongClock {
			return
		}

		f.happens(e)
		f.longestFreeze = max(f.longestFreeze, e.Duration)
		p.hardware.freeze()
		f.world.After(e.Duration, p.hardware.thaw)
	},
}

var faultStuck = &faultKind{
	name: "stuck", about: "the wall clock stops until it is wrong",
	fields: []string{"for"}, betweenNodes: true,
	draw: func(f *faults, e *FaultEvent) {
		e.Duration = f.random.Duration(1, 5)*f.world.plan.clock.maxSkew + f.random.Duration(0, time.Second)
	},
	check: func(_ *FaultEvent, p *Plan) error { return checkMajority(p) },
	inject: func(f *faults, e FaultEvent) {
		p := f.victim(e)
		if !p.hardware.frozen && f.misset(p, e.Duration, p.hardware.thaw) {
			f.happens(e)
			p.hardware.freeze()
		}
	},
}

// checkMajority rejects a cluster that is too small to identify the wrong clock.
func checkMajority(p *Plan) error {
	if p.cluster.nodes < 3 {
		return fmt.Errorf("detecting a skewed clock takes at least three nodes")
	}
	return nil
}

func (e *FaultEvent) checkSkew(skew time.Duration, p *Plan) error {
	if abs(skew) > p.clock.skew {
		return fmt.Errorf("the skew exceeds clock-skew (%v)", p.clock.skew)
	}
	return nil
}

func abs[N int | time.Duration](n N) N { return max(n, -n) }

// remeasured is how many ticks it takes until all nodes have measured a clock again, even if a few frames are lost, or have discarded their
// last measurement.
const remeasured = 20

// misset makes a node's clock wrong for a while. It returns false if another clock is wrong or was until recently.
func (f *faults) misset(p *process, lasts time.Duration, right func()) bool {
	w := f.world
	if f.wrongClock != nil || w.hasSoleVoter() {
		return false
	}

	f.wrongClock = p
	f.hadWrongClock = true
	f.watchLeaders(p, w.Now())
	f.correctClock(p, w.Now()+lasts, right)
	return true
}

// correctClock corrects a wrong clock at an instant, or earlier, before a sole voter can serve by it.
func (f *faults) correctClock(p *process, at time.Duration, right func()) {
	w := f.world
	isCorrected := false

	correct := func() {
		if isCorrected || f.wrongClock != p {
			return
		}
		isCorrected = true
		f.noteBootError(p)
		right()
		w.After(remeasured*w.plan.cluster.tick+w.plan.clock.maxSkew, func() { // a reading may be in transit for maxSkew
			if f.wrongClock == p {
				f.wrongClock = nil
			}
		})
	}

	w.on.MembersChanged.Subscribe(func(event.Members) {
		if w.hasSoleVoter() {
			correct()
		}
	})

	var sample func()
	sample = func() {
		f.noteBootError(p)
		if w.Now() >= at {
			correct()
		} else if !isCorrected && f.wrongClock == p {
			w.After(min(sampleEvery, at-w.Now()), sample)
		}
	}
	w.After(min(sampleEvery, at-w.Now()), sample)
}

// noteBootError records a limit of G11. A node that starts and reads only two clocks, which agree, takes the earlier. Its time is then
// behind by as much as the wrong clock.
func (f *faults) noteBootError(wrong *process) {
	w := f.world
	behind := w.Now() - time.Duration(wrong.hardware.wall()-Epoch)*time.Millisecond
	isStarting := func(p *process) bool { return p.joined && w.Now()-p.startedAt < 10*time.Second }
	if behind < agreement+w.plan.clock.maxSkew && slices.ContainsFunc(w.processes, isStarting) {
		f.bootError = max(f.bootError, behind)
	}
}

func (w *World) hasSoleVoter() bool {
	return slices.ContainsFunc(w.plan.groups(), func(shard int) bool { return len(w.seen.Members.Of[shard].Voters) == 1 })
}

// checkAccessTime checks that a node that admits a request would not verify its signature by a wrong clock.
func (p *process) checkAccessTime() {
	w := p.world
	if p != w.faults.wrongClock || !w.plan.cluster.enforces || w.hasSoleVoter() {
		return
	}

	// The tolerance covers a suspend, which stops the monotonic clock.
	if off := p.daemon.Now().Sub(time.UnixMilli(int64(Epoch))) - w.Now(); abs(off) > time.Minute {
		engine.Violate(model.OneBadNode, "", "node %d checks signatures by a clock that is off by %v", p.id, off)
	}
}

// forceElection adds a fault while a clock is wrong, so that its node gets a chance to lead.
func (f *faults) forceElection(lasts time.Duration) {
	w := f.world
	r := f.triggers.random
	switch leader := w.anyLeader(r); {
	case r.Chance(25): // the wrong clock boots first, and one of the others late
		e := FaultEvent{Kind: faultPowerLoss}
		e.Times = lists.Map(w.processes, func(*process) time.Duration { return r.Duration(0, lasts/8) })
		e.Times[oneOf(r, w.cluster()...).id-1] = lasts
		e.Times[f.wrongClock.id-1] = 0
		f.injectAfter(0, e)
	case r.Chance(30):
		f.injectAfter(r.Duration(0, lasts/2), FaultEvent{Kind: faultClockRestart, Node: f.wrongClock.id, Duration: r.Duration(0, lasts/2)})
	case leader != 0 && r.Chance(50):
		kind := oneOf(r, faultCrash, faultIsolate, faultPause)
		f.injectAfter(r.Duration(0, lasts/2), FaultEvent{Kind: kind, Node: leader, Duration: f.drawTimeouts(1, 4)})
	default:
		f.pauseLeader(lasts)
	}
}

// leaderless is how long a shard may be without a leader while one clock is wrong: several elections.
const leaderless = 8 * time.Second

// watchLeaders checks that the other nodes have leaders while one clock is wrong. led is when they last had them.
func (f *faults) watchLeaders(p *process, led time.Duration) {
	const tolerableLossPerMille = 5
	w := f.world
	slow := w.plan.link.Loss > tolerableLossPerMille || w.plan.link.Bandwidth > 0 || w.plan.link.Narrow > 0
	stalled := slices.ContainsFunc(w.processes, func(p *process) bool { return p.disk.StalledUntil > w.Now() })
	disconnected := slices.ContainsFunc(f.script, func(e FaultEvent) bool { return e.Kind.disconnects })
	disconnected = disconnected || slices.ContainsFunc(w.cluster(), func(p *process) bool { return !p.open })

	if stalled || slow || disconnected || w.led() {
		led = w.Now()
	}
	if w.Now()-led > leaderless {
		engine.Violate(model.Live, "", "a shard had no leader for %v, although only the clock of node %d is skewed", leaderless, p.id)
	}

	w.After(100*time.Millisecond, func() {
		if f.wrongClock == p {
			f.watchLeaders(p, led)
		}
	})
}

// tolerance bounds how far a span of replicated time may differ from the same span of true time.
func (f *faults) tolerance() time.Duration {
	w := f.world
	skew := w.plan.clock.skew + f.longestFreeze
	if f.hadWrongClock {
		skew = max(skew, w.plan.clock.maxSkew)
	}
	return 2*skew + f.misreading() + f.bootError + millionths(w.Now(), 2*int64(w.plan.clock.drift)) + 5*time.Millisecond
}

// misreading bounds the error with which a node follows the clocks of its peers although none is wrong. It reads them with an error of half
// a round trip, accepts round trips of up to maxSkew, and prefers its own clock unless that seems to be more than maxSkew away.
func (f *faults) misreading() time.Duration {
	c := &f.world.plan.clock
	if f.hadWrongClock || 2*c.skew+c.maxSkew/2 <= c.maxSkew {
		return 0
	}
	return c.maxSkew / 2
}

// leaderTime bounds the clock of a leader at a true time.
func (f *faults) leaderTime(at int64) (earliest, latest wire.Time) {
	now := time.Duration(at)
	off := f.clockError(now)
	return Epoch + wire.Time((now-off)/time.Millisecond), Epoch + wire.Time((now+off)/time.Millisecond)
}

// ordinarySkew bounds the error of each clock from faults.allSkewedAt on.
const ordinarySkew = 4 * time.Second

// clockError is how wrong the clock of a leader may be. Nodes measure the clocks of others with an error of half a round trip.
func (f *faults) clockError(at time.Duration) time.Duration {
	w := f.world
	off := w.plan.clock.skew + f.longestFreeze + f.misreading() + millionths(at, int64(w.plan.clock.drift)) + 5*time.Millisecond
	if f.hadWrongClock {
		off += w.plan.clock.maxSkew*3/2 + f.bootError
	}
	if f.allSkewedAt != 0 && at >= f.allSkewedAt {
		off += ordinarySkew + w.plan.clock.maxSkew
	}
	return off
}
