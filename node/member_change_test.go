package node

import (
	"errors"
	"reflect"
	"testing"

	"sqsd/node/codec"
	"sqsd/node/disk/pebbledisk"
	"sqsd/wire"
)

// change asks for a change and lets the replica work until it has an outcome, or none yet.
func (r *Replica) change(kind MemberChangeKind, id MemberID) (err error, done bool) {
	r.ChangeMembers(MemberChange{Kind: kind, Member: id}, func(e error) { err, done = e, true })
	r.Advance()
	r.Advance() // the sync of the state store is done
	return err, done
}

// TestRefusedMemberChanges asks the leader of a lone shard for what cannot be, and goes through what can.
func TestRefusedMemberChanges(t *testing.T) {
	log, state := openTestStore(t, pebbledisk.Log), openTestStore(t, pebbledisk.State)
	r := openLone(t, log, state)
	step := func(name string, kind MemberChangeKind, id MemberID, want error) {
		t.Helper()
		if err, done := r.change(kind, id); !done || !errors.Is(err, want) {
			t.Errorf("%s: %v, done %v; want %v", name, err, done, want)
		}
	}
	step("remove the last voter", RemoveMember, 1, ErrLastVoter)
	step("remove a stranger", RemoveMember, 2, ErrNotMember)
	step("add a voter", AddMember, 1, ErrIsMember)
	step("add no node", AddMember, 0, ErrNotMember)
	step("promote a stranger", PromoteMember, 2, ErrNotMember)
	step("add a node", AddMember, 2, nil)
	step("add a learner", AddMember, 2, ErrIsMember)
	want := Members{Voters: []NodeID{1}, Learners: []NodeID{2}}
	if got := r.Status().Members; !reflect.DeepEqual(got, want) {
		t.Errorf("members %v, want %v", got, want)
	}
	step("remove the learner", RemoveMember, 2, nil)
	step("remove it again", RemoveMember, 2, ErrWasRemoved)
	step("add it again", AddMember, 2, ErrWasRemoved)

	r = openLone(t, log, state)
	step("add it again after a restart", AddMember, 2, ErrWasRemoved)
}

// A new node may ask for its number again when the leader has changed, or has been started anew.
func TestALearnerIsKnownByItsClaim(t *testing.T) {
	log, state := openTestStore(t, pebbledisk.Log), openTestStore(t, pebbledisk.State)
	r := openLone(t, log, state)
	r.ChangeMembers(MemberChange{Kind: AddMember, Member: 2, By: "b:1"}, func(error) {})
	r.Advance()
	r.Advance()
	r = openLone(t, log, state)
	if got := r.Status().Members.Claims; !reflect.DeepEqual(got, []Claim{{Node: 2, By: "b:1"}}) {
		t.Errorf("claims %v after a restart", got)
	}
	r.change(RemoveMember, 2)
	if got := r.Status().Members.Claims; len(got) > 0 {
		t.Errorf("claims %v after the removal", got)
	}
}

// Two changes that come together are not in the log together.
func TestMemberChangesGoOneByOne(t *testing.T) {
	r := openLone(t, openTestStore(t, pebbledisk.Log), openTestStore(t, pebbledisk.State))
	var first, second error = errors.New("not called"), nil
	r.ChangeMembers(MemberChange{Kind: AddMember, Member: 2}, func(err error) { first = err })
	r.ChangeMembers(MemberChange{Kind: AddMember, Member: 3}, func(err error) { second = err })
	r.Advance()
	r.Advance()
	if first != nil || !errors.Is(second, ErrChangeInProgress) {
		t.Errorf("the first change: %v, the second: %v", first, second)
	}
}

// Raft takes no change while too much of the log is uncommitted. That does not stand in the way of the next one.
func TestAMemberChangeIsMadeAfterOneThatCameTooEarly(t *testing.T) {
	c := lone()
	c.MaxPendingBytes = 1
	r := openNode(t, c, openTestStore(t, pebbledisk.Log), openTestStore(t, pebbledisk.State))
	submit(r, &wire.CreateQueueRequest{QueueName: "q"})
	r.takeEvents()
	r.service.propose()
	early := requestedChange{MemberChange{Kind: AddMember, Member: 2}, func(error) {}}
	if err := r.startChange(early); !errors.Is(err, ErrBusy) {
		t.Fatalf("the early change: %v, want %v", err, ErrBusy)
	}
	r.Advance()
	if err, done := r.change(AddMember, 2); !done || err != nil {
		t.Errorf("the next change: %v, done %v", err, done)
	}
}

// A node that joins has no log and knows no member; it is asked for nothing.
func TestNodeThatJoinsKnowsNoMember(t *testing.T) {
	log, state := openTestStore(t, pebbledisk.Log), openTestStore(t, pebbledisk.State)
	for range 2 { // as a new node and after a restart
		c := lone()
		c.Node, c.Peers, c.Join = 4, nil, true
		r := openNode(t, c, log, state)
		status := r.Status()
		if len(status.Members.Voters)+len(status.Members.Learners) > 0 || status.Applied != 0 || status.Leading {
			t.Errorf("status %+v", status)
		}
		var leader NotLeaderError
		if err, done := r.change(AddMember, 5); !done || !errors.As(err, &leader) || leader.Leader != 0 {
			t.Errorf("a change is answered %v, done %v", err, done)
		}
	}
}

// Nodes 2 and 3 have the entry that removes node 4, and do not hear that it is committed.
func TestARemovedNodeSaysSoWhenTheOthersCanDoWithoutIt(t *testing.T) {
	w := newWorld(t, 4)
	for _, r := range w.replicas {
		r.cfg.Format = codec.Format2 // later it also forgets the shard, and then says nothing
	}
	leader, removed, before := w.replicas[0], w.replicas[3], w.replicas[0].log.Last()
	answered := false
	leader.ChangeMembers(MemberChange{Kind: RemoveMember, Member: 4}, func(error) { answered = true })
	w.lose = func(f onTheWay) bool {
		m := raftMessage(f.frame)
		return f.from == 1 && f.to != 4 && m != nil && m.GetCommit() > before
	}
	w.run(3 * leader.cfg.Tick)
	if !removed.members.WasRemoved(4) || removed.Status().Removed || answered {
		t.Errorf("node 4 knows it: %v, says it: %v; the change is answered: %v",
			removed.members.WasRemoved(4), removed.Status().Removed, answered)
	}
	w.lose = func(onTheWay) bool { return false }
	w.run(3 * leader.cfg.Tick)
	if !removed.Status().Removed || !answered {
		t.Errorf("afterwards node 4 says it: %v; the change is answered: %v",
			removed.Status().Removed, answered)
	}
}
