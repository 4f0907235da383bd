package host

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sqsd/cmd/sqsd/internal/cluster/transport"
	"sqsd/node"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/store"
)

// Config configures a host. All fields except MoveRate are required.
type Config struct {
	// Replica is the configuration of every replica; Shard is filled in.
	Replica node.Config
	// Loops is the number of event loops. Shards are assigned to them in turn, including shards that a split adds.
	Loops int
	// MoveRate limits the snapshot bytes per second that all replicas together send; 0 means no limit.
	MoveRate int
	// Disk gives each shard its view of the node's disk.
	Disk Disk
	// Peers sends frames to other nodes.
	Peers Sender
	// OnFail is called when a replica has stopped permanently. It runs on an event loop and must not block.
	OnFail func(error)
	Logger *slog.Logger
}

// Disk is the node's disk.
type Disk interface {
	// Shard returns the disk as one shard sees it; post runs completions as events of the shard.
	Shard(post func(func())) disk.Disk
	// StateSizeOf is about how many bytes the keys of a range have in the state store.
	StateSizeOf(lo, hi []byte) uint64
}

// Sender sends frames to other nodes. It is unreliable and never waits.
type Sender interface {
	// The bodies of the frames are the sender's from then on, the slice is not.
	Send(to node.NodeID, frames []transport.Frame)
}

// Host runs the replicas of one node.
type Host struct {
	cfg      Config
	clocks   *clocks
	adding   sync.Mutex
	replicas atomic.Pointer[[]*member] // by shard; when there are more, another slice takes its place
	space    node.Space                // with drained, what later replicas are told
	drained  bool
	loops    []*loop
	failing  sync.Once
	failed   chan struct{} // closed when a replica has failed
	ending   chan struct{} // closed when polls should end
	drain    sync.Once
	tracer   atomic.Pointer[tracer]
	sizes    sizes
}

// Start opens all replicas and runs them.
func Start(cfg Config) (*Host, error) {
	if cfg.MoveRate > 0 {
		cfg.Replica.Throttle = (&rateLimiter{rate: cfg.MoveRate}).spend
	}
	h := &Host{cfg: cfg, clocks: &clocks{table: node.ClockTable{}}, failed: make(chan struct{}), ending: make(chan struct{})}
	h.sizes.known = map[node.ShardID]size{}
	h.replicas.Store(&[]*member{})
	start := time.Now()
	for range max(1, cfg.Loops) {
		h.loops = append(h.loops, newLoop(start, cfg.Peers))
	}
	log := cfg.Disk.Shard(func(func()) {}).Log
	for shard := node.ShardID(0); int(shard) < cfg.Replica.Shards || store.HasShard(log, shard); shard++ {
		replica := cfg.Replica
		replica.Join = replica.Join || int(shard) >= cfg.Replica.Shards // that has begun before, and knows its members
		m, err := h.open(shard, replica)
		if err != nil {
			return nil, err
		}
		m.loop.members = append(m.loop.members, m)
	}
	for _, l := range h.loops {
		go l.run(h.failed, h.broken)
	}
	return h, nil
}

// open opens the replica of the next shard. It does nothing until its loop has it.
func (h *Host) open(shard node.ShardID, cfg node.Config) (*member, error) {
	cfg.Shard = shard
	l := h.loops[int(shard)%len(h.loops)]
	m := &member{loop: l, shard: shard, wakeAt: never, touched: true}
	var err error
	m.replica, err = node.Open(cfg, node.Env{
		Clock: m, Network: network{h, l}, Host: reports{h}, Random: rand.Reader, Clocks: h.clocks,
		Disk: h.cfg.Disk.Shard(func(f func()) { l.post(event{member: m, run: f}) }),
	})
	if err != nil {
		return nil, err
	}
	all := append(slices.Clone(h.members()), m)
	h.replicas.Store(&all)
	return m, nil
}

// members are the replicas, by shard.
func (h *Host) members() []*member { return *h.replicas.Load() }

// loopsOf returns the loops that run the given replicas. The others are idle, and waking them would only cost time.
func (h *Host) loopsOf(members []*member) []*loop { return h.loops[:min(len(h.loops), len(members))] }

// AddShards opens the replicas of shards that were added by splits. bootstrap lists the initial members of each such shard.
func (h *Host) AddShards(bootstrap [][]node.NodeID) error {
	h.adding.Lock()
	defer h.adding.Unlock()
	for shard := len(h.members()); shard < h.cfg.Replica.Shards+len(bootstrap); shard++ {
		cfg := h.cfg.Replica
		cfg.Peers = bootstrap[shard-cfg.Shards]
		cfg.Join = !slices.Contains(cfg.Peers, cfg.Node)
		m, err := h.open(node.ShardID(shard), cfg)
		if err != nil {
			return fmt.Errorf("open shard %d: %w", shard, err)
		}
		space, drained := h.space, h.drained
		m.loop.post(event{member: m, run: func() {
			m.loop.members = append(m.loop.members, m)
			m.replica.SetSpace(space)
			m.replica.Drain(drained)
		}})
	}
	return nil
}

// Deliver passes frames from a peer to the replicas. It drops frames for unknown shards.
func (h *Host) Deliver(from node.NodeID, frames []transport.Frame) {
	members := h.members()
	for _, l := range h.loopsOf(members) {
		l.deliver(from, frames, members)
	}
}

// each has all replicas do something, soon.
func (h *Host) each(do func(*node.Replica)) {
	for _, m := range h.members() {
		m.loop.post(event{member: m, run: func() { do(m.replica) }})
	}
}

// PeerDown tells all replicas that a peer's process appears to have exited.
func (h *Host) PeerDown(id node.NodeID) { h.each(func(r *node.Replica) { r.PeerExited(id) }) }

// SetSpace tells all replicas how much disk space is left.
func (h *Host) SetSpace(s node.Space) {
	h.adding.Lock()
	defer h.adding.Unlock()
	h.space = s
	h.each(func(r *node.Replica) { r.SetSpace(s) })
}

// Drain tells all replicas whether to yield leadership to other nodes.
func (h *Host) Drain(drained bool) {
	h.adding.Lock()
	defer h.adding.Unlock()
	h.drained = drained
	h.each(func(r *node.Replica) { r.Drain(drained) })
}

// broken stops the host because a replica panicked.
func (h *Host) broken(m *member, p any, stack []byte) {
	applying := m.replica.Applying()
	h.cfg.Logger.Error("a replica stopped on an invariant violation", "shard", m.shard, "panic", p,
		"applying", applying, "stack", string(stack))
	err := fmt.Errorf("%w: %v", errInvariant, p)
	if applying != "" {
		err = fmt.Errorf("apply %s: %w", applying, err)
	}
	reports{h}.Fail(m.shard, err)
}

// errInvariant means that a replica stopped because its state or log violated an invariant.
var errInvariant = errors.New("invariant violation")

// TransferLeadership transfers leadership of all shards to other nodes, and waits for that until ctx ends. The node does not lead again.
func (h *Host) TransferLeadership(ctx context.Context) error {
	all := h.members()
	left := make(chan struct{}, len(all))
	for _, m := range all {
		m.loop.post(event{member: m, run: func() { m.replica.PrepareStop(func() { left <- struct{}{} }) }})
	}
	for range all {
		select {
		case <-left:
		case <-h.failed:
			return errReplicaFailed
		case <-ctx.Done():
			return fmt.Errorf("this node still leads some shards: %w", ctx.Err())
		}
	}
	return nil
}

// Stop stops the event loops. Pending requests fail with ServiceUnavailable. The caller may then close the disk.
func (h *Host) Stop() {
	h.sizes.stop()
	for _, l := range h.loops {
		close(l.stop)
	}
	for _, l := range h.loops {
		<-l.ended
	}
	h.failing.Do(func() { close(h.failed) })
}

// ChangeMembers asks this node's replica of a shard for a change of the shard's members, see [node.Replica.ChangeMembers].
// If ctx ends first, the change may yet be made.
func (h *Host) ChangeMembers(ctx context.Context, shard node.ShardID, change node.MemberChange) error {
	m := h.members()[shard]
	answer := make(chan error, 1)
	m.loop.post(event{member: m, run: func() {
		m.replica.ChangeMembers(change, func(err error) { answer <- err })
	}})
	select {
	case err := <-answer:
		return err
	case <-h.failed:
		return errReplicaFailed
	case <-ctx.Done():
		return ctx.Err()
	}
}

var errReplicaFailed = errors.New("a replica has failed")

// statusTimeout is how long the event loops may take to report before the node counts as stuck.
const statusTimeout = 2 * time.Second

// Status returns the status of all replicas, indexed by shard, or an error if an event loop does not respond in time. The error texts are
// bodies of /health/ready and must not change.
func (h *Host) Status() ([]node.Status, error) {
	return Ask(h, h.ShardIDs(), func(r *node.Replica) node.Status { return r.Status() })
}

// ShardIDs returns the IDs of all shards.
func (h *Host) ShardIDs() (shards []node.ShardID) {
	for shard := range node.ShardID(h.Shards()) {
		shards = append(shards, shard)
	}
	return shards
}

// Registry returns the node registry from the local replica of shard 0.
func (h *Host) Registry() (*queue.Nodes, error) {
	got, err := Ask(h, []node.ShardID{0}, (*node.Replica).Nodes)
	if err != nil {
		return nil, err
	}
	return got[0], nil
}

// Ask runs a function on the replicas of some shards, each on its event loop. It returns the results in the order of shards, or an error if
// a loop does not respond in time.
func Ask[T any](h *Host, shards []node.ShardID, question func(*node.Replica) T) ([]T, error) {
	ctx, cancel := context.WithTimeout(context.Background(), statusTimeout)
	defer cancel()
	all := make([]T, len(shards))
	members, answers := h.members(), make(chan struct{}, len(h.loops))
	loops := h.loopsOf(members)
	for _, l := range loops {
		l.post(event{look: func() {
			for i, shard := range shards {
				if m := members[shard]; m.loop == l {
					l.working = m
					all[i] = question(m.replica)
				}
			}
			answers <- struct{}{}
		}})
	}
	for range loops {
		select {
		case <-answers:
		case <-h.failed:
			return nil, errReplicaFailed
		case <-ctx.Done():
			return nil, fmt.Errorf("an event loop does not answer: %w", ctx.Err())
		}
	}
	return all, nil
}

// Load is how busy the loops are.
type Load struct {
	Waiting int    // events that wait in inboxes
	Dropped uint64 // frames dropped because an inbox was full, since the start
}

// Load reports how busy the loops are.
func (h *Host) Load() Load {
	var sum Load
	for _, l := range h.loops {
		waiting, dropped := l.load()
		sum.Waiting += waiting
		sum.Dropped += dropped
	}
	return sum
}

// network is the replicas' view of other replicas.
type network struct {
	h *Host
	l *loop // of the replica that sends
}

func (n network) Send(to node.NodeID, shard node.ShardID, frame []byte) {
	if to == n.h.cfg.Replica.Node {
		n.h.Deliver(to, []transport.Frame{{Shard: shard, Body: frame}})
		return
	}
	n.l.send(to, transport.Frame{Shard: shard, Body: frame})
}

// reports takes what replicas have to say.
type reports struct{ h *Host }

func (r reports) Fail(shard node.ShardID, err error) {
	r.h.failing.Do(func() { close(r.h.failed) })
	r.h.cfg.OnFail(fmt.Errorf("replica of shard %d: %w", shard, err))
}

func (r reports) Logf(shard node.ShardID, format string, args ...any) {
	r.h.cfg.Logger.Info(fmt.Sprintf(format, args...), "shard", shard)
}

func (r reports) Debugf(shard node.ShardID, format string, args ...any) {
	r.h.cfg.Logger.Debug(fmt.Sprintf(format, args...), "shard", shard)
}

func (r reports) Probe(name string) { r.h.cfg.Logger.Debug(name) }
