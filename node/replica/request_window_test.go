package replica

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"sqsd/node/admission/flow"
	"sqsd/node/replica/internal/pipeline"
	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
	"sqsd/wire"
)

// newBacklogWorld returns a cluster with flow control, whose queue q has 30 messages. Three of them fill a response window.
func newBacklogWorld(t *testing.T) (w *world, leader, follower *Replica) {
	w, leader = newQueueWorld(t, func(c *Config) {
		id := c.Node
		c.Post = func(_ topology.ShardID, f func(*Replica)) { f(w.replicas[id-1]) }
		c.Flow = flow.New(flow.Config{
			Budget: 1 << 20, CallTimeout: c.CallTimeout, Runtime: goroutine.Runtime{}, Logger: slog.New(slog.DiscardHandler),
		})
	})
	for range 30 {
		w.do(leader, sendTo("q", strings.Repeat("x", 12<<10)))
	}
	return w, leader, w.replicas[1]
}

// congest fills a node's response memory, and then the leader's window with a receive of ten messages.
func (w *world) congest(r *Replica) (memory *flow.Ticket) {
	memory = r.cfg.Flow.ResponseMemory().Charge("q", 1<<20)
	w.do(r, receiveAll("q"))
	return memory
}

func TestReceiveWaitsForResponseMemoryBeforeTakingMessages(t *testing.T) {
	for node := range 2 {
		w, leader, _ := newBacklogWorld(t)
		memory := w.congest(w.replicas[node])
		c := submit(w.replicas[node], receiveAll("q"))
		if w.run(leader.cfg.CallTimeout * 3 / 2); c.ended || w.stored("q") != "20" {
			t.Fatalf("node %d: ended is %t, and %s messages are visible", node+1, c.ended, w.stored("q"))
		}
		memory.Release()
		if w.run(2 * leader.cfg.Tick); len(c.bodies(t)) != 10 {
			t.Errorf("node %d: got %d messages", node+1, len(c.bodies(t)))
		}
	}
}

func TestReceiveWithoutResponseMemoryIsRejected(t *testing.T) {
	w, leader, follower := newBacklogWorld(t)
	w.congest(follower)
	c := submit(follower, receiveAll("q"))
	if w.run(3 * leader.cfg.CallTimeout); !c.res.Err.Reason().IsOverload() || w.stored("q") != "20" {
		t.Errorf("got %v, and %s messages are visible", c.res.Err, w.stored("q"))
	}
}

func TestReceiveKeepsWaitingForResponseWindowAcrossLeaderChange(t *testing.T) {
	w, leader, follower := newBacklogWorld(t)
	next, timeout := w.replicas[2], leader.cfg.CallTimeout
	for _, r := range w.replicas {
		r.cfg.Flow.ResponseWindow(follower.cfg.Node).Charge("q", 1<<20)
	}
	c := submit(follower, receiveAll("q"))
	for _, r := range []*Replica{next, leader} {
		w.run(timeout * 2 / 5)
		for _, other := range w.replicas {
			other.Drain(other != r)
		}
	}
	if w.run(2 * timeout); !c.res.Err.Reason().IsOverload() {
		t.Errorf("got %v, want a rejection", c.res.Err)
	}
}

func TestLargeResponseMayArriveAfterALeadershipTransfer(t *testing.T) {
	w, leader, follower := newBacklogWorld(t)
	w.lose = func(p packet) bool { return p.kind() == frameCreditedReply || p.kind() == frameSyncNotice }
	c := submit(follower, receiveAll("q"))
	w.settle()
	leader.Drain(true)
	if w.run(2 * leader.electionTimeout()); w.leader() == leader || c.ended {
		t.Errorf("node %d leads, and the call's error is %v", w.leader().cfg.Node, c.res.Err)
	}
}

func TestCongestedNodeDoesNotDelayOtherNodes(t *testing.T) {
	w, _, follower := newBacklogWorld(t)
	w.congest(follower)
	w.do(w.replicas[2], receiveAll("q"))
}

func TestReceiveBehindWaitersGetsFewerMessages(t *testing.T) {
	w, _, follower := newBacklogWorld(t)
	first, _, third := submit(follower, receiveAll("q")), submit(follower, receiveAll("q")), submit(follower, receiveAll("q"))
	if w.settle(); len(first.bodies(t)) != 10 || len(third.bodies(t)) != 1 {
		t.Errorf("got %d and %d messages, want 10 and 1", len(first.bodies(t)), len(third.bodies(t)))
	}
}

func TestLostCreditIsReclaimed(t *testing.T) {
	w, leader, follower := newBacklogWorld(t)
	w.lose = func(p packet) bool { return frameKind(p.frame[1]) == frameCredit }
	w.do(follower, receiveAll("q"))
	before := leader.cfg.Flow.Stats().WindowBytes
	w.run(leader.cfg.CallTimeout + leader.cfg.Tick)
	if after := leader.cfg.Flow.Stats().WindowBytes; before == 0 || after != 0 {
		t.Errorf("the window held %d bytes, and %d after the lease", before, after)
	}
}

func TestSmallCommandOvertakesLargeSends(t *testing.T) {
	w, r := newQueueWorld(t, func(c *Config) { c.MaxEntryBytes = 16 << 10 })
	large := func() wire.Request { return sendTo("q", strings.Repeat("x", 16<<10)) }
	first, _, small := submit(r, large()), submit(r, large()), submit(r, sendTo("q", "m"))
	if w.settle(); small.res.At.Index != first.res.At.Index {
		t.Errorf("the small send is in entry %d, want %d", small.res.At.Index, first.res.At.Index)
	}
}

func TestSendsInABacklogAreRejectedBeforeTheyTimeOut(t *testing.T) {
	w, r := newQueueWorld(t, func(c *Config) { c.MaxEntryBytes = 1 << 10 })
	w.lose = func(p packet) bool { return len(p.frame) > 1<<10 }
	var last *clientCall
	for range pipeline.MinDepth + 1 {
		last = submit(r, sendTo("q", strings.Repeat("x", 1<<10)))
	}
	if w.run(r.cfg.CallTimeout * 3 / 4); !last.res.Err.Reason().IsOverload() {
		t.Errorf("got %v", last.res.Err)
	}
}

func TestLongPollsOnCongestedNodeAreSkipped(t *testing.T) {
	w, leader, follower := newBacklogWorld(t)
	w.congest(follower)
	w.do(leader, &wire.PurgeQueueRequest{QueueRef: refTo("q")})
	for range 20 {
		submit(follower, longPoll("q"))
	}
	w.settle()
	c := submit(w.replicas[2], longPoll("q"))
	w.settle()
	w.do(leader, sendTo("q", "m"))
	if w.run(2 * leader.cfg.Tick); len(c.bodies(t)) != 1 {
		t.Error("the poll of the idle node is still waiting")
	}
}

func TestLongPollDoesNotTakeNewMessageWhileResponseWindowIsFull(t *testing.T) {
	w, leader, follower := newBacklogWorld(t)
	w.do(leader, &wire.CreateQueueRequest{QueueName: "empty"})
	for _, heavy := range []string{"a", "b"} {
		leader.cfg.Flow.ResponseWindow(follower.cfg.Node).Charge(heavy, 1<<20)
	}
	c := submit(follower, longPoll("empty"))
	w.settle()
	if w.do(leader, sendTo("empty", strings.Repeat("x", 12<<10))); c.ended {
		t.Error("the poll took a large message although the window is full")
	}
}

func TestPublishBackpressureIsPerTopic(t *testing.T) {
	w, leader, _ := newBacklogWorld(t)
	publish := func(topic string, size int) *clientCall {
		req := publishNews()
		req.Name, req.Entries[0].MessageBody = topic, strings.Repeat("x", size)
		return submit(leader, req)
	}
	for _, topic := range []string{"heavy", "light"} {
		w.do(leader, &wire.CreateTopicRequest{Name: topic})
		w.do(leader, &wire.SubscribeRequest{TopicRef: wire.TopicRef{Name: topic}, Endpoint: "arn:aws:sqs:us-east-1:000000000000:q"})
	}
	_, second, light := publish("heavy", 64<<10), publish("heavy", 64<<10), publish("light", 1)
	if w.settle(); !light.ended || second.res.At.Index <= light.res.At.Index {
		t.Errorf("the light topic's message is in entry %d, and the heavy one's second in %d", light.res.At.Index, second.res.At.Index)
	}
}

// The forwarding replica does not know the queue, as if it lagged or were outside the shard.
func TestForwardedReceiveAndPeekGetLongerTimeout(t *testing.T) {
	small := &wire.GetQueueURLRequest{QueueName: "q"}
	shortPoll := &wire.ReceiveMessageRequest{QueueRef: refTo("unknown"), WaitTimeSeconds: wire.Int(0)}
	for _, req := range []wire.Request{shortPoll, &wire.PeekRequest{QueueRef: refTo("unknown")}, small} {
		w, leader, follower := newBacklogWorld(t)
		w.lose = func(p packet) bool {
			return frameKind(p.frame[1]) == frameCreditedReply || frameKind(p.frame[1]) == frameReply
		}
		c := submit(follower, req)
		if w.run(leader.cfg.CallTimeout * 5 / 4); c.ended != (req == small) {
			t.Errorf("%s: ended is %t shortly after the timeout", req.Action(), c.ended)
		}
	}
}

func TestShardWithoutQuorumLeavesTheReadWindowToOthers(t *testing.T) {
	w, leader, _ := newBacklogWorld(t)
	w.run(3 * time.Second)
	leader.background.disk = &heldReads{}
	window := leader.cfg.Flow.ReadWindow()
	window.Charge("q", 3<<19-1) // one more receive exhausts the queue's share
	w.isolate(leader.cfg.Node)
	submit(leader, receiveAll("q"))
	if w.settle(); window.Try("q", 1) != nil {
		t.Fatal("the receive holds no capacity")
	}
	if w.run(3 * leader.electionTimeout()); window.Try("q", 1) == nil {
		t.Error("the former leader still holds its capacity")
	}
}

func TestShardWithoutQuorumLeavesTheResponseWindowToOthers(t *testing.T) {
	w, leader, _ := newBacklogWorld(t)
	w.do(leader, &wire.CreateQueueRequest{QueueName: "second"})
	w.do(leader, sendTo("second", strings.Repeat("x", 48<<10)))
	window := leader.cfg.Flow.ResponseWindow(leader.cfg.Node)
	w.isolate(leader.cfg.Node)
	submit(leader, receiveAll("q"))
	submit(leader, receiveAll("second"))
	if w.settle(); window.Try("in another shard", 12<<10) != nil {
		t.Fatal("the receives do not fill the window")
	}

	if w.run(time.Minute); window.Try("in another shard", 12<<10) == nil {
		t.Error("the former leader still holds its capacity")
	}
}
