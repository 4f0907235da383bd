package replica

import (
	"errors"
	"slices"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/topology"
	"sqsd/wire"
)

// changeMembers requests a membership change on the leader, and fails the test unless it succeeds within three ticks.
func (w *world) changeMembers(kind MemberChangeKind, id topology.MemberID) {
	w.t.Helper()
	err := errors.New("no response")
	w.leader().ChangeMembers(MemberChange{Kind: kind, Member: id}, func(e error) { err = e })
	w.run(3 * w.replicas[0].cfg.Tick)
	if err != nil {
		w.t.Fatalf("change %d of member %x: %v", kind, id, err)
	}
}

func TestRejoinRepeatedly(t *testing.T) {
	w := newWorld(t, 3)
	w.run(w.replicas[0].electionTimeout()) // wait for the format upgrade
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	rejoiner := w.replicas[2]
	for id, body := topology.MemberID(3), 'a'; id.Node() == 3 && body < 'd'; body++ {
		w.changeMembers(RemoveMember, id)
		w.do(w.leader(), sendTo("q", string(body)))
		if rejoiner.Status().Applied == w.leader().Status().Applied {
			t.Fatal("the removed node still receives entries")
		}
		id = w.leader().members.ID(3)
		w.changeMembers(AddMember, id)
		w.changeMembers(PromoteMember, id)
		w.run(3 * rejoiner.cfg.Tick)
		got, want := rejoiner.Status(), w.leader().Status()
		if got.Member != id || got.Removed || got.Applied != want.Applied || !slices.Equal(got.Members.Voters, []topology.NodeID{1, 2, 3}) {
			t.Fatalf("rejoined as %x with status %+v, want it to match the leader's %+v", id, got, want)
		}
	}
	w.leader().raft.TransferLeader(uint64(rejoiner.member))
	w.run(rejoiner.cfg.Tick)
	if w.leader() != rejoiner {
		t.Error("the rejoined node did not become the leader")
	}
}

// A delayed AddMember may arrive after the operator was told that no shard needs the node, so it must not create a voter.
func TestLearnerNeedsExplicitPromotion(t *testing.T) {
	w := newWorld(t, 3)
	w.run(w.replicas[0].electionTimeout()) // wait for the format upgrade
	w.changeMembers(PromoteMember, 3)      // applies only to the current member id
	w.changeMembers(RemoveMember, 3)
	w.changeMembers(AddMember, topology.MemberID(3).Next())
	w.run(w.replicas[0].electionTimeout())
	if got := w.replicas[2].Status(); got.Applied != w.leader().Status().Applied || !slices.Equal(got.Members.Learners, []topology.NodeID{3}) {
		t.Errorf("want a learner that has the whole log: %+v", got)
	}
}

func TestRejoinDuringCheckpoint(t *testing.T) {
	w := newWorld(t, 3)
	w.run(w.replicas[0].electionTimeout()) // wait for the format upgrade
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	w.do(w.leader(), sendTo("q", "a"))
	rejoiner := w.replicas[2]
	rejoiner.cfg.LogCacheBytes = 0 // older entries are read from the disk
	rejoiner.Save()
	if err := rejoiner.openMember(); err != nil {
		t.Fatal(err)
	}
	rejoiner.rejoin(topology.MemberID(3).Next(), &raftpb.Message{})
	rejoiner.trim(rejoiner.applied.Index-1, 0)
	if rejoiner.failed != nil {
		t.Error(rejoiner.failed)
	}
}

// Node 3 is removed while it is partitioned, and then so is every other member that it knows.
func TestRemovedReplicaDeletedAfterShardMoves(t *testing.T) {
	w := newWorld(t, 3)
	w.run(w.replicas[0].electionTimeout()) // wait for the format upgrade
	partitioned, next := w.replicas[2], w.replicas[0].cfg
	next.Node, next.Join = 4, true
	w.open(next)
	for _, r := range w.replicas {
		r.cfg.KnownNodes = func() []topology.NodeID { return []topology.NodeID{1, 2, 3, 4} }
	}
	w.isolate(3)
	w.changeMembers(AddMember, 4)
	w.changeMembers(PromoteMember, 4)
	w.changeMembers(RemoveMember, 3)
	w.changeMembers(RemoveMember, 2)
	w.leader().raft.TransferLeader(4)
	w.run(partitioned.cfg.Tick)
	w.changeMembers(RemoveMember, 1)
	w.run(partitioned.electionTimeout())
	if w.replicas[0].Status().Applied+w.replicas[1].Status().Applied > 0 || partitioned.Status().Applied == 0 {
		t.Fatal("want the replicas on nodes 1 and 2 deleted, and the one on node 3 intact")
	}
	w.lose = func(packet) bool { return false }
	w.run((ownPingTicks + 4) * partitioned.cfg.Tick)
	if got := partitioned.Status().Applied; got != 0 {
		t.Errorf("the replica was not deleted: applied index %d", got)
	}
}

func TestRemovedLeaderReleasesItsProposals(t *testing.T) {
	w, old, next := newBacklogWorld(t)
	w.lose = func(p packet) bool { return p.from == old.cfg.Node || p.to == old.cfg.Node }
	submit(old, receiveAll("q"))
	w.settle()
	w.elect(next)
	w.run(3 * old.electionTimeout())
	w.changeMembers(RemoveMember, old.member)
	if old.service.proposer.bytes == 0 {
		t.Fatal("the proposed receive is not pending")
	}
	w.lose = func(packet) bool { return false }
	w.run(2 * old.cfg.CallTimeout)
	if held := old.service.proposer.bytes + old.cfg.Flow.Stats().WindowBytes; held != 0 {
		t.Errorf("the removed node still holds %d bytes of its budget and windows", held)
	}
}
