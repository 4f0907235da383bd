package replica

import (
	"strings"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/replica/clocks"
	"sqsd/node/topology"
	"sqsd/wire"
)

func rejectedForSpace(res Result) bool {
	return res.Err != nil && strings.Contains(res.Err.Text, "low on disk space")
}

func TestLowDiskQuorumRejectsOnlySends(t *testing.T) {
	for _, space := range []Space{SpaceLow, SpaceFull} {
		for withSpace := range 3 { // covers the leader and both followers
			w := newWorld(t, 3)
			w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"}, sendTo("q", "m"))
			for i, r := range w.replicas {
				if i != withSpace {
					r.SetSpace(space)
				}
			}
			w.run(5 * time.Second)
			send := submit(w.replicas[1], sendTo("q", "n"))
			w.settle()
			if !send.ended || !rejectedForSpace(send.res) {
				t.Fatalf("only node %d has disk space: the send returned %+v, want a rejection", withSpace+1, send.res)
			}
			receive := submit(w.leader(), longPoll("q"))
			w.settle()
			if got := receive.bodies(t); len(got) != 1 {
				t.Fatalf("only node %d has disk space: received %q, want one message", withSpace+1, got)
			}
			handle := receive.res.Response.(*wire.ReceiveMessageResponse).Messages[0].ReceiptHandle
			w.do(w.leader(), &wire.DeleteMessageRequest{QueueRef: refTo("q"), ReceiptHandle: handle})
			for _, r := range w.replicas {
				r.SetSpace(SpaceOK)
			}
			w.run(time.Second)
			w.do(w.leader(), sendTo("q", "n"))
		}
	}
}

func TestFullDiskPausesReplication(t *testing.T) {
	for full := range 3 { // covers the leader and both followers
		w := newWorld(t, 3)
		w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
		r := w.replicas[full]
		r.SetSpace(SpaceLow)
		w.run(5 * time.Second)
		if w.leader() == r {
			t.Fatalf("node %d leads although its disk is nearly full", full+1)
		}
		r.SetSpace(SpaceFull)
		w.run(time.Second)
		before := r.log.Last()
		for range 10 {
			w.do(w.leader(), sendTo("q", "m"))
		}
		w.run(time.Second)
		if r.log.Last() != before {
			t.Errorf("node %d has stored entries %d to %d although its disk is full", full+1, before+1, r.log.Last())
		}
		r.SetSpace(SpaceOK)
		w.run(5 * time.Second)
		if leader := w.leader(); r.applied.Index != leader.applied.Index {
			t.Errorf("node %d applied %d of %d entries after space was freed", full+1, r.applied.Index, leader.applied.Index)
		}
	}
}

// The leader learns that node 3 is low on space only after its promotion. The quorum of four voters then needs node 4's report.
func TestSendsSucceedWhileTwoLearnersArePromoted(t *testing.T) {
	w := newWorld(t, 2)
	leader := w.leader()
	w.do(leader, &wire.CreateQueueRequest{QueueName: "q"})
	w.addLearner().SetSpace(SpaceLow)
	w.addLearner()
	leader.change(PromoteMember, 3)
	leader.change(PromoteMember, 4)
	for range 2 * clocks.PingTicks {
		w.run(leader.cfg.Tick)
		w.do(leader, sendTo("q", "m"))
	}
	if voters := leader.members.Voters; len(voters) != 4 {
		t.Errorf("voters = %v, want all four nodes", voters)
	}
}

func TestReelectedLeaderDiscardsStaleDiskFullReport(t *testing.T) {
	w := newConfiguredWorld(t, 3, func(c *Config) { c.SmallQueueBytes = 1 << 20 })
	first, second, third := w.replicas[0], w.replicas[1], w.replicas[2]
	w.do(first, &wire.CreateQueueRequest{QueueName: "q"})
	first.SetSpace(SpaceLow)
	second.SetSpace(SpaceLow)
	third.SetSpace(SpaceFull)
	w.run(5 * time.Second)
	leader := w.leader()
	send := submit(leader, sendTo("q", "m"))
	if w.settle(); !rejectedForSpace(send.res) {
		t.Fatalf("with a full disk the send returned %+v, want a rejection", send.res)
	}
	other := first
	if leader == first {
		other = second
	}
	leader.transferLeadershipTo(other.cfg.Node)
	w.settle()
	third.SetSpace(SpaceLow)
	w.run(time.Second)
	w.leader().transferLeadershipTo(leader.cfg.Node)
	if w.settle(); w.leader() != leader {
		t.Fatal("leadership has not returned")
	}
	w.do(leader, sendTo("q", "m")) // before the first heartbeat
}

// The leader hears node 3, but node 3 receives no pings.
func TestPromotionSucceedsWhenVoterNeverReportsDiskSpace(t *testing.T) {
	w := newWorld(t, 3)
	w.lose = func(p packet) bool { return p.to == 3 }
	w.run(3 * w.leader().electionTimeout())
	w.addLearner()
	w.changeMembers(PromoteMember, 4)
	if !w.leader().members.IsVoter(4) {
		t.Error("node 4 was not promoted")
	}
}

// The preferred node stops responding to pings before any pong has reported its disk. The shard is idle, so the node stays caught up.
func TestSuddenlyFullNodeIsNotOfferedLeadership(t *testing.T) {
	w := newWorld(t, 3)
	w.run(2 * time.Second)
	full := w.leader()
	w.lose = func(p packet) bool {
		if p.to == full.cfg.Node && raftMessage(p.frame).GetType() == raftpb.MsgTimeoutNow {
			t.Fatalf("node %d offers the leadership to the full node", p.from)
		}
		return p.from == full.cfg.Node && frameKind(p.frame[1]) == frameConfirmedPong
	}
	full.Drain(true) // lets it acknowledge its successor's first entry
	w.run(full.electionTimeout())
	full.SetSpace(SpaceFull)
	w.run(10 * full.electionTimeout())
	if w.leader() == full {
		t.Error("the full node leads")
	}
}

func TestFullLeaderRetriesTransfersWithoutBackoff(t *testing.T) {
	for failure, timeouts := range map[string]time.Duration{"declined": 1, "lost": 2} {
		t.Run(failure, func(t *testing.T) {
			w := newWorld(t, 3)
			full, failures := w.leader(), 0
			w.do(full, &wire.CreateQueueRequest{QueueName: "q"})
			w.run(2 * time.Second)
			w.lose = func(p packet) bool {
				if raftMessage(p.frame).GetType() != raftpb.MsgTimeoutNow || failures == 4 {
					return false
				}
				failures++
				return true
			}
			full.SetSpace(SpaceFull)
			for i := 0; failures < 4 && i < 30*full.cfg.ElectionTicks; i++ {
				w.run(full.cfg.Tick)
				if s := full.raft.BasicStatus(); failure == "declined" && s.LeadTransferee != 0 {
					full.receiveDecline(&raftpb.Message{From: &s.LeadTransferee, Term: new(s.GetTerm())})
				}
			}
			w.run(timeouts*full.electionTimeout() + full.cfg.Tick)
			w.do(w.leader(), sendTo("q", "m"))
		})
	}
}

func (w *world) addLearner() *Replica {
	w.t.Helper()
	c := w.replicas[0].cfg
	c.Node, c.Join = topology.NodeID(len(w.replicas)+1), true
	r := w.open(c)
	w.changeMembers(AddMember, topology.MemberID(c.Node))
	return r
}
