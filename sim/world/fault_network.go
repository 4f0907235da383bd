package world

import (
	"bytes"
	"fmt"
	"time"

	"sqsd/model/lists"
	"sqsd/node/codec"
	"sqsd/node/topology"
)

// Fault model of partitions: links drop frames in one or both directions. A partition may have two sides, which may share a node;
// it may flap; and it replaces the previous partition. A link may also be clogged or slow, and a frame may have an unknown version.
// See package simnet for the behaviour of healthy links.

var faultPartition = &faultKind{
	name: "partition", about: "the network is partitioned into two sides",
	fields: []string{"with", "for"}, lite: true, betweenNodes: true, disconnects: true,
	draw:   drawSide,
	inject: dropping(func(from, to bool) bool { return from != to }),
}

var faultOneWay = &faultKind{
	name: "one way", about: "one-way partition: the node's side can send but not receive",
	fields: []string{"with", "for"}, lite: true, betweenNodes: true, disconnects: true,
	draw:   drawSide,
	inject: dropping(func(from, to bool) bool { return !from && to }),
}

var faultIsolate = &faultKind{
	name: "isolate", about: "the node can neither send nor receive",
	fields: []string{"for"}, lite: true, betweenNodes: true, disconnects: true,
	inject: dropping(func(from, to bool) bool { return from || to }),
}

var faultDeaf = &faultKind{
	name: "deaf", about: "the node can send but not receive",
	fields: []string{"for"}, lite: true, betweenNodes: true, disconnects: true,
	inject: dropping(func(_, to bool) bool { return to }),
}

var faultMute = &faultKind{
	name: "mute", about: "the node can receive but not send",
	fields: []string{"for"}, lite: true, betweenNodes: true, disconnects: true,
	inject: dropping(func(from, _ bool) bool { return from }),
}

var faultBridge = &faultKind{
	name: "bridge", about: "the network is partitioned, and only this node reaches both sides",
	fields: []string{"with", "for"}, lite: true, betweenNodes: true, disconnects: true,
	draw: drawSide,
	inject: func(f *faults, e FaultEvent) {
		side := f.side(e)
		victim := int(e.Node) - 1
		f.injectPartition(e, func(from, to int) bool { return from != victim && to != victim && side[from] != side[to] })
	},
}

var faultClog = &faultKind{
	name: "clog", about: "a link delays all frames",
	fields: []string{"to", "for"}, betweenNodes: true, disconnects: true,
	draw:   drawPeer,
	inject: impairing((*network).clog),
}

var faultFlap = &faultKind{
	name: "flap", about: "a partition comes and goes",
	fields: []string{"off", "times"}, lite: true, betweenNodes: true, disconnects: true,
	draw: func(f *faults, e *FaultEvent) {
		r := f.random
		one := oneOf(r, f.world.processes...).id // a single link, unless this is the victim
		isOnSide := func(id topology.NodeID) bool { return id != e.Node && (one == e.Node || id == one) }
		e.Side = lists.Filter(machineIDs(f.world.processes), isOnSide)

		mean := oneOf(r, 10*time.Millisecond, 50*time.Millisecond, 250*time.Millisecond)
		e.Times = []time.Duration{r.Spread(mean)}
		for range r.Between(2, 6) {
			e.Times = append(e.Times, r.Spread(mean), r.Spread(mean))
		}
	},
	check: func(e *FaultEvent, _ *Plan) error { return e.checkTimes("partitioned, healed, ..., partitioned") },
	inject: func(f *faults, e FaultEvent) {
		off := f.side(e)
		victim := int(e.Node) - 1
		off[victim] = false
		lost := func(from, to int) bool { return (from == victim && off[to]) || (to == victim && off[from]) }

		if f.separates(lost) {
			f.happens(e)
		}
		f.flap(e.Times, lost)
	},
}

var faultSlowLink = &faultKind{
	name: "slow link", about: "a link is ten times slower",
	fields: []string{"to", "for"}, betweenNodes: true, disconnects: true,
	draw:   drawPeer,
	inject: impairing((*network).slow),
}

// strangeVersion begins frames of a version that no node knows. strangeKind follows the version in frames of an unknown kind.
const (
	strangeVersion = 0xf0
	strangeKind    = 0xf0
)

var faultBadFrame = &faultKind{
	name: "bad frame", about: "the node receives a frame of an unknown version or kind",
	fields: []string{"from", "shard", "frame"},
	draw: func(f *faults, e *FaultEvent) {
		drawPeer(f, e)
		e.Frame = []byte{strangeVersion}

		n := f.random.IntN(40)
		if n%2 == 1 {
			e.Frame = []byte{byte(codec.OldestFormat), strangeKind}
		}
		for range n {
			e.Frame = append(e.Frame, byte(f.random.IntN(256)))
		}

		e.Shard = topology.ShardID(f.random.IntN(f.world.plan.cluster.shards))
	},
	check: func(e *FaultEvent, _ *Plan) error {
		if bytes.HasPrefix(e.Frame, []byte{strangeVersion}) || bytes.HasPrefix(e.Frame, []byte{byte(codec.OldestFormat), strangeKind}) {
			return nil
		}
		return fmt.Errorf("want a frame that begins with %02x (an unknown version) or %02x%02x (an unknown kind)", strangeVersion,
			codec.OldestFormat, strangeKind)
	},
	inject: func(f *faults, e FaultEvent) {
		boot := f.world.machine(e.Peer).boot
		if f.victim(e).accepts(e.Peer, boot) != 0 {
			f.happens(e)
		}
		f.world.network.deliver(e.Node, e.Peer, boot, e.Shard, e.Frame)
	},
}

// drawPeer draws the other end of a link.
func drawPeer(f *faults, e *FaultEvent) { e.Peer = oneOf(f.random, f.world.cluster()...).id }

// drawSide draws the nodes on the victim's side.
func drawSide(f *faults, e *FaultEvent) {
	e.Side = lists.Filter(machineIDs(f.world.cluster()), func(id topology.NodeID) bool { return id != e.Node && f.random.Chance(50) })
}

// side reports for each node, numbered from 0, whether it is on the victim's side.
func (f *faults) side(e FaultEvent) []bool {
	side := make([]bool, len(f.world.processes))
	side[e.Node-1] = true
	for _, id := range e.Side {
		side[id-1] = true
	}
	return side
}

// impairing injects a fault of the link from the victim to its peer.
func impairing(impair func(n *network, from, to int, until time.Duration)) func(*faults, FaultEvent) {
	return func(f *faults, e FaultEvent) {
		if e.Peer != e.Node {
			f.happens(e)
		}
		impair(f.world.network, int(e.Node)-1, int(e.Peer)-1, f.world.Now()+e.Duration)
	}
}

// dropping injects a partition in which a link drops frames depending on which of its ends are on the victim's side.
func dropping(lost func(from, to bool) bool) func(*faults, FaultEvent) {
	return func(f *faults, e FaultEvent) {
		side := f.side(e)
		f.injectPartition(e, func(from, to int) bool { return lost(side[from], side[to]) })
	}
}

func (f *faults) injectPartition(e FaultEvent, lost func(from, to int) bool) {
	if f.separates(lost) {
		f.happens(e)
	}
	f.partition(e.Duration, lost)
}

// separates reports whether a partition blocks a link between two cluster members.
func (f *faults) separates(lost func(from, to int) bool) bool {
	for _, p := range f.world.cluster() {
		for _, q := range f.world.cluster() {
			if p != q && lost(int(p.id)-1, int(q.id)-1) {
				return true
			}
		}
	}
	return false
}

// partition blocks links and heals them after a while, unless another partition has replaced this one.
func (f *faults) partition(lasts time.Duration, lost func(from, to int) bool) {
	w := f.world
	f.partitions++
	number := f.partitions
	w.network.partition(lost)
	w.After(lasts, func() {
		if f.partitions == number {
			w.network.partition(func(int, int) bool { return false })
		}
	})
}

// flap blocks links for times[0], heals them for times[1], and so on.
func (f *faults) flap(times []time.Duration, lost func(from, to int) bool) {
	f.partition(times[0], lost)
	if len(times) < 3 {
		return
	}

	number := f.partitions
	f.world.After(times[0]+times[1], func() {
		if f.partitions == number && f.rolledBack == nil {
			f.flap(times[2:], lost)
		}
	})
}
