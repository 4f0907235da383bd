package world

import (
	"errors"
	"time"

	"sqsd/node/control/health"
	"sqsd/node/disk"
	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
)

// Fault model of disk faults: a disk is slow or hangs for a while, fails or is full until the node restarts, stays full for a while
// across restarts, or runs low on space. See package simdisk for what the node observes.

var faultStall = &faultKind{
	name: "stall", about: "disk syncs are slow",
	fields: []string{"for"},
	inject: func(f *faults, e FaultEvent) {
		w := f.world
		d := f.victim(e).disk
		if until := w.Now() + e.Duration; until > max(d.StalledUntil, w.Now()) {
			f.happens(e)
			d.StalledUntil = until
		}
	},
}

var faultHang = &faultKind{
	name: "hang", about: "the disk completes no sync and no cold read",
	fields: []string{"for"}, secondary: true,
	inject: func(f *faults, e FaultEvent) {
		f.happens(e)
		w := f.world
		d := f.victim(e).disk
		d.HungUntil = max(d.HungUntil, w.Now()+e.Duration)
		d.StalledUntil = max(d.StalledUntil, d.HungUntil)

		for after := time.Second; after < e.Duration; after += time.Second { // the operator watches sqsd status
			w.After(after, func() { w.verdicts.survey(w.verdicts.anyNode(), func(*health.Problem) {}) })
		}
	},
}

// hangSteps lets any number of disks hang for most of the chaos phase, in some runs.
func (p *Plan) hangSteps() (steps []FaultEvent) {
	const hangPercent = 8
	r := engine.NewRandom(p.environment(), "hung disks")
	if p.faultFree || p.Profile == Lite || !r.Chance(hangPercent) {
		return nil
	}

	nodes := p.nodes()
	for _, i := range r.Perm(len(nodes))[:r.Between(1, len(nodes))] {
		at := r.Duration(time.Second, p.Chaos/3)
		steps = append(steps, FaultEvent{At: at, Kind: faultHang, Node: nodes[i], Duration: p.Chaos - at})
	}
	return steps
}

var faultDiskError = &faultKind{
	name: "disk error", about: "the disk returns errors",
	fields: []string{"full", "for"}, disconnects: true,
	draw: func(f *faults, e *FaultEvent) { e.Full = f.random.Chance(50) },
	inject: func(f *faults, e FaultEvent) {
		err := disk.ErrIO
		if e.Full {
			err = disk.ErrNoSpace
		}

		p := f.victim(e)
		if p.alive || p.disk.FullUntil > f.world.Now() { // otherwise a restart clears the fault
			f.happens(e)
		}
		p.disk.Fail(err, e.Duration)
	},
}

var faultLowSpace = &faultKind{
	name:   "low space",
	about:  "the node is low on disk space: it gives up leadership, and stops taking part if the disk is full",
	fields: []string{"full", "for"}, disconnects: true,
	draw: func(f *faults, e *FaultEvent) {
		e.Full = f.random.Chance(50)
		if f.random.Chance(20) {
			e.Duration += 15 * time.Second // long enough for the node to consider a rejoin
		}
	},
	inject: func(f *faults, e FaultEvent) {
		p := f.victim(e)
		if until := f.world.Now() + e.Duration; until > p.disk.LowUntil {
			f.happens(e)
			p.shorten(e.space(), until)
		}
	},
}

var faultAllLow = &faultKind{
	name: "all low", about: "all nodes are low on disk space, as when a backlog fills their replicas alike",
	fields: []string{"full", "for"}, everyone: true, betweenNodes: true, disconnects: true,
	draw: func(f *faults, e *FaultEvent) {
		e.Full = f.random.Chance(50)
		e.Duration *= 2
	},
	inject: func(f *faults, e FaultEvent) {
		f.happens(e)
		for _, p := range f.world.cluster() {
			if until := f.world.Now() + e.Duration; until > p.disk.LowUntil {
				p.shorten(e.space(), until)
			}
		}
	},
}

func (e *FaultEvent) space() replica.Space {
	if e.Full {
		return replica.SpaceFull
	}
	return replica.SpaceLow
}

// shorten reduces a node's free space until the given time.
func (p *process) shorten(s replica.Space, until time.Duration) {
	p.disk.Low = s
	p.disk.LowSince = p.world.Now()
	p.disk.LowUntil = until
	p.reportSpace()
	p.world.After(until-p.world.Now(), p.reportSpace)
}

func (p *process) reportSpace() {
	if p.open {
		p.daemon.Host.SetSpace(p.disk.Space())
		p.world.on.spaceReported.Publish(p)
	}
}

// restarts is how often a node on a full device is started until there is space again.
const restarts = 4

var faultFull = &faultKind{
	name: "full", about: "the disk stays full, even across restarts",
	fields: []string{"for"}, disconnects: true,
	inject: func(f *faults, e FaultEvent) {
		f.happens(e)
		w := f.world
		d := f.victim(e).disk
		d.Fail(disk.ErrNoSpace, e.Duration/restarts)
		d.FullUntil = max(d.FullUntil, w.Now()+e.Duration)

		w.After(e.Duration, func() {
			if d.FullUntil <= w.Now() && errors.Is(d.Failing, disk.ErrNoSpace) {
				d.Failing = nil
			}
		})
	},
}
