package world

import (
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/control/membership"
	"sqsd/node/peers/link"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/simnet"
)

// Blind spots: nothing requires a frame to take the right lane. Calls between replicas of different shards rarely return an error, and no
// run has a duplicate of a forwarded call behind reordered frames.

// handshakeBytes is the size of each step of a handshake.
const handshakeBytes = 100

// network carries the frames of a run over the simulated links, and records the links' faults. Frames that a node sends to itself
// always arrive.
type network struct {
	*simnet.Network
	world *World
	// deliver receives a frame that has arrived. boot is that of the sender.
	deliver func(to, from topology.NodeID, boot uint64, shard topology.ShardID, frame []byte)
}

func newNetwork(w *World, plan simnet.Config, machines int) *network {
	latency := func(from, to int) time.Duration {
		return plan.DrawLatency(w.stream("link %d to %d", from, to), w.plan.Zone(topology.NodeID(from+1)), w.plan.Zone(topology.NodeID(to+1)))
	}
	n := &network{world: w, Network: simnet.New(w.Engine, plan, machines, latency)}
	n.Overflowed = func() { w.probe(probeLinkOverflow) }

	n.deliver = func(to, from topology.NodeID, boot uint64, shard topology.ShardID, frame []byte) {
		if delay := w.hooks.ackDelay(shard, frame); delay > 0 {
			w.After(delay, func() { w.machine(to).deliver(from, boot, shard, frame) })
			return
		}
		w.machine(to).deliver(from, boot, shard, frame)
	}
	return n
}

// link returns the link from one machine to another.
func (n *network) link(from, to topology.NodeID) *simnet.Link { return &n.Links[from-1][to-1] }

// send sends a frame from one machine to another.
func (n *network) send(from, to topology.NodeID, shard topology.ShardID, frame []byte) {
	const lateCopyPercent = 5
	w := n.world
	w.Trace.Hash(engine.KindSend, uint64(from), xxhash.Sum64(frame)^uint64(to)<<32^uint64(shard))
	boot := w.machine(from).boot
	target := w.machine(to)
	r := w.Jitter("frames", int(from), int(to), int(shard))
	if to == from {
		w.After(r.Duration(time.Microsecond, 20*time.Microsecond)+w.splits.takeDelay(), func() {
			n.deliver(to, from, boot, shard, frame)
		})
		return
	}

	w.follow.Left(frame)
	id := target.metadata.Node
	sentAt := w.Now()
	deliver := func() {
		if w.Now()-sentAt > lateFrame {
			w.causes.noteLateFrame(w.machine(from), boot, target, frame)
		}
		if target.metadata.Node == id { // the connection was to that node
			if w.follow != nil && target.accepts(from, boot) != 0 {
				w.follow.Arrived(frame)
			}
			n.deliver(to, from, boot, shard, slices.Clone(frame))
		}
	}

	link := n.link(from, to)
	if until, disturbed := n.Send(link, r, len(frame), deliver); disturbed {
		w.causes.noteFrame(from, to, shard, frame, until)
	}

	if shard == membership.FrameShard && !link.Healed && !w.plan.faultFree && r.Chance(lateCopyPercent) {
		w.probe(probeLateRequest)
		n.Arrive(link, w.Now()+r.Duration(0, lateRequest), deliver)
	}
}

func (n *network) sendHandshake(from, to topology.NodeID, take func()) {
	n.world.Trace.Hash(engine.KindSend, uint64(from), uint64(to))
	if _, disturbed := n.Send(n.link(from, to), n.world.Jitter("handshakes", int(from), int(to)), handshakeBytes, take); disturbed {
		n.world.causes.note(n.world.machine(from), n.world.machine(to), connectionCause)
	}
}

// connects reports whether bytes pass between two machines in both directions.
func (n *network) connects(p, q *process) bool {
	there, back := n.link(p.id, q.id), n.link(q.id, p.id)
	return !there.Blocked && !back.Blocked && max(there.CloggedUntil, back.CloggedUntil) <= n.world.Now()
}

// streamDelay draws how long bytes of a stream take.
func (n *network) streamDelay(from, to *process) time.Duration {
	return n.link(from.id, to.id).Latency + n.world.Jitter("streams", int(from.id), int(to.id)).Spread(n.world.plan.link.Jitter)
}

func (n *network) clog(from, to int, until time.Duration) {
	l := &n.Links[from][to]
	l.CloggedUntil = max(l.CloggedUntil, until)
	n.recordLink(from, to, "clogged", until)
}

func (n *network) slow(from, to int, until time.Duration) {
	l := &n.Links[from][to]
	l.SlowUntil = max(l.SlowUntil, until)
	n.recordLink(from, to, "slow", until)
}

// partition blocks the links for which lost returns true, and unblocks all others.
func (n *network) partition(lost func(from, to int) bool) {
	n.Partition(lost)
	n.recordLinks()
	n.world.causes.update()
}

// heal ends the faults of the links between some machines.
func (n *network) heal(machines func(i int) bool) {
	n.Heal(machines)
	n.recordLinks()
	n.world.causes.update()
}

// lastContact returns when two nodes could last communicate.
func (n *network) lastContact(p, q *process) time.Duration {
	last := n.world.Now()
	if !q.isRunning() {
		last = q.silentSince
	}
	for _, l := range []*simnet.Link{n.link(p.id, q.id), n.link(q.id, p.id)} {
		if l.Blocked {
			last = min(last, l.BlockedSince)
		}
	}
	return last
}

// Model of lanes: every frame passes through the product's outbox. On a narrow link each lane transmits one frame at a time, and takes its
// next batch when the previous one has left. On other links a connected peer's frames leave the outbox at once.

// lanes is the state of the lanes to a peer, from a handshake until the connection breaks.
type lanes struct {
	batches [link.Lanes][]link.Frame // what each lane is transmitting
	// owed are the requests and responses that entered the outbox on this connection and have not left it.
	owed [][]byte
}

// setPeer opens a connection's lanes to a machine, or closes them if peer is nil. Frames that were being transmitted are lost.
func (t *transport) setPeer(c *connection, peer *process) {
	if peer == c.peer { // a redundant handshake
		return
	}
	c.peer = peer
	c.lanes = &lanes{}
	c.outbox.SetConnected(peer != nil, t.process.world.Now())
	if peer != nil {
		for lane := range link.Lanes {
			t.write(c, lane)
		}
	}
}

// put queues a frame for a peer.
func (t *transport) put(c *connection, f link.Frame) {
	lane := c.outbox.Put(f, t.process.world.Now())
	if c.peer == nil {
		return
	}

	if f.Shard != membership.FrameShard && replica.IsRequestFrame(f.Body) {
		c.lanes.owed = append(c.lanes.owed, f.Body)
	}
	if len(c.lanes.batches[lane]) == 0 {
		t.write(c, lane)
	}
}

// write releases a lane's previous batch, and sends the following ones.
func (t *transport) write(c *connection, lane link.Lane) {
	w := t.process.world
	batch := &c.lanes.batches[lane]
	for {
		c.outbox.Written(lane, w.Now())
		*batch = c.outbox.Take(lane, (*batch)[:0])
		switch {
		case len(*batch) == 0:
			t.checkOwed(c)
			return
		case w.plan.link.Narrow > 0:
			t.transmit(c, lane, *batch)
			return
		}
		for _, f := range *batch {
			t.emit(c, f)
		}
	}
}

// transmit sends the rest of a lane's batch over a narrow link.
func (t *transport) transmit(c *connection, lane link.Lane, rest []link.Frame) {
	if len(rest) == 0 {
		t.write(c, lane)
		return
	}
	p := t.process
	n := t.process.world.network
	opened := c.lanes
	n.Transmit(n.link(p.id, c.peer.id), len(rest[0].Body), p.inThisBoot(func() {
		if c.lanes == opened {
			t.emit(c, rest[0])
			t.transmit(c, lane, rest[1:])
		}
	}))
}

// emit hands a frame to the network.
func (t *transport) emit(c *connection, f link.Frame) {
	if i := slices.IndexFunc(c.lanes.owed, func(owed []byte) bool { return &owed[0] == &f.Body[0] }); i >= 0 {
		c.lanes.owed = slices.Delete(c.lanes.owed, i, i+1)
	}
	t.process.world.network.send(t.process.id, c.peer.id, f.Shard, f.Body)
}

// owedBytes returns the size of the requests and responses that wait for connected peers, beyond an allowance for each peer.
func (t *transport) owedBytes(allowance int) (bytes int) {
	for _, c := range t.outgoing {
		if c.peer != nil {
			owed := lists.Sum(c.lanes.owed, func(frame []byte) int { return len(frame) })
			bytes += max(0, owed-allowance)
		}
	}
	return bytes
}

// checkOwed checks, once all lanes are idle, that the outbox has discarded no request or response. It does not rely on the outbox's
// counters.
func (t *transport) checkOwed(c *connection) {
	l := c.lanes
	if len(l.owed) == 0 || slices.ContainsFunc(l.batches[:], func(batch []link.Frame) bool { return len(batch) > 0 }) {
		return
	}
	engine.Violate(model.GracefulOverload, "", "node %d discarded %d requests or responses for node %d, which was connected",
		t.process.id, len(l.owed), c.peer.id)
}

// Fault model of refused connections: when a process ends, its connections break and new ones are refused. Peers report this to
// their replicas: most at once, some late, when the node may be back, and some never. Occasionally they name the wrong node, as if
// a proxy had restarted.

func (w *World) reportEnd(ended *process) {
	const (
		unreportedPercent = 10
		lateReportPercent = 20
		wrongNodePercent  = 10
	)

	for _, p := range w.processes {
		if !p.open {
			continue
		}

		r := w.Jitter("refusals", int(p.id), int(ended.id))
		gone := p.transport.broken(ended)
		machine := ended
		if gone == 0 || r.Chance(unreportedPercent) {
			continue
		}

		late := r.Duration(25*time.Millisecond, 75*time.Millisecond)
		if !w.plan.faultFree && r.Chance(lateReportPercent) {
			late = r.Spread(time.Second)
		}
		if !w.plan.faultFree && r.Chance(wrongNodePercent) {
			machine = oneOf(r, w.cluster()...)
			gone = machine.metadata.Node
		}

		p.after(late, func() {
			if p != machine && gone != 0 && !w.network.link(p.id, machine.id).Blocked {
				p.printf("connection refused by node %d", machine.id)
				if machine.open {
					w.causes.note(p, machine, connectionCause)
				}
				p.daemon.Host.PeerDown(gone)
			}
		})
	}
}
