package world

import (
	"testing"
	"time"

	"sqsd/node/topology"
	"sqsd/sim/internal/simnet"
)

// quietPlan returns a plan without faults, for tests of single components.
func quietPlan(seed uint64, nodes int) Plan {
	p := drawWithoutLoad(seed, Default, false)
	p.cluster.nodes, p.cluster.shards, p.cluster.old, p.core = nodes, 1, nil, nil
	p.link = simnet.Config{Latency: time.Millisecond, Jitter: time.Millisecond}
	p.disk = diskPlan{latency: time.Millisecond}
	p.clock.skew, p.clock.drift = 0, 0
	p.work.loss, p.work.impatient, p.work.targeted = 0, 0, false
	p.faults.weights, p.outage, p.work.balanced = nil, 0, 0
	p.cluster.later, p.coinciding, p.extraSteps = 0, 0, nil
	return p
}

// bootless returns a world whose first node runs without replicas.
func bootless(plan Plan) (*World, *process) {
	w := newWorld(plan, Options{})
	p := w.processes[0]
	p.boot, p.alive = 1, true
	p.members = []*member{{scheduled: true}} // Advance is never called
	return w, p
}

// closeLater stops a world's coroutines when the test ends.
func closeLater(t *testing.T, w *World) {
	t.Cleanup(func() {
		for _, p := range w.processes {
			p.close()
		}
	})
}

// arrival is a frame that the network delivered.
type arrival struct {
	at       time.Duration
	to, from topology.NodeID
	frame    string
}

// collect redirects all delivered frames to a list.
func collect(w *World) *[]arrival {
	list := new([]arrival)
	w.network.deliver = func(to, from topology.NodeID, _ uint64, _ topology.ShardID, frame []byte) {
		*list = append(*list, arrival{w.Now(), to, from, string(frame)})
	}
	return list
}
