package host

import (
	"testing"
	"time"

	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/task"
	"sqsd/wire"
)

type manualClock struct {
	task.Runtime
	now time.Duration
}

func (c *manualClock) Elapsed() time.Duration { return c.now }

func TestRetryWindowOfASplitIsNotProlongedByLaterSplits(t *testing.T) {
	const window, apart = queue.RetryWindow, queue.RetryWindow / 4
	clock := &manualClock{}
	h := &Host{rt: clock, hasRegistry: true}
	h.shards.Store(4)
	h.settled.Store(&settlement{shards: 1})
	for shards := 2; shards <= 4; shards++ {
		h.Settle(shards)
		clock.now += apart
	}
	for at, want := range map[time.Duration]int{window - 1: 1, window: 2, window + apart - 1: 2, window + apart: 3, window + 2*apart: 4} {
		clock.now = at
		if got := h.forRetries(h.settled.Load()); got != want {
			t.Errorf("at %v retries are routed by %d shards, want %d", at, got, want)
		}
	}
}

func TestSplitsDiscoveredAtStartupHaveNoRetryWindow(t *testing.T) {
	clock, informed := &manualClock{}, false
	h := &Host{rt: clock, cfg: Config{Informed: func() bool { return informed }}}
	h.shards.Store(4)
	h.settled.Store(&settlement{shards: 1})
	h.Settle(2) // the last registry in shard 0
	h.Settle(3) // the control group's
	informed = true
	h.Settle(4)
	if got := h.forRetries(h.settled.Load()); got != 3 {
		t.Errorf("retries are routed by %d shards, want 3", got)
	}
}

func TestRetryRoutingUsesRegistryForAtMostOneWindowAfterStartup(t *testing.T) {
	clock := &manualClock{}
	h := &Host{rt: clock, cfg: Config{SettledForRetries: func() int { return 2 }}}
	h.shards.Store(3)
	h.settled.Store(&settlement{shards: 1})
	h.Settle(3)
	for at, want := range map[time.Duration]int{queue.RetryWindow - 1: 2, queue.RetryWindow: 3} {
		clock.now = at
		if got := h.forRetries(h.settled.Load()); got != want {
			t.Errorf("at %v retries are routed by %d shards, want %d", at, got, want)
		}
	}
}

func TestResubmittedSendKeepsItsRouteAfterASplit(t *testing.T) {
	h := &Host{rt: &manualClock{}, hasRegistry: true, cfg: Config{Replica: replica.Config{Shards: 1}}}
	h.shards.Store(2)
	h.settled.Store(&settlement{shards: 1})
	h.Settle(2)
	send := &wire.SendMessageRequest{}
	send.Attempt.Number = 1
	for send.Name = "q"; h.route(send) == 0; {
		send.Name += "1"
	}
	if send.Resubmitted = true; h.route(send) != 0 {
		t.Error("the send skips the old shard, which alone can recognize it")
	}
}
