package replica

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sqsd/node/queue"
	"sqsd/wire"
)

// messageFor returns a message that is valid for a queue. In a FIFO queue, each body gets its own group.
func messageFor(queue, body string) wire.NewMessage {
	o := wire.NewMessage{MessageBody: body}
	if wire.IsFIFO(queue) {
		o.MessageGroupID, o.MessageDeduplicationID = body, body
	}
	return o
}

// One receive moves a bounded number of dead letters. No event wakes the poll for the messages after them, so it must continue by itself.
func TestLongPollContinuesPastDeadLetters(t *testing.T) {
	for _, suffix := range []string{"", ".fifo"} {
		t.Run("q"+suffix, func(t *testing.T) {
			w := newWorld(t, 1)
			r, name, dead := w.replicas[0], "q"+suffix, "dead"+suffix
			var kind wire.Pairs
			if suffix != "" {
				kind = wire.Pairs{{Name: wire.AttrFIFOQueue, Value: "true"}}
			}
			policy := wire.RedrivePolicy{TargetARN: wire.QueueARN(r.cfg.Region, r.cfg.Account, dead), MaxReceiveCount: 1}
			w.do(r, &wire.CreateQueueRequest{QueueName: dead, Attributes: kind})
			w.do(r, &wire.CreateQueueRequest{QueueName: name,
				Attributes: append(kind, wire.Pair{Name: wire.AttrRedrivePolicy, Value: policy.String()})})
			for i := range 2 * wire.MaxReceiveMessages {
				w.do(r, &wire.SendMessageRequest{QueueRef: refTo(name), NewMessage: messageFor(name, fmt.Sprint("bad-", i))})
			}
			for range 2 {
				w.do(r, &wire.ReceiveMessageRequest{QueueRef: refTo(name), MaxNumberOfMessages: wire.Int(wire.MaxReceiveMessages),
					VisibilityTimeout: wire.Int(1)})
			}
			w.run(2 * time.Second)
			w.do(r, &wire.SendMessageRequest{QueueRef: refTo(name), NewMessage: messageFor(name, "good")})
			poll := submit(r, longPoll(name))
			w.settle()
			if got := poll.bodies(t); !slices.Equal(got, []string{"good"}) {
				t.Errorf("received %q, want [good]", got)
			}
		})
	}
}

// The first poll's client disconnects after the message is reserved for it, but before the receive is proposed.
func TestLongPollTakesCanceledReservation(t *testing.T) {
	w := newWorld(t, 1)
	r := w.replicas[0]
	w.do(r, &wire.CreateQueueRequest{QueueName: "q"})
	w.do(r, sendTo("q", "m"))
	first, second := submit(r, longPoll("q")), submit(r, longPoll("q"))
	r.Cancel(&first.Call)
	w.settle()
	if got := second.bodies(t); !slices.Equal(got, []string{"m"}) {
		t.Errorf("received %q, want [m]", got)
	}
}

// A call forwarded to the old leader gets a short deadline, but regains its original one when the old leader declines it.
func TestLongPollSurvivesLeadershipTransfer(t *testing.T) {
	w := newWorld(t, 3)
	old := w.leader()
	w.do(old, &wire.CreateQueueRequest{QueueName: "q"})
	polls := []*clientCall{submit(w.replicas[1], longPoll("q")), submit(w.replicas[2], longPoll("q"))}
	w.settle()
	old.PrepareStop(func() {})
	w.run(time.Second)
	next := w.leader()
	if next == old || next.Status().Polls != len(polls) {
		t.Fatalf("node %d leads with %d waiting polls, want a new leader with both", next.cfg.Node, next.Status().Polls)
	}
	w.do(next, sendTo("q", "m"), sendTo("q", "m"))
	for i, poll := range polls {
		if got := poll.bodies(t); !slices.Equal(got, []string{"m"}) {
			t.Errorf("the poll at node %d received %q", i+2, got)
		}
	}
}

// Empty receives are not logged, so only the leader counts them, whichever node the client used.
func TestLeaderCountsEmptyReceives(t *testing.T) {
	w := newWorld(t, 3)
	w.do(w.replicas[0], &wire.CreateQueueRequest{QueueName: "q"})
	for _, r := range w.replicas {
		w.do(r, &wire.ReceiveMessageRequest{QueueRef: refTo("q"), WaitTimeSeconds: wire.Int(0)})
	}
	for i, want := range []uint64{3, 0, 0} {
		w.replicas[i].machine.Statuses("", func(s queue.Status) bool {
			if s.EmptyReceives != want {
				t.Errorf("node %d counted %d empty receives, want %d", i+1, s.EmptyReceives, want)
			}
			return true
		})
	}
}

// A message whose delay has just ended becomes visible only with the next entry, which a new receive could be the first to cause.
func TestNewLongPollDoesNotOvertakeWaitingPoll(t *testing.T) {
	w := newWorld(t, 1)
	r := w.replicas[0]
	w.do(r, &wire.CreateQueueRequest{QueueName: "q", Attributes: wire.Pairs{{Name: wire.AttrDelaySeconds, Value: "1"}}}, sendTo("q", "m"))
	first := submit(r, longPoll("q"))
	w.settle()
	w.now += time.Second + time.Millisecond
	submit(r, longPoll("q"))
	w.settle()
	if got := first.bodies(t); !slices.Equal(got, []string{"m"}) {
		t.Errorf("the first poll received %q, want [m]", got)
	}
}

// The polls of a crashed node are the oldest, so each would take a message and hide it for its visibility timeout.
func TestLongPollOfCrashedNodeTakesNoMessage(t *testing.T) {
	for name, crash := range map[string]func(*world){
		"exited": func(w *world) {
			w.isolate(2)
			w.leader().PeerExited(2)
		},
		"restarted": func(w *world) { w.reconfigure(2, func(*Config) {}) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 3)
			leader := w.leader()
			w.do(leader, &wire.CreateQueueRequest{QueueName: "q"})
			submit(w.replicas[1], longPoll("q"))
			w.settle()
			live := submit(w.replicas[2], longPoll("q"))
			w.settle()

			crash(w)
			w.run(2 * leader.cfg.Tick)
			w.do(leader, sendTo("q", "m"))
			if got := live.bodies(t); !slices.Equal(got, []string{"m"}) {
				t.Errorf("the poll at a running node received %q, want [m]", got)
			}
		})
	}
}
