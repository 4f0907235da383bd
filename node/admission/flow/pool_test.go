package flow

import (
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"sqsd/node/task/goroutine"
)

const callTimeout = 5 * time.Second

// testRuntime measures time from its creation, which in a synctest bubble precedes the start of the process.
type testRuntime struct {
	goroutine.Runtime
	start time.Time
}

func (r testRuntime) Elapsed() time.Duration { return time.Since(r.start) }

func newController() *Controller {
	return New(Config{CallTimeout: callTimeout, Runtime: testRuntime{start: time.Now()}, Logger: slog.New(slog.DiscardHandler)})
}

// fill takes tickets of 1 MiB until a queue would have to wait.
func fill(p *Pool, queue string) (taken []*Ticket) {
	for t := p.Try(queue, 1<<20); t != nil; t = p.Try(queue, 1<<20) {
		taken = append(taken, t)
	}
	return taken
}

func TestPoolStaysBoundedAndGrantsEveryTicket(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const limit, largest = 1 << 20, 2 << 20
		c := newController()
		p := c.newPool(limit, limit)
		type claim struct {
			ticket  *Ticket
			bytes   int
			granted bool
		}
		var claims []*claim
		release := func(i int) {
			claims[i].ticket.Release()
			claims = slices.Delete(claims, i, i+1)
		}
		for range rapid.IntRange(1, 200).Draw(t, "steps") {
			if len(claims) > 0 && rapid.IntRange(0, 2).Draw(t, "step") == 0 {
				release(rapid.IntRange(0, len(claims)-1).Draw(t, "claim"))
			} else {
				n := &claim{bytes: rapid.IntRange(0, largest).Draw(t, "bytes")}
				n.ticket = p.Wait(rapid.StringMatching("[a-p]").Draw(t, "queue"), n.bytes, func() { n.granted = true })
				claims = append(claims, n)
			}
			held := 0
			for _, n := range claims {
				if n.granted {
					held += n.bytes
				}
			}
			if held > limit*5/4+2*largest {
				t.Fatalf("%d bytes are granted", held)
			}
		}
		for len(claims) > 0 {
			i := slices.IndexFunc(claims, func(n *claim) bool { return n.granted })
			if i < 0 {
				t.Fatalf("%d tickets wait for an empty pool", len(claims))
			}
			release(i)
		}
		if s := c.Stats(); s.WindowBytes != 0 || s.Waiting != 0 || len(p.shares) != 0 {
			t.Fatalf("left over: %+v and %d shares", s, len(p.shares))
		}
	})
}

func TestSingleQueueCannotExhaustPool(t *testing.T) {
	p := newController().ResponseMemory()
	fill(p, "heavy")
	if p.Try("other", 10<<20) == nil {
		t.Error("the other queue has to wait")
	}
}

func TestFullPoolStillAdmitsLowUsageQueues(t *testing.T) {
	p := newController().ResponseWindow(1)
	p.Charge("heavy", 10<<20)
	p.Charge("also-heavy", 10<<20)
	if p.Try("batches", 256<<10) == nil || p.Try("light", 1<<10) == nil || p.Try("heavy", 1<<10) != nil {
		t.Error("want tickets for the light queues only")
	}
}

func TestBlockedQueuesAreServedRoundRobin(t *testing.T) {
	p, order := newController().newPool(4, 4), ""
	p.Charge("stalled", 1)
	var tickets []*Ticket
	var granted int
	for i, queue := range []string{"x", "a", "a", "a", "b", "b"} {
		tickets = append(tickets, p.Wait(queue, 1, func() { order, granted = order+queue, i }))
	}
	for range tickets {
		tickets[granted].Release()
	}
	if order != "xababa" {
		t.Errorf("granted in the order %s", order)
	}
}

func TestWindowFollowsThroughput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newController().ResponseWindow(1)
		sizeAt := func(roundTrip time.Duration) (tickets int) {
			for range 10 {
				taken := fill(p, "q")
				time.Sleep(roundTrip)
				for _, ticket := range taken {
					ticket.Release()
				}
				tickets = len(taken)
			}
			return tickets
		}
		if fast, slow := sizeAt(time.Millisecond), sizeAt(time.Second); fast < 6 || slow != 2 {
			t.Errorf("the window has %d MiB on a fast path and %d on a slow one, want at least 6 and 2", fast, slow)
		}
	})
}

func TestOversizedTicketBlocksOnlyItsQueue(t *testing.T) {
	p := newController().ResponseWindow(1)
	p.Charge("heavy", 10<<20)
	if p.Try("other", 10<<20) == nil {
		t.Error("the other queue has to wait")
	}
}

func TestWindowGrowsOnHighLatencyLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const clients, latency, rounds = 500, 150 * time.Millisecond, 40
		c, start := newController(), time.Now()
		var all sync.WaitGroup
		for i := range clients {
			all.Go(func() {
				for range rounds {
					ticket, _, _ := c.AdmitSend(t.Context(), 0, smallSend)
					time.Sleep(latency + time.Duration(i%20)*time.Millisecond)
					ticket.Replicated()
					ticket.Release()
				}
			})
		}
		if all.Wait(); time.Since(start) > 2*rounds*latency {
			t.Errorf("%d round trips of %v took %v", rounds, latency, time.Since(start))
		}
	})
}
