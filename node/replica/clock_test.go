package replica

import (
	"strings"
	"testing"
	"time"

	"sqsd/node/queue"
	"sqsd/node/replica/clocks"
	"sqsd/node/task"
	"sqsd/node/topology"
	"sqsd/wire"
)

// receiveNow short-polls the queue "q" and returns the message bodies.
func (w *world) receiveNow(visibilityTimeout int32) []string {
	w.t.Helper()
	c := submit(w.leader(), &wire.ReceiveMessageRequest{
		QueueRef: refTo("q"), VisibilityTimeout: wire.Int(visibilityTimeout), WaitTimeSeconds: wire.Int(0),
	})
	w.settle()
	return c.bodies(w.t)
}

// restart reopens the replica of a single-node world.
func (w *world) restart() {
	w.t.Helper()
	r, err := Open(w.replicas[0].cfg, w.replicas[0].env)
	if err != nil {
		w.t.Fatal(err)
	}
	w.replicas[0] = r
	w.run(time.Second)
}

func TestClockJump(t *testing.T) {
	const day = 24 * time.Hour
	for _, c := range []struct {
		name   string
		nodes  int
		uptime time.Duration // time before all wall clocks jump
		jump   time.Duration
		lag    time.Duration // expected lag of queue time behind the wall clocks
	}{
		{"single node suspended", 1, time.Hour, 2 * day, 0},
		{"all nodes suspended", 3, time.Hour, 2 * day, 0},
		{"clock synchronized after start", 1, time.Minute, 365 * day, 0},
		{"implausible forward jump", 1, time.Hour, 365 * day, 365 * day},
		{"backward jump", 1, time.Minute, -day, -day},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, c.nodes)
			w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
			w.now += c.uptime
			w.run(time.Second)
			w.clockJump = c.jump
			w.run(time.Second)
			w.do(w.leader(), sendTo("q", "a"))
			lag := time.Duration(nodeEnv{world: w}.Now()-w.leader().machine.Now()) * time.Millisecond
			if (lag - c.lag).Abs() > time.Second {
				t.Errorf("queue time lags by %v, want %v", lag, c.lag)
			}
		})
	}
}

// A single node restarts with its clock set back by a day, which leaves queue time a day ahead. Visibility timeouts must still expire.
func TestClockSetBackDoesNotStallTimers(t *testing.T) {
	w := newWorld(t, 1)
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"}, sendTo("q", "a"))
	w.clockJump = -24 * time.Hour
	w.restart()
	if got := w.receiveNow(30); len(got) != 1 {
		t.Fatalf("received %q, want one message", got)
	}
	w.run(31 * time.Second)
	if got := w.receiveNow(30); len(got) != 1 {
		t.Errorf("received %q after the visibility timeout, want one message", got)
	}
}

func TestClockJumpDoesNotExpireLaterSends(t *testing.T) {
	w := newWorld(t, 1)
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	w.clockJump = 7 * 24 * time.Hour
	w.run(time.Second)
	w.do(w.leader(), sendTo("q", "a"))
	w.restart()
	if got := w.receiveNow(30); len(got) != 1 {
		t.Errorf("received %q after a restart, want one message", got)
	}
}

// withWrongClock returns a world with one message, in which node 3 is down and the clock of node 1 has just gone wrong.
func withWrongClock(t *testing.T, off time.Duration) *world {
	w := newWorld(t, 3)
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"}, sendTo("q", "a"))
	w.isolate(3)
	w.run(5 * time.Second)
	w.wrongClocks = map[topology.NodeID]time.Duration{1: off}
	return w
}

func (w *world) checkServesRightTime() {
	w.t.Helper()
	w.run(5 * time.Second)
	got := w.receiveNow(30)
	if off := durationOf(w.leader().machine.Now() - nodeEnv{world: w}.Now()); len(got) != 1 || off.Abs() > time.Second {
		w.t.Errorf("received %q, and queue time is off by %v", got, off)
	}
}

var wrongOffsets = []time.Duration{5 * 24 * time.Hour, -5 * 24 * time.Hour, 20 * time.Second}

func TestClockDisagreementAtBootBlocksElectionUntilThirdNodeResponds(t *testing.T) {
	for _, off := range wrongOffsets {
		w := withWrongClock(t, off)
		w.reconfigure(1, func(*Config) {})
		w.reconfigure(2, func(*Config) {})
		w.run(5 * time.Second)
		if s := w.replicas[1].Status(); s.Leader != 0 || s.ClockDispute != off.Abs() || len(w.warnings) != 2 {
			t.Errorf("off by %v: leader %d, dispute %v, warnings %q", off, s.Leader, s.ClockDispute, w.warnings)
		}
		w.lose = func(packet) bool { return false }
		w.checkServesRightTime()
	}
}

func TestConfirmedTimeToleratesWrongClockWithPeerDown(t *testing.T) {
	for _, off := range wrongOffsets {
		for restarted := range topology.NodeID(2) {
			w := withWrongClock(t, off)
			w.reconfigure(restarted+1, func(*Config) {})
			w.checkServesRightTime()
		}
	}
}

// clockRuntime has only the clocks of a runtime.
type clockRuntime struct {
	task.Runtime
	clock Clock
}

func (r clockRuntime) Now() time.Time         { return time.UnixMilli(int64(r.clock.Now())) }
func (r clockRuntime) Elapsed() time.Duration { return r.clock.Elapsed() }

func TestSharedTimeIgnoresAWrongClock(t *testing.T) {
	for _, off := range wrongOffsets {
		w := withWrongClock(t, off)
		w.run(time.Second)
		r := w.replicas[0]
		if got, want := r.time.Now(clockRuntime{clock: r.env.Clock}).UnixMilli(), int64(nodeEnv{world: w}.Now()); got != want {
			t.Errorf("off by %v: got %d, want %d", off, got, want)
		}
	}
}

func TestSharedTimeIsUnconfirmedWhileTwoClocksDisagree(t *testing.T) {
	w := withWrongClock(t, -time.Hour)
	w.restart()
	for _, want := range []bool{false, true} {
		if w.run(5 * time.Second); w.replicas[0].time.IsConfirmed() != want {
			t.Errorf("IsConfirmed is not %t with the wrong clocks %v", want, w.wrongClocks)
		}
		w.wrongClocks = nil
	}
}

func TestSingleNodeWarnsAndReportsSkewAfterBootWithClockAhead(t *testing.T) {
	const ahead = 5 * 24 * time.Hour
	w := newWorld(t, 1)
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"}, sendTo("q", "a"))
	w.clockJump = ahead
	w.restart()
	w.clockJump = 0
	w.run(time.Second)
	if got := w.leader().Status().TimeAhead; got != ahead || len(w.warnings) != 2 {
		t.Errorf("queue time is %v ahead, with warnings %q", got, w.warnings)
	}
}

func TestExpiryHoldIsReportedUntilItEnds(t *testing.T) {
	w := newWorld(t, 1)
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"}, sendTo("q", "a"))
	w.clockJump = 5 * 24 * time.Hour
	w.restart()
	before := w.leader().Status().ExpiryHold
	w.now += clocks.SyncGrace
	w.run(time.Second)
	if after := w.leader().Status().ExpiryHold; before.Round(time.Minute) != clocks.SyncGrace || after != 0 {
		t.Errorf("the hold is %v at first, and %v after its end", before, after)
	}
}

func TestTrustedClockExpiresMessagesAtStartAndWarns(t *testing.T) {
	w := newConfiguredWorld(t, 1, func(c *Config) { c.TrustClock = true })
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	for range massExpiry {
		w.do(w.leader(), sendTo("q", "a"))
	}
	w.clockJump = 7 * 24 * time.Hour
	w.restart()
	if got := w.receiveNow(30); len(got) != 0 || len(w.warnings) != 1 || !strings.Contains(w.warnings[0], "retention period: 100") {
		t.Errorf("received %q, with warnings %q", got, w.warnings)
	}
}

func TestLeaderWithWrongClockKeepsServingByClusterTime(t *testing.T) {
	for _, off := range append(wrongOffsets, 2*time.Second) {
		w := newWorld(t, 3)
		w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"}, sendTo("q", "a"))
		w.quiesce()
		w.wrongClocks = map[topology.NodeID]time.Duration{1: off}
		if w.checkServesRightTime(); w.leader() != w.replicas[0] {
			t.Errorf("off by %v: the leader has changed", off)
		}
	}
}

func TestQuorumRestartsWithSecondsOfSkewAndReportsIt(t *testing.T) {
	w := withWrongClock(t, 3*time.Second)
	w.reconfigure(1, func(*Config) {})
	w.reconfigure(2, func(*Config) {})
	w.checkServesRightTime()
	if got := w.replicas[0].Status().Skew; got != 3*time.Second {
		t.Errorf("the skew is %v", got)
	}
}

func TestPersistentClockJumpIsAdoptedWithoutExpiringMessages(t *testing.T) {
	w := newWorld(t, 1)
	w.now += time.Hour
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"}, sendTo("q", "a"))
	w.clockJump = 365 * 24 * time.Hour
	w.run(time.Second)
	w.now += clocks.SyncGrace
	w.checkServesRightTime()
}

func TestAddedShardInheritsExpiryPostponement(t *testing.T) {
	shared := &clocks.SharedTime{}
	parent := newConfiguredWorld(t, 3, func(c *Config) { c.Time = shared })
	parent.run(2 * time.Second)
	parent.do(parent.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	parent.clockJump = 48 * time.Hour
	parent.run(2 * time.Second)

	// The two worlds have different clocks, so the child gets the parent's records without its decision.
	recorded := shared.Inherit(queue.ExpiryDeferral{}, parent.leader().now())
	shared = &clocks.SharedTime{}
	shared.Record(recorded, parent.leader().now())
	child := newConfiguredWorld(t, 3, func(c *Config) { c.Time, c.Shard = shared, 1 })
	child.run(2 * time.Second)
	for range 2 {
		child.leader().service.enqueueTick()
		child.settle()
	}
	want := parent.leader().machine.ExpiryDeferral().RestartedAt
	if got := child.leader().machine.ExpiryDeferral().RestartedAt; got != want || want == 0 {
		t.Errorf("retention restarts at %d in the new shard, and at %d in its parent", got, want)
	}
}
