package replica

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"sqsd/node/admission/flow"
	"sqsd/node/queue"
	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
	"sqsd/wire"
)

// newFanOutWorld is newTopicWorld with flow control. One largeNews fills the copy window, and a transfer.
func newFanOutWorld(t *testing.T) (w *world, leader *Replica) {
	w = newTopicWorld(t, func(c *Config) {
		id := c.Node
		c.MaxEntryBytes, c.Post = 32<<10, func(_ topology.ShardID, f func(*Replica)) { f(w.replicas[id-1]) }
		c.Flow = flow.New(flow.Config{
			Budget: 1 << 20, CallTimeout: c.CallTimeout, Runtime: goroutine.Runtime{}, Logger: slog.New(slog.DiscardHandler),
		})
	})
	return w, w.leader()
}

func largeNews() *wire.PublishRequest {
	req := publishNews()
	req.Entries[0].MessageBody = strings.Repeat("x", 32<<10)
	return req
}

func TestTopicAcceptsPublishesWhileBacklogDrains(t *testing.T) {
	const backlog = 20
	w, leader := newFanOutWorld(t)
	w.lose = isCrossShard
	submit(leader, largeNews())
	w.run(leader.cfg.CallTimeout)
	for range backlog - 1 {
		w.do(leader, largeNews())
	}
	w.lose = func(packet) bool { return false }
	w.now += leader.cfg.CallTimeout + leader.cfg.Tick // the transfer times out
	deliver := func(copies uint64) {
		for leader.Status().FanOut.Delivered < copies {
			if !w.round() {
				t.Fatalf("the copies stopped at %+v", leader.Status().FanOut)
			}
		}
	}
	deliver(1)
	for range backlog {
		submit(leader, largeNews())
	}
	deliver(backlog)
	if got := leader.Status().FanOut.Published - backlog; got < backlog/4 || got > backlog/2 {
		t.Errorf("the topic accepted %d messages while %d old ones were delivered, want a quarter to a half as many", got, backlog)
	}
}

// After a split, one transfer forwards the copies of many publishes, so all of them see the same end of the next outbox.
func TestPublishesForwardedTogetherHoldWindowCapacitySeparately(t *testing.T) {
	s, end := &service{}, queue.Backlog{Shard: 1, Next: 10}.End()
	s.publishes.track(1, &outboxProgress{})
	for _, want := range []uint64{4, 8, 10} {
		if got := s.owe(end, 2).Next; got != want {
			t.Errorf("the capacity is held until position %d, want %d", got, want)
		}
	}
}

func TestWaitingTransferMovesToTheWindowOfTheNextLeader(t *testing.T) {
	w, leader := newFanOutWorld(t)
	control := leader.cfg.Flow
	control.SetLeader(0, 2)
	for _, stuck := range []string{"a", "b"} {
		control.TransferWindow(0).Charge(stuck, 1<<20)
	}
	submit(leader, largeNews())
	if w.run(leader.cfg.Tick); w.stored("q") != "0" {
		t.Fatal("the transfer did not wait for capacity")
	}
	control.SetLeader(0, 1)
	if w.run(leader.cfg.Tick); w.stored("q") != "1" {
		t.Error("the transfer is still waiting")
	}
}

func TestPublishHoldsWindowCapacityDuringSubscriberLeaderDiscovery(t *testing.T) {
	w, leader := newFanOutWorld(t)
	for _, heavy := range []string{"a", "b"} {
		leader.cfg.Flow.TransferWindow(0).Charge(heavy, 1<<20)
	}
	submit(leader, largeNews())
	submit(leader, largeNews())
	w.run(leader.cfg.CallTimeout / 4)
	w.lose = isCrossShard
	leader.cfg.Flow.SetLeader(0, 0)
	for i, wait := range []time.Duration{2 * leader.cfg.Tick, leader.cfg.CallTimeout / 10} {
		if w.run(wait); leader.Status().FanOut.Published != uint64(i+1) {
			t.Fatalf("after another %v without a leader: got %+v, want %d published", wait, leader.Status().FanOut, i+1)
		}
	}
}

func TestPublishDelayedInTransitIsRejectedWhenWindowIsFull(t *testing.T) {
	w, leader := newFanOutWorld(t)
	leader.cfg.Flow.CopyWindow(0).Charge(largeNews().Resource().Key(), 1<<20)
	var delayed packet
	w.lose = func(p packet) bool {
		isLarge := len(p.frame) > 32<<10
		if isLarge {
			delayed = p
		}
		return isLarge
	}
	c := submitAfter(w.replicas[1], leader.cfg.CallTimeout, largeNews())
	w.run(leader.cfg.CallTimeout * 3 / 4)
	leader.Deliver(delayed.from, delayed.frame)
	if w.run(leader.cfg.CallTimeout); !c.res.Err.Reason().IsOverload() {
		t.Errorf("got %v, want a rejection", c.res.Err)
	}
}

func TestPublishWaitsOnlyOnceDuringShutdown(t *testing.T) {
	w, leader := newFanOutWorld(t)
	leader.cfg.Flow.CopyWindow(0).Charge(largeNews().Resource().Key(), 1<<20)
	c := submit(w.replicas[1], largeNews())
	w.replicas[1].PrepareStop(func() {})
	if w.run(leader.cfg.CallTimeout * 3 / 5); !c.res.Err.Reason().IsOverload() {
		t.Errorf("got %v, want a rejection", c.res.Err)
	}
}
