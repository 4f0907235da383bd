package verdict

import (
	"fmt"
	"slices"

	"sqsd/node/codec"
	"sqsd/node/control/controller"
	"sqsd/node/control/survey"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

type ids = []topology.NodeID

// world has four nodes and one shard, which node 1 leads. Node 3 has the view.
type world struct {
	controller.Registry
	known   cluster.Peers
	reached ids
	reports map[topology.NodeID]*survey.Report
	self    Node
	start   Start
}

func newWorld() *world {
	w := &world{known: cluster.Peers{}, reached: ids{1, 2, 3, 4}, reports: map[topology.NodeID]*survey.Report{}}
	w.Version, w.self = 1, Node{WasReady: true, Informed: true}
	for _, id := range w.reached {
		self := controller.Self{Address: fmt.Sprint("host", id), Replicas: 3}
		w.Nodes = append(w.Nodes, controller.Node{ID: id, State: controller.Active, Started: true, Replicated: true, Self: self})
		w.known[id], w.reports[id] = self.Address, &survey.Report{Self: &self}
	}
	w.place(0, ids{1, 2, 3})
	return w
}

// place gives a shard its members. The first voter leads it.
func (w *world) place(shard topology.ShardID, voters ids, learners ...topology.NodeID) {
	v := controller.ShardView{Shard: shard, Leader: voters[0], Applied: 10, Format: codec.NewestFormat, Voters: voters, Learners: learners}
	for id, r := range w.reports {
		r.Shards = slices.DeleteFunc(r.Shards, func(r survey.Replica) bool { return r.Shard == shard })
		if v.Members().IsMember(id) {
			r.Shards = append(r.Shards, survey.Replica{ShardView: v})
		}
	}
}

// replica returns a node's first replica.
func (w *world) replica(id topology.NodeID) *survey.Replica { return &w.reports[id].Shards[0] }

// hang keeps nodes connected, but silent.
func (w *world) hang(some ...topology.NodeID) {
	for _, id := range some {
		delete(w.reports, id)
	}
}

func (w *world) kill(some ...topology.NodeID) {
	w.hang(some...)
	w.reached = survey.Filter(w.reached, func(id topology.NodeID) bool { return !slices.Contains(some, id) })
}

func (w *world) local() survey.Local {
	return survey.Local{Self: 3, InitialShards: 1, Registry: &w.Registry, Known: w.known, Reached: w.reached, Recent: w.reached}
}

func (w *world) view() *survey.View {
	for id, r := range w.reports {
		for _, s := range r.Shards {
			if s.Leader == id {
				r.Leads = append(r.Leads, s.Shard)
			}
		}
	}
	return survey.NewView(w.local(), w.reports, nil)
}

type change func(*world)

func all(changes ...change) change {
	return func(w *world) {
		for _, c := range changes {
			c(w)
		}
	}
}

func healthy(*world)                        {}
func behind(w *world)                       { w.replica(3).Applied-- }
func leaderless(w *world)                   { w.replica(3).Leader = 0 }
func restarted(w *world)                    { w.self.WasReady = false }
func killed(some ...topology.NodeID) change { return func(w *world) { w.kill(some...) } }
func hung(some ...topology.NodeID) change   { return func(w *world) { w.hang(some...) } }

func placed(shard topology.ShardID, voters ids, learners ...topology.NodeID) change {
	return func(w *world) { w.place(shard, voters, learners...) }
}
