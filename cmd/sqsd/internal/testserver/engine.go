package testserver

import (
	"crypto/rand"
	"fmt"
	"log/slog"
	"math"
	"runtime/debug"
	"sync"
	"time"

	"sqsd/node/disk/memdisk"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/wire"
)

// tick is raft's tick interval. A single replica needs no ticks, and each one is a step when the clock advances, so it is long.
const tick = time.Hour

// engine runs a replica under a lock. It is the replica's clock, network and host.
type engine struct {
	logger *slog.Logger

	mu      sync.Mutex
	replica *replica.Replica
	events  []func() // completions of the disk, and frames of the replica to itself
	start   time.Time
	ahead   time.Duration // how far the clock has been advanced
	now     time.Duration // since start; constant while the replica works
	wakeAt  time.Duration
	timer   *time.Timer // for wakeAt
	stopped bool
}

// startEngine creates a shard on an empty disk.
func startEngine(account, region string, onEvent func(queue.Event), logger *slog.Logger) (*engine, error) {
	// A new leader upgrades the shard to the newest format at its second tick, so the replica starts one tick in the past.
	e := &engine{logger: logger, start: time.Now().Add(-tick)}

	c := replica.DefaultConfig()
	c.Node = 1
	c.Incarnation = 1
	c.Shards = 1
	c.Peers = []topology.NodeID{1}
	c.Account = account
	c.Region = region
	c.Tick = tick
	c.OnEvent = onEvent

	c.Limits.DeletedQueueWindow = 0
	c.Limits.PurgeWindow = 0
	c.Limits.DueBatch = math.MaxInt32 // a test that has advanced the clock expects exact counters at once

	// No follower needs the log.
	c.CheckpointBytes = 1 << 20
	c.KeepEntries = 0
	c.KeepBytes = 0

	var err error
	e.replica, err = replica.Open(c, replica.Env{Clock: e, Network: e, Host: e, Random: rand.Reader, Disk: memdisk.Open(e.post)})
	if err != nil {
		return nil, err
	}

	e.work()
	e.passUntil(tick)
	e.timer = time.AfterFunc(math.MaxInt64, func() { e.enter(func() {}) })
	return e, nil
}

// enter gives the replica an event, and returns when its work is done.
func (e *engine) enter(event func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.stopped {
		return
	}

	defer func() {
		if p := recover(); p != nil {
			crash(p) // an HTTP server would recover from the panic
		}
	}()

	e.now = max(e.now, time.Since(e.start)+e.ahead)
	event()
	e.work()
	e.timer.Reset(e.wakeAt - e.now)
}

// crash ends the process because the replica has found a violated invariant.
func crash(why any) {
	stack := debug.Stack()
	go func() { panic(fmt.Sprintf("%v\n\n%s", why, stack)) }()
	select {}
}

// work advances the replica until it is idle.
func (e *engine) work() {
	for again := true; again; again = len(e.events) > 0 {
		events := e.events
		e.events = nil
		for _, event := range events {
			event()
		}
		e.replica.Advance()
	}
}

// time returns the time on the server's clock.
func (e *engine) time() wire.Time {
	e.mu.Lock()
	defer e.mu.Unlock()
	return wire.Time(e.start.UnixMilli() + max(e.now, time.Since(e.start)+e.ahead).Milliseconds())
}

// advance advances the clock.
func (e *engine) advance(d time.Duration) {
	e.enter(func() {
		e.passUntil(e.now + d)
		e.ahead += d
	})
}

// passUntil advances the clock from one due timer to the next.
func (e *engine) passUntil(end time.Duration) {
	for e.wakeAt <= end {
		e.now = max(e.now, e.wakeAt)
		e.work()
	}
	e.now = end
}

// stop stops the replica. Pending calls get no response.
func (e *engine) stop() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.stopped = true
	e.timer.Stop()
}

func (e *engine) post(event func()) { e.events = append(e.events, event) }

// Now implements replica.Clock, as do Elapsed and WakeAt.
func (e *engine) Now() wire.Time { return wire.Time(e.start.UnixMilli() + e.now.Milliseconds()) }

func (e *engine) Elapsed() time.Duration { return e.now }

func (e *engine) WakeAt(t time.Duration) { e.wakeAt = t }

// Send implements replica.Network. The replica has no peers.
func (e *engine) Send(to topology.NodeID, _ topology.ShardID, frame []byte) {
	e.post(func() { e.replica.Deliver(to, frame) })
}

// Fail implements replica.Host, as do the methods below.
func (e *engine) Fail(_ topology.ShardID, err error) { crash(err) }

func (e *engine) Warnf(_ topology.ShardID, format string, args ...any) {
	e.logger.Warn(fmt.Sprintf(format, args...))
}

func (e *engine) Logf(_ topology.ShardID, format string, args ...any) {
	e.logger.Info(fmt.Sprintf(format, args...))
}

func (e *engine) Debugf(topology.ShardID, string, ...any) {}

func (e *engine) Probe(string) {}
