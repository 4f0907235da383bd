package membership

import (
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/node/codec"
	"sqsd/node/control/controller"
	"sqsd/node/control/survey"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/settings"
	"sqsd/node/task"
	"sqsd/node/task/hook"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
	"sqsd/wire"
)

// Config configures a reconciler. All functions and interfaces are required.
type Config struct {
	Self   topology.NodeID
	Shards int // initial number of shards
	// Cluster returns the cluster's ID, which changes once when it is bootstrapped. It is zero for a single-node server.
	Cluster func() cluster.ID
	// Format is the newest format that this node supports.
	Format codec.Format
	// These fields are this node's entry in the node registry.
	Address, Zone     string
	ReplicationFactor int // 0 if not set
	// Settings has the cluster's settings.
	Settings *settings.Agreement
	// Parts supplies the totals and details in reports.
	Parts *survey.Parts
	// Missing returns the bootstrap members that a new node must connect to before it takes part in raft.
	Missing func() []topology.NodeID
	// LowDisk reports whether this node is low on disk space. It may be nil.
	LowDisk func() bool
	// Ready returns why this node is not ready, given the status of all its groups. It may be nil.
	Ready func([]replica.Status) error
	// Recall undoes Network.Forget, and ignores nodes that are not forgotten. It may be nil.
	Recall func(topology.NodeID)
	// Now returns cluster time. Nil selects the local clock.
	Now func() time.Time
	// Lost returns the nodes that a recovery has fenced, even if it has not updated the registry yet. It may be nil.
	Lost     func() []topology.NodeID
	Replicas Replicas
	Network  Network
	Runtime  task.Runtime
	Logger   *slog.Logger
}

// Replicas is the reconciler's view of this node's replicas.
type Replicas interface {
	// Status returns the status of all replicas, indexed by shard.
	Status() ([]replica.Status, error)
	// GroupStatus is like Status, but ends with the status of the control group if that is open.
	GroupStatus() ([]replica.Status, error)
	// ChangeMembers asks the replica of a shard for a membership change.
	ChangeMembers(context.Context, topology.ShardID, replica.MemberChange) error
	// Drain tells all replicas whether to yield leadership to other nodes.
	Drain(bool)
	// Registry returns the node registry from a local replica.
	Registry(topology.ShardID) (*queue.Nodes, error)
	// DoIn executes a command in a shard or in the control group.
	DoIn(context.Context, topology.ShardID, wire.Request) (wire.Response, *wire.Error)
	// DoWithRetry executes an idempotent command on a shard, and retries while the shard is unavailable.
	DoWithRetry(context.Context, topology.ShardID, wire.Request) (wire.Response, *wire.Error)
	// AddShards opens the replicas of shards that were added by splits, given their bootstrap members.
	AddShards([][]topology.NodeID) error
	// AddControlGroup opens the replica of the control group, given its bootstrap members, if there are any.
	AddControlGroup([]topology.NodeID) error
	// Settle lets requests go straight to the shards below a number, whose splits are complete.
	Settle(shards int)
	// SetClusterFormat lets the shards upgrade to a format that all nodes support.
	SetClusterFormat(codec.Format)
	// ReadIndex returns a log index of a shard at which every completed command has been applied.
	ReadIndex(context.Context, topology.ShardID) (uint64, *wire.Error)
}

// Network is the node's addresses of its peers, and its connections to them.
type Network interface {
	Connections
	// Known returns all nodes with a known address, including this one.
	Known() cluster.Peers
	// Forget stops dialing a node that is no longer a member.
	Forget(topology.NodeID)
	// DeclareLost rejects some nodes permanently, or fences this node if it is among them. It does not block.
	DeclareLost(nodes []topology.NodeID, done func(error))
}

// Connections sends frames to other nodes. It is unreliable and never waits.
type Connections interface {
	Send(to topology.NodeID, shard topology.ShardID, frame []byte)
	// Reaches reports whether this node is connected to a peer.
	Reaches(topology.NodeID) bool
	// Downtime returns how long a peer has been unreachable. It is 0 if the peer is reachable or has no known address.
	Downtime(topology.NodeID) time.Duration
	// Failure returns why a peer is unreachable, if that is known.
	Failure(topology.NodeID) error
}

// Reconciler applies desired states to the shards that this node leads, and forwards other requests to their leaders.
type Reconciler struct {
	Hooks hook.Func // set only by the simulator

	cfg      Config
	rt       task.Runtime
	started  time.Duration
	gossip   gossip
	drains   drainOrder
	joining  task.Signal // wakes the controller
	mu       sync.Mutex
	asks     map[uint64]*task.Mailbox[response]  // requests in flight, by id
	registry atomic.Pointer[controller.Registry] // see known
	reports  map[topology.NodeID]*survey.Report  // see LatestView
	opened   int                                 // shards to which queues may go, as enabled by this controller
	opening  openProgress
}

// New returns a reconciler.
func New(cfg Config) *Reconciler {
	if cfg.Lost == nil {
		cfg.Lost = func() []topology.NodeID { return nil }
	}

	r := &Reconciler{
		cfg: cfg, rt: cfg.Runtime, started: cfg.Runtime.Elapsed(), joining: cfg.Runtime.NewSignal(),
		asks: map[uint64]*task.Mailbox[response]{}, reports: map[topology.NodeID]*survey.Report{},
	}
	r.registry.Store(&controller.Registry{})
	return r
}

const (
	// requestTimeout is how long a requester waits for a response, and responseTimeout is how long the responder works on one.
	requestTimeout  = 3 * time.Second
	responseTimeout = 2 * time.Second
	// The pauses between two requests to one shard grow from minPause to maxPause.
	minPause = 50 * time.Millisecond
	maxPause = time.Second
)

// Deliver handles a frame for [FrameShard]. It does not block.
func (r *Reconciler) Deliver(from topology.NodeID, frame []byte) {
	switch m, ok := readMessage(frame); {
	case !ok, r.deliverSettings(from, m):
	case m.Request != nil:
		r.rt.Go(func() { r.reply(from, m) })
	default:
		r.mu.Lock()
		defer r.mu.Unlock()
		if asked := r.asks[m.ID]; asked != nil {
			asked.Put(*m.Response)
		}
	}
}

// reply responds to another node's request.
func (r *Reconciler) reply(to topology.NodeID, m message) {
	ctx, cancel := r.rt.WithTimeout(context.Background(), responseTimeout, nil)
	defer cancel()
	a := r.reconcileHere(ctx, *m.Request)
	r.cfg.Logger.Debug("membership: handled a peer's request", "peer", to, "desired", m.Request.Desired, "node", m.Request.Node,
		"shard", m.Request.Shard, "response", a.Text)

	if r.cfg.Recall != nil {
		r.cfg.Recall(to) // a removed node needs responses to finish leaving
	}
	r.send(to, message{ID: m.ID, Response: &a})
}

func (r *Reconciler) send(to topology.NodeID, m message) {
	frame, err := json.Marshal(m, json.Deterministic(true))
	if err != nil {
		r.cfg.Logger.Error("membership: cannot encode a message", "error", err)
		return
	}
	r.cfg.Network.Send(to, FrameShard, frame)
}

// ask sends a request to a node, which may be this one.
func (r *Reconciler) ask(ctx context.Context, to topology.NodeID, q request) response {
	ctx, cancel := r.rt.WithTimeout(ctx, requestTimeout, nil)
	defer cancel()
	if to == r.cfg.Self {
		return r.reconcileHere(ctx, q)
	}

	var nonce [8]byte
	_, _ = r.rt.Read(nonce[:]) // cannot fail
	id := binary.LittleEndian.Uint64(nonce[:])
	responses := task.NewMailbox[response](r.rt)
	r.mu.Lock()
	r.asks[id] = responses
	r.mu.Unlock()

	r.send(to, message{ID: id, Request: &q})
	a, err := responses.Take(ctx)
	r.mu.Lock()
	delete(r.asks, id)
	r.mu.Unlock()
	if err != nil {
		return response{State: elsewhere, Text: fmt.Sprintf("node %d is not responding", to), timedOut: true}
	}
	return a
}

// next returns the node to ask after a response: the leader that the response names, or the next node if that leader is unreachable.
func (r *Reconciler) next(asked topology.NodeID, a response) topology.NodeID {
	reached := r.reached()
	switch {
	case a.State != elsewhere:
		return asked
	case reached[a.Leader] != "":
		return a.Leader
	}
	ids := reached.IDs()
	return ids[(slices.Index(ids, asked)+1)%len(ids)]
}

// reached returns the reachable nodes. They include this one, even if it has no address.
func (r *Reconciler) reached() cluster.Peers {
	peers := cluster.Peers{r.cfg.Self: r.cfg.Address}
	for id, address := range r.cfg.Network.Known() { // order: the result is a map
		if id == r.cfg.Self || r.cfg.Network.Reaches(id) {
			peers[id] = address
		}
	}
	return peers
}
