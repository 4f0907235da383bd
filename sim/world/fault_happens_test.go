package world

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sqsd/node/topology"
)

// told returns the list of faults that the world records from now on.
func (s *testCluster) told() *[]string {
	told := new([]string)
	s.watch = func(e Event) {
		if e.Kind == EventFault {
			*told = append(*told, fmt.Sprintf("%s n%d", e.Text, e.Node))
		}
	}
	return told
}

func TestFaultsAreRecordedOnlyIfTheyTakeEffect(t *testing.T) {
	skipIfShort(t)
	const hour = time.Hour
	down := func(s *testCluster) { s.processes[0].crash("test") }
	wrong := func(s *testCluster) {
		s.Until(s.Now()+5*time.Second, nil)
		s.faults.inject(FaultEvent{Kind: faultStuck, Node: 2, Duration: hour})
	}
	early := func(s *testCluster) { s.processes[2].admitted = false }
	once := []time.Duration{time.Second}
	flicker := []time.Duration{time.Second, time.Second, time.Second}
	for _, c := range []struct {
		before  func(s *testCluster) // nil if nothing is wrong
		fault   FaultEvent
		happens bool
	}{
		{nil, FaultEvent{Kind: faultCrash, Duration: hour}, true},
		{down, FaultEvent{Kind: faultCrash, Duration: hour}, false},
		{down, FaultEvent{Kind: faultStop, Duration: hour}, false},
		{down, FaultEvent{Kind: faultDrain, Duration: hour}, false},
		{nil, FaultEvent{Kind: faultDrain, Duration: hour}, true},
		{down, FaultEvent{Kind: faultPause, Duration: hour}, false},
		{down, FaultEvent{Kind: faultSuspend, Duration: hour}, false},
		{down, FaultEvent{Kind: faultShortPause, Duration: hour}, false},
		{down, FaultEvent{Kind: faultCrashLoop, Times: once}, false},
		{down, FaultEvent{Kind: faultCrashLoop, Times: flicker}, true},
		{nil, FaultEvent{Kind: faultCrashLoop, Times: flicker}, true},
		{down, FaultEvent{Kind: faultDiskError, Duration: hour}, false},
		{down, FaultEvent{Kind: faultFull, Duration: hour}, true},
		{nil, FaultEvent{Kind: faultLowSpace, Duration: hour}, true},
		{down, FaultEvent{Kind: faultBadFrame, Peer: 2, Frame: []byte{strangeVersion}}, false},
		{nil, FaultEvent{Kind: faultBadFrame, Peer: 2, Frame: []byte{strangeVersion}}, true},
		{nil, FaultEvent{Kind: faultPartition, Side: []topology.NodeID{2}, Duration: hour}, true},
		{nil, FaultEvent{Kind: faultPartition, Side: []topology.NodeID{2, 3}, Duration: hour}, false},
		{nil, FaultEvent{Kind: faultClog, Peer: 1, Duration: hour}, false},
		{nil, FaultEvent{Kind: faultClog, Peer: 2, Duration: hour}, true},
		{nil, FaultEvent{Kind: faultStuck, Duration: hour}, true},
		{wrong, FaultEvent{Kind: faultStuck, Duration: hour}, false},
		{wrong, FaultEvent{Kind: faultBadClock, Skew: hour, Duration: hour}, false},
		{wrong, FaultEvent{Kind: faultFreeze, Duration: hour}, true},
		{early, FaultEvent{Kind: faultCorrupt, Last: 1000, Persistent: true}, false},
		{nil, FaultEvent{Kind: faultCorrupt, Last: 1000, Persistent: true}, true},
		{down, FaultEvent{Kind: faultCorrupt, Last: 1000, Persistent: true}, true},
		{down, FaultEvent{Kind: faultCorrupt, Last: 1000}, false},
		{early, FaultEvent{Kind: faultDiskLoss, Duration: hour}, false},
		{nil, FaultEvent{Kind: faultDiskLoss, Duration: hour}, true},
		{down, FaultEvent{Kind: faultRollback, Duration: hour}, false},
		{down, FaultEvent{Kind: faultUpgrade, Duration: hour}, false},
		{down, FaultEvent{Kind: faultDowngrade, Duration: hour}, true},
		{nil, FaultEvent{Kind: faultRemove}, false}, // at least three nodes must remain
		{early, FaultEvent{Kind: faultReplace, Peer: 4}, false},
		{nil, FaultEvent{Kind: faultReplace, Peer: 4}, true},
	} {
		s := newTestCluster(t, 3, 1, 1<<20, 4096)
		c.fault.Node = 1
		if c.before != nil {
			c.before(s)
		}
		told := s.told()
		probe, injected, hash := c.fault.Kind.probe(), len(s.faults.script), s.Trace.Sum()
		counted := s.probes[probe]
		s.faults.inject(c.fault)
		if len(s.faults.script) != injected+1 || s.Trace.Sum() == hash {
			t.Errorf("%s: it is not in the script and the hash", c.fault.text())
		}
		s.Until(s.Now()+2500*time.Millisecond, nil)
		if got := slices.Contains(*told, c.fault.Kind.name+" n1"); got != c.happens {
			t.Errorf("%s, before anything: %v, is recorded: %v, want %v", c.fault.text(), c.before == nil, got, c.happens)
		}
		if got := s.probes[probe] > counted; got != c.happens {
			t.Errorf("%s, before anything: %v, is counted: %v, want %v", c.fault.text(), c.before == nil, got, c.happens)
		}
	}
}
