package host

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/replica"
	"sqsd/node/store"
	"sqsd/node/task"
	"sqsd/node/topology"
)

// Config configures a host. All fields except MoveRate are required.
type Config struct {
	// Replica is the configuration of every replica. Open fills in Shard, Settled, ClusterFormat, Post, AwaitShard and, with MoveRate,
	// Throttle.
	Replica replica.Config
	// MoveRate limits the bytes per second that all replicas together send for catch-ups and splits; 0 means no limit.
	MoveRate int
	Runtime  task.Runtime
	Loops    Loops
	// Log is the node's log store. Open uses it to discover the shards that already exist on disk.
	Log disk.Store
	// StateSize estimates the bytes of a key range in the state store.
	StateSize func(lo, hi []byte) uint64
	// Informed reports whether the node has asked its peers for the node registry since it started. Nil means that it has.
	Informed func() bool
	// OnUnknownShard is called repeatedly while a request waits for a shard that this node does not know. It must not block, and may be nil.
	OnUnknownShard func()
	// Tracer receives the routing decisions. It is nil in production.
	Tracer replica.Tracer
	// SettledForRetries returns the number of shards that were settled one retry window ago, according to the registry. It may be nil.
	// Settle does not call it, so its caller may hold the registry's lock.
	SettledForRetries func() int
}

// Loops runs replicas on event loops. Except for Open, its methods only post an event and never block. The events of a shard run in order.
type Loops interface {
	// Open opens the replica of the next shard, or of the control group.
	Open(replica.Config) error
	Submit(topology.ShardID, *replica.Call)
	Cancel(topology.ShardID, *replica.Call)
	// Run calls f on the replica's loop, and then lets the replica advance.
	Run(shard topology.ShardID, f func(*replica.Replica))
	// Inspect calls f with each index of shards and the replica of that shard, possibly in parallel, and then calls done.
	Inspect(shards []topology.ShardID, f func(int, *replica.Replica), done func())
}

// Host is the set of a node's replicas. It is safe for concurrent use.
type Host struct {
	cfg      Config
	rt       task.Runtime
	running  context.Context // canceled when the node stops or fails
	polling  context.Context // derived from running; also canceled by EndPolls
	endPolls context.CancelCauseFunc
	shards   atomic.Int64 // the number of open shards
	control  atomic.Bool  // the control group is open
	settled  atomic.Pointer[settlement]
	format   atomic.Uint32 // see SetClusterFormat
	tracer   atomic.Pointer[tracer]
	sizes    sizes

	// mu guards the fields below. It is held while adding a replica, so that the replica cannot miss a change to them.
	mu          sync.Mutex
	space       replica.Space
	drained     bool
	stopping    bool
	hasRegistry bool // set by the first call of Settle
}

// Open opens the replicas of the initial shards and of all other groups found on disk. Pending requests fail when running is canceled.
func Open(running context.Context, cfg Config) (*Host, error) {
	h := &Host{cfg: cfg, rt: cfg.Runtime, running: running, sizes: sizes{known: map[topology.ShardID]size{}}}
	h.polling, h.endPolls = h.rt.WithCancel(running)
	h.settled.Store(&settlement{shards: cfg.Replica.Shards})
	h.cfg.Replica.Settled = func() int { return h.settled.Load().shards }
	h.cfg.Replica.ClusterFormat = h.ClusterFormat
	h.cfg.Replica.Post = cfg.Loops.Run
	h.cfg.Replica.AwaitShard = h.awaitShardInTask
	if cfg.MoveRate > 0 {
		h.cfg.Replica.Throttle = (&rateLimiter{rate: cfg.MoveRate, now: h.rt.Elapsed}).spend
	}

	for h.Shards() < h.InitialShards() || store.HasShard(cfg.Log, topology.ShardID(h.Shards())) {
		replica := h.cfg.Replica
		replica.Join = replica.Join || h.Shards() >= h.InitialShards() // an added shard has its members on disk
		replica.Shard = topology.ShardID(h.Shards())
		if err := h.open(replica); err != nil {
			return nil, err
		}
	}

	if store.HasShard(cfg.Log, topology.ControlShard) {
		replica := h.cfg.Replica
		replica.Shard = topology.ControlShard
		replica.Join = true
		if err := h.open(replica); err != nil {
			return nil, err
		}
	}

	return h, nil
}

func (h *Host) open(cfg replica.Config) error {
	if err := h.cfg.Loops.Open(cfg); err != nil {
		return err
	}

	if cfg.Shard == topology.ControlShard {
		h.control.Store(true)
	} else {
		h.shards.Add(1)
	}
	return nil
}

// AddShards opens the replicas of shards that were added by splits. bootstrap lists the initial members of each such shard.
func (h *Host) AddShards(bootstrap [][]topology.NodeID) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	for shard := h.Shards(); shard < h.InitialShards()+len(bootstrap); shard++ {
		if err := h.add(topology.ShardID(shard), bootstrap[shard-h.InitialShards()]); err != nil {
			return err
		}
	}
	return nil
}

// AddControlGroup opens the replica of the control group, given its initial members, unless it is open or there are none.
func (h *Host) AddControlGroup(bootstrap []topology.NodeID) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.control.Load() || len(bootstrap) == 0 {
		return nil
	}
	return h.add(topology.ControlShard, bootstrap)
}

// add creates the replica of a new group. The caller holds h.mu.
func (h *Host) add(shard topology.ShardID, bootstrap []topology.NodeID) error {
	cfg := h.cfg.Replica
	cfg.Shard = shard
	cfg.Peers = bootstrap
	cfg.Join = !slices.Contains(cfg.Peers, cfg.Node)
	if err := h.open(cfg); err != nil {
		return fmt.Errorf("open %s: %w", shard.Name(), err)
	}

	// The event runs without h.mu, so it gets copies.
	space := h.space
	drained := h.drained
	stopping := h.stopping
	h.cfg.Loops.Run(shard, func(r *replica.Replica) {
		r.SetSpace(space)
		r.Drain(drained)
		if stopping {
			r.PrepareStop(func() {})
		}
	})
	return nil
}

// ClusterFormat returns the newest format that all nodes are known to support.
func (h *Host) ClusterFormat() codec.Format { return codec.Format(h.format.Load()) }

// SetClusterFormat lets the shards upgrade to a format that all nodes support.
func (h *Host) SetClusterFormat(f codec.Format) { h.format.Store(uint32(f)) }

// Shards returns the number of shards that this node knows of.
func (h *Host) Shards() int { return int(h.shards.Load()) }

// InitialShards returns the cluster's initial number of shards.
func (h *Host) InitialShards() int { return h.cfg.Replica.Shards }

// ShardIDs returns the IDs of all shards.
func (h *Host) ShardIDs() (shards []topology.ShardID) {
	for shard := range topology.ShardID(h.Shards()) {
		shards = append(shards, shard)
	}
	return shards
}

// Groups returns the IDs of all shards, followed by that of the control group if it is open.
func (h *Host) Groups() []topology.ShardID {
	if h.control.Load() {
		return append(h.ShardIDs(), topology.ControlShard)
	}
	return h.ShardIDs()
}

func (h *Host) isOpen(shard topology.ShardID) bool {
	if shard == topology.ControlShard {
		return h.control.Load()
	}
	return int(shard) < h.Shards()
}

// each posts a function to all replicas.
func (h *Host) each(f func(*replica.Replica)) {
	for _, shard := range h.Groups() {
		h.cfg.Loops.Run(shard, f)
	}
}

// Wake lets all replicas advance.
func (h *Host) Wake() { h.each(func(*replica.Replica) {}) }

// Post calls a function on an event loop, unless the loops have stopped.
func (h *Host) Post(f func()) { h.cfg.Loops.Run(0, func(*replica.Replica) { f() }) }

// MarkSaved allows the deletion of a shard's forked replica; see [replica.Replica.MarkSaved].
func (h *Host) MarkSaved(shard topology.ShardID) {
	h.cfg.Loops.Run(shard, (*replica.Replica).MarkSaved)
}

// PeerDown tells all replicas that a peer's process appears to have exited.
func (h *Host) PeerDown(id topology.NodeID) { h.each(func(r *replica.Replica) { r.PeerExited(id) }) }

// SetSpace tells all replicas how much disk space is left.
func (h *Host) SetSpace(s replica.Space) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.space = s
	h.each(func(r *replica.Replica) { r.SetSpace(s) })
}

// Drain tells all replicas whether to yield leadership to other nodes.
func (h *Host) Drain(drained bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.drained = drained
	h.each(func(r *replica.Replica) { r.Drain(drained) })
}

// TransferLeadership transfers leadership of all shards to other nodes, and waits for that until ctx ends. The node does not lead again.
func (h *Host) TransferLeadership(ctx context.Context) error {
	h.mu.Lock()
	h.stopping = true
	h.mu.Unlock()

	shards := h.Groups()
	all := h.newCountdown(len(shards))
	for _, shard := range shards {
		h.cfg.Loops.Run(shard, func(r *replica.Replica) { r.PrepareStop(all.done) })
	}

	if err := h.wait(ctx, all.signal); err != nil {
		return fmt.Errorf("this node still leads some shards: %w", err)
	}
	return nil
}

// ChangeMembers asks this node's replica of a shard for a membership change; see [replica.Replica.ChangeMembers]. If ctx ends first, the
// change may still be made.
func (h *Host) ChangeMembers(ctx context.Context, shard topology.ShardID, change replica.MemberChange) error {
	return h.await(ctx, shard, func(r *replica.Replica, done func(error)) { r.ChangeMembers(change, done) })
}

// await starts an operation on a replica's event loop, and returns its outcome.
func (h *Host) await(ctx context.Context, shard topology.ShardID, start func(r *replica.Replica, done func(error))) error {
	var outcome error
	decided := h.rt.NewSignal()
	h.cfg.Loops.Run(shard, func(r *replica.Replica) {
		start(r, func(err error) {
			outcome = err
			decided.Notify()
		})
	})

	if err := h.wait(ctx, decided); err != nil {
		return err
	}
	return outcome
}

// The texts of these errors are bodies of /health/ready and must not change.
var (
	errReplicaFailed = errors.New("a replica has failed")
	errLoopStuck     = fmt.Errorf("an event loop does not answer: %w", context.DeadlineExceeded)
)

// wait waits for a signal from the event loops, which never comes once the node has stopped.
func (h *Host) wait(ctx context.Context, s task.Signal) error {
	switch {
	case s.Wait(ctx, h.running):
		return nil
	case h.running.Err() != nil:
		return errReplicaFailed
	}
	return context.Cause(ctx)
}

// countdown is a latch that notifies its signal after a fixed number of calls to done.
type countdown struct {
	left   atomic.Int64
	signal task.Signal
}

func (h *Host) newCountdown(n int) *countdown {
	c := &countdown{signal: h.rt.NewSignal()}
	c.left.Store(int64(n) + 1)
	c.done() // cancels the extra count, and fires at once if n is 0
	return c
}

func (c *countdown) done() {
	if c.left.Add(-1) == 0 {
		c.signal.Notify()
	}
}

// Close returns once the host no longer reads the disk.
func (h *Host) Close() { h.sizes.stop() }
