package world

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sqsd/model"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// testCluster is a world without random requests or faults: the test drives its one client and injects the faults.
type testCluster struct {
	*World
	client *client
}

// newTestCluster boots a healthy cluster and waits for its leaders. pending is replica.Config.MaxPendingBytes, and due is
// queue.Limits.DueBatch.
func newTestCluster(t *testing.T, nodes, shards, pending, due int, queues ...string) *testCluster {
	t.Helper()
	return startTestCluster(t, testClusterPlan(nodes, shards, pending, due, queues...))
}

func testClusterPlan(nodes, shards, pending, due int, queues ...string) Plan {
	plan := quietPlan(1, nodes)
	plan.cluster = clusterPlan{
		nodes: nodes, shards: shards, spares: mostSpares, tick: 50 * time.Millisecond, electionTicks: 5, callTimeout: 1500 * time.Millisecond,
		limits: plan.cluster.limits, maxEntry: 1 << 16, maxPending: pending, checkpoint: 1 << 20, keep: 1000, chunk: 1 << 16,
		batchKeys: 1000,
	}
	plan.cluster.limits.MaxInFlight, plan.cluster.limits.DueBatch = 120_000, due
	plan.work.queues, plan.work.clients, plan.quiet, plan.settle = queues, 1, 0, 0
	plan.faultFree, plan.idle, plan.solo, plan.recreate = false, idlePlan{}, soloPlan{}, recreatePlan{}
	plan.batching, plan.faults.weights = 0, nil
	return plan
}

func startTestCluster(t *testing.T, plan Plan) *testCluster {
	t.Helper()
	t.Cleanup(engine.SeedRaft(plan.Seed))
	w := newWorld(plan, Options{})
	s := &testCluster{World: w, client: w.clients.all[0]}
	closeLater(t, w)
	w.boot()
	if !w.Until(recoveryTime, w.led) {
		t.Fatal("no leaders")
	}
	return s
}

// ask sends a request to the first node that is up and returns at once.
func (s *testCluster) ask(req wire.Request) *operation {
	at := slices.IndexFunc(s.processes, func(p *process) bool { return p.alive })
	return s.askAt(max(0, at), req)
}

// askAt sends a request to the process with the given index.
func (s *testCluster) askAt(process int, req wire.Request) *operation {
	return s.client.sendTo(s.processes[process].id, req, func() {})
}

// call sends a request and runs the simulation until the response arrives.
func (s *testCluster) call(t *testing.T, req wire.Request) *operation {
	t.Helper()
	op := s.ask(req)
	s.Until(s.Now()+recoveryTime, func() bool { return op.ended })
	if op.Unknown || op.Err != nil {
		t.Fatalf("%s: unknown %v, error %v", inspect.Request(req), op.Unknown, op.Err)
	}
	return op
}

// finish heals and drains the world and checks what its client saw.
func (s *testCluster) finish() *model.Violation { return s.report(s.guard(s.healAndCheck)).Violation }

// inShards returns one queue name for each shard, in shard order.
func inShards(shards int, suffix string) []string {
	var names []string
	for g := range shards {
		for i := 0; ; i++ {
			if name := fmt.Sprintf("q%d%s", i, suffix); topology.ShardOf(name, shards) == topology.ShardID(g) {
				names = append(names, name)
				break
			}
		}
	}
	return names
}

// voters returns the machines of a shard's voters, in ascending order.
func (s *testCluster) voters(shard topology.ShardID) (machines []topology.NodeID) {
	for _, id := range s.seen.Members.Of[shard].Voters {
		machines = append(machines, s.byNode(id).id)
	}
	slices.Sort(machines)
	return machines
}
