package sim

import (
	"cmp"
	"time"

	"sqsd/model"
	"sqsd/node/disk"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// after schedules something for this boot. A pause delays it.
func (p *process) after(d time.Duration, run func()) { p.world.After(d, p.inThisBoot(run)) }

// inThisBoot wraps run so that it waits for the end of a pause, and does nothing after a crash.
func (p *process) inThisBoot(run func()) func() {
	boot := p.boot
	return func() {
		switch {
		case !p.alive || p.boot != boot:
		case p.paused:
			p.backlog = append(p.backlog, run)
		default:
			run()
		}
	}
}

// ofNode is the shard number of events that concern the node and none of its replicas.
const ofNode = -1

// event runs something for a replica or the node, after the pause if there is one. It does not if the node crashes before.
func (p *process) event(shard int, run func()) {
	if p.paused {
		p.backlog = append(p.backlog, func() { p.event(shard, run) })
		return
	}
	run()
	p.afterEvent(shard)
}

func (p *process) reachable() bool {
	return p.alive && !(p.paused && p.losesFrom > 0 && p.world.Now() > p.losesFrom)
}

// wake is called by the replica's clock.
func (p *process) wake(shard int) {
	p.trace(engine.KindWake, uint64(shard))
	p.event(shard, func() {}) // there is something due
}

// afterEvent lets the replica advance soon, or stops the node if it has failed.
func (p *process) afterEvent(shard int) {
	switch w := p.world; {
	case p.failure != nil:
		if w.advancing.Machine != p.id && w.task == nil { // else the node stops when Advance or the task returns
			p.stopAfterFailure()
		}
	case p.alive && shard != ofNode:
		p.advanceSoon(shard)
	}
}

func (p *process) slow(by, until time.Duration) { p.slowBy, p.slowUntil = by, until }

// advanceSoon schedules a call of Advance, which does the work of all events until then.
func (p *process) advanceSoon(shard int) {
	m := p.member(shard)
	if m.scheduled {
		return
	}
	m.scheduled = true
	d := max(p.world.random.schedule.Duration(0, p.world.plan.batching), m.busyUntil-p.world.Now())
	if p.slowUntil > p.world.Now() {
		d += p.slowBy
	}
	if m.advance == nil {
		m.advance = p.inThisBoot(func() { p.advance(shard, m) })
	}
	p.world.After(d, m.advance)
}

func (p *process) advance(shard int, m *member) {
	m.scheduled = false
	p.world.advancing = p.replica(shard)
	p.work(m, m.replica.Advance)
	p.world.advancing = event.Replica{}
	p.publishProgress(shard, m)
	if p.failure != nil {
		p.stopAfterFailure()
	} else if m.sawDiskError && m.replica.Status().Failed == nil {
		engine.Violate(model.NoSilentCorruption, "", "node %d kept running after %v saw a disk error: %v", p.id, model.Shard(shard),
			cmp.Or(p.disk.Failing, disk.ErrCorrupt))
	}
}

// work lets a replica work. Its next work cannot begin before the time that this takes is over.
func (p *process) work(m *member, do func()) {
	before := p.world.disks.Work
	do()
	work := p.world.disks.Work.Since(before)
	takes := work.Cost() * time.Duration(1+p.world.plan.disk.busy)
	if takes > 5*time.Millisecond {
		p.printf("is busy for %v: %+v", takes, work)
	}
	p.cpuTime += takes
	m.busyUntil = p.world.Now() + takes
}
