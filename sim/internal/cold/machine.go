package cold

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"sqsd/model"
	"sqsd/node/admission/flow"
	"sqsd/node/disk"
	"sqsd/node/replica"
	"sqsd/node/replica/budget"
	"sqsd/node/replica/clocks"
	"sqsd/node/task"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/simdisk"
	"sqsd/wire"
)

const (
	linkLatency           = 500 * time.Microsecond
	epoch       wire.Time = 1_700_000_000_000
	// maxLoopReads is how many device reads one round of an event loop may wait for: those of one receive that no prefetch has foreseen.
	maxLoopReads = wire.MaxReceiveMessages
)

// machine is a node with production settings, whose replicas share one event loop.
type machine struct {
	scenario  *scenario
	id        topology.NodeID
	disk      *simdisk.Disk
	replicas  []*replica.Replica
	scheduled bool
	busyUntil time.Duration
	timers    map[time.Duration]bool
}

func (t *scenario) newMachine(disks *simdisk.Env, id topology.NodeID, peers []topology.NodeID) *machine {
	m := &machine{scenario: t, id: id, disk: simdisk.New(disks, id, disks.Device.Latency), timers: map[time.Duration]bool{}}
	m.replicas = make([]*replica.Replica, t.shards)

	c := t.config
	c.Node = id
	c.Shards = t.shards
	c.Peers = peers
	c.Incarnation = 1
	c.Account = namespace.Account
	c.Region = namespace.Region
	c.Flow = flow.New(flow.Config{CallTimeout: c.CallTimeout, Runtime: poolClock{engine: t.Engine}, Logger: slog.New(slog.DiscardHandler)})
	c.Budget = &budget.Budget{
		PendingBytes: flow.DefaultBudget / 2, CheckpointBytes: 1 << 30, KeepBytes: 1 << 30, DueBatch: budget.DefaultDueBatch,
	}
	c.Post = func(shard topology.ShardID, f func(*replica.Replica)) { m.post(0, func() { f(m.replicas[shard]) }) }

	peerClocks := clocks.Table{}
	for c.Shard = range topology.ShardID(t.shards) {
		env := replica.Env{
			Clock: m, Network: m, Host: m, Clocks: peerClocks, Random: engine.NewByteStream(t.random.Uint64(), "replica"),
			Disk: disk.Disk{Log: m.disk.Log.Open(m), State: m.disk.State.Open(m)}, Tracer: t.Log.Tracer(id, int(c.Shard)),
		}
		var err error
		if m.replicas[c.Shard], err = replica.Open(c, env); err != nil {
			m.Fail(c.Shard, err)
		}
	}

	m.WakeAt(0)
	return m
}

// post runs an event after a delay, and then a round of the loop.
func (m *machine) post(delay time.Duration, event func()) {
	m.scenario.After(delay, func() {
		event()
		if !m.scheduled {
			m.scheduled = true
			m.scenario.At(max(m.scenario.Now(), m.busyUntil), m.advance)
		}
	})
}

func (m *machine) advance() {
	work, wait := m.disk.Meter(func() {
		for _, r := range m.replicas {
			r.Advance()
		}
	})

	m.scheduled = false
	m.busyUntil = m.scenario.Now() + work.Cost() + wait
	if work.DeviceReads > maxLoopReads {
		m.scenario.violate(model.GracefulOverload, "the event loop of node %d waited for %d cold reads", m.id, work.DeviceReads)
	}
}

func (m *machine) leads() bool { return m.replicas[0].BasicStatus().Leading }

// The methods below implement replica.Clock, replica.Network, replica.Host and simdisk.Owner.

func (m *machine) Now() wire.Time         { return epoch + wire.Time(m.scenario.Now().Milliseconds()) }
func (m *machine) Elapsed() time.Duration { return m.scenario.Now() }

func (m *machine) WakeAt(at time.Duration) {
	if !m.timers[at] {
		m.timers[at] = true
		m.post(max(at-m.scenario.Now(), time.Microsecond), func() { delete(m.timers, at) })
	}
}

func (m *machine) Send(to topology.NodeID, shard topology.ShardID, frame []byte) {
	peer := m.scenario.machines[to-1]
	peer.post(linkLatency, func() { peer.replicas[shard].Deliver(m.id, frame) })
}

func (m *machine) Fail(_ topology.ShardID, err error) {
	m.scenario.violate(model.NoSilentCorruption, "a replica failed with %q", err)
}

func (m *machine) Logf(shard topology.ShardID, format string, args ...any) {
	m.scenario.Log.Printf(m.id, "shard %d: %s", shard, fmt.Sprintf(format, args...))
}

func (m *machine) Warnf(shard topology.ShardID, format string, args ...any) {
	m.Logf(shard, format, args...)
}
func (*machine) Debugf(topology.ShardID, string, ...any) {}
func (*machine) Probe(string)                            {}

func (*machine) Crashed() bool                          { return false }
func (*machine) Restarted() bool                        { return false }
func (*machine) DiskFailed()                            {}
func (*machine) CallFailed(error)                       {}
func (m *machine) Complete(done func(error), err error) { m.post(0, func() { done(err) }) }

// poolClock is the part of a runtime that the pools of flow control use. The scenario has no tasks.
type poolClock struct {
	task.Runtime
	engine *engine.Engine
}

func (c poolClock) Elapsed() time.Duration { return c.engine.Now() }

func (poolClock) WithCancel(ctx context.Context) (context.Context, context.CancelCauseFunc) {
	return ctx, func(error) {} // only a shutdown would cancel it
}
