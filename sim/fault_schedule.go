package sim

import (
	"time"

	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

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
	if r.Chance(7) { // some bugs need several faults that outlast every timeout
		f.burst = r.Duration(8*time.Second, 15*time.Second)
	}
	f.calm = p.failover() + r.Duration(3*time.Second, 5*time.Second)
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

// isBusy reports whether a client sends more than usual. It does in a calm period, where requests are judged, unless they fail.
func (c *client) isBusy() bool { return c.latest != nil && !c.latest.Unknown && c.world.isCalm() }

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
	if f.plan.calm == 0 {
		return
	}
	f.at(at, func() {
		f.world.network.SuspendFaults(f.plan.calm)
		if f.world.plan.Script == nil && len(f.world.cluster()) >= 3 && f.random.Chance(30) {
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
