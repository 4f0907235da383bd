package node

import (
	"errors"
	"slices"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/wire"
)

// changeMembers has the leader make a change, and lets time go on until it is made.
func (w *world) changeMembers(kind MemberChangeKind, id MemberID) {
	w.t.Helper()
	err := errors.New("no answer")
	w.leader().ChangeMembers(MemberChange{Kind: kind, Member: id}, func(e error) { err = e })
	w.run(3 * w.replicas[0].cfg.Tick)
	if err != nil {
		w.t.Fatalf("change %d of member %x: %v", kind, id, err)
	}
}

func TestANodeComesBackToAShardAgainAndAgain(t *testing.T) {
	w := newWorld(t, 3)
	w.run(w.replicas[0].electionTimeout()) // the format is raised
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	back := w.replicas[2]
	for id, body := MemberID(3), 'a'; id.Node() == 3 && body < 'd'; body++ {
		w.changeMembers(RemoveMember, id)
		w.do(w.leader(), sendTo("q", string(body)))
		if back.Status().Applied == w.leader().Status().Applied {
			t.Fatal("a removed node gets the log")
		}
		id = w.leader().members.ID(3)
		w.changeMembers(AddMember, id)
		w.changeMembers(PromoteMember, id)
		w.run(3 * back.cfg.Tick)
		got, want := back.Status(), w.leader().Status()
		if got.Member != id || got.Removed || got.Applied != want.Applied || !slices.Equal(got.Members.Voters, []NodeID{1, 2, 3}) {
			t.Fatalf("it came back as %x: %+v, want what the leader has: %+v", id, got, want)
		}
	}
	w.leader().raft.TransferLeader(uint64(back.member))
	w.run(back.cfg.Tick)
	if w.leader() != back {
		t.Error("it cannot lead")
	}
}

// The request to add it may have come late, when its operator was told that no shard needs it.
func TestALearnerVotesOnlyIfItIsPromoted(t *testing.T) {
	w := newWorld(t, 3)
	w.run(w.replicas[0].electionTimeout()) // the format is raised
	w.changeMembers(PromoteMember, 3)      // which counts for this member, not for the next
	w.changeMembers(RemoveMember, 3)
	w.changeMembers(AddMember, MemberID(3).Next())
	w.run(w.replicas[0].electionTimeout())
	if got := w.replicas[2].Status(); got.Applied != w.leader().Status().Applied || !slices.Equal(got.Members.Learners, []NodeID{3}) {
		t.Errorf("want a learner that has the whole log: %+v", got)
	}
}

func TestACheckpointMayEndWhileANodeBeginsAnew(t *testing.T) {
	w := newWorld(t, 3)
	w.run(w.replicas[0].electionTimeout()) // the format is raised
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	w.do(w.leader(), sendTo("q", "a"))
	back := w.replicas[2]
	back.cfg.LogCacheBytes = 0 // older entries are read from the disk
	back.Save()
	if err := back.openMember(); err != nil {
		t.Fatal(err)
	}
	back.rejoin(MemberID(3).Next(), &raftpb.Message{})
	back.trim(back.applied.Index-1, 0, 1<<60)
	if back.failed != nil {
		t.Error(back.failed)
	}
}

func TestANodeThatWasRemovedBeforeTheRaiseForgetsTheShardAfterIt(t *testing.T) {
	w := newWorld(t, 3)
	for _, r := range w.replicas {
		r.cfg.Format = codec.Format2
	}
	w.changeMembers(RemoveMember, 3)
	removed := w.replicas[2]
	if removed.Status().Applied == 0 {
		t.Fatal("it has forgotten the shard already")
	}
	for _, r := range w.replicas {
		r.cfg.Format = codec.Format3
	}
	w.run(2 * removed.electionTimeout())
	if got := removed.Status().Applied; got != 0 {
		t.Errorf("it still has the shard up to entry %d", got)
	}
}

// It was away when it was removed, and then all others that it knew as members were.
func TestANodeWhoseShardHasMovedAwayForgetsIt(t *testing.T) {
	w := newWorld(t, 3)
	w.run(w.replicas[0].electionTimeout()) // the format is raised
	away, next := w.replicas[2], w.replicas[0].cfg
	next.Node, next.Join = 4, true
	w.open(next)
	for _, r := range w.replicas {
		r.cfg.KnownNodes = func() []NodeID { return []NodeID{1, 2, 3, 4} }
	}
	w.lose = func(f onTheWay) bool { return f.from == 3 || f.to == 3 }
	w.changeMembers(AddMember, 4)
	w.changeMembers(PromoteMember, 4)
	w.changeMembers(RemoveMember, 3)
	w.changeMembers(RemoveMember, 2)
	w.leader().raft.TransferLeader(4)
	w.run(away.cfg.Tick)
	w.changeMembers(RemoveMember, 1)
	w.run(away.electionTimeout())
	if w.replicas[0].Status().Applied+w.replicas[1].Status().Applied > 0 || away.Status().Applied == 0 {
		t.Fatal("want that the others have forgotten the shard, and that this node has it")
	}
	w.lose = func(onTheWay) bool { return false }
	w.run((ownPingTicks + 4) * away.cfg.Tick)
	if got := away.Status().Applied; got != 0 {
		t.Errorf("it still has the shard up to entry %d", got)
	}
}
