package sim

import (
	"fmt"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/disk"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// loops implements host.Loops. Each replica has a thread of its own: see node_events.go.
type loops struct {
	*process
	clocks node.ClockTable
}

func (l *loops) Open(cfg node.Config) (err error) {
	p, w, shard := l.process, l.world, int(cfg.Shard)
	hasControlGroup := w.seen.Registry.HasControlGroup() || w.seen.Registry.Moved && p.isFenced() // its disk predates the recovery
	if shard >= w.plan.cluster.shards && (shard != controlGroup || !hasControlGroup) {
		engine.Violate(model.NoSilentCorruption, "", "node %d opened %v, which nobody asked for", p.id, model.Shard(shard))
	}
	m := &member{clock: &nodeClock{hardware: &p.hardware, boot: p.tasks.started, process: p, shard: shard}}
	shards, control := p.members, p.controlMember
	if shard == controlGroup {
		p.controlMember = m
	} else {
		p.members = append(p.members, m)
	}
	w.on.ReplicaOpening.Publish(p.replica(shard))
	cfg.Throttle = w.throttle(shard, cfg.Throttle)
	env := node.Env{
		Clock: m.clock, Network: p.transport, Random: &p.tasks, Host: replicaHost{p}, Clocks: l.clocks, Observer: replicaObserver{p},
		Hooks: w.hooks.of(p.replica(shard)),
		Disk: disk.Disk{
			Log:   p.disk.Log.Open(p.storeOwner(shard)),
			State: p.stateStore(shard),
		},
	}
	if p.work(m, func() { m.replica, err = node.Open(cfg, env) }); err != nil {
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

func (l *loops) Submit(shard node.ShardID, c *node.Call) {
	l.world.hooks.beforeSubmit(l.process, shard)
	if task := l.world.task; task != nil && task.op != nil {
		l.world.on.submitted.Publish(task.op)
	}
	if failure, fails := l.world.hooks.failureOfCall(l.process); fails {
		l.world.task.failure = failure
		l.Run(shard, func(r *node.Replica) { failure.submit(r, c) })
		return
	}
	l.Run(shard, func(r *node.Replica) { r.Submit(c) })
}

func (l *loops) Cancel(shard node.ShardID, c *node.Call) {
	if task := l.world.task; task != nil && task.op != nil {
		task.op.watchCancel(c)
	}
	l.Run(shard, func(r *node.Replica) { r.Cancel(c) })
}

func (l *loops) Run(shard node.ShardID, f func(*node.Replica)) {
	if l.open { // and not while a crash unwinds the tasks
		l.event(int(shard), func() { f(l.member(int(shard)).replica) })
	}
}

func (l *loops) Inspect(shards []node.ShardID, f func(int, *node.Replica), done func()) {
	l.tasks.soon(func() {
		for i, shard := range shards {
			f(i, l.member(int(shard)).replica)
		}
		done()
	})
}

// replicaHost implements node.Host.
type replicaHost struct{ *process }

func (h replicaHost) Fail(shard node.ShardID, err error) {
	h.world.record(Event{Kind: EventFail, Node: h.id, Shard: shard, Text: err.Error()})
	h.daemon.ReplicaFailed(fmt.Errorf("shard %d: %w", shard, err))
}

func (h replicaHost) Logf(shard node.ShardID, format string, args ...any) {
	if h.world.Trace.Writing() {
		h.printf("shard %d: %s", shard, fmt.Sprintf(format, args...))
	}
}

func (h replicaHost) Debugf(shard node.ShardID, format string, args ...any) {
	h.Logf(shard, format, args...)
}

func (h replicaHost) Probe(name string) {
	w := h.world
	w.probe(node.Probe(name))
	w.on.Probed.Publish(event.Probe{Replica: h.replica(int(w.advancing.Shard)), Name: node.Probe(name)})
}

func (h replicaHost) Warnf(shard node.ShardID, format string, args ...any) {
	h.Logf(shard, format, args...)
}
