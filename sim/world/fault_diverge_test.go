package world

import (
	"testing"
	"time"

	"sqsd/wire"
)

// The fault does nothing if it finds no checksum on the disk, and no other check would notice that.
func TestInjectedDivergenceIsNoticed(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096, "q")
	s.call(t, &wire.CreateQueueRequest{QueueName: "q"})
	p := s.follower()
	s.sendSome(t)

	s.faults.inject(FaultEvent{Kind: faultDiverge, Node: p.id})
	s.Until(s.Now()+time.Second, nil)
	s.sendSome(t)
	if v := s.finish(); v != nil {
		t.Fatal(v)
	}

	if d := s.faults.divergence; d == nil || d.noticedIn == 0 {
		t.Error("no replica has noticed a divergence")
	}
}
