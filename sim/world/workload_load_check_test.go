package world

import (
	"testing"
	"time"

	"sqsd/model"
	"sqsd/node/topology"
	"sqsd/wire"
)

// Load enters at n2 for shard 0, which n1 leads. Its dead-letter queue is in shard 4.
func TestLoadExcusesOnlyCompetingRequests(t *testing.T) {
	voters := [][]topology.NodeID{{1, 2, 3}, {3, 4, 5}, {1, 4, 5}, {4, 5, 1}, {2, 3, 4}} // the leader first
	queues := inShards(len(voters), "")
	for _, c := range []struct {
		name                     string
		entry                    topology.NodeID
		shard                    int
		narrow, delay, rejection bool
	}{
		{name: "nothing shared", entry: 4, shard: 1},
		{name: "other narrow links", entry: 4, shard: 1, narrow: true},
		{name: "same node", entry: 2, shard: 1, delay: true, rejection: true},
		{name: "same shard", entry: 4, shard: 0, delay: true},
		{name: "shard of the dead-letter queue", entry: 4, shard: 4, delay: true},
		{name: "same leader", entry: 4, shard: 2, delay: true},
		{name: "replicated over a wide link", entry: 4, shard: 3},
		{name: "replicated over a narrow link", entry: 4, shard: 3, narrow: true, delay: true},
		{name: "forwarded over a wide link", entry: 1, shard: 1},
		{name: "forwarded over a narrow link", entry: 1, shard: 1, narrow: true, delay: true},
	} {
		plan := testClusterPlan(5, len(voters), 1<<20, 4096)
		plan.load.heavy = []string{queues[0], queues[4]}
		if plan.scaleDown(32<<20, 1); !c.narrow {
			plan.link.Narrow = 0
		}
		w := newWorld(plan, Options{})
		for shard, ids := range voters {
			w.causes.noteVoters(topology.ShardID(shard), ids)
			w.causes.noteLeader(w.machine(ids[0]), shard, true)
		}
		send := func(entry topology.NodeID, shard, size int) *operation {
			return &operation{
				Operation: model.Operation{Request: &wire.SendMessageRequest{QueueRef: refTo(queues[shard])}},
				step:      Step{Size: size}, node: w.machine(entry), hangUp: func() {}, client: &client{world: w},
			}
		}
		w.clients.heavy = []*operation{send(2, 0, largestMessage)}
		w.Until(time.Second, nil)
		a, op := &availability{world: w}, send(c.entry, c.shard, 0)
		if got := a.isExplainedByLoad(op); got != c.delay {
			t.Errorf("%s: load excuses a delay: %t, want %t", c.name, got, c.delay)
		}
		op.Unknown, op.unavailable = true, wire.ReasonRequestMemory.Err()
		if got := a.isExplainedByLoad(op); got != c.rejection {
			t.Errorf("%s: load excuses a rejection: %t, want %t", c.name, got, c.rejection)
		}
	}
}
