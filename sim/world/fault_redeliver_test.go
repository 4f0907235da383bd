package world

import (
	"slices"
	"testing"
	"time"

	"sqsd/node/topology"
)

// Frames received shortly before a crash are redelivered after the restart. Older frames and frames to the node itself are not.
func TestRedeliveryReplaysFramesFromBeforeCrash(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096)
	s.faults.echoes = newEchoes(s.World)
	victim := s.processes[1]
	var got []string
	deliver := s.faults.echoes.deliver
	s.faults.echoes.deliver = func(to, from topology.NodeID, boot uint64, shard topology.ShardID, frame []byte) {
		if to == 2 && victim.boot == 2 {
			got = append(got, string(frame))
		}
		deliver(to, from, boot, shard, frame)
	}
	at := s.Now()
	s.network.deliver(2, 1, 1, 0, []byte("old"))
	s.Until(at+time.Second, nil)
	s.network.deliver(2, 1, 1, 0, []byte("new"))
	s.network.deliver(2, 2, 1, 0, []byte("own"))
	s.network.deliver(3, 1, 1, 0, []byte("another's"))
	s.faults.inject(FaultEvent{Kind: faultRedeliver, Node: 2, Delay: 100 * time.Millisecond, Duration: 50 * time.Millisecond})
	s.Until(s.Now()+140*time.Millisecond, nil)
	early := slices.Contains(got, "new")
	s.Until(s.Now()+20*time.Millisecond, nil)
	if early || !slices.Contains(got, "new") {
		t.Errorf("the frame comes before its time: %v; then there are %q", early, got)
	}
	for _, other := range []string{"old", "own", "another's"} {
		if slices.Contains(got, other) {
			t.Errorf("the frame %q comes again", other)
		}
	}
}
