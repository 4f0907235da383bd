package world

import (
	"reflect"
	"slices"
	"strings"
	"time"

	"sqsd/model/lists"
	"sqsd/node/control/membership"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
)

// Fault model of redelivery: a node crashes, and after its restart receives copies of frames from before the crash. It no longer
// remembers how it handled them, and their senders may still be waiting for responses. Each boot numbers its forwarded calls from 1,
// so after this fault a call also meets the rejection that an earlier boot has received for the same number.

var faultRedeliver = &faultKind{
	name: "redeliver", about: "the node crashes, and receives old frames again after its restart",
	fields: []string{"late", "for"}, betweenNodes: true, disconnects: true, ownDraw: true,
	draw: func(f *faults, e *FaultEvent) {
		// Keep the delays short, because the senders give up after an election.
		e.Duration = f.random.Duration(0, 100*time.Millisecond)
		e.Delay = f.random.Duration(5*time.Millisecond, 400*time.Millisecond)
	},
	inject: func(f *faults, e FaultEvent) {
		p := f.victim(e)
		boot := p.boot
		id := p.metadata.Node
		copies := f.echoes.of(p)
		happens := f.happensOnce(e)
		if p.alive {
			happens()
		}

		p.crashFor(e.Duration, "echo")

		f.at(f.world.Now()+e.Duration+e.Delay, func() {
			if p.boot != boot+1 || f.rolledBack != nil || p.metadata.Node != id {
				return
			}
			f.echoes.repeats = true
			for _, again := range copies {
				happens()
				f.echoes.deliver(p.id, again.from, again.boot, again.shard, slices.Clone(again.frame))
			}
		})
	},
}

// drawEcho draws the weight of faultRedeliver.
func (f *faultPlan) drawEcho(r engine.Random, profile Profile, nodes int) {
	if nodes > 1 && profile != Lite {
		f.weights[faultRedeliver.number()] = oneOf(r, 0, 0, 2, 5)
	}
}

const (
	// mostEchoes is how many frames to a node are kept.
	mostEchoes = 100
	// echoAge is the maximum age of a redelivered frame.
	echoAge = 500 * time.Millisecond
)

// echoes keeps copies of the latest frames.
type echoes struct {
	world   *World
	deliver func(to, from topology.NodeID, boot uint64, shard topology.ShardID, frame []byte)
	latest  [][]echo // by receiver

	rejections map[forwardedCall][]byte
	repeats    bool // rejections are repeated
}

// forwardedCall identifies a call without its boot.
type forwardedCall struct {
	from   topology.NodeID
	shard  topology.ShardID
	number uint64
}

type echo struct {
	at    time.Duration
	from  topology.NodeID
	boot  uint64
	shard topology.ShardID
	frame []byte
}

// newEchoes intercepts the frames that the network delivers.
func newEchoes(w *World) *echoes {
	e := &echoes{world: w, deliver: w.network.deliver, latest: make([][]echo, len(w.network.Links))}
	e.rejections = map[forwardedCall][]byte{}

	w.network.deliver = func(to, from topology.NodeID, boot uint64, shard topology.ShardID, frame []byte) {
		if to != from {
			latest := &e.latest[to-1]
			if len(*latest) == 2*mostEchoes { // trimming for every frame would slow runs down
				*latest = slices.Delete(*latest, 0, mostEchoes)
			}
			*latest = append(*latest, echo{w.Now(), from, boot, shard, frame})
			e.repeatRejection(to, from, shard, frame)
		}
		e.deliver(to, from, boot, shard, frame)
	}
	return e
}

// repeatRejection keeps an arriving rejection, or responds to an arriving call with the one that has its number.
func (e *echoes) repeatRejection(to, from topology.NodeID, shard topology.ShardID, frame []byte) {
	if shard == membership.FrameShard || !replica.IsRequestFrame(frame) {
		return
	}

	text, calls := replica.DescribeFrame(frame)
	number := func() uint64 { return fieldOf(reflect.ValueOf(calls[0]), "id").Uint() }
	switch w := e.world; {
	case text == "rejection":
		e.rejections[forwardedCall{to, shard, number()}] = frame
	case strings.HasPrefix(text, "forwarded call") && e.repeats && !w.faults.stopped && w.machine(to).open && !w.machine(to).paused:
		if old := e.rejections[forwardedCall{from, shard, number()}]; old != nil {
			w.network.send(to, from, shard, old)
		}
	}
}

func (e *echoes) of(p *process) []echo {
	latest := e.latest[p.id-1]
	return lists.Filter(latest[max(0, len(latest)-mostEchoes):], func(sent echo) bool { return sent.at >= e.world.Now()-echoAge })
}
