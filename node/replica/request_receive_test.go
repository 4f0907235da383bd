package replica

import (
	"slices"
	"testing"
	"time"

	"sqsd/node/topology"
	"sqsd/wire"
)

// newCrossShardDLQ returns a single node whose queue "q" holds the message "bad". The next receive moves it toward a dead-letter queue in a
// shard that never responds.
func newCrossShardDLQ(t *testing.T) (*world, *Replica) {
	t.Helper()
	const shards = 2
	dead := "dead"
	for topology.ShardOf(dead, shards) == 0 {
		dead += "-"
	}
	w := newWorld(t, 1)
	r := w.replicas[0]
	policy := wire.RedrivePolicy{TargetARN: wire.QueueARN(r.cfg.Region, r.cfg.Account, dead), MaxReceiveCount: 1}
	w.do(r, &wire.CreateQueueRequest{QueueName: dead})
	w.do(r, &wire.CreateQueueRequest{QueueName: "q", Attributes: wire.Pairs{{Name: wire.AttrRedrivePolicy, Value: policy.String()}}})
	w.do(r, sendTo("q", "bad"))
	w.do(r, receiveFor(0))
	w.do(r, &wire.DeleteQueueRequest{QueueRef: refTo(dead)})
	r.cfg.Shards = shards // the dead-letter queue's name now maps to another shard
	w.lose = func(f packet) bool { return frameKind(f.frame[1]) == frameCrossCall }
	return w, r
}

func receiveFor(timeout int32) *wire.ReceiveMessageRequest {
	return &wire.ReceiveMessageRequest{QueueRef: refTo("q"), MaxNumberOfMessages: wire.Int(2), VisibilityTimeout: wire.Int(timeout)}
}

// The dead-letter queue's shard may have no leader. The response must still arrive, with most of its messages' visibility timeout left.
func TestHeldResponseDeadline(t *testing.T) {
	for _, c := range []struct {
		name    string
		send    string
		timeout int32
		want    []string
		held    time.Duration
	}{
		{"only dead letters", "", 30, []string{}, time.Second},
		{"long visibility timeout", "good", 30, []string{"good"}, time.Second},
		{"short visibility timeout", "good", 2, []string{"good"}, 200 * time.Millisecond},
		{"zero visibility timeout", "good", 0, []string{"good"}, 50 * time.Millisecond},
	} {
		t.Run(c.name, func(t *testing.T) {
			w, r := newCrossShardDLQ(t)
			if c.send != "" {
				w.do(r, sendTo("q", c.send))
			}
			call := submit(r, receiveFor(c.timeout))
			w.run(c.held - r.cfg.Tick)
			if call.ended && c.held > r.cfg.Tick {
				t.Errorf("responded before %v", c.held)
			}
			w.run(2 * r.cfg.Tick)
			if got := call.bodies(t); !call.ended || !slices.Equal(got, c.want) {
				t.Errorf("after %v: ended %t with %q, want %q", c.held, call.ended, got, c.want)
			}
		})
	}
}

func TestHeldResponseReleasedOnCancel(t *testing.T) {
	w, r := newCrossShardDLQ(t)
	w.do(r, sendTo("q", "good"))
	call := submit(r, receiveFor(30))
	w.settle()
	r.Cancel(&call.Call)
	w.run(2 * r.cfg.Tick)
	id, _ := r.machine.Lookup("q")
	if n := r.machine.Visible(id); n != 1 {
		t.Errorf("%d messages are visible, want 1", n)
	}
}

func TestRejectedReceiveWakesNextPoll(t *testing.T) {
	w := newWorld(t, 1)
	r := w.replicas[0]
	w.do(r, &wire.CreateQueueRequest{QueueName: "q"})
	responded := 0
	for range 2 {
		r.Submit(&Call{Request: longPoll("q"), Done: func(Result) {
			if responded++; responded == 2 {
				r.service.proposer.bytes = 0
			}
		}})
	}
	w.settle()
	delayed := sendTo("q", "m")
	delayed.DelaySeconds = wire.Int(1)
	w.do(r, delayed)
	w.now += time.Second
	r.Submit(&Call{Request: sendTo("other", "m"), Done: func(Result) { r.service.proposer.bytes = r.cfg.MaxPendingBytes }})
	w.settle()
	if _, why := r.CheckPolls(); why != "" || responded != 2 {
		t.Errorf("%d of 2 receives completed; CheckPolls reports %q", responded, why)
	}
}

// A leader lowers the MaxNumberOfMessages of a waiting poll to the number of messages that arrive.
func TestReceiveThatTheLeaderReducedCanBeRetried(t *testing.T) {
	w, leader := newQueueWorld(t, func(*Config) {})
	w.do(leader, &wire.CreateQueueRequest{QueueName: "q.fifo", Attributes: wire.Pairs{{Name: wire.AttrFIFOQueue, Value: "true"}}})
	poll := func() wire.Request {
		p := longPoll("q.fifo")
		p.MaxNumberOfMessages, p.ReceiveRequestAttemptID = wire.Int(10), "attempt"
		return p
	}
	submit(leader, poll())
	w.settle()
	send := sendTo("q.fifo", "a")
	send.MessageGroupID, send.MessageDeduplicationID = "g", "1"
	w.do(leader, send)

	retry := submit(leader, poll())
	w.settle()
	if got := retry.bodies(t); !slices.Equal(got, []string{"a"}) {
		t.Errorf("the retry received %q", got)
	}
}
