package node

import (
	"testing"
	"time"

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

func TestNewLeaderUsesCorrectedClock(t *testing.T) {
	r := newWorld(t, 3).leader()
	r.clock.lastGood += 5000 // a skewed reading, accepted while no peer responded to pings
	r.clock.startLeadership(r)
	if is := time.Duration(r.now()-r.env.Clock.Now()) * time.Millisecond; is.Abs() > time.Second {
		t.Errorf("the leader's time is %v ahead of its wall clock", is)
	}
}
