package replica

import (
	"slices"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/replica/clocks"
	"sqsd/node/replica/internal/divergence"
	"sqsd/node/replica/internal/leadership"
	"sqsd/node/topology"
	"sqsd/wire"
)

// Node 3 receives no pongs, so it cannot verify its clock and may not campaign. When the leader fails, node 2 needs its vote.
func TestElectionWithIneligibleFollower(t *testing.T) {
	w := newWorld(t, 3)
	w.lose = func(f packet) bool { return f.to == 3 && frameKind(f.frame[1]) == frameConfirmedPong }
	w.run((freshTicks + 1) * DefaultConfig().Tick)
	if !w.replicas[2].conditions().Any(leadership.NoCampaign) {
		t.Fatal("node 3 may still campaign")
	}
	before := w.lose
	w.lose = func(f packet) bool { return f.from == 1 || f.to == 1 || before(f) }
	w.run(5 * time.Second)
	if !w.replicas[1].Status().Leading {
		t.Error("node 2 was not elected")
	}
}

// Node 4 is removed. Node 2 knows that the removal is committed; node 3 does not, but has the longer log. Then nodes 1 and 4 fail.
func TestElectionAfterMissedRemoval(t *testing.T) {
	w := newWorld(t, 4)
	leader, last := w.replicas[0], w.replicas[0].log.Last()
	removal := last + 1
	w.lose = func(f packet) bool {
		m := raftMessage(f.frame)
		if f.to == 2 {
			return len(m.GetEntries()) > 0 && m.GetEntries()[0].GetIndex() > removal
		}
		return f.to == 3 && m.GetCommit() >= removal
	}
	leader.ChangeMembers(MemberChange{Kind: RemoveMember, Member: 4}, func(error) {})
	submit(leader, &wire.CreateQueueRequest{QueueName: "q"})
	w.run(2 * leader.cfg.Tick)
	if second, third := w.replicas[1], w.replicas[2]; !second.members.WasRemoved(4) || third.members.WasRemoved(4) ||
		third.log.Last() <= second.log.Last() {
		t.Fatalf("node 2 has entries up to %d and members %v, node 3 up to %d and %v",
			second.log.Last(), second.members, third.log.Last(), third.members)
	}
	w.lose = func(f packet) bool { return f.from == 1 || f.to == 1 || f.from == 4 || f.to == 4 }
	w.run(10 * time.Second)
	if !w.replicas[2].Status().Leading {
		t.Error("node 3 was not elected")
	}
}

// A leader that must not lead does not tick raft, so a lost leadership transfer never times out. The followers must elect a new leader,
// and ReadIndex heartbeats for their reads must not prevent that.
func TestDivergedLeaderIsReplacedDespiteReads(t *testing.T) {
	w := newWorld(t, 3)
	leader, other := w.replicas[0], w.replicas[1]
	w.do(leader, &wire.CreateQueueRequest{QueueName: "empty"})
	w.run(2 * time.Second) // the nodes measure each other's clocks
	w.lose = func(f packet) bool {
		m := raftMessage(f.frame)
		return m != nil && m.GetType() == raftpb.MsgTimeoutNow
	}
	diverge(leader)
	for range 20 * leader.cfg.ElectionTicks { // votes may be split a few times
		submit(other, &wire.ReceiveMessageRequest{QueueRef: refTo("empty")})
		w.run(leader.cfg.Tick)
		if s := other.Status(); s.Leader != 0 && s.Leader != leader.cfg.Node {
			return
		}
	}
	t.Error("no other node was elected")
}

func TestLeadershipReviewDoesNotAllocate(t *testing.T) {
	leader := newWorld(t, 5).leader()
	if n := testing.AllocsPerRun(10, func() { leader.reviewLeadership(leader.conditions()) }); n > 0 {
		t.Errorf("%v allocations, want none", n)
	}
}

// All followers respond to pings, but only the last one to be tried receives its MsgTimeoutNow.
func TestLeadershipTransferTriesEveryVoter(t *testing.T) {
	for _, nodes := range []int{3, 5} {
		w := newWorld(t, nodes)
		leader := w.replicas[0]
		w.do(leader, &wire.CreateQueueRequest{QueueName: "q"})
		var asked []topology.NodeID
		w.lose = func(f packet) bool {
			m := raftMessage(f.frame)
			if m == nil || m.GetType() != raftpb.MsgTimeoutNow {
				return false
			}
			if !slices.Contains(asked, f.to) && len(asked) < nodes-2 {
				asked = append(asked, f.to)
			}
			return slices.Contains(asked, f.to)
		}
		leader.SetSpace(SpaceLow)
		w.run(time.Duration(4*nodes) * leader.electionTimeout())
		if leader.Status().Leading {
			t.Errorf("%d nodes: the leader is unchanged after transfers to %v", nodes, asked)
		}
	}
}

func TestElectionTieAvoidsSplitVote(t *testing.T) {
	w := newWorld(t, 3)
	term := w.leader().Status().Term
	w.isolate(1)
	for _, r := range w.replicas[1:] {
		if err := r.raft.Campaign(); err != nil {
			t.Fatal(err)
		}
	}
	w.settle()
	if s := w.replicas[1].Status(); !s.Leading || s.Term != term+1 {
		t.Errorf("node 2 has term %d and leads: %t; want it to lead term %d", s.Term, s.Leading, term+1)
	}
}

func TestLeaderServesAfterDeclinedTransfer(t *testing.T) {
	for reason, prepare := range map[string]func(*Replica){
		"shutdown":     func(r *Replica) { r.PrepareStop(func() {}) },
		"clock":        func(r *Replica) { r.env.Clocks = clocks.Table{} },
		"divergence":   diverge,
		"own pre-vote": func(r *Replica) { _ = r.raft.Campaign() },
	} {
		t.Run(reason, func(t *testing.T) {
			w := newWorld(t, 3)
			leader := w.leader()
			prepare(w.replicas[1])
			leader.transferLeadershipTo(2)
			w.do(leader, &wire.CreateQueueRequest{QueueName: "q"})
			if w.leader() != leader {
				t.Error("node 2 has accepted")
			}
		})
	}
}

func TestVoterDeclinesLeadershipTransferUntilItReachesOtherPeers(t *testing.T) {
	w := newWorld(t, 4)
	measured := w.replicas[1].env.Clocks
	leader, target := w.leader(), w.reconfigure(2, func(*Config) {})
	target.env.Clocks = measured // the node's other replicas have measured them
	w.lose = func(p packet) bool { return (p.from == 2 && p.to != 1) || (p.to == 2 && p.from != 1) }
	w.run(3 * leader.cfg.Tick)
	w.lose = func(packet) bool { return false }
	for _, want := range []*Replica{leader, target} {
		leader.transferLeadershipTo(2)
		if w.settle(); w.leader() != want {
			t.Fatalf("node %d does not lead", want.cfg.Node)
		}
	}
}

func TestReplicasAwaitSuccessorForAtMostAnElectionTimeout(t *testing.T) {
	w := newWorld(t, 3)
	leader := w.leader()
	w.lose = func(p packet) bool { return raftMessage(p.frame).GetType() == raftpb.MsgVoteResp }
	leader.transferLeadershipTo(2)
	w.settle()
	for _, want := range []bool{true, false} {
		for _, r := range w.replicas {
			if s := r.Status(); s.Leader != 0 || s.AwaitsSuccessor != want {
				t.Errorf("node %d: leader %d, AwaitsSuccessor %t, want none and %t", r.cfg.Node, s.Leader, s.AwaitsSuccessor, want)
			}
		}
		w.run(leader.electionTimeout())
	}
}

func TestDepartingLeaderTriesNextVoterAfterDecline(t *testing.T) {
	for reason, depart := range map[string]func(*Replica){
		"shutdown":   func(r *Replica) { r.PrepareStop(func() {}) },
		"divergence": diverge,
	} {
		t.Run(reason, func(t *testing.T) {
			w := newWorld(t, 3)
			leader := w.leader()
			w.replicas[1].PrepareStop(func() {})
			depart(leader)
			leader.transferLeadershipTo(2)
			if w.run(2 * leader.cfg.Tick); !w.replicas[2].Status().Leading {
				t.Error("node 3 does not lead")
			}
		})
	}
}

// The target catches up at each tick of the transfer in turn, and its MsgTimeoutNow is slow. A write is waiting all the while.
func TestLeadershipTransferToLaggingVoterNeedsNoElection(t *testing.T) {
	for lag := range DefaultConfig().ElectionTicks {
		w := newWorld(t, 3)
		leader, target := w.replicas[0], w.replicas[1]
		release := w.hold(func(p packet) bool { return p.to == 2 && raftMessage(p.frame).GetType() == raftpb.MsgApp })
		w.do(leader, &wire.CreateQueueRequest{QueueName: "q"})
		leader.transferLeadershipTo(2)
		submit(leader, sendTo("q", "m"))
		w.run(time.Duration(lag) * leader.cfg.Tick)
		release()
		release = w.hold(func(p packet) bool {
			m := raftMessage(p.frame)
			return p.to == 2 && (m.GetType() == raftpb.MsgTimeoutNow || leader.raft.BasicStatus().LeadTransferee == 0)
		})
		w.settle()
		w.run(2 * leader.cfg.Tick)
		release()
		if w.settle(); !target.Status().Leading {
			t.Errorf("lag of %d ticks: the target does not lead", lag)
		}
	}
}

func TestDivergedLeaderSendsNoSnapshot(t *testing.T) {
	w := newConfiguredWorld(t, 3, func(c *Config) { c.RetainEntries = 0 })
	leader := w.leader()
	w.lose = func(p packet) bool { return p.to == 2 }
	w.do(leader, &wire.CreateQueueRequest{QueueName: "q"}, sendTo("q", "a"))
	leader.trim(leader.applied.Index, 0)
	diverge(leader)
	w.lose = func(p packet) bool {
		if p.from == leader.cfg.Node && frameKind(p.frame[1]) == frameChunk {
			t.Fatal("the diverged leader sends its state")
		}
		return raftMessage(p.frame).GetType() == raftpb.MsgTimeoutNow
	}
	w.run(leader.electionTimeout())
	w.lose = func(packet) bool { return false }
	if w.run(4 * leader.electionTimeout()); w.replicas[1].applied.Index < leader.applied.Index {
		t.Error("node 2 has not caught up from the next leader")
	}
}

func TestStoppingReplicaDoesNotResendPreVoteAfterCollision(t *testing.T) {
	w := newWorld(t, 3)
	for _, r := range w.replicas[1:] {
		if err := r.raft.Campaign(); err != nil {
			t.Fatal(err)
		}
	}
	w.replicas[1].PrepareStop(func() {})
	preVotes := 0
	w.lose = func(f packet) bool {
		if f.from == 2 && f.to == 3 && raftMessage(f.frame).GetType() == raftpb.MsgPreVote {
			preVotes++
		}
		return f.from == 1 || f.to == 1
	}
	if w.settle(); preVotes != 1 {
		t.Errorf("node 2 has sent %d pre-votes, want only the one from before its shutdown", preVotes)
	}
}

// Node 3 is down, and every MsgTimeoutNow is lost.
func TestDivergedLeaderVotesForItsSuccessor(t *testing.T) {
	for _, lags := range []bool{false, true} {
		w := newWorld(t, 3)
		leader := w.leader()
		w.run(2 * time.Second) // the nodes measure each other's clocks
		w.lose = func(p packet) bool { return lags && p.to == 2 }
		w.do(leader, &wire.CreateQueueRequest{QueueName: "q"})
		w.lose = func(p packet) bool {
			return p.from == 3 || p.to == 3 || raftMessage(p.frame).GetType() == raftpb.MsgTimeoutNow
		}
		diverge(leader)
		if w.run(5 * leader.electionTimeout()); !w.replicas[1].Status().Leading {
			t.Errorf("node 2 was not elected (it lagged: %t)", lags)
		}
	}
}

func TestFitLeaderIgnoresCandidate(t *testing.T) {
	w := newWorld(t, 2)
	leader := w.leader()
	_ = w.replicas[1].raft.Campaign()
	if w.settle(); !leader.Status().Leading {
		t.Error("the leader was deposed")
	}
}

// diverge makes a replica believe that a quorum has another checksum.
func diverge(r *Replica) {
	r.divergence = divergence.Detector{}
	r.divergence.Dissent(1, divergence.Checksum{Sum: 1}, topology.Members{Voters: []topology.NodeID{1}})
}
