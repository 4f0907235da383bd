package replica

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sqsd/node/queue"
	"sqsd/node/replica/internal/sessions"
	"sqsd/wire"
)

// seenFrom returns the leader's deduplication records for the calls forwarded by another replica.
func seenFrom(leader, other *Replica) *sessions.Session[operation] {
	return leader.service.sessions.Latest(other.cfg.Node, other.boot)
}

// heldFor returns the operations that those records still refer to.
func heldFor(leader, other *Replica) (all []operation) {
	for id := range other.service.forwards.id + 1 {
		if q := seenFrom(leader, other).Call(id); q != nil {
			all = append(all, q)
		}
	}
	return all
}

// wantNoLeakedCalls checks that a replica has no outstanding forwarded calls, and that the leader prunes its records as new calls arrive.
func (w *world) wantNoLeakedCalls(r *Replica) {
	w.t.Helper()
	if n := r.Status().Forwarded; n > 0 {
		w.t.Errorf("node %d has %d outstanding forwarded calls, want 0", r.cfg.Node, n)
	}
	const times, each = 5, 200
	for range times {
		var sends []wire.Request
		for i := range each {
			sends = append(sends, sendTo("q", fmt.Sprint(i)))
		}
		w.do(r, sends...)
	}
	if n := seenFrom(w.leader(), r).Len(); n >= times*each/2 {
		w.t.Errorf("the leader retains %d calls from node %d after %d completed, want fewer than half", n, r.cfg.Node, times*each)
	}
}

// The client disconnects at each stage of a forwarded call in turn: before it is sent, on the leader, in the log, and so on.
func TestForwardCleanupOnCancel(t *testing.T) {
	w := newWorld(t, 3)
	leader, follower := w.replicas[0], w.replicas[2]
	w.do(leader, &wire.CreateQueueRequest{QueueName: "q"}, &wire.CreateQueueRequest{QueueName: "empty"})
	for _, req := range []wire.Request{
		sendTo("q", "m"),
		longPoll("q"),
		longPoll("empty"),
		&wire.GetQueueAttributesRequest{QueueRef: refTo("q")},
	} {
		for rounds := range 8 {
			late := sendTo("q", "late")
			late.DelaySeconds = wire.Int(1)
			w.do(leader, late)
			w.now += time.Second // a due timer makes time-dependent reads wait for a tick
			c := submit(follower, req)
			for range rounds {
				w.round()
			}
			follower.Cancel(&c.Call)
			w.settle()
			if follower.Status().Forwarded > 0 {
				t.Errorf("%s, %d rounds: the follower still awaits a response", req.Action(), rounds)
				clear(follower.service.forwards.sent)
			}
			for _, q := range heldFor(leader, follower) {
				t.Errorf("%s, %d rounds: the leader still holds operation %+v", req.Action(), rounds, q)
			}
		}
	}
	w.wantNoLeakedCalls(follower)
}

// The client disconnects while its call is queued on a newly elected leader.
func TestForwardCleanupBeforeLeaderIsReady(t *testing.T) {
	w := newWorld(t, 3)
	leader, follower := w.replicas[0], w.replicas[2]
	leader.lead.ready = false
	c := submit(follower, sendTo("q", "m"))
	w.settle()
	follower.Cancel(&c.Call)
	w.settle()
	leader.lead.ready = true
	leader.service.becomeReady()
	w.settle()
	if follower.Status().Forwarded > 0 {
		t.Error("the follower still awaits a response")
	}
}

func TestForwardCleanupOnLostResponse(t *testing.T) {
	w := newWorld(t, 3)
	leader, follower := w.replicas[0], w.replicas[2]
	w.do(leader, &wire.CreateQueueRequest{QueueName: "q"})
	w.lose = func(f packet) bool {
		return frameKind(f.frame[1]) == frameReply || frameKind(f.frame[1]) == frameSyncNotice
	}
	c := submit(follower, sendTo("q", "m"))
	w.settle()
	w.run(follower.cfg.CallTimeout)
	if !c.ended || c.res.Err == nil || c.res.Err.Code != wire.ServiceUnavailable {
		t.Fatalf("send: ended %t with %v, want ServiceUnavailable", c.ended, c.res.Err)
	}
	w.lose = func(packet) bool { return false }
	w.run(follower.cfg.CallTimeout)
	w.wantNoLeakedCalls(follower)
}

// A follower retains a timed-out receive, so that it can release the messages in a late response.
func TestForwardReleasesLateMessages(t *testing.T) {
	w := newWorld(t, 3)
	leader, follower := w.replicas[0], w.replicas[2]
	w.do(leader, &wire.CreateQueueRequest{QueueName: "q"}, sendTo("q", "m"))
	var late []byte
	w.lose = func(f packet) bool {
		isReply := frameKind(f.frame[1]) == frameReply
		if isReply {
			late = f.frame
		}
		return isReply || frameKind(f.frame[1]) == frameSyncNotice
	}
	receive := &wire.ReceiveMessageRequest{QueueRef: refTo("q"), WaitTimeSeconds: wire.Int(0)}
	first := submit(follower, receive)
	w.settle()
	w.lose = func(packet) bool { return false }
	w.run(follower.cfg.CallTimeout)
	w.do(follower, &wire.GetQueueURLRequest{QueueName: "q"})
	follower.Deliver(leader.cfg.Node, late)
	w.settle()
	again := submit(follower, receive)
	w.settle()
	if got := again.bodies(t); !first.ended || first.res.Err == nil || !slices.Equal(got, []string{"m"}) {
		t.Errorf("first receive: ended %t with %v, want an error; second receive: got %q, want the message", first.ended, first.res.Err, got)
	}
}

func TestForwardCleanupOnLeaderFailure(t *testing.T) {
	w := newWorld(t, 3)
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	down := w.leader().cfg.Node
	w.lose = func(f packet) bool { return f.from == down || f.to == down }
	for _, r := range w.replicas[1:] {
		submit(r, sendTo("q", "m"))
	}
	w.run(2 * w.replicas[1].cfg.CallTimeout)
	for _, r := range w.replicas[1:] {
		w.wantNoLeakedCalls(r)
	}
}

// A transfer blocks its outbox for as long as it waits, and the next leader can execute it safely.
func TestForwardedTransferGoesToTheNextLeader(t *testing.T) {
	w := newWorld(t, 3)
	leader, follower := w.replicas[0], w.replicas[2]
	w.run(leader.electionTimeout())
	w.lose = func(p packet) bool { return frameKind(p.frame[1]) == frameForward && p.to == leader.cfg.Node }

	c := submit(follower, &queue.AcceptCommand{From: 1, Transfers: []queue.Transfer{{Reason: queue.Restored}}})
	w.settle()
	leader.transferLeadershipTo(2)
	if w.settle(); !c.ended || c.res.Err != nil {
		t.Errorf("the transfer ended %t with %v, want success", c.ended, c.res.Err)
	}
}

func TestForwardFreesCompletedRequests(t *testing.T) {
	w := newWorld(t, 3)
	leader, follower := w.replicas[0], w.replicas[2]
	w.do(leader, &wire.CreateQueueRequest{QueueName: "q"})
	calls := []*clientCall{
		submit(follower, sendTo("q", "m")), submit(follower, sendTo("none", "rejected")),
		submit(follower, &wire.GetQueueAttributesRequest{QueueRef: refTo("q")}),
	}
	w.settle()
	seen := seenFrom(leader, follower)
	if seen.Len() != len(calls) {
		t.Fatalf("the leader remembers %d calls, want %d", seen.Len(), len(calls))
	}
	for _, c := range calls {
		if !c.ended {
			t.Errorf("no response to %s", c.Request.Action())
		}
	}
	for _, q := range heldFor(leader, follower) {
		t.Errorf("the leader retains completed operation %+v", q)
	}
}

func TestForwardFromJoiningNode(t *testing.T) {
	w := newWorld(t, 3)
	c := w.replicas[0].cfg
	c.Node, c.Join = 4, true
	w.wantForwarded(w.open(c))
}

func TestForwardFromRemovedNode(t *testing.T) {
	w := newWorld(t, 4)
	w.changeMembers(RemoveMember, 4)
	w.run(4 * w.replicas[3].electionTimeout()) // long enough for node 4 to forget the leader
	w.wantForwarded(w.replicas[3])
}

// wantForwarded checks that calls through a non-member succeed, both before and after a leader change.
func (w *world) wantForwarded(outside *Replica) {
	w.t.Helper()
	for _, leader := range w.replicas[:2] {
		if leader != w.leader() {
			w.isolate(1)
			w.elect(leader)
		}
		call := submit(outside, &wire.CreateQueueRequest{QueueName: "q"})
		w.run(2 * leader.cfg.Tick)
		if !call.ended || call.res.Err != nil {
			w.t.Errorf("leader %d: the call ended %t with %v, want success", leader.cfg.Node, call.ended, call.res.Err)
		}
	}
}

func TestForwardWaitsForALiveFormerLeader(t *testing.T) {
	for name, late := range map[string][]frameKind{"a late response": {frameReply}, "a late pong too": {frameReply, frameConfirmedPong}} {
		w := newWorld(t, 3)
		leader, follower := w.replicas[0], w.replicas[2]
		w.run(leader.electionTimeout())
		release := w.hold(func(p packet) bool { return slices.Contains(late, frameKind(p.frame[1])) })
		c := submit(follower, &wire.CreateQueueRequest{QueueName: "q"})
		w.settle()
		leader.transferLeadershipTo(2)
		w.settle()
		w.run(leader.electionTimeout())
		release()
		if w.settle(); w.leader() == leader || !c.ended || c.res.Err != nil {
			t.Errorf("%s: node %d leads, and the call ended %t with %v", name, w.leader().cfg.Node, c.ended, c.res.Err)
		}
	}
}
