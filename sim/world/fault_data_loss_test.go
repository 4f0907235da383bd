package world

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"sqsd/node/disk"
	"sqsd/node/identity"
	"sqsd/node/topology"
	"sqsd/sim/internal/simdisk"
	"sqsd/wire"
)

// follower is a node that does not lead the shard and will not, once the preferred node does.
func (s *testCluster) follower() *process {
	s.Until(s.Now()+5*time.Second, nil)
	for _, p := range s.cluster() {
		if p.id != s.seen.Leaders.Latest[0] {
			return p
		}
	}
	return nil
}

// sendSome has the cluster acknowledge something.
func (s *testCluster) sendSome(t *testing.T) {
	t.Helper()
	for i := range 5 {
		s.call(t, &wire.SendMessageRequest{
			QueueRef: wire.QueueRef{Name: "q"}, NewMessage: wire.NewMessage{MessageBody: fmt.Sprint(i)},
		})
	}
	s.Until(s.Now()+time.Second, nil)
}

func TestNodeRejoinsUnderNewIDAfterDataLoss(t *testing.T) {
	for _, c := range []struct {
		name string
		lie  func(s *testCluster, p *process, before *diskCopy)
		want error
	}{
		{"lost", func(s *testCluster, p *process, _ *diskCopy) {
			s.faults.inject(FaultEvent{Kind: faultDiskLoss, Node: p.id, Duration: time.Second})
		}, identity.ErrDataLost},
		{"rolled back within its incarnation", func(s *testCluster, p *process, before *diskCopy) {
			s.faults.rollBack(FaultEvent{Kind: faultRollback, Node: p.id, Duration: time.Second}, before, 2)
		}, identity.ErrRolledBack},
		{"rolled back to an earlier incarnation", func(s *testCluster, p *process, before *diskCopy) {
			p.crash("test")
			p.start()
			s.Until(s.Now()+2*time.Second, nil)
			s.faults.rollBack(FaultEvent{Kind: faultRollback, Node: p.id, Duration: time.Second}, before, 1)
		}, identity.ErrRolledBack},
		{"log permanently unreadable", func(s *testCluster, p *process, _ *diskCopy) {
			s.faults.inject(FaultEvent{Kind: faultCorrupt, Node: p.id, Last: 1000, Persistent: true})
			p.crash("test")
			p.start()
		}, disk.ErrCorrupt},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newTestCluster(t, 3, 1, 1<<20, 4096, "q")
			s.call(t, &wire.CreateQueueRequest{QueueName: "q"})
			p := s.follower()
			before := &diskCopy{
				boot: p.boot, at: s.Now(), metadata: p.metadata, log: p.disk.Log.Durable().Clone(), state: p.disk.State.Durable().Clone(),
			}
			s.sendSome(t)
			c.lie(s, p, before)
			s.Until(s.Now()+3*time.Second, nil)
			if !p.loss.noticed || p.loss.expected != c.want {
				t.Errorf("the loss of node %d is %+v, want it noticed as %v", p.id, p.loss, c.want)
			}
			if v := s.finish(); v != nil {
				t.Fatal(v)
			}
			if id := p.metadata.Node; id == p.id || !s.seen.Members.Of[0].IsVoter(id) {
				t.Errorf("node %d has the ID %d, and the voters are %v", p.id, id, s.seen.Members.Of[0].Voters)
			}
		})
	}
}

func TestNodeContinuesAfterHarmlessRollback(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096, "q")
	s.call(t, &wire.CreateQueueRequest{QueueName: "q"})
	s.Until(s.Now()+time.Second, nil)
	p := s.follower()
	before := &diskCopy{
		boot: p.boot, at: s.Now(), metadata: p.metadata, log: p.disk.Log.Durable().Clone(), state: p.disk.State.Durable().Clone(),
	}
	s.faults.rollBack(FaultEvent{Kind: faultRollback, Node: p.id, Duration: time.Second}, before, 2)
	s.Until(s.Now()+200*time.Millisecond, nil)
	s.sendSome(t)
	if p.loss == nil || p.loss.noticed || !p.alive {
		t.Errorf("loss %+v, alive %t", p.loss, p.alive)
	}
}

func TestProfileLimitsNodesWithDataLoss(t *testing.T) {
	for profile, want := range map[Profile]int{Default: 1, Corruption: 2} {
		s := newTestCluster(t, 3, 1, 1<<20, 4096, "q")
		s.plan.Profile = profile
		for _, p := range s.cluster() {
			s.faults.inject(FaultEvent{Kind: faultDiskLoss, Node: p.id, Duration: time.Hour})
		}
		if got := s.faults.nodesWithLoss(); got != want {
			t.Errorf("%s: %d nodes lose data, want %d", profile, got, want)
		}
	}
}

func TestPlanAllowsDataLossOnlyIfDetectable(t *testing.T) {
	for _, c := range []struct {
		profile       Profile
		nodes, spares int
		core          []topology.NodeID
		want          bool
	}{
		{Default, 3, 0, nil, true},
		{Default, 3, 1, nil, false},
		{Default, 3, 0, []topology.NodeID{1, 2}, false},
		{Default, 2, 0, nil, false},
		{Corruption, 2, 0, nil, true},
		{Corruption, 1, 0, nil, false},
	} {
		p := quietPlan(1, c.nodes)
		p.faultFree, p.Profile, p.cluster.spares, p.core = false, c.profile, c.spares, c.core
		for _, e := range []FaultEvent{{Kind: faultCorrupt, Last: 1000}, {Kind: faultDiskLoss}, {Kind: faultRollback}} {
			e.Node = 1
			if err := e.check(&p); (err == nil) != c.want {
				t.Errorf("%s in a plan with %+v: %v", e.Kind.name, c, err)
			}
		}
	}
}

func TestCorruptKeysAreUnreadable(t *testing.T) {
	_, p := bootless(quietPlan(1, 1))
	s := p.disk.State.Open(p.storeOwner(0))
	var b disk.Batch
	for i := range 10 {
		b.Set(key(i), nil)
	}
	if err := s.Apply(&b); err != nil {
		t.Fatal(err)
	}
	view := s.Snapshot()
	p.disk.State.Corruption = simdisk.NewCorruption(p.disk.State.Visible, 300, 500)
	for i := range 10 {
		for _, r := range []disk.Reader{s, view} {
			if _, err := r.Get(key(i)); errors.Is(err, disk.ErrCorrupt) != (i == 3 || i == 4) {
				t.Errorf("key %d: %v", i, err)
			}
		}
	}
	var read []string
	err := s.Scan(key(1), key(9), func(key, _ []byte) bool {
		read = append(read, string(key))
		return true
	})
	if !errors.Is(err, disk.ErrCorrupt) || len(read) != 2 || !p.readCorrupt {
		t.Errorf("a scan reads %v: %v", read, err)
	}
	if err := s.Scan(key(5), key(9), func([]byte, []byte) bool { return true }); err != nil {
		t.Errorf("a scan behind the damage: %v", err)
	}
}
