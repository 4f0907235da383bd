package sim

import (
	"slices"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/codec"
	"sqsd/node/link"
	"sqsd/node/membership"
	"sqsd/sim/internal/engine"
)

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
	c.peer, c.lanes = peer, &lanes{}
	if c.outbox.SetConnected(peer != nil, t.process.world.Now()); peer != nil {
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
	if f.Shard != membership.FrameShard && node.IsRequestFrame(f.Body) {
		c.lanes.owed = append(c.lanes.owed, f.Body)
	}
	if len(c.lanes.batches[lane]) == 0 {
		t.write(c, lane)
	}
}

// write releases a lane's previous batch, and sends the following ones.
func (t *transport) write(c *connection, lane link.Lane) {
	w, batch := t.process.world, &c.lanes.batches[lane]
	for {
		c.outbox.Written(lane, w.Now())
		switch *batch = c.outbox.Take(lane, (*batch)[:0]); {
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
	p, n, opened := t.process, t.process.world.network, c.lanes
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

// owedBytes returns the size of the requests and responses that wait for connected peers.
func (t *transport) owedBytes() (bytes int) {
	for _, c := range t.outgoing {
		if c.peer != nil {
			for _, frame := range c.lanes.owed {
				bytes += len(frame)
			}
		}
	}
	return bytes
}

// checkOwed checks, once all lanes are idle, that the outbox has discarded no request or response. It does not rely on the outbox's
// counters. Runs with old nodes are exempt, because those have no flow control.
func (t *transport) checkOwed(c *connection) {
	l := c.lanes
	if len(l.owed) == 0 || slices.ContainsFunc(l.batches[:], func(batch []link.Frame) bool { return len(batch) > 0 }) {
		return
	}
	if t.process.world.plan.firstFormat() >= codec.FormatResponseCredit {
		engine.Violate(model.GracefulOverload, "", "node %d discarded %d requests or responses for node %d, which was connected",
			t.process.id, len(l.owed), c.peer.id)
	}
	l.owed = nil
}
