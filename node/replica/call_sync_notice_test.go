package replica

import (
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/replica/internal/pipeline"
	"sqsd/wire"
)

func (p packet) kind() frameKind { return frameKind(p.frame[1]) }

func (p packet) isRaft(kind raftpb.MessageType) bool {
	head, body, err := openFrame(p.frame, codec.NextFormat)
	if err != nil || head.kind != frameRaft {
		return false
	}
	_, m, _ := decodeRaft(body)
	return m.GetType() == kind
}

// isAck matches the acknowledgements of entries. Without them the leader commits nothing, so only a follower can respond.
func isAck(p packet) bool { return p.isRaft(raftpb.MsgAppResp) }

// receiveOne returns the receipt handle of a queue's next message.
func (w *world) receiveOne(r *Replica, queueName string) string {
	c := submit(r, &wire.ReceiveMessageRequest{QueueRef: refTo(queueName)})
	w.settle()
	return c.res.Response.(*wire.ReceiveMessageResponse).Messages[0].ReceiptHandle
}

func TestFollowerRespondsBeforeTheLeaderCommits(t *testing.T) {
	requests := map[string]func(handle string) wire.Request{
		"send":      func(string) wire.Request { return sendTo("q", "c") },
		"receive":   func(string) wire.Request { return receiveAll("q") },
		"long poll": func(string) wire.Request { return longPoll("q") },
		"delete":    func(h string) wire.Request { return &wire.DeleteMessageRequest{QueueRef: refTo("q"), ReceiptHandle: h} },
		"visibility": func(h string) wire.Request {
			return &wire.ChangeMessageVisibilityRequest{QueueRef: refTo("q"), ReceiptHandle: h, VisibilityTimeout: wire.Int(60)}
		},
	}
	for name, request := range requests {
		t.Run(name, func(t *testing.T) {
			w, leader := newQueueWorld(t, func(*Config) {})
			w.do(leader, sendTo("q", "a"), sendTo("q", "b"))
			req := request(w.receiveOne(leader, "q"))
			w.lose = isAck
			w.do(w.replicas[1], req)
		})
	}
}

func TestFollowerWaitsForTheLeader(t *testing.T) {
	situations := map[string]func(t *testing.T) *world{
		"five voters": func(t *testing.T) *world {
			w := newWorld(t, 5)
			w.run(time.Second)
			w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
			return w
		},
		"the leader has not synced": func(t *testing.T) *world {
			w, leader := newQueueWorld(t, func(*Config) {})
			leader.stallDisk()
			return w
		},
		"the follower has not synced": func(t *testing.T) *world {
			w, _ := newQueueWorld(t, func(*Config) {})
			w.replicas[1].stallDisk()
			return w
		},
		"a change of members": func(t *testing.T) *world {
			w, leader := newQueueWorld(t, func(*Config) {})
			leader.ChangeMembers(MemberChange{Kind: AddMember, Member: 4}, func(error) {})
			return w
		},
	}
	for name, setUp := range situations {
		t.Run(name, func(t *testing.T) {
			w := setUp(t)
			w.lose = isAck
			c := submit(w.replicas[1], sendTo("q", "a"))
			w.settle()
			if c.ended {
				t.Errorf("the send has ended with %+v", c.res)
			}
		})
	}
}

func TestReadSeesWhatAFollowerHasAcknowledged(t *testing.T) {
	w, leader := newQueueWorld(t, func(*Config) {})
	release := w.hold(isAck)
	w.do(w.replicas[1], sendTo("q", "a"))

	c := submit(leader, receiveAll("q"))
	w.settle()
	release()
	w.settle()
	if got := c.bodies(t); !slices.Equal(got, []string{"a"}) {
		t.Errorf("received %q", got)
	}
}

func TestLeaderRespondsForAQueueNearItsLimit(t *testing.T) {
	w, leader := newQueueWorld(t, func(c *Config) { c.MaxQueueBytes = 1000 })
	awaitsLeader := func(req wire.Request) {
		t.Helper()
		release := w.hold(isAck)
		c := submit(w.replicas[1], req)
		w.settle()
		if c.ended {
			t.Errorf("the follower has responded to %s", req.Action())
		}
		release()
		w.settle()
	}

	awaitsLeader(sendTo("q", strings.Repeat("x", 2000)))
	awaitsLeader(&wire.DeleteMessageRequest{QueueRef: refTo("q"), ReceiptHandle: w.receiveOne(leader, "q")})
}

func TestRetriedReceiveFollowsTheAttemptThatAFollowerHasAnswered(t *testing.T) {
	w, leader := newQueueWorld(t, func(*Config) {})
	w.do(leader, &wire.CreateQueueRequest{QueueName: "q.fifo", Attributes: wire.Pairs{{Name: wire.AttrFIFOQueue, Value: "true"}}})
	send := sendTo("q.fifo", "a")
	send.MessageGroupID, send.MessageDeduplicationID = "g", "1"
	w.do(leader, send)
	poll := func() wire.Request {
		p := longPoll("q.fifo")
		p.ReceiveRequestAttemptID = "attempt"
		return p
	}
	release := w.hold(isAck)
	w.do(w.replicas[1], poll())

	retry := submit(leader, poll())
	w.settle()
	release()
	w.settle()
	if got := retry.bodies(t); !slices.Equal(got, []string{"a"}) {
		t.Errorf("received %q", got)
	}
}

func TestAbandonedReadsDoNotPileUpBehindAnAnnouncedEntry(t *testing.T) {
	w, leader := newQueueWorld(t, func(*Config) {})
	w.isolate(3)
	w.replicas[1].stallDisk()
	submit(w.replicas[1], sendTo("q", "a"))
	w.settle()

	for range 2 {
		submit(leader, &wire.GetQueueURLRequest{QueueName: "q"})
		w.settle()
	}
	w.run(3 * leader.cfg.CallTimeout)
	if table := &leader.service.confirmations; !leader.lead.ready || len(table.confirming)+len(table.waiting) > 0 {
		t.Errorf("leading is %t, with the confirmations %+v", leader.lead.ready, table)
	}
}

// Node 1 returns to a copy of its disk from before its latest term, and node 3, which has missed that term, elects it again. Node 2 still
// has an uncommitted entry from the first time, with the same term, index and proposer as the announced one.
func TestNoticeDoesNotMatchAnEntryOfAForkedTerm(t *testing.T) {
	w, leader := newQueueWorld(t, func(*Config) {})
	follower := w.replicas[1]
	w.do(leader, sendTo("q", "for another client"))
	w.isolate(3)
	leader = w.reconfigure(1, func(*Config) {})
	w.run(3 * leader.cfg.Tick)
	older := copyDisk(t, leader)
	w.elect(leader)
	w.lose = func(p packet) bool { return isAck(p) || p.from == 3 || p.to == 3 }
	submit(leader, receiveAll("q"))
	w.settle()

	term := leader.lead.term
	w.lose = func(p packet) bool {
		return ((p.to == 2 || p.from == 2) && p.kind() == frameRaft) || (p.from == 3 && p.isRaft(raftpb.MsgPreVote))
	}
	leader = w.restartOn(1, older)
	w.run(2 * leader.cfg.Tick)
	_ = leader.raft.Campaign()
	w.settle()
	w.reconnect()
	w.run(leader.cfg.Tick)
	if leader.lead.term != term || follower.lead.leader != 1 {
		t.Fatalf("term %d after %d; node 2 follows %d", leader.lead.term, term, follower.lead.leader)
	}

	c := submit(follower, sendTo("q", "a"))
	w.settle()
	if _, ok := c.res.Response.(*wire.SendMessageResponse); !ok {
		t.Errorf("the send has ended with %+v", c.res)
	}
}

func TestFollowerWithoutMemoryStopsTakingMessages(t *testing.T) {
	w, _, follower := newBacklogWorld(t)
	follower.cfg.Flow.ResponseMemory().Charge("q", 1<<20)
	for range 3 {
		submit(follower, receiveAll("q"))
		w.settle()
	}
	if visible := w.stored("q"); visible != "20" {
		t.Errorf("%s of 30 messages are visible, want all but one response", visible)
	}
}

func TestDivergedFollowerLeavesItsCallsToTheLeader(t *testing.T) {
	w, leader := newQueueWorld(t, func(*Config) {})
	follower := w.replicas[1]
	w.do(leader, sendTo("q", "a"), sendTo("q", "b"))
	follower.machine.Apply(&wire.ReceiveMessageRequest{QueueRef: refTo("q")}, false) // only this replica has a in flight
	follower.machine.Flush()
	w.do(leader, &queue.TickCommand{})
	w.run(5 * time.Second)

	c := submit(follower, &wire.ReceiveMessageRequest{QueueRef: refTo("q")})
	w.settle()
	if got := c.bodies(t); !slices.Equal(got, []string{"a"}) {
		t.Errorf("received %q", got)
	}
}

func TestNoticeDoesNotCommitAnEarlierLeadersEntries(t *testing.T) {
	w, old := newQueueWorld(t, func(*Config) {})
	next := w.replicas[2]
	w.isolate(old.cfg.Node)
	for range pipeline.MinDepth {
		submit(old, sendTo("q", "never committed"))
		w.settle()
	}
	w.elect(next)

	// The former leader follows the new one, but gets none of its entries.
	w.lose = func(p packet) bool { return (p.to == old.cfg.Node && p.isRaft(raftpb.MsgApp)) || isAck(p) }
	w.run(2 * old.cfg.Tick)
	applied := old.applied.Index
	old.Deliver(next.cfg.Node, newFrame(frameSyncNotice, &syncNotice{term: next.lead.term, index: old.log.Last(), boot: old.boot}))
	w.settle()
	if len(old.service.notices) != 1 || old.lead.leader != next.cfg.Node {
		t.Fatalf("it follows node %d, and has the notices %+v", old.lead.leader, old.service.notices)
	}
	if old.applied.Index != applied {
		t.Errorf("it has applied the entries up to %d, after %d", old.applied.Index, applied)
	}
}

func TestRemovedReplicaDropsALateNotice(t *testing.T) {
	w, leader := newQueueWorld(t, func(*Config) {})
	removed := w.replicas[2]
	notice := &syncNotice{term: leader.lead.term, index: leader.log.Last(), boot: removed.boot}
	w.changeMembers(RemoveMember, removed.member)
	w.run(3 * removed.electionTimeout())
	if removed.applied.Index != 0 {
		t.Fatal("the removed replica has not been deleted")
	}

	removed.Deliver(leader.cfg.Node, newFrame(frameSyncNotice, notice))
	w.settle()
	if len(removed.service.notices) != 0 {
		t.Errorf("it keeps the notices %+v", removed.service.notices)
	}
}

func TestAbandonedReceiveIsReleasedDespiteANotice(t *testing.T) {
	w, leader := newQueueWorld(t, func(*Config) {})
	follower := w.replicas[1]
	w.do(leader, sendTo("q", "a"))
	release := w.hold(func(p packet) bool { return p.isRaft(raftpb.MsgApp) })
	c := submit(follower, receiveAll("q"))
	w.settle()

	follower.Cancel(&c.Call)
	w.settle()
	release()
	w.settle()
	if visible := w.stored("q"); visible != "1" {
		t.Errorf("%s messages are visible", visible)
	}
}
