package worker

import (
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// until passes requests to a handler for a while, and accepts the later ones.
func until(d time.Duration, fail http.HandlerFunc) http.HandlerFunc {
	end := time.Now().Add(d)
	return func(w http.ResponseWriter, r *http.Request) {
		if time.Now().Before(end) {
			fail(w, r)
		}
	}
}

// withWorkers runs a test with one and with three webhook workers, on a queue with three receives.
func withWorkers(t *testing.T, queue string, test func(f *fixture, start func(http.HandlerFunc))) {
	for _, n := range []int{1, 3} {
		t.Run(fmt.Sprint(n, " workers"), func(t *testing.T) {
			withQueue(t, queue, func(f *fixture) {
				f.useURL()
				f.deadLetterAfter(3)
				test(f, func(handle http.HandlerFunc) {
					for range n {
						f.start(handle)
					}
				})
			})
		})
	}
}

func TestDeploymentDeadLettersNothing(t *testing.T) {
	for _, messages := range []int{1, 30} {
		withWorkers(t, "q", func(f *fixture, start func(http.HandlerFunc)) {
			f.setBackoff("2s")
			start(poisoned(until(40*time.Second, respond(504, ""))))
			f.fill(10, "good")
			for range messages {
				f.advance(time.Second)
				f.fill(1, "bad!")
			}
			f.advance(50 * time.Second)
			f.wantDrained(0)
		})
	}
}

func TestLoneBadMessageUnblocksItsFIFOGroup(t *testing.T) {
	withWorkers(t, "q.fifo", func(f *fixture, start func(http.HandlerFunc)) {
		f.send("b1", "bad!", "b2")
		start(poisoned(respond(404, "")))
		f.advance(91 * time.Second)
		f.wantCalls(5)
		f.wantDrained(1)
	})
}

func TestRunOfBadMessagesIsDeadLetteredWhileOthersSucceed(t *testing.T) {
	for _, status := range []int{400, 500, 503} {
		withWorkers(t, "q", func(f *fixture, start func(http.HandlerFunc)) {
			f.fill(20, "bad!")
			start(poisoned(respond(status, "")))
			for range 75 {
				f.fill(1, "good")
				f.advance(4 * time.Second)
			}
			f.wantDrained(20)
		})
	}
}

func TestMaxHoldDeadLettersBadMessagesWithoutASuccess(t *testing.T) {
	withWorkers(t, "q", func(f *fixture, start func(http.HandlerFunc)) {
		f.MaxHold = time.Minute
		f.fill(10, "bad!")
		start(respond(503, ""))
		f.advance(3 * time.Minute)
		f.wantDrained(10)
	})
}

// A 503 without Retry-After may also be the fault of its message, so it can cost dead letters. TestSituations scores that case.
func TestThrottlingTargetCausesNoDeadLetters(t *testing.T) {
	for _, throttle := range []http.HandlerFunc{respond(429, ""), respond(503, "", "Retry-After", "1")} {
		withWorkers(t, "q", func(f *fixture, start func(http.HandlerFunc)) {
			var mu sync.Mutex
			var free time.Time
			f.Concurrency = 4
			f.fill(50, "good")
			start(func(w http.ResponseWriter, r *http.Request) {
				time.Sleep(10 * time.Millisecond)
				mu.Lock()
				defer mu.Unlock()
				if time.Now().Before(free) {
					throttle(w, r)
				} else {
					free = time.Now().Add(200 * time.Millisecond)
				}
			})
			f.advance(3 * time.Minute)
			f.wantDrained(0)
		})
	}
}

func TestWorkerWithBadTargetLeavesMessagesToOthers(t *testing.T) {
	withQueue(t, "q", func(f *fixture) {
		f.deadLetterAfter(1)
		f.fill(30, "good")
		f.start(respond(503, ""))
		f.advance(20 * time.Second)
		f.start(respond(200, ""))
		f.advance(2 * time.Minute)
		f.wantDrained(0)
	})
}

func TestOpenBreakerMakesOneCallAtATime(t *testing.T) {
	withQueue(t, "q", func(f *fixture) {
		f.useURL()
		f.Concurrency = 8
		f.fill(30, "good")
		f.start(func(w http.ResponseWriter, _ *http.Request) {
			time.Sleep(4 * time.Second)
			w.WriteHeader(http.StatusBadGateway)
		})
		f.advance(time.Minute)
		before := f.calls.Load()
		f.advance(10 * (4*time.Second + maxPause))
		f.wantCalls(before + 10)
	})
}

func TestHangingMessageCostsOneSlot(t *testing.T) {
	withQueue(t, "q", func(f *fixture) {
		f.useURL()
		f.Concurrency = 2
		f.fill(1, "bad!")
		f.fill(20, "good")
		f.start(poisoned(hang))
		f.wantStored("ba:1")
	})
}

func TestThrottledMessageFollowsBackoffWithoutCounting(t *testing.T) {
	withQueue(t, "q", func(f *fixture) {
		f.setBackoff("1m jitter=0")
		f.send("a1")
		f.start(respond(429, ""))
		f.advance(58 * time.Second)
		f.wantCalls(1)
		f.advance(2 * time.Second)
		f.wantCalls(2)
		f.wantStored("a1:0")
	})
}

func TestRetryAfterStopsSlotsThatArePolling(t *testing.T) {
	withQueue(t, "q", func(f *fixture) {
		var isLater atomic.Bool
		f.Concurrency = 4
		f.deadLetterAfter(1)
		f.send("a1")
		f.start(func(w http.ResponseWriter, r *http.Request) {
			if !isLater.Swap(true) {
				respond(503, "", "Retry-After", "50")(w, r)
			}
		})
		f.send("b1")
		f.advance(48 * time.Second)
		f.wantCalls(1)
		f.advance(2 * time.Second)
		f.wantDrained(0)
	})
}

func TestMessageThatCrashesFunctionIsIsolated(t *testing.T) {
	withQueue(t, "q", func(f *fixture) {
		f.deadLetterAfter(2)
		f.send("a1", "bad!", "c1")
		f.start(poisoned(func(w http.ResponseWriter, r *http.Request) {
			f.refuses.Store(true)
			reset(w, r)
		}))
		for range 8 {
			f.advance(20 * time.Second)
			f.refuses.Store(false)
		}
		f.wantDrained(1)
	})
}

func TestBadMessageIsNotTheOnlyProbeOfAFairQueue(t *testing.T) {
	withQueue(t, "q", func(f *fixture) {
		f.useURL()
		f.send("bad!", "b1", "b2", "b3", "b4", "b5")
		outage := until(40*time.Second, respond(503, ""))
		f.start(func(w http.ResponseWriter, r *http.Request) {
			if body, _ := io.ReadAll(r.Body); string(body) == "bad!" {
				reset(w, r)
			}
			outage(w, r)
		})
		f.advance(time.Minute)
		if left := len(f.server.Messages("q")); left != 1 {
			f.Errorf("%d messages are left", left)
		}
	})
}
