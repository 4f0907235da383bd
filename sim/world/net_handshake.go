package world

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/control/membership"
	"sqsd/node/peers"
	"sqsd/node/peers/link"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// Fault model of connections: before frames pass, two node incarnations exchange a hello, a reply, a confirmation and an acceptance. Each
// may be lost or late. Meanwhile frames wait in the peer's outbox, which keeps a bounded backlog. A node accepts frames, even late
// ones, from every incarnation that it has accepted and that no recovery has declared lost. When a process ends, its peers know at once
// that the connection is closed. Otherwise they notice a dead path by its missing heartbeats.

const (
	// The pause between two hellos grows from minRedial to maxRedial.
	minRedial = 100 * time.Millisecond
	maxRedial = 400 * time.Millisecond
	// beatEvery and beatTimeout are those of the server's transport.
	beatEvery   = time.Second
	beatTimeout = 4 * time.Second
)

// The trace tells by these values where a frame was dropped.
const droppedByReceiver, droppedBySender = 2, 3

// transport is a node's connections in one boot. It implements daemon.Network and replica.Network. Package peers makes its decisions.
type transport struct {
	process  *process
	table    *peers.Table
	cluster  cluster.ID                 // as of the latest call of follow
	outgoing []*connection              // in ascending ID order
	accepted map[bootOf]topology.NodeID // the IDs of the boots that may send frames
}

// bootOf identifies a run of a machine's node.
type bootOf struct {
	machine topology.NodeID
	boot    uint64
}

// connection carries frames to one peer.
type connection struct {
	to        topology.NodeID
	addresses []string // empty once the peer is forgotten
	peer      *process // nil while there is no connection
	dialing   bool
	heard     time.Duration
	outbox    *link.Outbox
	lanes     *lanes
}

func newTransport(p *process) *transport {
	t := &transport{process: p, table: p.daemon.Peers, accepted: map[bootOf]topology.NodeID{}}
	t.table.OnChange(t.follow)
	t.follow()
	return t
}

// start begins to dial.
func (t *transport) start() {
	t.follow()
	t.beat()
}

// follow keeps a connection for each peer with an address.
func (t *transport) follow() {
	w := t.process.world
	known := t.table.Candidates()
	for _, id := range slices.Sorted(maps.Keys(known)) {
		if t.to(id) == nil {
			t.outgoing = append(t.outgoing, &connection{to: id, heard: w.Now(), outbox: link.NewOutbox(w.plan.cluster.budget)})
		}
	}

	t.outgoing = slices.DeleteFunc(t.outgoing, func(c *connection) bool {
		c.addresses = known[c.to]
		return c.addresses == nil
	})

	before := t.cluster
	t.cluster = t.table.Cluster()
	for _, c := range t.outgoing {
		if c.dialing && t.cluster != before {
			t.process.after(0, func() { t.dial(c, 0) })
		}
		t.connect(c)
	}
}

func (t *transport) to(id topology.NodeID) *connection {
	return lists.Find(t.outgoing, func(c *connection) bool { return c.to == id })
}

// connected returns the number of peers to which it has a connection.
func (t *transport) connected() int {
	return lists.Count(t.outgoing, func(c *connection) bool { return c.peer != nil })
}

func (t *transport) Reaches(id topology.NodeID) bool {
	c := t.to(id)
	return c != nil && c.peer != nil
}

func (t *transport) Downtime(id topology.NodeID) time.Duration {
	if c := t.to(id); c != nil && c.peer == nil {
		return max(t.process.world.Now()-c.heard, 1)
	}
	return 0
}

func (t *transport) Failure(topology.NodeID) error { return nil }

// Send sends a frame, or holds it until there is a connection.
func (t *transport) Send(to topology.NodeID, shard topology.ShardID, frame []byte) {
	p := t.process
	w := t.process.world
	followSend(p, to, shard, frame)
	if to == p.metadata.Node {
		w.network.send(p.id, p.id, shard, frame)
		return
	}

	if shard != membership.FrameShard && !p.hasForked(shard) {
		if m, ok := event.ReadRaftMessage(p.replica(int(shard)), frame); ok {
			w.on.RaftSent.Publish(m)
		} else if c, ok := event.ReadChunk(p.replica(int(shard)), to, frame); ok {
			w.on.ChunkSent.Publish(c)
		} else if event.IsSyncNotice(frame) {
			w.on.NoticeSent.Publish(p.replica(int(shard)))
		}
	}

	if c := t.to(to); c != nil && t.table.Admitted() {
		t.put(c, link.Frame{Shard: shard, Body: frame})
	} else {
		w.Trace.Hash(engine.KindDrop, uint64(to), droppedBySender)
	}
}

// beat closes the connections on which no heartbeat has arrived for long, and those that a peer has ended because this node is lost.
func (t *transport) beat() {
	p := t.process
	w := t.process.world
	for _, c := range t.outgoing {
		if c.peer == nil {
			continue
		}

		isInContact := c.peer.isRunning() && w.network.connects(p, c.peer)
		if isInContact && !c.peer.daemon.Peers.IsLost(p.metadata.Node) {
			c.heard = w.Now()
		} else if isInContact || w.Now()-c.heard >= beatTimeout {
			t.setPeer(c, nil)
			t.connect(c)
		}
	}
	p.after(beatEvery, t.beat)
}

// broken closes the connections to a process that has exited, and returns its node ID, or 0 if there was no connection.
func (t *transport) broken(peer *process) (id topology.NodeID) {
	for _, c := range t.outgoing {
		if c.peer == peer {
			id = c.to
			t.setPeer(c, nil)
			t.connect(c)
		}
	}
	return id
}

// connect dials until there is a connection.
func (t *transport) connect(c *connection) {
	if c.dialing || c.peer != nil || !t.process.open {
		return
	}

	c.dialing = true
	var dial func(tries int)
	dial = func(tries int) {
		c.dialing = c.peer == nil && c.addresses != nil
		if !c.dialing {
			return
		}
		t.dial(c, tries)
		t.process.after(min(minRedial*time.Duration(1+tries/4), maxRedial), func() { dial(tries + 1) })
	}
	t.process.after(0, func() { dial(0) })
}

// dial tries one of a peer's addresses.
func (t *transport) dial(c *connection, tries int) {
	if c.addresses == nil {
		return
	}
	if peer := t.process.world.byAddress(c.addresses[tries%len(c.addresses)]); peer != nil {
		t.shake(c, peer)
	}
}

// shake attempts a handshake with whatever runs on a machine.
func (t *transport) shake(c *connection, peer *process) {
	p := t.process
	hello := t.table.Hello(c.to)
	dialer := bootOf{p.id, p.boot}
	t.tell(peer, nil, func(other *transport) {
		respond, rejected := other.table.CheckHello(hello)
		peer.checkRejection(p, hello, rejected)
		if !respond {
			return
		}

		reply := other.table.Hello(hello.From)
		other.tell(p, t, func(*transport) {
			if t.table.CheckReply(c.to, reply) != nil {
				return
			}
			t.accept(peer, reply, func() {
				t.tell(peer, other, func(*transport) {
					if rejected != nil {
						return
					}
					other.accept(p, hello, func() {
						other.accepted[dialer] = hello.From
						other.tell(p, t, func(*transport) { t.opened(c, other) })
					})
				})
			})
		})
	})
}

// tell sends a step of a handshake to a machine. It is lost unless the expected boot runs there, or any open one if that is nil.
func (t *transport) tell(to *process, expected *transport, take func(*transport)) {
	t.process.world.network.sendHandshake(t.process.id, to.id, func() {
		if other := to.transport; to.open && to.reachable() && (expected == nil || expected == other) {
			to.trace(engine.KindHandshake, uint64(t.process.id))
			to.event(ofNode, func() { take(other) })
		}
	})
}

// accept lets the node verify and record a peer. then is called unless it rejects the peer.
func (t *transport) accept(peer *process, h peers.Hello, then func()) {
	p := t.process
	address := peer.address()
	t.table.Accept(h, func(err error) {
		p.checkRejection(peer, h, err)
		if err != nil {
			return
		}
		if peer.isStill(h) {
			p.metAddresses[peer.id-1] = address
		}
		p.noteAdmitted()
		then()
	})
}

// opened sends the frames that were waiting.
func (t *transport) opened(c *connection, other *transport) {
	p := t.process
	peer := other.process
	if peer.transport != other {
		return
	}
	c.heard = p.world.Now()
	t.setPeer(c, peer)
}

// isStill reports whether the incarnation that sent a hello is running.
func (p *process) isStill(h peers.Hello) bool {
	return p.open && p.daemon.Peers.Incarnation() == h.Self
}

// checkRejection checks that a node has a good reason to reject a hello.
func (p *process) checkRejection(peer *process, h peers.Hello, err error) {
	isEarly := h.Cluster.IsProvisional() || errors.Is(err, peers.ErrBootstrapping)
	if err == nil || isEarly || (errors.Is(err, peers.ErrOtherNode) && h.To != p.metadata.Node) {
		return
	}

	p.printf("rejects node %d: %v", peer.id, err)
	switch {
	case p.failure != nil: // the node is about to stop
	case peer.loss != nil || p.loss != nil: // one of the two has lost data
	case !peer.isStill(h): // the hello is from an earlier incarnation
	case p.world.disaster.isDeclared(h.From) || p.world.disaster.isDeclared(h.To): // a recovery has declared one of them lost
	default:
		engine.Violate(model.Live, "", "node %d was rejected although its disk is intact: %v", peer.id, err)
	}
}

// accepts returns the ID under which the node accepts frames from a boot of a machine, or 0.
func (p *process) accepts(from topology.NodeID, boot uint64) topology.NodeID {
	switch {
	case !p.open || !p.reachable():
		return 0
	case from == p.id && boot == p.boot:
		return p.metadata.Node
	}

	id := p.transport.accepted[bootOf{from, boot}]
	if !p.daemon.Peers.Admitted() || p.daemon.Peers.IsLost(id) {
		return 0
	}
	return id
}

// deliver handles a frame from a boot of a machine.
func (p *process) deliver(machine topology.NodeID, boot uint64, shard topology.ShardID, frame []byte) {
	from := p.accepts(machine, boot)
	if from == 0 || (shard != membership.FrameShard && p.member(int(shard)) == nil) {
		p.world.Trace.Hash(engine.KindDrop, uint64(p.id), droppedByReceiver)
		return
	}

	p.trace(engine.KindDeliver, xxhash.Sum64(frame)^uint64(from)<<32)
	if shard == membership.FrameShard {
		p.event(ofNode, func() { p.daemon.Members.Deliver(from, frame) })
		return
	}

	if p.paused {
		p.event(int(shard), func() { p.member(int(shard)).replica.Deliver(from, frame) })
		return
	}
	p.member(int(shard)).replica.Deliver(from, frame) // the most frequent event, so it avoids a closure
	p.afterEvent(int(shard))
}
