package host

import (
	"context"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/node/disk/memdisk"
	"sqsd/node/replica"
	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
	"sqsd/wire"
)

// inlineLoop runs the replica of a single-node server in the caller's goroutine, and is its environment. Its clock is frozen.
type inlineLoop struct {
	Loops
	replica.Network
	t       *testing.T
	replica *replica.Replica
}

func (*inlineLoop) Now() wire.Time                          { return 1_000_000 }
func (*inlineLoop) Elapsed() time.Duration                  { return time.Hour }
func (*inlineLoop) WakeAt(time.Duration)                    {}
func (*inlineLoop) Warnf(topology.ShardID, string, ...any)  {}
func (*inlineLoop) Logf(topology.ShardID, string, ...any)   {}
func (*inlineLoop) Debugf(topology.ShardID, string, ...any) {}
func (*inlineLoop) Probe(string)                            {}
func (l *inlineLoop) Fail(_ topology.ShardID, err error)    { l.t.Fatal(err) }
func (*inlineLoop) Cancel(topology.ShardID, *replica.Call)  {}

func (l *inlineLoop) Run(_ topology.ShardID, f func(*replica.Replica)) {
	f(l.replica)
	l.replica.Advance()
}

func (l *inlineLoop) do(req wire.Request) (res replica.Result) {
	l.Run(0, func(r *replica.Replica) {
		r.Submit(&replica.Call{Request: req, Done: func(got replica.Result) { res = got }})
	})
	return res
}

func newInlineLoop(t *testing.T) *inlineLoop {
	l, c := &inlineLoop{t: t}, replica.DefaultConfig()
	c.Node, c.Incarnation, c.Shards, c.Peers, c.Account, c.Region = 1, 1, 1, []topology.NodeID{1}, wire.DefaultAccount, "r"
	d := memdisk.Open(func(done func()) { done() })
	r, err := replica.Open(c, replica.Env{Clock: l, Network: l, Random: rand.NewChaCha8([32]byte{}), Host: l, Disk: d})
	if err != nil {
		t.Fatal(err)
	}
	for l.replica = r; !r.Status().Leading; {
		r.Advance()
	}
	return l
}

// The replica has completed the receive, so the cancellation comes too late for it to release the message.
func TestMessageIsReleasedWhenResponseRacesWithDisconnect(t *testing.T) {
	gone, disconnect := context.WithCancel(t.Context())
	disconnect()
	for _, respondsFirst := range []bool{true, false} {
		l, q := newInlineLoop(t), wire.QueueRef{Name: "q"}
		l.do(&wire.CreateQueueRequest{QueueName: q.Name})
		l.do(&wire.SendMessageRequest{QueueRef: q, NewMessage: wire.NewMessage{MessageBody: "m"}})
		c := &call{host: &Host{cfg: Config{Loops: l}}, responded: goroutine.Runtime{}.NewSignal()}
		c.Request = &wire.ReceiveMessageRequest{QueueRef: q}
		if res := l.do(c.Request); respondsFirst {
			c.done(res)
			c.host.cancel(gone, c)
		} else {
			c.host.cancel(gone, c)
			c.done(res)
		}
		if sum, _ := l.replica.Total(); sum.Visible != 1 {
			t.Errorf("response first: %t; %d messages are visible, want 1", respondsFirst, sum.Visible)
		}
	}
}

func TestRejectedRetryDoesNotHideAnUnknownOutcome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		unknown, attempts := wire.Errorf(wire.ServiceUnavailable, "The outcome is unknown."), 0
		_, err := retryUnavailable(ctx, goroutine.Runtime{}, func() (wire.Response, *wire.Error) {
			if attempts++; attempts == 2 {
				return nil, unknown
			}
			return nil, wire.ReasonNoReplica.Err("shard 0")
		})
		if err != unknown || attempts < 3 {
			t.Errorf("%d attempts ended with %v, want %v", attempts, err, unknown)
		}
	})
}

// backloggedLoops rejects each call at once.
type backloggedLoops struct{ Loops }

func (backloggedLoops) Submit(_ topology.ShardID, c *replica.Call) {
	c.Done(replica.Result{Err: wire.ReasonLogBacklog.Err()})
}

func (backloggedLoops) Cancel(topology.ShardID, *replica.Call) {}

func TestRejectedSendFailsWhileItsNodeStops(t *testing.T) {
	running, stop := context.WithCancel(t.Context())
	stop()
	h := &Host{cfg: Config{Loops: backloggedLoops{}, Replica: replica.Config{Shards: 1}}, rt: bubbleRuntime{start: time.Now()},
		running: running}
	h.settled.Store(&settlement{shards: 1})

	for range 100 { // a wait chooses at random between a signal and an ended context
		if resp, err := h.Do(t.Context(), &wire.SendMessageRequest{}); err == nil {
			t.Fatalf("the send was acknowledged with %T", resp)
		}
	}
}
