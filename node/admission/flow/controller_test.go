package flow

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/node/topology"
	"sqsd/wire"
)

var smallSend = &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: "q"}, NewMessage: wire.NewMessage{MessageBody: "m"}}

func TestSendIsRejectedAfterAdmissionTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newController()
		c.SetLeader(0, 1)
		fill(c.sendWindow(0, sendTraffic), "q")
		_, _, err := c.AdmitSend(t.Context(), 0, smallSend)
		if s := c.Stats(); !err.Reason().IsOverload() || s.Rejections != 1 || s.WaitTime != 2*callTimeout || s.Heaviest[0].Key != "q" {
			t.Errorf("got %v and %+v", err, s)
		}
	})
}

func TestAdmissionWaitsShareOneTimeout(t *testing.T) {
	const earlier = 3 * time.Second
	for name, wait := range map[string]func(context.Context, *Controller) *wire.Error{
		"window": func(ctx context.Context, c *Controller) *wire.Error {
			fill(c.sendWindow(0, sendTraffic), "q")
			send := *smallSend
			send.Waited = earlier
			_, _, err := c.AdmitSend(ctx, 0, &send)
			return err
		},
		"filters": func(ctx context.Context, c *Controller) *wire.Error {
			fill(c.filters, "~t")
			_, err := c.NewClient(&abortRecorder{}).AdmitFiltersAfter(ctx, earlier, "~t", 1<<20)
			return err
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			since := time.Now()
			if err := wait(t.Context(), newController()); !err.Reason().IsOverload() || earlier+time.Since(since) != Patience(callTimeout) {
				t.Errorf("%s: got %v after another %v", name, err, time.Since(since))
			}
		})
	}
}

func TestWaitForRequestMemoryLeavesTimeForTheSendWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newController()
		fill(c.requests, "q")
		client := c.NewClient(&abortRecorder{})
		if err := client.Admit(t.Context(), "q", 1<<20); err.Reason() != wire.ReasonRequestMemory || client.Waited() != 8*time.Second {
			t.Errorf("got %v after %v", err, client.Waited())
		}
	})
}

func TestSendIsRejectedAfterTimeoutDespiteCapacity(t *testing.T) {
	send := *smallSend
	send.Waited = Patience(callTimeout) + 1
	if _, _, err := newController().AdmitSend(t.Context(), 0, &send); !err.Reason().IsOverload() {
		t.Errorf("got %v, want a rejection", err)
	}
}

func TestShardWithoutALeaderIsNotReportedAsOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newController()
		fill(c.sendWindow(0, sendTraffic), "q")
		if _, _, err := c.AdmitSend(t.Context(), 0, smallSend); err == nil || c.Stats().Heaviest != nil {
			t.Errorf("got %v and %+v", err, c.Stats())
		}
	})
}

func TestWaitingPublishesDoNotDelaySends(t *testing.T) {
	c := newController()
	for _, topic := range []string{"~a", "~b", "~c"} {
		fill(c.sendWindow(0, publishTraffic), topic)
	}
	large := &wire.SendMessageRequest{QueueRef: smallSend.QueueRef, NewMessage: wire.NewMessage{MessageBody: string(make([]byte, 1<<20))}}
	if _, waited, err := c.AdmitSend(t.Context(), 0, large); waited || err != nil {
		t.Errorf("waited is %t, and the error %v", waited, err)
	}
}

func TestLargeMessagesAreFilteredOneAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newController()
		first, _ := c.NewClient(&abortRecorder{}).AdmitFilters(t.Context(), "~t", 1<<20)
		time.AfterFunc(time.Second, first.Release)
		if _, err := c.NewClient(&abortRecorder{}).AdmitFilters(t.Context(), "~t", 1<<20); err != nil || c.Stats().WaitTime != time.Second {
			t.Errorf("got %v after %v", err, c.Stats().WaitTime)
		}
	})
}

func TestSendOfDisconnectedClientStopsWaiting(t *testing.T) {
	c := newController()
	fill(c.sendWindow(0, sendTraffic), "q")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, _, err := c.AdmitSend(ctx, 0, smallSend); err == nil || c.Stats().Waiting != 0 || c.Stats().Rejections != 0 {
		t.Errorf("got %v and %+v", err, c.Stats())
	}
}

func TestSendWindowIsSharedPerLeader(t *testing.T) {
	c := newController()
	c.SetLeader(0, 1)
	c.SetLeader(1, 1)
	c.SetLeader(2, 2)
	of := func(shard topology.ShardID) *Pool { return c.sendWindow(shard, sendTraffic) }
	if of(0) != of(1) || of(0) == of(2) || of(3) == of(4) {
		t.Error("want one window per leader, and one per shard without a leader")
	}
}

type abortRecorder struct{ aborted atomic.Bool }

func (*abortRecorder) Watch()   {}
func (r *abortRecorder) Abort() { r.aborted.Store(true) }

func TestSlowReaders(t *testing.T) {
	for _, test := range []struct {
		name                string
		perSecond, seconds  int
		othersWait, aborted bool
	}{
		{"stalled briefly", 0, 19, false, false},
		{"stalled for long", 0, 21, false, true},
		{"trickling", 100, 60, false, false},
		{"trickling while others wait", 100, 4, true, true},
		{"on pace while others wait", 1 << 20, 10, true, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, conn := newController(), &abortRecorder{}
			client := c.NewClient(conn)
			client.Respond(10 << 20)
			if test.othersWait {
				fill(c.responses, "q")
				c.responses.Wait("q", 1, func() {})
			}
			for range test.seconds {
				time.Sleep(time.Second)
				client.Progress(test.perSecond)
			}
			if client.End(true); conn.aborted.Load() != test.aborted {
				t.Errorf("%s: aborted is %t", test.name, !test.aborted)
			}
			time.Sleep(time.Second) // the watcher ends
		})
	}
}

func TestBodyOfUnknownSizeGetsTheUsualTimeout(t *testing.T) {
	for _, test := range []struct {
		name               string
		perSecond, seconds int
		aborted            bool
	}{
		{"complete in time", 1000, 20, false},
		{"too long", 1000, 24, true},
		{"stalled", 0, 4, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, conn := newController(), &abortRecorder{}
			client := c.NewClient(conn)
			client.Admit(t.Context(), "q", wire.DefaultMaxBodyBytes)
			client.SizeIsLimit()
			fill(c.requests, "q")
			c.requests.Wait("q", 64<<20, func() {}) // it takes what the slow client gives up
			c.requests.Wait("q", 1, func() {})
			for range test.seconds {
				time.Sleep(time.Second)
				client.Progress(test.perSecond)
			}
			if client.End(true); conn.aborted.Load() != test.aborted {
				t.Errorf("%s: aborted is %t", test.name, !test.aborted)
			}
			time.Sleep(time.Second) // the watcher ends
		})
	}
}

func TestTricklingBodiesOfUnknownSizeDoNotStarveOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, conn := newController(), &abortRecorder{}
		for ticket := c.requests.Try("q", 1<<20); ticket != nil; ticket = c.requests.Try("q", 1<<20) {
			ticket.Release()
			client := c.NewClient(conn)
			client.Admit(t.Context(), "q", wire.DefaultMaxBodyBytes)
			client.SizeIsLimit()
			go func() {
				for range 10 {
					time.Sleep(2 * time.Second)
					client.Progress(100)
				}
				client.End(true)
			}()
		}
		other, began := c.NewClient(&abortRecorder{}), time.Now()
		if err := other.Admit(t.Context(), "q", 1<<20); err != nil || time.Since(began) > 2*c.grace() {
			t.Errorf("admission after %v: %v, want it within %v", time.Since(began), err, 2*c.grace())
		}
		other.End(true)
		if time.Sleep(time.Minute); conn.aborted.Load() || c.Stats().RequestBytes != 0 {
			t.Errorf("aborted is %t and %d bytes are held, want false and 0", conn.aborted.Load(), c.Stats().RequestBytes)
		}
	})
}

func TestFastBodyOfUnknownSizeIsNotAbortedAfterShortPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, conn := newController(), &abortRecorder{}
		client := c.NewClient(conn)
		client.Admit(t.Context(), "q", wire.DefaultMaxBodyBytes)
		client.SizeIsLimit()
		fill(c.requests, "q")
		c.requests.Wait("q", 64<<20, func() {})
		c.requests.Wait("q", 1, func() {})
		time.Sleep(c.grace() - time.Millisecond)
		client.Progress(1000)
		if client.Progress(256 << 10); conn.aborted.Load() {
			t.Error("the client was disconnected")
		}
		client.End(true)
		time.Sleep(time.Minute)
	})
}

func TestBodyOfUnknownSizeNeverExceedsMemoryReservation(t *testing.T) {
	for _, relieved := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c, conn := newController(), &abortRecorder{}
			client := c.NewClient(conn)
			client.AdmitUnauthenticated(t.Context(), "address", wire.DefaultMaxBodyBytes)
			client.SizeIsLimit()
			const line = "unauthenticated clients"
			others := append(fill(c.requests, line), c.requests.Wait(line, 64<<20, func() {}))
			time.Sleep(2 * time.Second)
			client.Progress(100)
			time.Sleep(2 * time.Second)
			if client.Progress(100); relieved {
				for _, ticket := range others {
					ticket.Release()
				}
			}
			client.Progress(1 << 20)
			if held := c.Stats().RequestBytes; conn.aborted.Load() == relieved || (relieved && held < requestCopies<<20) {
				t.Errorf("with free memory %t: aborted is %t, and %d bytes are held", relieved, conn.aborted.Load(), held)
			}
			if client.End(true); relieved && (c.Stats().RequestBytes != 0 || len(c.unauthenticated.shares) > 0) {
				t.Error("the request has not released all its memory")
			}
			time.Sleep(time.Second) // the watcher ends
		})
	}
}

func TestShutdownRejectsWaitingSends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newController()
		fill(c.sendWindow(0, sendTraffic), "q")
		time.AfterFunc(time.Second, c.EndWaits)
		if _, _, err := c.AdmitSend(t.Context(), 0, smallSend); err == nil || c.Stats().WaitTime != time.Second {
			t.Errorf("got %v after %v", err, c.Stats().WaitTime)
		}
	})
}
