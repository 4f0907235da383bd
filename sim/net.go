package sim

import (
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"sqsd/node"
	"sqsd/node/membership"
	"sqsd/sim/internal/engine"
)

// Fault model of links: a frame takes the link's base latency plus jitter. It may be lost or duplicated, and the duplicate may
// arrive seconds late. Some links, and some frames, are many times slower than others. Frames are reordered unless the plan orders
// links. With limited bandwidth frames are queued, and dropped when the queue is full. A link can be blocked in one or both
// directions, which drops frames on arrival; it can also be slow, or clogged, which delays all frames for a while. Frames are never
// corrupted, and those that a node sends to itself always arrive.

// linkPlan describes the links of a run in the absence of faults.
type linkPlan struct {
	latency time.Duration // mean of the base latency of a link
	jitter  time.Duration // mean of the random part
	loss    int           // per mille
	repeat  int           // per mille
	ordered bool          // frames of a link never overtake each other, as on one connection

	far       int           // percent of links with another base latency:
	farther   time.Duration // this
	tail      int           // per mille of frames that take up to two hundred times as long
	bandwidth int           // bytes a second; 0 is no limit
}

const (
	linkQueue      = 8 << 10 // bytes that may wait for a link
	frameOverhead  = 64      // bytes that a frame takes beside its own
	handshakeBytes = 100     // that a greeting takes
	slowness       = 10      // how many times longer a frame takes on a slow link
)

// link is one direction between two nodes.
type link struct {
	latency      time.Duration
	blocked      bool
	blockedSince time.Duration // valid while blocked
	healthy      bool          // its faults have ended
	cloggedUntil time.Duration // frames arrive no earlier than this
	slowUntil    time.Duration // until when it is slow
	idleFrom     time.Duration // when its queue will be empty
	lastArrival  time.Duration // latest arrival so far
}

type network struct {
	world *World
	plan  linkPlan
	links [][]link // by sender and receiver, numbered from 0
	// undisturbed is a period in which no link loses, repeats or delays frames.
	undisturbed  struct{ from, until time.Duration }
	delayedUntil time.Duration // see sendBytes
	// hardStates are what replicas have told each other of their terms and votes, by node and shard.
	hardStates [][]hardState
	// commitIndexes are what replicas have told each other of their logs, by shard.
	commitIndexes []commitIndex
	// deliver takes a frame that has arrived. boot is that of the sender.
	deliver func(to, from node.NodeID, boot uint64, shard node.ShardID, frame []byte)
}

func newNetwork(w *World, plan linkPlan, nodes int) *network {
	n := &network{world: w, plan: plan, links: make([][]link, nodes), commitIndexes: make([]commitIndex, groupIDs)}
	n.deliver = func(to, from node.NodeID, boot uint64, shard node.ShardID, frame []byte) {
		w.processes[to-1].deliver(from, boot, shard, frame)
	}
	for from := range n.links {
		n.links[from] = make([]link, nodes)
		n.hardStates = append(n.hardStates, make([]hardState, groupIDs))
		for to := range n.links[from] {
			r, l := w.random.network, &n.links[from][to]
			if max(from, to) >= w.plan.cluster.nodes {
				r = w.random.spares
			}
			l.latency = r.Duration(plan.latency/2, plan.latency*3/2)
			if plan.far > 0 && r.Chance(plan.far) {
				l.latency = max(l.latency, plan.farther)
			}
		}
	}
	return n
}

// send sends a frame from one machine to another.
func (n *network) send(from, to node.NodeID, shard node.ShardID, frame []byte) {
	w := n.world
	w.Trace.Hash(engine.KindSend, uint64(from), xxhash.Sum64(frame)^uint64(to)<<32^uint64(shard))
	boot, target := w.processes[from-1].boot, w.processes[to-1]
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
	if n.sendBytes(from, to, len(frame), deliver) {
		w.causes.noteFrame(from, to, shard, frame, n.delayedUntil)
	}
	if shard == membership.FrameShard && !n.links[from-1][to-1].healthy && !w.plan.faultFree && w.random.network.Chance(5) {
		w.probe(lateRequest)
		n.arrive(&n.links[from-1][to-1], w.Now()+w.random.network.Duration(0, 5*time.Second), to, deliver)
	}
}

func (n *network) sendHandshake(from, to node.NodeID, take func()) {
	n.world.Trace.Hash(engine.KindSend, uint64(from), uint64(to))
	if n.sendBytes(from, to, handshakeBytes, take) {
		n.world.causes.note(n.world.processes[from-1], n.world.processes[to-1], "a lost handshake")
	}
}

// sendBytes sends something that take receives, perhaps twice. It reports whether a link without a fault has lost or delayed it, and
// then sets delayedUntil.
func (n *network) sendBytes(from, to node.NodeID, bytes int, take func()) (disturbed bool) {
	w := n.world
	l := &n.links[from-1][to-1]
	if n.delayedUntil = w.Now(); l.blocked || n.drawFault(l, n.plan.loss) {
		w.Trace.Hash(engine.KindDrop, uint64(to), 0)
		return !l.blocked
	}
	at, fits := n.carry(l, to, bytes, take)
	switch {
	case !n.drawFault(l, n.plan.repeat):
	case n.plan.ordered || w.random.network.Chance(50):
		n.carry(l, to, bytes, take)
	default:
		n.arrive(l, w.Now()+l.latency+w.random.network.Spread(500*time.Millisecond), to, take)
	}
	n.delayedUntil = max(at, w.Now())
	return !fits || at-w.Now() > l.latency+5*n.plan.jitter && max(l.cloggedUntil, l.slowUntil) <= w.Now()
}

// connects reports whether bytes pass between two machines in both directions.
func (n *network) connects(p, q *process) bool {
	there, back := &n.links[p.id-1][q.id-1], &n.links[q.id-1][p.id-1]
	return !there.blocked && !back.blocked && max(there.cloggedUntil, back.cloggedUntil) <= n.world.Now()
}

// streamDelay draws how long bytes of a stream take.
func (n *network) streamDelay(from, to *process) time.Duration {
	return n.links[from.id-1][to.id-1].latency + n.world.random.tasks.Spread(n.plan.jitter)
}

// drawFault draws whether a frame has a fault that some frames have.
func (n *network) drawFault(l *link, perMille int) bool {
	return !l.healthy && n.world.Now() >= n.undisturbed.until && n.world.random.network.PerMille(perMille)
}

func (n *network) carry(l *link, to node.NodeID, bytes int, take func()) (at time.Duration, fits bool) {
	sent, fits := n.transmit(l, bytes+frameOverhead)
	if !fits {
		n.world.Trace.Hash(engine.KindDrop, uint64(to), 3)
		n.world.probe("network: queue of a link full")
		return 0, false
	}
	at = max(sent+n.travelTime(l), l.cloggedUntil)
	if n.plan.ordered {
		at = max(at, l.lastArrival)
	}
	l.lastArrival = max(at, l.lastArrival)
	n.arrive(l, at, to, take)
	return at, true
}

// transmit puts bytes into the queue of a link and returns when they have been sent. It returns false if the queue is full.
func (n *network) transmit(l *link, bytes int) (sent time.Duration, fits bool) {
	now := n.world.Now()
	if n.plan.bandwidth == 0 || now < n.undisturbed.until {
		return now, true
	}
	start := max(now, l.idleFrom)
	if !l.healthy && start-now > n.sendTime(linkQueue) {
		return 0, false
	}
	l.idleFrom = start + n.sendTime(bytes)
	return l.idleFrom, true
}

func (n *network) sendTime(bytes int) time.Duration {
	return time.Duration(bytes) * time.Second / time.Duration(n.plan.bandwidth)
}

func (n *network) travelTime(l *link) time.Duration {
	r := n.world.random.network
	d := l.latency + r.Spread(n.plan.jitter)
	if n.drawFault(l, n.plan.tail) {
		d += 50 * r.Spread(n.plan.latency+n.plan.jitter)
	}
	if l.slowUntil > n.world.Now() {
		d *= slowness
	}
	return d
}

// arrive schedules a frame's arrival. The frame is dropped if the link is blocked at that time.
func (n *network) arrive(l *link, at time.Duration, to node.NodeID, take func()) {
	w := n.world
	w.At(at, func() {
		if l.blocked {
			w.Trace.Hash(engine.KindDrop, uint64(to), 1)
			return
		}
		take()
	})
}

// partition blocks the links for which lost is true and unblocks all others.
func (n *network) partition(lost func(from, to int) bool) {
	for from := range n.links {
		for to := range n.links[from] {
			l, blocked := &n.links[from][to], from != to && lost(from, to)
			if blocked && !l.blocked {
				l.blockedSince = n.world.Now()
			}
			l.blocked = blocked
		}
	}
	n.recordLinks()
	n.world.causes.update()
}

func (n *network) clog(from, to int, until time.Duration) {
	l := &n.links[from][to]
	l.cloggedUntil = max(l.cloggedUntil, until)
	n.recordLink(from, to, "clogged", until)
}

func (n *network) slow(from, to int, until time.Duration) {
	l := &n.links[from][to]
	l.slowUntil = max(l.slowUntil, until)
	n.recordLink(from, to, "slow", until)
}

// heal ends the faults of the links between some nodes. What a clog has held back still comes late.
func (n *network) heal(nodes func(i int) bool) {
	for from := range n.links {
		for to := range n.links[from] {
			if l := &n.links[from][to]; nodes(from) && nodes(to) {
				l.healthy, l.blocked, l.cloggedUntil, l.slowUntil, l.lastArrival = true, false, 0, 0, 0
			}
		}
	}
	n.recordLinks()
	n.world.causes.update()
}

func (n *network) isWhole() bool {
	return !slices.ContainsFunc(n.links, func(links []link) bool {
		return slices.ContainsFunc(links, func(l link) bool { return l.blocked || max(l.cloggedUntil, l.slowUntil) > n.world.Now() })
	})
}

// suspendFaults keeps links from losing, repeating and delaying frames for a while. It returns whether that has lasted long
// enough for all nodes to hear of each other.
func (n *network) suspendFaults(long time.Duration) bool {
	now := n.world.Now()
	if now >= n.undisturbed.until {
		n.undisturbed.from = now
		for _, links := range n.links {
			for i := range links {
				links[i].lastArrival, links[i].idleFrom = 0, 0
			}
		}
	}
	n.undisturbed.until = max(n.undisturbed.until, now+long)
	return now >= n.undisturbed.from+100*time.Millisecond
}
