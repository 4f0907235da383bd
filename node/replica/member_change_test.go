package replica

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/disk/pebbledisk"
	"sqsd/node/replica/clocks"
	"sqsd/node/replica/internal/leadership"
	"sqsd/node/topology"
	"sqsd/wire"
)

// change requests a membership change and advances the replica. done is false if the change is still pending.
func (r *Replica) change(kind MemberChangeKind, id topology.MemberID) (err error, done bool) {
	r.ChangeMembers(MemberChange{Kind: kind, Member: id}, func(e error) { err, done = e, true })
	r.Advance()
	r.Advance() // process the completed sync
	return err, done
}

func TestLeadershipIsNotOfferedToAVoterThatIsBeingRemoved(t *testing.T) {
	w := newWorld(t, 3)
	w.run(2 * time.Second)
	leader := w.leader()
	w.do(leader, &wire.CreateQueueRequest{QueueName: "q"})
	leader.change(RemoveMember, 2)
	if second, third := leader.peerConditions(2), leader.peerConditions(3); second != leadership.Removing || third != 0 {
		t.Errorf("node 2 has conditions %b, node 3 %b; want only node 2's removal", second, third)
	}
}

func TestMemberChangeValidation(t *testing.T) {
	log, state := openTestStore(t, pebbledisk.Log), openTestStore(t, pebbledisk.State)
	r := openSingleNode(t, log, state)
	step := func(name string, kind MemberChangeKind, id topology.MemberID, want error) {
		t.Helper()
		if err, done := r.change(kind, id); !done || !errors.Is(err, want) {
			t.Errorf("%s: %v, done %v; want %v", name, err, done, want)
		}
	}
	step("remove the last voter", RemoveMember, 1, ErrLastVoter)
	step("remove a non-member", RemoveMember, 2, ErrNotMember)
	step("add an existing voter", AddMember, 1, ErrIsMember)
	step("add node 0", AddMember, 0, ErrNotMember)
	step("promote a non-member", PromoteMember, 2, ErrNotMember)
	step("add a node", AddMember, 2, nil)
	step("add an existing learner", AddMember, 2, ErrIsMember)
	want := topology.Members{Voters: []topology.NodeID{1}, Learners: []topology.NodeID{2}}
	if got := r.Status().Members; !reflect.DeepEqual(got, want) {
		t.Errorf("members %v, want %v", got, want)
	}
	step("remove the learner", RemoveMember, 2, nil)
	step("remove it again", RemoveMember, 2, ErrWasRemoved)
	step("add it again", AddMember, 2, ErrWasRemoved)

	r = openSingleNode(t, log, state)
	step("add it again after a restart", AddMember, 2, ErrWasRemoved)
}

// The entries with which releases up to 0.2.0 added a learner name the joining node.
func TestLearnerClaimSurvivesRestart(t *testing.T) {
	log, state := openTestStore(t, pebbledisk.Log), openTestStore(t, pebbledisk.State)
	r := openSingleNode(t, log, state)
	change := singleChange(raftpb.ConfChangeAddLearnerNode, 2)
	change.Context = []byte("b:1")
	if err := r.raft.ProposeConfChange(change); err != nil {
		t.Fatal(err)
	}
	r.Advance()
	r.Advance()
	r = openSingleNode(t, log, state)
	if got := r.Status().Members.Claims; !reflect.DeepEqual(got, []topology.Claim{{Node: 2, By: "b:1"}}) {
		t.Errorf("claims after a restart = %v, want that of node 2", got)
	}
	r.change(RemoveMember, 2)
	if got := r.Status().Members.Claims; len(got) > 0 {
		t.Errorf("claims after the removal = %v, want none", got)
	}
}

func TestMemberChangesAreSerialized(t *testing.T) {
	r := openSingleNode(t, openTestStore(t, pebbledisk.Log), openTestStore(t, pebbledisk.State))
	var first, second error = errors.New("not called"), nil
	r.ChangeMembers(MemberChange{Kind: AddMember, Member: 2}, func(err error) { first = err })
	r.ChangeMembers(MemberChange{Kind: AddMember, Member: 3}, func(err error) { second = err })
	r.Advance()
	r.Advance()
	if first != nil || !errors.Is(second, ErrChangeInProgress) {
		t.Errorf("the changes returned %v and %v, want nil and ErrChangeInProgress", first, second)
	}
}

// Raft drops a change while too much of the log is uncommitted. The dropped change must not block the next one.
func TestMemberChangeAfterDroppedProposal(t *testing.T) {
	c := singleNodeConfig()
	c.MaxPendingBytes = 1
	r := openNode(t, c, openTestStore(t, pebbledisk.Log), openTestStore(t, pebbledisk.State))
	submit(r, &wire.CreateQueueRequest{QueueName: "q"})
	r.takeEvents()
	r.service.propose()
	early := requestedChange{MemberChange{Kind: AddMember, Member: 2}, func(error) {}}
	if err := r.startChange(early); !errors.Is(err, ErrBusy) {
		t.Fatalf("first change: %v, want %v", err, ErrBusy)
	}
	r.Advance()
	if err, done := r.change(AddMember, 2); !done || err != nil {
		t.Errorf("second change: %v, done %v; want success", err, done)
	}
}

// A joining node has no log and no membership, and rejects membership changes.
func TestJoiningNodeStartsEmpty(t *testing.T) {
	log, state := openTestStore(t, pebbledisk.Log), openTestStore(t, pebbledisk.State)
	for range 2 { // as a new node and after a restart
		c := singleNodeConfig()
		c.Node, c.Peers, c.Join = 4, nil, true
		r := openNode(t, c, log, state)
		status := r.Status()
		if len(status.Members.Voters)+len(status.Members.Learners) > 0 || status.Applied != 0 || status.Leading {
			t.Errorf("status = %+v, want an empty non-member", status)
		}
		var leader NotLeaderError
		if err, done := r.change(AddMember, 5); !done || !errors.As(err, &leader) || leader.Leader != 0 {
			t.Errorf("change: %v, done %v; want NotLeaderError with no leader", err, done)
		}
	}
}

// Nodes 2 and 3 have the entry that removes node 4, but do not learn that it is committed. Until they do, node 4 must not report Removed.
func TestRemovalWaitsForQuorum(t *testing.T) {
	w := newWorld(t, 4)
	leader, removed, before := w.replicas[0], w.replicas[3], w.replicas[0].log.Last()
	responded := false
	leader.ChangeMembers(MemberChange{Kind: RemoveMember, Member: 4}, func(error) { responded = true })
	w.lose = func(f packet) bool {
		m := raftMessage(f.frame)
		return f.from == 1 && f.to != 4 && m != nil && m.GetCommit() > before
	}
	w.run(3 * leader.cfg.Tick)
	if !removed.members.WasRemoved(4) || removed.Status().Removed || responded {
		t.Errorf("node 4 applied the removal: %v, reports it: %v, change acknowledged: %v; want true, false, false",
			removed.members.WasRemoved(4), removed.Status().Removed, responded)
	}
	w.lose = func(f packet) bool { return f.to == 4 && raftMessage(f.frame) != nil } // deleting the replica would clear Removed
	w.run(3 * leader.cfg.Tick)
	if !removed.Status().Removed || !responded {
		t.Errorf("after healing, node 4 reports the removal: %v, change acknowledged: %v; want both",
			removed.Status().Removed, responded)
	}
}

// Node 2 responds to pings but needs a snapshot. Without node 3, the shard would commit nothing until that has arrived.
func TestRemovalWaitsForSnapshot(t *testing.T) {
	t.Run("enough space", func(t *testing.T) { testRemovalWaitsForSnapshot(t, SpaceOK) })
	t.Run("low space", func(t *testing.T) { testRemovalWaitsForSnapshot(t, SpaceLow) })
}

func testRemovalWaitsForSnapshot(t *testing.T, space Space) {
	w := newConfiguredWorld(t, 3, func(c *Config) { c.RetainEntries = 0 })
	w.replicas[1].SetSpace(space)
	leader := w.leader()
	w.lose = func(p packet) bool { return p.to == 2 && ClassifyFrame(p.frame) != ControlFrame }
	w.do(leader, &wire.CreateQueueRequest{QueueName: "q"}, sendTo("q", "a"))
	leader.trim(leader.applied.Index, 0)
	w.run(leader.electionTimeout())
	if err, _ := leader.change(RemoveMember, 3); !errors.Is(err, ErrBusy) {
		t.Fatalf("removal during the snapshot: %v, want %v", err, ErrBusy)
	}
	w.do(leader, sendTo("q", "b"))
	w.lose = func(packet) bool { return false }
	w.run(4 * leader.electionTimeout())
	w.changeMembers(RemoveMember, 3)
}

func TestRemovalWaitsForLaggingVoter(t *testing.T) {
	w := newWorld(t, 3)
	leader := w.leader()
	w.do(leader, &wire.CreateQueueRequest{QueueName: "q"})
	w.run(leader.electionTimeout())
	w.lose = func(p packet) bool { return p.to == 2 && ClassifyFrame(p.frame) != ControlFrame }
	for range 12 {
		w.do(leader, sendTo("q", "a"))
	}
	for _, id := range []topology.MemberID{3, leader.member} {
		if err, _ := leader.change(RemoveMember, id); !errors.Is(err, ErrBusy) {
			t.Fatalf("removal of node %d while node 2 lags: %v, want %v", id, err, ErrBusy)
		}
	}
	w.lose = func(packet) bool { return false }
	w.run(leader.electionTimeout())
	w.changeMembers(RemoveMember, 3)
}

func TestRemovalDoesNotCountVoterThatShutsDown(t *testing.T) {
	for _, stopping := range []topology.NodeID{1, 2} {
		w := newWorld(t, 3)
		leader := w.leader()
		w.do(leader, &wire.CreateQueueRequest{QueueName: "q"})
		w.run(leader.electionTimeout())
		if w.replicas[stopping-1].PrepareStop(func() {}); stopping != leader.cfg.Node {
			w.run((clocks.PingTicks + 1) * leader.cfg.Tick)
		}
		if err, _ := leader.change(RemoveMember, 3); !errors.Is(err, ErrWouldLoseQuorum) {
			t.Fatalf("removal of node 3 while node %d shuts down: %v, want %v", stopping, err, ErrWouldLoseQuorum)
		}
		w.run(leader.electionTimeout())
		w.changeMembers(RemoveMember, topology.MemberID(stopping))
	}
}

func TestLearnerIsNotPromotedWhileItShutsDown(t *testing.T) {
	w := newWorld(t, 3)
	leader := w.leader()
	w.run(leader.electionTimeout()) // wait for the format upgrade
	w.addLearner().PrepareStop(func() {})
	w.changeMembers(PromoteMember, 4)
	if w.run(3 * leader.electionTimeout()); leader.members.IsVoter(4) {
		t.Fatal("node 4 was promoted during its shutdown")
	}
	w.reconfigure(4, func(*Config) {})
	if w.run(leader.electionTimeout()); !leader.members.IsVoter(4) {
		t.Error("node 4 was not promoted after its restart")
	}
}

// The learner still has the whole log. As a voter it would stop the shard.
func TestLearnerIsNotPromotedJustAfterItsExit(t *testing.T) {
	w := newWorld(t, 1)
	leader := w.leader()
	w.addLearner()
	w.lose = func(p packet) bool { return p.to == 2 }
	w.changeMembers(PromoteMember, 2)
	if leader.members.IsVoter(2) {
		t.Fatal("node 2 was promoted after its exit")
	}
	w.do(leader, &wire.CreateQueueRequest{QueueName: "q"})
}

func TestLearnerIsPromotedWithoutClockSkewMeasurement(t *testing.T) {
	w := newWorld(t, 3)
	leader := w.leader()
	w.addLearner()
	var pings []packet
	w.lose = func(p packet) bool {
		isPing := p.to == 4 && raftMessage(p.frame) == nil
		if isPing {
			pings = append(pings, p)
		}
		return isPing
	}
	w.changeMembers(PromoteMember, 4)
	late := pings
	w.run(2 * leader.cfg.MaxSkew)
	for _, p := range late {
		w.replicas[3].Deliver(p.from, p.frame)
	}
	if w.run(2 * leader.cfg.Tick); !leader.members.IsVoter(4) || leader.respondsToPings(4) {
		t.Errorf("voters = %v, clock measured: %v; want node 4 promoted without a measurement", leader.members.Voters, leader.respondsToPings(4))
	}
}
