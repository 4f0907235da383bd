package host

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/node/admission/flow"
	"sqsd/node/host/fanout"
	"sqsd/node/host/retry"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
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

func (l *waitRecorder) Submit(_ topology.ShardID, c *replica.Call) {
	l.waited = c.Waited
	c.Done(replica.Result{Response: wire.Empty{}})
}

type idleConn struct{}

func (idleConn) Watch() {}
func (idleConn) Abort() {}

func TestCallWaitTimeIncludesAdmissionDelays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 1 << 20 // fills each pool
		rt, loops := bubbleRuntime{start: time.Now()}, &waitRecorder{}
		control := flow.New(flow.Config{Budget: size, CallTimeout: 5 * time.Second, Runtime: rt, Logger: slog.New(slog.DiscardHandler)})
		h := &Host{cfg: Config{Loops: loops, Replica: replica.Config{Shards: 1, Flow: control}}, rt: rt, running: t.Context()}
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

// scriptedLoops completes each call with the result of a function.
type scriptedLoops struct {
	Loops
	result func(topology.ShardID, *replica.Call) wire.Response
}

func (l scriptedLoops) Submit(shard topology.ShardID, c *replica.Call) {
	c.Done(replica.Result{Response: l.result(shard, c)})
}

// newScriptedHost returns a host whose only shard is splitting into two. It must run in a synctest bubble.
func newScriptedHost(t *testing.T, result func(topology.ShardID, *replica.Call) wire.Response) *Host {
	rt, cfg := bubbleRuntime{start: time.Now()}, replica.DefaultConfig()
	cfg.Shards = 1
	cfg.Flow = flow.New(flow.Config{Budget: 1 << 20, CallTimeout: cfg.CallTimeout, Runtime: rt, Logger: slog.New(slog.DiscardHandler)})
	h := &Host{cfg: Config{Loops: scriptedLoops{result: result}, Replica: cfg}, rt: rt, running: t.Context()}
	h.shards.Store(2)
	h.settled.Store(&settlement{shards: 1})
	return h
}

func TestRedirectedSendMovesToTheWindowOfItsNewLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var waited time.Duration
		h := newScriptedHost(t, func(shard topology.ShardID, c *replica.Call) wire.Response {
			if waited = c.Waited; shard == 0 {
				return &queue.Redirect{}
			}
			return wire.Empty{}
		})
		control, send := h.cfg.Replica.Flow, &wire.SendMessageRequest{NewMessage: wire.NewMessage{MessageBody: string(make([]byte, 1<<20))}}
		for send.Name = "q"; topology.NextShard(send.Name, 1, 0) != 1; {
			send.Name += "-"
		}
		control.SetLeader(0, 1)
		control.SetLeader(1, 2)
		full, _, _ := control.AdmitSend(t.Context(), 1, send)
		if _, err := h.Do(t.Context(), send); err.Reason() != wire.ReasonSendWindow {
			t.Errorf("got %v from a full window, want a rejection", err)
		}
		time.AfterFunc(time.Second, full.Release)
		if _, err := h.Do(t.Context(), send); err != nil || waited != time.Second {
			t.Errorf("got %v, and the call had waited for %v, want 1s", err, waited)
		}
		if s := control.Stats(); s.WindowBytes != 0 || s.Rejections != 1 {
			t.Errorf("the windows hold %d bytes after %d rejections, want 0 and 1", s.WindowBytes, s.Rejections)
		}
	})
}

func TestWaitForAnUnknownShardCountsAgainstTheRequest(t *testing.T) {
	for _, c := range []struct {
		earlier, want time.Duration
		reason        wire.Reason
	}{{earlier: 4 * time.Second, want: 6 * time.Second}, {earlier: 9 * time.Second, want: 9 * time.Second, reason: wire.ReasonUnknownShard}} {
		synctest.Test(t, func(t *testing.T) {
			var waited time.Duration
			h := newScriptedHost(t, func(shard topology.ShardID, c *replica.Call) wire.Response {
				if waited = c.Waited; shard == 0 {
					return &queue.Redirect{}
				}
				return wire.Empty{}
			})
			h.shards.Store(1)
			defer time.AfterFunc(2*time.Second-time.Millisecond, func() { h.shards.Store(2) }).Stop()
			send := &wire.SendMessageRequest{}
			for send.Name, send.Waited = "q", c.earlier; topology.NextShard(send.Name, 1, 0) != 1; {
				send.Name += "-"
			}
			if _, err := h.Do(t.Context(), send); err.Reason() != c.reason || waited != c.want {
				t.Errorf("%+v: got %v, and the last call had waited for %v", c, err, waited)
			}
		})
	}
}

func TestPublishWithSlowRoundTripsEndsWithinMaxRequestDuration(t *testing.T) {
	for round := time.Second; round <= 7500*time.Millisecond; round += time.Second / 2 {
		synctest.Test(t, func(t *testing.T) {
			h := newScriptedHost(t, func(topology.ShardID, *replica.Call) wire.Response {
				<-time.After(round)
				return &wire.FiltersResponse{}
			})
			req := &wire.PublishRequest{TopicRef: wire.TopicRef{Name: "news"}}
			_, err := (&fanout.Backend{Next: h, Elapsed: h.rt.Elapsed}).Do(t.Context(), req)
			if took, bound := h.rt.Elapsed(), h.cfg.Replica.LongestRequest(req); took > bound || !err.Reason().HadNoEffect() {
				t.Errorf("with rounds of %v, got %v after %v, want a rejection within %v", round, err, took, bound)
			}
		})
	}
}
