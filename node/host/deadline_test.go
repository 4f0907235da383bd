package host

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/node"
	"sqsd/node/flow"
	"sqsd/node/retry"
	"sqsd/node/task/goroutine"
	"sqsd/wire"
)

// bubbleRuntime has the monotonic clock of a synctest bubble.
type bubbleRuntime struct {
	goroutine.Runtime
	start time.Time
}

func (rt bubbleRuntime) Elapsed() time.Duration { return time.Since(rt.start) }

// waitRecorder completes each call at once, and records how long it had waited.
type waitRecorder struct {
	Loops
	waited time.Duration
}

func (l *waitRecorder) Submit(_ node.ShardID, c *node.Call) {
	l.waited = c.Waited
	c.Done(node.Result{Response: wire.Empty{}})
}

type idleConn struct{}

func (idleConn) Watch() {}
func (idleConn) Abort() {}

func TestCallCountsItsWaitsForAdmission(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 1 << 20 // fills each pool
		rt, loops := bubbleRuntime{start: time.Now()}, &waitRecorder{}
		control := flow.New(flow.Config{Budget: size, CallTimeout: 5 * time.Second, Runtime: rt, Logger: slog.New(slog.DiscardHandler)})
		h := &Host{cfg: Config{Loops: loops, Replica: node.Config{Shards: 1, Flow: control}}, rt: rt, running: t.Context()}
		h.settled.Store(&settlement{shards: 1})
		send := &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: "q"}, NewMessage: wire.NewMessage{MessageBody: string(make([]byte, size))}}
		other, client := control.NewClient(idleConn{}), control.NewClient(idleConn{})
		other.Admit(t.Context(), "q", size)
		window, _, _ := control.AdmitSend(t.Context(), 0, send)
		time.AfterFunc(time.Second, func() { other.End(true) })
		time.AfterFunc(3*time.Second, window.Release)

		client.Admit(t.Context(), "q", size)
		client.Received()
		if _, err := retry.New(h).Do(flow.WithClient(t.Context(), client), send); err != nil || loops.waited != 3*time.Second {
			t.Errorf("got %v, and the call had waited for %v, want 3s", err, loops.waited)
		}
	})
}
