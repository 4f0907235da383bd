// Package peers decides which nodes this node accepts as peers, and where it dials them.
//
// A [Table] wraps the node's durable identity (package identity) for concurrent use, and adds the checks of cluster and node IDs. The
// transport owns the connections and the encoding, and runs the handshake through the table:
//
//	dialer                          receiver
//	Hello                    ->     CheckHello
//	CheckReply, Accept       <-     Hello
//	confirmation             ->     Accept
//	frames may follow        <-     first heartbeat
//
// A rejected hello still shows which node and cluster are at an address. The table learns from it where a peer has moved, that another
// cluster exists (probe.go), and whether and under which ID to bootstrap a cluster (bootstrap.go).
package peers

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"sqsd/node/disk"
	"sqsd/node/identity"
	"sqsd/node/task"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// Config configures a [Table]. Provisional, Hints, Recorded and OnOtherCluster are optional.
type Config struct {
	// Identity configures the node's identity. Open fills in Store and Random. Fail must not block, and may use the table.
	Identity identity.Config
	Cluster  cluster.ID
	// Provisional means that Cluster only stands for the bootstrap settings; see [Table.SetCluster]. An admitted node ignores it, because an
	// earlier release has then completed the bootstrap under that ID.
	Provisional bool
	// OnOtherCluster is called when [Table.OtherClusters] gains a cluster. It must not block.
	OnOtherCluster func(OtherCluster)
	// Hints are additional addresses to dial, for peers that have moved or have not connected yet.
	Hints cluster.Peers
	// Recorded are the addresses at which this node found its peers when it joined. They are dialed last.
	Recorded cluster.Peers
	Runtime  task.Runtime
	// Log returns the log store, which runs its completions through post. It must not call post from within a write.
	Log func(post func(func())) disk.Store
}

// Table holds what a node knows about its peers. It is safe for concurrent use, and only Open and AwaitProgress block.
// Callbacks run without its lock.
type Table struct {
	cfg      Config
	admitted atomic.Bool                       // a copy of identity.Admitted, because the transport reads it for every batch of frames
	lost     atomic.Pointer[[]topology.NodeID] // a copy of identity.Lost, for the same reason
	progress task.Signal

	mu         sync.Mutex
	identity   *identity.Identity
	forgotten  map[topology.NodeID]bool // nodes whose hints no longer apply
	discovered cluster.Peers            // hints from rejected handshakes, and the last addresses of forgotten nodes
	cluster    cluster.ID
	announced  map[topology.NodeID]cluster.ID // by the other bootstrap members, while this node is new
	existing   *Existing
	contacts   []contact
	onChange   func()
	callbacks  []func() // callbacks that unlock runs after releasing mu
}

// Open starts the node's next incarnation, and waits until it is durable.
func Open(ctx context.Context, c Config) (*Table, error) {
	t := &Table{
		cfg: c, progress: c.Runtime.NewSignal(), forgotten: map[topology.NodeID]bool{}, discovered: cluster.Peers{}, cluster: c.Cluster,
		announced: map[topology.NodeID]cluster.ID{}, onChange: func() {},
	}

	opened := task.NewMailbox[error](c.Runtime)
	own := c.Identity
	own.Store = c.Log(t.complete)
	own.Random = c.Runtime
	own.Held = c.Provisional // or a sole bootstrap member, which needs no handshake, would be admitted before SetCluster
	own.Fail = func(err error) {
		t.callbacks = append(t.callbacks, func() {
			c.Identity.Fail(err)
			opened.Put(err) // never blocks, even after Open has returned
		})
	}

	var err error
	t.mu.Lock()
	t.identity, err = identity.Open(own, func() { t.callbacks = append(t.callbacks, func() { opened.Put(nil) }) })
	if err == nil {
		t.lost.Store(new(t.identity.Lost()))
	}
	if err == nil && c.Provisional && t.identity.IsNew() {
		t.cluster = c.Cluster.Provisional()
	}
	t.unlock()
	if err != nil {
		return nil, err
	}

	failed, err := opened.Take(ctx)
	if err != nil {
		return nil, err
	}
	if failed != nil {
		return nil, failed
	}
	return t, nil
}

// unlock releases the lock, and then runs the callbacks that became due while it was held.
func (t *Table) unlock() {
	due := t.callbacks
	t.callbacks = nil
	t.mu.Unlock()
	for _, f := range due {
		f()
	}
}

// complete runs the completion of a write. It must not block the store, because holders of the lock call into it.
func (t *Table) complete(completion func()) {
	t.mu.Lock()
	defer t.unlock()
	completion()
	t.admitted.Store(t.identity.Admitted())
	t.progress.Notify()
}

// Incarnation returns the node's current incarnation.
func (t *Table) Incarnation() identity.Incarnation { return t.identity.Incarnation() } // immutable, so no lock is needed

// Admitted reports whether this node may exchange frames with its peers. Once true, it stays true.
func (t *Table) Admitted() bool { return t.admitted.Load() }

// Missing returns the bootstrap members that a new node must connect to before it is admitted.
func (t *Table) Missing() []topology.NodeID {
	t.mu.Lock()
	defer t.unlock()
	return t.identity.Missing()
}

// Fence stops the node permanently because its data is unusable. Fail is called once that is durable.
func (t *Table) Fence(err error) {
	t.mu.Lock()
	defer t.unlock()
	t.identity.Fence(err)
}

// DeclareLost rejects some peers permanently, and calls done once that is durable; see [identity.Identity.DeclareLost].
func (t *Table) DeclareLost(nodes []topology.NodeID, done func(error)) {
	t.mu.Lock()
	defer t.unlock()
	t.identity.DeclareLost(nodes, func(err error) { t.callbacks = append(t.callbacks, func() { done(err) }) })
	t.lost.Store(new(t.identity.Lost()))
}

// IsLost reports whether a peer was declared lost. The transport must then end the connections that it has accepted from that peer.
func (t *Table) IsLost(id topology.NodeID) bool { return slices.Contains(*t.lost.Load(), id) }

// Lost returns the peers that were declared lost, in order.
func (t *Table) Lost() []topology.NodeID {
	t.mu.Lock()
	defer t.unlock()
	return t.identity.Lost()
}
