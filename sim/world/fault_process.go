package world

import (
	"fmt"
	"slices"
	"time"

	"sqsd/model/lists"
	"sqsd/node/codec"
)

// Fault model of processes: a node crashes between any two events and restarts after a while. It may transfer its leaderships
// first. All nodes may crash at once, or one node repeatedly during recovery. A node may pause, as in a long garbage collection,
// and may lose incoming frames meanwhile, like a migrating virtual machine. It may also be slow, or be drained by an operator.

var faultCrash = &faultKind{
	name: "crash", about: "the node crashes",
	fields: []string{"for"}, lite: true, disconnects: true,
	inject: func(f *faults, e FaultEvent) {
		p := f.victim(e)
		if p.alive {
			f.happens(e)
		}
		p.crashFor(e.Duration, "fault")
	},
}

var faultStop = &faultKind{
	name: "stop", about: "the node transfers its leaderships and stops",
	fields: []string{"late", "for"}, lite: true, disconnects: true,
	draw: func(f *faults, e *FaultEvent) { e.Delay = f.random.Duration(0, 500*time.Millisecond) },
	inject: func(f *faults, e FaultEvent) {
		p := f.victim(e)
		if p.alive {
			f.happens(e)
		}
		p.stop(func() {})
		f.end(p, p.boot, e)
	},
}

// end terminates a node that is shutting down.
func (f *faults) end(p *process, boot uint64, e FaultEvent) {
	f.at(f.world.Now()+e.Delay, func() {
		switch {
		case p.boot != boot:
		case f.rolledBack != nil:
			f.end(p, boot, e)
		default:
			p.crashFor(e.Duration, "stopped")
		}
	})
}

var faultDrain = &faultKind{
	name: "drain", about: "the node is drained: other nodes lead where they can, until it restarts or the drain ends",
	fields: []string{"for"}, betweenNodes: true, admin: true,
	draw: func(_ *faults, e *FaultEvent) { e.Duration *= 5 },
	inject: func(f *faults, e FaultEvent) {
		p := f.victim(e)
		if p.open {
			f.happens(e)
			f.world.operator.drain(p, e.Duration)
		}
	},
}

var faultRestart = &faultKind{
	name: "restart", about: "the node shuts down gracefully once all nodes are ready, and starts with the newest binary",
	betweenNodes: true, disconnects: true, ownDraw: true, admin: true,
	draw: func(f *faults, e *FaultEvent) {
		f.aimAt(e, func(p *process) bool { return p.settings.format < codec.NewestFormat })
	},
	inject: func(f *faults, e FaultEvent) { f.world.operator.add(memberTask{restart: e.Node, fault: &e}) },
}

var faultPowerLoss = &faultKind{
	name: "power loss", about: "all nodes crash",
	fields: []string{"restarts"}, everyone: true, lite: true, disconnects: true,
	draw: func(f *faults, e *FaultEvent) {
		e.Times = lists.Map(f.world.processes, func(*process) time.Duration { return f.random.Spread(e.Duration) })
	},
	check: func(e *FaultEvent, p *Plan) error {
		if nodes := p.cluster.nodes + p.cluster.spares; len(e.Times) != nodes {
			return fmt.Errorf("want a restart time for each of %d nodes", nodes)
		}
		return nil
	},
	inject: func(f *faults, e FaultEvent) {
		if slices.ContainsFunc(f.world.processes, func(p *process) bool { return p.alive }) {
			f.happens(e)
		}

		for i, p := range f.world.processes {
			p.crashFor(e.Times[i], "power loss")
		}
	},
}

var faultCrashLoop = &faultKind{
	name: "crash loop", about: "the node crashes repeatedly during recovery",
	fields: []string{"times"}, lite: true, disconnects: true,
	draw: func(f *faults, e *FaultEvent) {
		r := f.random
		e.Times = []time.Duration{r.Duration(0, 50*time.Millisecond)}
		for range r.Between(1, 3) {
			e.Times = append(e.Times, r.Spread(100*time.Millisecond), r.Duration(0, 50*time.Millisecond))
		}
	},
	check:  func(e *FaultEvent, _ *Plan) error { return e.checkTimes("down, up, ..., down") },
	inject: func(f *faults, e FaultEvent) { f.flicker(f.victim(e), e.Times, f.happensOnce(e)) },
}

var faultPause = &faultKind{
	name: "pause", about: "the node pauses",
	fields: []string{"for"}, lite: true, disconnects: true,
	inject: func(f *faults, e FaultEvent) { f.pause(e) },
}

var faultSuspend = &faultKind{
	name: "suspend", about: "the node pauses, and frames sent to it are lost",
	fields: []string{"for"}, lite: true, disconnects: true,
	inject: func(f *faults, e FaultEvent) {
		p := f.victim(e)
		if p.isRunning() {
			f.happens(e)
		}
		p.suspend(e.Duration)
	},
}

func (f *faults) pause(e FaultEvent) {
	p := f.victim(e)
	if p.isRunning() {
		f.happens(e)
	}
	p.pause(e.Duration)
}

var faultSlow = &faultKind{
	name: "slow", about: "the node processes events slowly",
	fields: []string{"late", "for"}, disconnects: true,
	draw: func(f *faults, e *FaultEvent) { e.Delay = f.random.Duration(5*time.Millisecond, 80*time.Millisecond) },
	inject: func(f *faults, e FaultEvent) {
		f.happens(e)
		f.victim(e).slow(e.Delay, f.world.Now()+e.Duration)
	},
}

// checkTimes rejects an even number of times, which would end in the opposite state.
func (e *FaultEvent) checkTimes(want string) error {
	if len(e.Times)%2 != 1 {
		return fmt.Errorf("want an odd number of times: %s", want)
	}
	return nil
}

// crashFor crashes a node, and restarts it after a while.
func (p *process) crashFor(down time.Duration, why string) {
	p.crash(why)
	p.world.faults.restart(p, down)
}

// restart starts a node after a while, if it is still down.
func (f *faults) restart(p *process, d time.Duration) {
	boot := p.boot
	f.world.After(d, func() {
		if !p.alive && p.boot == boot && !p.staysFaulty {
			p.start()
		}
	})
}

// flicker crashes a node, restarts it after times[0], crashes it after times[1], and so on.
func (f *faults) flicker(p *process, times []time.Duration, happens func()) {
	if p.alive {
		happens()
	}
	p.crash("flicker")

	boot := p.boot
	f.world.After(times[0], func() {
		if p.alive || p.boot != boot || p.staysFaulty {
			return
		}

		p.start()
		if len(times) > 2 && !f.stopped {
			f.world.After(times[1], func() {
				if p.boot == boot+1 && !f.stopped && f.rolledBack == nil {
					f.flicker(p, times[2:], happens)
				}
			})
		}
	})
}
