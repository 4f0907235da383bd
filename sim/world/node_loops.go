package world

import (
	"cmp"
	"fmt"
	"time"

	"sqsd/model"
	"sqsd/node/disk"
	"sqsd/node/replica"
	"sqsd/node/replica/clocks"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// loops implements host.Loops. Each replica has a thread of its own.
type loops struct {
	*process
	clocks clocks.Table
}

func (l *loops) Open(cfg replica.Config) (err error) {
	p := l.process
	w := l.world
	shard := int(cfg.Shard)
	hasControlGroup := w.seen.Registry.HasControlGroup() || (w.seen.Registry.Moved && p.isFenced()) // its disk predates the recovery
	if shard >= w.plan.cluster.shards && (shard != controlGroup || !hasControlGroup) {
		engine.Violate(model.NoSilentCorruption, "", "node %d opened %v, which nobody asked for", p.id, model.Shard(shard))
	}

	m := &member{clock: &nodeClock{hardware: &p.hardware, boot: p.tasks.started, process: p, shard: shard}}
	m.elections = engine.NewByteStream(w.plan.environment(), fmt.Sprintf("node %d boot %d shard %d", p.id, p.boot, shard))
	shards, control := p.members, p.controlMember
	if shard == controlGroup {
		p.controlMember = m
	} else {
		p.members = append(p.members, m)
	}

	w.on.ReplicaOpening.Publish(p.replica(shard))
	cfg.Throttle = w.wrapThrottle(shard, cfg.Throttle)
	env := replica.Env{
		Clock: m.clock, Network: p.transport, Random: &p.tasks, Host: replicaHost{p}, Clocks: l.clocks, Observer: replicaObserver{p},
		Hooks: w.hooks.of(p.replica(shard)), Tracer: w.follow.Tracer(p.id, shard),
		Disk: disk.Disk{
			Log:   p.disk.Log.Open(p.storeOwner(shard)),
			State: p.stateStore(shard),
		},
	}

	p.work(m, func() { m.replica, err = replica.Open(cfg, env) })
	if err != nil {
		p.members, p.controlMember = shards, control
		p.fail(fmt.Errorf("%w: %w", errStart, err))
		return err
	}

	status := m.replica.Status()
	w.on.ReplicaOpened.Publish(event.Progress{Replica: p.replica(shard), Status: &status, State: m.replica})
	// A crash may come just after a snapshot was written, before Restored is called. A new shard begins at entry 1.
	if closed, ok := p.closedAt[shard]; status.Applied > max(1, closed) && (ok || p.restored[shard] == 0) {
		p.restored[shard] = w.Now()
	}

	p.advanceSoon(shard)
	return nil
}

func (l *loops) Submit(shard topology.ShardID, c *replica.Call) {
	l.world.hooks.beforeSubmit(l.process, shard)
	if task := l.world.task; task != nil && task.op != nil {
		task.op.trackShard(shard, c)
		l.world.on.submitted.Publish(task.op)
		task.op.crossResponse(c)
		if l.world.follow != nil {
			l.world.follow.Bind(c, task.op.ID)
		}
	}

	if failure, fails := l.world.hooks.failureOfCall(l.process); fails {
		l.world.task.failure = failure
		l.Run(shard, func(r *replica.Replica) { failure.submit(r, c) })
		return
	}
	l.Run(shard, func(r *replica.Replica) { r.Submit(c) })
}

func (l *loops) Cancel(shard topology.ShardID, c *replica.Call) {
	l.Run(shard, func(r *replica.Replica) { r.Cancel(c) })
}

func (l *loops) Run(shard topology.ShardID, f func(*replica.Replica)) {
	if l.open { // not while a crash unwinds the tasks
		l.event(int(shard), func() { f(l.member(int(shard)).replica) })
	}
}

func (l *loops) Inspect(shards []topology.ShardID, f func(int, *replica.Replica), done func()) {
	l.tasks.soon(func() {
		for i, shard := range shards {
			f(i, l.member(int(shard)).replica)
		}
		done()
	})
}

// replicaHost implements replica.Host.
type replicaHost struct{ *process }

func (h replicaHost) Fail(shard topology.ShardID, err error) {
	h.world.record(Event{Kind: EventFail, Node: h.id, Shard: shard, Text: err.Error()})
	h.daemon.ReplicaFailed(fmt.Errorf("shard %d: %w", shard, err))
}

func (h replicaHost) Logf(shard topology.ShardID, format string, args ...any) {
	if h.world.Trace.Writing() {
		h.printf("shard %d: %s", shard, fmt.Sprintf(format, args...))
	}
}

func (h replicaHost) Debugf(shard topology.ShardID, format string, args ...any) {
	h.Logf(shard, format, args...)
}

func (h replicaHost) Probe(name string) {
	w := h.world
	w.probe(replica.Probe(name))
	w.on.Probed.Publish(event.Probe{Replica: h.replica(int(w.advancing.Shard)), Name: replica.Probe(name)})
}

func (h replicaHost) Warnf(shard topology.ShardID, format string, args ...any) {
	h.Logf(shard, format, args...)
}

// after schedules run within this boot. A pause delays it.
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

// event calls run for a replica or the node, after any pause has ended. A crash discards it.
func (p *process) event(shard int, run func()) {
	if p.paused {
		p.backlog = append(p.backlog, func() { p.event(shard, run) })
		return
	}
	if shard != ofNode && p.member(shard) != nil {
		engine.SwitchRaft(p.member(shard).elections)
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
	p.event(shard, func() {}) // a timer is due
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
	if m.advance == nil {
		m.advance = p.inThisBoot(func() { p.advance(shard, m) })
		m.batching = p.world.Jitter("batching", int(p.id), shard)
	}

	d := max(m.batching.Duration(0, p.world.plan.batching), m.busyUntil-p.world.Now())
	if p.slowUntil > p.world.Now() {
		d += p.slowBy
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

// work runs do for a replica, and keeps the replica busy for the simulated duration of that work.
func (p *process) work(m *member, do func()) {
	engine.SwitchRaft(m.elections)
	work, wait := p.disk.Meter(do)
	takes := work.Cost() * time.Duration(1+p.world.plan.disk.busy)
	if takes+wait > 5*time.Millisecond {
		p.printf("is busy for %v: %+v", takes+wait, work)
	}
	p.cpuTime += takes
	m.busyUntil = p.world.Now() + takes + wait
}

func (p *process) isRunning() bool { return p.alive && !p.paused }

// pause stops the node for a while.
func (p *process) pause(d time.Duration) {
	if !p.isRunning() {
		return
	}

	p.paused = true
	p.silentSince = p.world.Now()
	p.trace(engine.KindPause, 0)
	p.world.causes.update()
	p.printf("pauses for %v", d)
	p.world.record(Event{Kind: EventPause, Node: p.id, Until: p.world.Now() + d})

	boot := p.boot
	p.world.After(d, func() {
		if p.boot == boot && !p.staysFaulty {
			p.resume()
		}
	})
}

// suspend is a pause in which connections break.
func (p *process) suspend(d time.Duration) {
	if p.isRunning() {
		p.losesFrom = p.world.Now() + 3*(p.world.plan.link.Latency+p.world.plan.link.Jitter)
		p.pause(d)
	}
}

func (p *process) resume() {
	if !p.paused {
		return
	}

	p.paused = false
	p.losesFrom = 0
	p.resumedAt = p.world.Now()
	p.trace(engine.KindResume, uint64(len(p.backlog)))
	p.printf("resumes with %d pending events", len(p.backlog))
	p.world.record(Event{Kind: EventResume, Node: p.id})

	backlog := p.backlog
	p.backlog = nil
	for _, run := range backlog {
		p.after(0, run)
	}
}
