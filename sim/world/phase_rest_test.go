package world

import (
	"fmt"
	"testing"
	"time"

	"sqsd/node/replica"
	"sqsd/wire"
)

// newBrief returns a three-node test cluster with constant log truncation, so that a lagging node needs a snapshot in many small chunks.
// Node 3 has missed writes.
func newBrief(t *testing.T) *testCluster {
	t.Helper()
	s := newTestCluster(t, 3, 1, 1<<20, 4096, "q")
	s.plan.cluster.checkpoint, s.plan.cluster.keep, s.plan.cluster.chunk = 4000, 0, 100
	for _, p := range s.processes[:3] {
		p.crash("test")
		p.start()
	}
	s.Until(s.Now()+recoveryTime, s.led)
	s.Until(s.Now()+5*time.Second, nil) // the preferred node, 1, leads
	s.call(t, &wire.CreateQueueRequest{QueueName: "q"})
	s.isolate(true)
	s.sendMany(t, 200)
	return s
}

// isolate partitions node 3 from the others, or heals them.
func (s *testCluster) isolate(yes bool) {
	s.network.partition(func(from, to int) bool { return yes && (from == 2) != (to == 2) })
}

func (s *testCluster) sendMany(t *testing.T, n int) {
	t.Helper()
	for i := range n {
		s.call(t, &wire.SendMessageRequest{QueueRef: refTo("q"), NewMessage: wire.NewMessage{MessageBody: fmt.Sprint("m", i)}})
	}
}

// begun waits until the leader begins to send a snapshot, and a little longer.
func (s *testCluster) begun(t *testing.T) {
	t.Helper()
	if !s.Until(s.Now()+recoveryTime, func() bool { return s.probes[replica.ProbeSnapshotSent] > 0 }) {
		t.Fatal("no snapshot is sent")
	}
	s.Until(s.Now()+20*time.Millisecond, nil)
}

func TestIdleShardReleasesTheLogOfAnAbandonedSnapshot(t *testing.T) {
	s := newBrief(t)
	s.isolate(false)
	s.begun(t)
	s.isolate(true)
	s.sendMany(t, 500)
	s.call(t, &wire.PurgeQueueRequest{QueueRef: refTo("q")}) // too little work remains to trigger a checkpoint
	if !s.Until(s.Now()+2100*s.plan.cluster.tick, func() bool { return s.probes[replica.ProbeSnapshotAbandoned] > 0 }) {
		t.Fatal("the snapshot is never given up")
	}
	if v := s.finish(); v != nil {
		t.Error(v)
	}
}

func TestRestartDuringSnapshotGetsNewSnapshotPromptly(t *testing.T) {
	s := newBrief(t)
	s.isolate(false)
	s.begun(t)
	p := s.processes[2]
	p.crash("test")
	p.start()
	if !s.Until(s.Now()+time.Second, func() bool { return s.probes[replica.ProbeSnapshotInstalled] > 0 }) {
		t.Error("the node has no snapshot a second after its restart")
	}
	if v := s.finish(); v != nil {
		t.Error(v)
	}
}
