package world

import (
	"slices"
	"testing"
	"time"

	"sqsd/node/disk/memdisk"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// A three-node cluster grows. At every size N, each node has its share of an even load: 3/N of all log bytes and of all commands.
func TestUniformLoadStaysBalancedAsClusterGrows(t *testing.T) {
	if testing.Short() {
		t.Skip("rebalances 64 shards")
	}
	const shards = 64
	sizes := []int{3, 5, 9, 15}
	queues := inShards(shards, "")
	plan := testClusterPlan(3, shards, 1<<20, 4096)
	plan.cluster.tick, plan.cluster.checkpoint = 200*time.Millisecond, 1<<30 // idle ticks dominate the work; logs are never truncated
	plan.cluster.spares, plan.cluster.placement = 12, placementPlan{replicas: 3, replaceAfter: time.Minute}
	s := startTestCluster(t, plan)
	commands := make([]int, len(s.processes))
	s.watch = func(e Event) {
		if e.Kind == EventApply {
			commands[e.Node-1]++
		}
	}
	s.faults.stopped = true
	s.callAll(queues, func(q string) wire.Request { return &wire.CreateQueueRequest{QueueName: q} })
	for _, nodes := range sizes {
		for len(s.cluster()) < nodes {
			s.operator.add(memberTask{add: s.operator.spare()})
			s.Until(s.Now()+recoveryTime, s.operator.isIdle)
		}
		if v := engine.Catch(s.operator.finish); v != nil {
			t.Fatalf("%d nodes: %v", nodes, v)
		}
		s.Until(s.Now()+recoveryTime, nil) // nodes delete the replicas that have moved away
		clear(commands)
		before := s.logBytes()
		for range 10 {
			s.callAll(queues, func(q string) wire.Request {
				return &wire.SendMessageRequest{QueueRef: refTo(q), NewMessage: wire.NewMessage{MessageBody: "hello"}}
			})
		}
		bytes := s.logBytes()
		for i := range bytes {
			bytes[i] -= before[i]
		}
		checkShares(t, "commands", commands[:nodes])
		checkShares(t, "bytes in the log", bytes[:nodes])
	}
}

// checkShares checks that all nodes have an equal share, within 15 percent.
func checkShares(t *testing.T, what string, of []int) {
	t.Helper()
	sum := 0
	for _, n := range of {
		sum += n
	}
	t.Logf("%d nodes, %s: %d", len(of), what, of)
	for i, n := range of {
		if share := float64(n*len(of)) / float64(sum); share < 0.85 || share > 1.15 {
			t.Errorf("node %d of %d has %.2f of its share of %s", i+1, len(of), share, what)
		}
	}
}

// callAll sends a request to every queue at once, spread over the initial nodes, and waits for the responses.
func (s *testCluster) callAll(queues []string, request func(queue string) wire.Request) {
	var calls []*operation
	for i, q := range queues {
		calls = append(calls, s.askAt(i%s.plan.cluster.nodes, request(q)))
	}
	s.Until(s.Now()+recoveryTime, func() bool { return !slices.ContainsFunc(calls, func(op *operation) bool { return !op.ended }) })
}

// logBytes returns the size of each node's log.
func (s *testCluster) logBytes() (bytes []int) {
	for _, p := range s.processes {
		sum := 0
		p.disk.Log.Visible.Tree.Scan(func(r memdisk.Record) bool {
			sum += len(r.Key) + len(r.Value)
			return true
		})
		bytes = append(bytes, sum)
	}
	return bytes
}
