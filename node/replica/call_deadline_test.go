package replica

import (
	"strings"
	"testing"
	"time"

	"sqsd/node/queue"
	"sqsd/wire"
)

// submitAfter submits a request that has already waited on its node.
func submitAfter(r *Replica, waited time.Duration, req wire.Request) *clientCall {
	c := submit(r, req)
	c.Waited = waited
	return c
}

func TestLongestSendFitsInTheRetryWindow(t *testing.T) {
	c := DefaultConfig()
	for _, req := range []wire.Request{&wire.SendMessageRequest{}, &wire.SendMessageBatchRequest{}, &wire.PublishRequest{}} {
		if longest := c.LongestRequest(req); longest >= queue.RetryWindow {
			t.Errorf("%s can take %v, but its retry is deduplicated for %v", req.Action(), longest, queue.RetryWindow)
		}
	}
}

// The leader has no capacity, and from some instant on its responses are lost, so that the last attempt takes as long as it may.
func TestCallEndsWithinMaxRequestDuration(t *testing.T) {
	c := DefaultConfig()
	for _, req := range []wire.Request{largeNews(), receiveAll("q"), longPoll("q"), &wire.PeekRequest{QueueRef: refTo("q")}} {
		w, leader := newFanOutWorld(t)
		follower := w.replicas[1]
		w.do(leader, sendTo("q", "m"))
		leader.cfg.Flow.CopyWindow(0).Charge(req.Resource().Key(), 1<<20)
		for _, heavy := range []string{"q", "a", "b"} {
			leader.cfg.Flow.ResponseWindow(follower.cfg.Node).Charge(heavy, 1<<20)
		}
		var longest time.Duration
		for lostFrom := c.patience() - c.CallTimeout; lostFrom <= c.patience()+2*c.CallTimeout; lostFrom += c.CallTimeout / 2 {
			const waited = 2 * time.Second
			arrived, call := w.now-waited, submitAfter(follower, waited, req)
			w.lose = func(p packet) bool { return frameKind(p.frame[1]) == frameReply && w.now >= arrived+lostFrom }
			for !call.ended && w.now-arrived < time.Minute {
				w.run(c.Tick)
			}
			longest = max(longest, w.now-arrived)
		}
		if bound := c.LongestRequest(req); longest > bound || longest < c.patience()+c.CallTimeout {
			t.Errorf("%s took up to %v, want more than its patience and one attempt, and at most %v", req.Action(), longest, bound)
		}
	}
}

func TestDelayedCallGetsFullAttemptTimeout(t *testing.T) {
	w, leader := newFanOutWorld(t)
	release := w.hold(func(p packet) bool { return frameKind(p.frame[1]) == frameReply })
	c := submitAfter(w.replicas[1], leader.cfg.patience(), sendTo("q", "m"))
	w.run(leader.cfg.CallTimeout - 2*leader.cfg.Tick)
	release()
	if w.settle(); !c.ended || c.res.Err != nil {
		t.Errorf("ended %t with %v, want success", c.ended, c.res.Err)
	}
}

func TestDelayedPublishDoesNotWaitForCopies(t *testing.T) {
	w := newTopicWorld(t, func(*Config) {})
	w.lose = isCrossShard
	c := submitAfter(w.replicas[1], w.leader().cfg.copyWait(), publishNews())
	if w.settle(); !c.ended || c.res.Err != nil {
		t.Errorf("ended %t with %v, want success", c.ended, c.res.Err)
	}
}

func TestLeaderLostErrorReportsRequestAge(t *testing.T) {
	w, leader := newFanOutWorld(t)
	w.lose = func(p packet) bool { return p.from == leader.cfg.Node || p.to == leader.cfg.Node }
	c := submitAfter(w.replicas[1], time.Minute, sendTo("q", "m"))
	if w.run(leader.cfg.CallTimeout); !c.res.Err.LeaderLost || c.res.Err.Waited <= time.Minute {
		t.Errorf("got %#v, want a lost leader after more than a minute", c.res.Err)
	}
}

func TestLeadershipTransferDoesNotFailCallWithResponseInTransit(t *testing.T) {
	w, leader, follower := newBacklogWorld(t)
	release := w.hold(func(p packet) bool { return frameKind(p.frame[1]) == frameCreditedReply })
	req := receiveAll("q")
	req.WaitTimeSeconds = wire.Int(0)
	c := submit(follower, req)
	w.run(leader.cfg.CallTimeout - leader.electionTimeout())
	leader.Drain(true)
	w.run(2 * leader.electionTimeout())
	release()
	if w.settle(); w.leader() == leader || !c.ended || c.res.Err != nil {
		t.Errorf("node %d leads, and the call ended %t with %v, want success", w.leader().cfg.Node, c.ended, c.res.Err)
	}
}

// A large send spends most of its attempt on the way to a leader that has just been replaced. The way to the next one takes as long.
func TestSendRejectedLateByFormerLeaderHasKnownOutcome(t *testing.T) {
	for name, isPatient := range map[string]bool{"another attempt": true, "rejection": false} {
		t.Run(name, func(t *testing.T) {
			w, leader := newFanOutWorld(t)
			isLarge := func(p packet) bool { return frameKind(p.frame[1]) == frameForward && len(p.frame) > 32<<10 }
			release, transit := w.hold(isLarge), leader.cfg.CallTimeout*3/5
			c := submit(w.replicas[2], sendTo("q", strings.Repeat("x", 32<<10)))
			if !isPatient {
				c.Waited = leader.cfg.patience()
			}
			w.run(transit - leader.electionTimeout())
			leader.Drain(true)
			leader.transferLeadershipTo(2)
			w.run(leader.electionTimeout())
			release()
			w.settle()
			release = w.hold(isLarge)
			w.run(transit)
			release()
			w.settle()
			if !c.ended || (isPatient && c.res.Err != nil) || (!isPatient && c.res.Err.Reason() != wire.ReasonSendWindow) {
				t.Errorf("ended %t with %v", c.ended, c.res.Err)
			}
		})
	}
}

func TestRedirectExtendsDeadlineOnlyByTimeSpentWaiting(t *testing.T) {
	w, leader := newQueueWorld(t, func(*Config) {})
	c, timeout := &Call{Request: sendTo("q", "m")}, leader.cfg.CallTimeout
	leader.service.startClock(c)
	w.run(time.Second)
	for _, c.Waited = range []time.Duration{0, time.Second} {
		if leader.service.startClock(c); c.deadline-c.arrived != c.Waited+timeout {
			t.Errorf("after a wait of %v, the call times out at an age of %v", c.Waited, c.deadline-c.arrived)
		}
	}
}
