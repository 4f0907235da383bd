package membership

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"sqsd/cmd/sqsd/internal/auth/audit"
	"sqsd/cmd/sqsd/internal/cluster"
	"sqsd/cmd/sqsd/internal/cluster/transport"
	"sqsd/node"
	"sqsd/node/controller"
	"sqsd/node/queue"
	"sqsd/wire"
)

// Config is what a reconciler is told.
type Config struct {
	Self    node.NodeID
	Cluster cluster.ID // zero for a node alone
	Shards  int        // that the cluster began with
	// Account and Region are those of the cluster.
	Account, Region string
	// Address, Zone and Wanted are what the node says of itself in the record of nodes.
	Address, Zone string
	Wanted        int // on how many nodes each shard is to live; 0 if nobody has said it
	// ReplaceAfter is how long a node may be away until others get its shards.
	ReplaceAfter time.Duration
	// Members says who has which shard, as far as the nodes that can be reached know it.
	Members func(context.Context) []controller.View
	// Missing are the peers that the node waits to meet before it takes part.
	Missing  func() []node.NodeID
	Replicas Replicas
	Network  Network
	Audit    *audit.Log
	Logger   *slog.Logger
}

// Replicas are this node's.
type Replicas interface {
	// Status reports on all of them, by shard.
	Status() ([]node.Status, error)
	// ChangeMembers asks one of them for a change of its shard's members.
	ChangeMembers(context.Context, node.ShardID, node.MemberChange) error
	// Drain tells all of them whether others are to lead in their place.
	Drain(bool)
	// Nodes is the record of nodes as this node has it.
	Nodes() (*queue.Nodes, error)
	// Do has shard 0 carry out a request about no queue.
	Do(context.Context, wire.Request) (wire.Response, *wire.Error)
	// Insist has a shard carry out a request that may come twice, and tries again while that has no leader.
	Insist(context.Context, node.ShardID, wire.Request) (wire.Response, *wire.Error)
	// AddShards opens the replicas of shards that the cluster has got since it began, of which these are the first members.
	AddShards([][]node.NodeID) error
}

// Network sends frames to other nodes. It is unreliable and never waits.
type Network interface {
	Send(to node.NodeID, frames []transport.Frame)
	// Peers are all nodes with a known address, this one among them.
	Peers() cluster.Peers
	// Reaches says that a node takes frames of this one.
	Reaches(node.NodeID) bool
	// Away says since when a node with a known address has not been reachable; it is zero for others.
	Away(node.NodeID) time.Time
	// Failure is why a node is not reachable, as far as that is known.
	Failure(node.NodeID) error
	// Forget ends the search for a node that is no member any more.
	Forget(node.NodeID)
}

// Reconciler brings about desired states in the shards that this node leads, and asks other leaders for the same.
type Reconciler struct {
	cfg    Config
	began  time.Time
	mu     sync.Mutex
	asks   map[uint64]chan answer // requests under way, by id
	record *controller.Record     // see known
	opened int                    // shards to which queues may go, as this steward has seen to it
}

// New makes a reconciler.
func New(cfg Config) *Reconciler {
	return &Reconciler{cfg: cfg, began: time.Now(), asks: map[uint64]chan answer{}, record: &controller.Record{}}
}

const (
	// patience is how long a node has for an answer, and answerWithin how long it takes at most to give one.
	patience     = 3 * time.Second
	answerWithin = 2 * time.Second
	// The pauses between two requests to one shard grow from minPause to maxPause.
	minPause = 50 * time.Millisecond
	maxPause = time.Second
)

// Deliver takes those of the frames that are requestShard. It does not wait.
func (r *Reconciler) Deliver(from node.NodeID, frames []transport.Frame) {
	for _, f := range frames {
		m, ok := readMessage(f)
		switch {
		case !ok:
		case m.Request != nil:
			go r.reply(from, m)
		default:
			r.mu.Lock()
			if asked := r.asks[m.ID]; asked != nil {
				asked <- *m.Answer
				delete(r.asks, m.ID)
			}
			r.mu.Unlock()
		}
	}
}

// reply answers another node's request.
func (r *Reconciler) reply(to node.NodeID, m message) {
	ctx, cancel := context.WithTimeout(context.Background(), answerWithin)
	defer cancel()
	a := r.reconcileHere(ctx, *m.Request)
	r.cfg.Logger.Debug("membership: handled a peer's request", "peer", to, "desired", m.Request.Desired, "node", m.Request.Node,
		"shard", m.Request.Shard, "response", a.Text)
	r.send(to, message{ID: m.ID, Answer: &a})
}

func (r *Reconciler) send(to node.NodeID, m message) {
	f, err := m.frame()
	if err != nil {
		r.cfg.Logger.Error("membership: cannot encode a message", "error", err)
		return
	}
	r.cfg.Network.Send(to, []transport.Frame{f})
}

// ask sends a request to a node, perhaps this one.
func (r *Reconciler) ask(ctx context.Context, to node.NodeID, q request) answer {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if to == r.cfg.Self {
		return r.reconcileHere(ctx, q)
	}
	id, answered := rand.Uint64(), make(chan answer, 1)
	r.mu.Lock()
	r.asks[id] = answered
	r.mu.Unlock()
	r.send(to, message{ID: id, Request: &q})
	select {
	case a := <-answered:
		return a
	case <-ctx.Done():
		r.mu.Lock()
		delete(r.asks, id)
		r.mu.Unlock()
		return answer{State: elsewhere, Text: fmt.Sprintf("node %d is not responding", to)}
	}
}

// next chooses the node to ask after one that could not do it: the leader that this has named, or the next node if that one
// cannot be asked.
func (r *Reconciler) next(asked node.NodeID, a answer) node.NodeID {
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

// reached are the nodes that this one can ask, itself among them, even if it is alone and has no address.
func (r *Reconciler) reached() cluster.Peers {
	peers := cluster.Peers{r.cfg.Self: r.cfg.Address}
	for id, address := range r.cfg.Network.Peers() {
		if id == r.cfg.Self || r.cfg.Network.Reaches(id) {
			peers[id] = address
		}
	}
	return peers
}
