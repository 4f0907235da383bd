package world

import (
	"fmt"
	"testing"
	"time"

	"sqsd/node/topology"
	"sqsd/wire"
)

func TestFlappingPartitionEndsHealed(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096)
	const ms = time.Millisecond
	at := s.Now()
	s.faults.inject(FaultEvent{Kind: faultFlap, Node: 1, Side: []topology.NodeID{2}, Times: []time.Duration{10 * ms, 20 * ms, 10 * ms}})
	for _, c := range []struct {
		at      time.Duration
		blocked bool
	}{{5, true}, {15, false}, {35, true}, {45, false}} {
		s.Until(at+c.at*ms, nil)
		links := s.network.Links
		if links[0][1].Blocked != c.blocked || links[1][0].Blocked != c.blocked || links[0][2].Blocked || links[2][1].Blocked {
			t.Errorf("%v ms after the beginning: links %+v, want that between n1 and n2 blocked: %v", int(c.at), links, c.blocked)
		}
	}
}

func TestFrozenWallClockIsCorrected(t *testing.T) {
	now := 10 * time.Second
	c := hardwareClock{now: func() time.Duration { return now }}
	c.freeze()
	now += 300 * time.Millisecond
	if c.wall() != Epoch+10_000 || c.read() != now {
		t.Errorf("the wall clock reads %d, elapsed time is %v", c.wall()-Epoch, c.read())
	}
	c.thaw()
	if c.wall() != Epoch+10_300 {
		t.Errorf("the wall clock reads %d when it goes on", c.wall()-Epoch)
	}
}

func TestSlowNodeRespondsLate(t *testing.T) {
	s := newTestCluster(t, 1, 1, 1<<20, 4096)
	took := func() time.Duration {
		at := s.Now()
		op := s.ask(&wire.ListQueuesRequest{})
		s.Until(s.Now()+time.Second, func() bool { return op.ended })
		if op.Unknown {
			t.Fatal("no answer")
		}
		return s.Now() - at
	}
	usual := took()
	s.faults.inject(FaultEvent{Kind: faultSlow, Node: 1, Delay: 50 * time.Millisecond, Duration: time.Second})
	if slow := took(); slow < usual+40*time.Millisecond {
		t.Errorf("an answer takes %v, and %v of a slow node", usual, slow)
	}
}

func TestFullDeviceRegainsSpace(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096, "q0")
	s.faults.inject(FaultEvent{Kind: faultFull, Node: 1, Duration: 2 * time.Second})
	p := s.processes[0]
	for i := 0; s.Now() < 10*time.Second; i++ {
		s.askAt(1, &wire.CreateQueueRequest{QueueName: fmt.Sprintf("q%d", i)})
		s.Until(s.Now()+100*time.Millisecond, nil)
		if p.alive && p.sawDeviceError && p.disk.Failing == nil {
			t.Fatal("a node goes on although its device has refused a write")
		}
	}
	if p.boot < 3 || !p.alive {
		t.Errorf("boot %d, alive %v: want several starts on the full device, and one that lasts", p.boot, p.alive)
	}
	convergePhase(s.World)
}
