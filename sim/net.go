package sim

import (
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"sqsd/node"
	"sqsd/node/membership"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/simnet"
)

// handshakeBytes is the size of each step of a handshake.
const handshakeBytes = 100

// network carries the frames of a run over the simulated links, and records the links' faults. Frames that a node sends to itself
// always arrive.
type network struct {
	*simnet.Network
	world *World
	// deliver receives a frame that has arrived. boot is that of the sender.
	deliver func(to, from node.NodeID, boot uint64, shard node.ShardID, frame []byte)
}

func newNetwork(w *World, plan simnet.Config, machines int) *network {
	latency := func(from, to int) time.Duration {
		if max(from, to) >= w.plan.cluster.nodes { // spares must not change the links between the other machines
			return plan.DrawLatency(w.random.spares)
		}
		return plan.DrawLatency(w.random.network)
	}
	n := &network{world: w, Network: simnet.New(w.Engine, w.random.network, plan, machines, latency)}
	n.Overflowed = func() { w.probe(probeLinkOverflow) }
	n.deliver = func(to, from node.NodeID, boot uint64, shard node.ShardID, frame []byte) {
		w.machine(to).deliver(from, boot, shard, frame)
	}
	return n
}

// link returns the link from one machine to another.
func (n *network) link(from, to node.NodeID) *simnet.Link { return &n.Links[from-1][to-1] }

// send sends a frame from one machine to another.
func (n *network) send(from, to node.NodeID, shard node.ShardID, frame []byte) {
	w := n.world
	w.Trace.Hash(engine.KindSend, uint64(from), xxhash.Sum64(frame)^uint64(to)<<32^uint64(shard))
	boot, target := w.machine(from).boot, w.machine(to)
	if to == from {
		w.After(w.random.network.Duration(time.Microsecond, 20*time.Microsecond)+w.splits.takeDelay(), func() {
			n.deliver(to, from, boot, shard, frame)
		})
		return
	}
	id := target.marker.Node
	deliver := func() {
		if target.marker.Node == id { // the connection was to that node
			n.deliver(to, from, boot, shard, slices.Clone(frame))
		}
	}
	link := n.link(from, to)
	if until, disturbed := n.Send(link, len(frame), deliver); disturbed {
		w.causes.noteFrame(from, to, shard, frame, until)
	}
	if shard == membership.FrameShard && !link.Healed && !w.plan.faultFree && w.random.network.Chance(5) {
		w.probe(probeLateRequest)
		n.Arrive(link, w.Now()+w.random.network.Duration(0, lateRequest), deliver)
	}
}

func (n *network) sendHandshake(from, to node.NodeID, take func()) {
	n.world.Trace.Hash(engine.KindSend, uint64(from), uint64(to))
	if _, disturbed := n.Send(n.link(from, to), handshakeBytes, take); disturbed {
		n.world.causes.note(n.world.machine(from), n.world.machine(to), "a lost handshake")
	}
}

// connects reports whether bytes pass between two machines in both directions.
func (n *network) connects(p, q *process) bool {
	there, back := n.link(p.id, q.id), n.link(q.id, p.id)
	return !there.Blocked && !back.Blocked && max(there.CloggedUntil, back.CloggedUntil) <= n.world.Now()
}

// streamDelay draws how long bytes of a stream take.
func (n *network) streamDelay(from, to *process) time.Duration {
	return n.link(from.id, to.id).Latency + n.world.random.tasks.Spread(n.world.plan.link.Jitter)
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

// lastContact is when two nodes could last hear each other.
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
