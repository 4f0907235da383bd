package worker

import (
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"sqsd/wire"
)

var (
	anyOutage = rapid.SampledFrom([]fault{refused, status503, status500, exception, hang})
	anyPoison = rapid.SampledFrom([]fault{status503, status500, exception, hang, status422, listed})
)

func drawWorld(t *rapid.T) *world {
	return &world{
		settings: settings{
			fifo: rapid.Bool().Draw(t, "fifo"), batchSize: rapid.SampledFrom([]int{1, 3, 10}).Draw(t, "batch size"),
			maxReceives: rapid.SampledFrom([]int{3, 0, 5}).Draw(t, "maxReceiveCount"),
		},
		concurrency: rapid.SampledFrom([]int{1, 2, 8, 20}).Draw(t, "concurrency"),
		latency:     rapid.SampledFrom([]time.Duration{time.Millisecond, 30 * time.Millisecond}).Draw(t, "latency"),
	}
}

// fill sends n messages with a group each.
func (w *world) fill(n int, poison fault) {
	for range n {
		w.send(len(w.all), poison)
	}
}

func during(from, to time.Duration, f fault) func(time.Duration) fault {
	return func(elapsed time.Duration) fault {
		if from <= elapsed && elapsed < to {
			return f
		}
		return fault{}
	}
}

// wantResumed checks that a target that has just returned gets work within 10 seconds.
func (w *world) wantResumed() {
	before := w.count(isHandled)
	if w.wait(10 * time.Second); w.count(isHandled) == before {
		w.t.Fatalf("work has not resumed: %v", w)
	}
}

func TestOutageDeadLettersNothingAndEndsWithinTenSeconds(t *testing.T) {
	skipIfShort(t)
	rapid.Check(t, func(t *rapid.T) {
		w, from := drawWorld(t), time.Duration(rapid.IntRange(0, 3).Draw(t, "start"))*time.Millisecond
		length := rapid.SampledFrom([]time.Duration{time.Second, time.Minute, 10 * time.Minute, time.Hour}).Draw(t, "length")
		w.target = during(from, from+length, anyOutage.Draw(t, "outage"))
		w.begin(t).fill(rapid.IntRange(700, 1000).Draw(t, "backlog"), fault{})
		w.wait(from + length)
		w.wantResumed()
		if !w.run(3*time.Minute, w.isDrained) || w.count(isDead) > 0 {
			t.Fatalf("%v", w)
		}
	})
}

func TestTargetThatRejectsEverythingDoesNotDeadLetterBacklog(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := drawWorld(t)
		w.target = during(0, 3*time.Minute, rapid.SampledFrom([]fault{status422, listed}).Draw(t, "outage"))
		w.begin(t).fill(rapid.IntRange(2*maxRejections, 3*maxRejections).Draw(t, "backlog"), fault{})
		if !w.run(5*time.Minute, w.isDrained) || w.count(isDead) > 0 {
			t.Fatalf("%v", w)
		}
	})
}

func TestManyRejectedMessagesDoNotDelayHealthyMessage(t *testing.T) {
	w := &world{settings: settings{batchSize: 1, maxReceives: 3}, concurrency: 1, latency: time.Millisecond}
	w.begin(t).fill(10*maxRejections, status422)
	if w.fill(1, fault{}); !w.run(3*time.Second, w.hasPassedGood) || !w.run(4*modelVisibility, w.isDrained) {
		t.Error(w)
	}
}

// No other message can show whether the target works.
func TestMaxHoldUnblocksSingleFIFOGroupWithPoisonMessages(t *testing.T) {
	w := &world{settings: settings{fifo: true, batchSize: 1, maxReceives: 1, maxHold: time.Minute}, concurrency: 1, latency: time.Millisecond}
	w.begin(t)
	for range maxStreak + 2 {
		w.send(0, status500)
	}
	if w.send(0, fault{}); !w.run(10*time.Minute, w.hasPassedGood) {
		t.Error(w)
	}
}

func TestMaxHoldDoesNotWaitForProbes(t *testing.T) {
	w := &world{settings: settings{batchSize: 1, maxReceives: 1, maxHold: 5 * time.Second}, concurrency: 1, latency: time.Millisecond}
	if w.begin(t).fill(40, status500); !w.run(time.Minute, w.isDrained) {
		t.Error(w)
	}
}

func TestNightLongOutageDeadLettersNothing(t *testing.T) {
	skipIfShort(t)
	for _, outage := range []fault{status503, refused, status500} {
		w := &world{settings: settings{batchSize: 1, maxReceives: 3}, concurrency: 2, latency: time.Millisecond}
		w.target = during(0, 10*time.Hour, outage)
		w.begin(t).fill(2000, fault{})
		w.wait(10 * time.Hour)
		w.wantResumed()
		if !w.run(3*time.Minute, w.isDrained) || w.count(isDead) > 0 {
			t.Errorf("%s: %v", outage.name, w)
		}
	}
}

func TestOutageWithFewMessagesOrGroupsDeadLettersNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w, groups := drawWorld(t), rapid.IntRange(1, maxGroups).Draw(t, "groups")
		w.target = during(time.Millisecond, 10*time.Minute, rapid.SampledFrom([]fault{refused, status503}).Draw(t, "outage"))
		w.begin(t)
		for i := range rapid.IntRange(1, 60).Draw(t, "messages") {
			w.send(i%groups, fault{})
			w.wait(time.Duration(rapid.IntRange(0, 3).Draw(t, "gap")) * time.Second)
		}
		if !w.run(10*time.Minute+10*time.Second-w.elapsed(), w.isDrained) || w.count(isDead) > 0 {
			t.Fatalf("%v", w)
		}
	})
}

func TestRepeatedOutagesDeadLetterFewMessages(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w, outage := drawWorld(t), rapid.SampledFrom([]fault{refused, status503, status500}).Draw(t, "outage")
		up, down := rapid.IntRange(3, 20).Draw(t, "up"), rapid.IntRange(1, 90).Draw(t, "down")
		w.latency, w.target = 200*time.Millisecond*time.Duration(w.concurrency), func(elapsed time.Duration) fault {
			if int(elapsed.Seconds())%(up+down) >= up && elapsed < 20*time.Minute {
				return outage
			}
			return fault{}
		}
		w.begin(t).fill(500, fault{})
		if !w.run(25*time.Minute, w.isDrained) || w.count(isDead) > maxStreak {
			t.Fatalf("%v", w)
		}
	})
}

// The target admits calls at a fixed rate, and rejects the others.
func TestOverloadedTargetStaysBusyAndLosesNothing(t *testing.T) {
	skipIfShort(t)
	rapid.Check(t, func(t *rapid.T) {
		w, interval := drawWorld(t), time.Duration(rapid.SampledFrom([]int{40, 200, 2000}).Draw(t, "interval"))*time.Millisecond
		var free time.Duration
		counted := 0
		w.target = func(elapsed time.Duration) fault {
			isCall := w.calls > counted
			if counted = w.calls; elapsed < free {
				return status503
			} else if isCall {
				free = max(free, elapsed-interval) + interval
			}
			return fault{}
		}
		w.begin(t).fill(300, fault{})
		if !w.run(300*interval*3/2+modelVisibility, w.isDrained) || w.count(isDead) > 0 {
			t.Fatalf("%v", w)
		}
	})
}

func TestOnlyPoisonMessagesAreDeadLetteredAtAnyRatio(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := drawWorld(t).begin(t)
		for range rapid.IntRange(1, 8).Draw(t, "runs") {
			poison := anyPoison.Draw(t, "poison")
			if poison == hang && w.maxReceives == 0 { // such messages never leave, and enough of them fill the slots of any consumer
				poison = status500
			}
			w.fill(rapid.IntRange(0, 30).Draw(t, "bad"), poison)
			w.fill(rapid.IntRange(0, 30).Draw(t, "good"), fault{})
		}
		if !w.run(2*time.Hour, w.hasPassedGood) || w.count(isWronged) > 0 {
			t.Fatalf("%v", w)
		}
		for w.maxReceives > 0 && !w.run(10*time.Second, w.isDrained) { // a trickle of good messages is the evidence against the last bad ones
			if w.fill(1, fault{}); w.elapsed() > 3*time.Hour {
				t.Fatalf("%v", w)
			}
		}
	})
}

func TestConsecutivePoisonMessagesCauseBoundedDelay(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w, poison := drawWorld(t).begin(t), rapid.SampledFrom([]fault{status503, status500, status422, listed}).Draw(t, "poison")
		n := rapid.IntRange(1, 100).Draw(t, "run")
		w.fill(n, poison)
		w.fill(1, fault{})
		limit := time.Duration(2*n)*w.latency + time.Second
		if excess := time.Duration(max(n-maxStreak, 0)); poison.outcome != judged {
			limit += min(excess*(excess+1)/2*samplePause, excess*maxSamplePause) * 11 / 10
		}
		if !w.run(limit, w.hasPassedGood) {
			t.Fatalf("%v", w)
		}
	})
}

func TestHealthyMessageIsProcessedDespitePoisonBacklog(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := drawWorld(t)
		w.concurrency = max(w.concurrency, 8) // so that no run of timeouts takes all slots
		w.begin(t).fill(rapid.IntRange(1, 40).Draw(t, "bad"), anyPoison.Draw(t, "poison"))
		w.wait(time.Duration(rapid.IntRange(3, 30).Draw(t, "minutes")) * time.Minute)
		w.fill(1, fault{})
		if !w.run(2*modelTimeout+modelVisibility, w.hasPassedGood) {
			t.Fatalf("%v", w)
		}
	})
}

func TestQueueWithOnlyBadMessagesDrains(t *testing.T) {
	skipIfShort(t)
	for _, poison := range []fault{status503, status500, status422} {
		for n, limit := range map[int]time.Duration{maxStreak: 4 * shortHold, 30: 2*MaxTimeout + time.Hour} {
			w := &world{settings: settings{batchSize: 10, maxReceives: 3}, concurrency: 1, latency: time.Millisecond}
			if w.begin(t).fill(n, poison); !w.run(limit, w.isDrained) {
				t.Errorf("%d times %s: %v", n, poison.name, w)
			}
		}
	}
}

func TestFewPoisonMessagesAreInvokedOncePerReceive(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := drawWorld(t)
		w.maxReceives = 3
		w.begin(t)
		for range rapid.IntRange(1, maxStreak).Draw(t, "bad") {
			w.fill(rapid.IntRange(0, 20).Draw(t, "good"), fault{})
			w.fill(1, rapid.SampledFrom([]fault{status500, exception, hang, status422, listed}).Draw(t, "poison"))
		}
		if !w.run(time.Hour, w.isDrained) || w.count(isWronged) > 0 {
			t.Fatalf("%v", w)
		}
		for _, m := range w.all {
			if extra := min(w.batchSize-1, 1); len(m.calls) > 1+extra && !isPoison(m) || len(m.calls) > w.maxReceives+extra {
				t.Fatalf("message %d was called %d times", m.id, len(m.calls))
			}
		}
	})
}

func TestRetriesDuringOutageWaitForVisibilityTimeout(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := drawWorld(t)
		w.batchSize, w.target = 1, during(0, time.Hour, rapid.SampledFrom([]fault{status500, exception, hang}).Draw(t, "outage"))
		w.begin(t).fill(rapid.IntRange(1, 100).Draw(t, "backlog"), fault{})
		w.wait(4 * time.Minute)
		for _, m := range w.all {
			for i := 1; i < len(m.calls); i++ {
				if gap := m.calls[i].Sub(m.calls[i-1]); gap < modelVisibility {
					t.Fatalf("message %d was called again after %v", m.id, gap)
				}
			}
		}
	})
}

func TestBadMessageDelaysOnlyItsOwnGroup(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w, groups := drawWorld(t), rapid.IntRange(2, 8).Draw(t, "groups")
		w.fifo = true
		w.begin(t)
		var others []*modelMessage
		for range rapid.IntRange(1, 100).Draw(t, "messages") {
			if group := rapid.IntRange(0, groups-1).Draw(t, "group"); group > 0 {
				others = append(others, w.send(group, fault{}))
			} else {
				w.send(0, rapid.SampledFrom([]fault{{}, status503, status500, status422, listed}).Draw(t, "poison"))
			}
		}
		if !w.run(modelVisibility/3, func() bool { return !slices.ContainsFunc(others, isOverdue) }) {
			t.Fatalf("%v", w)
		}
		w.wait(time.Hour) // the model checks the order
	})
}

func TestHangingMessageCostsOneSlotUntilItsTimeout(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		concurrency, d := rapid.IntRange(1, 8).Draw(t, "concurrency"), 2*modelTimeout
		handled := func(first fault) int {
			w := &world{settings: settings{batchSize: 1}, concurrency: concurrency, latency: 99 * time.Millisecond}
			w.begin(t).fill(1, first)
			w.fill(1000, fault{})
			w.wait(d)
			return w.count(isHandled)
		}
		if lost, want := handled(fault{})-handled(hang), int(modelTimeout/(100*time.Millisecond)); lost > want+1 {
			t.Fatalf("the hanging message displaced %d others, want %d", lost, want)
		}
	})
}

func TestSlowRetriesDoNotStarveReceives(t *testing.T) {
	w := &world{settings: settings{batchSize: 1, maxReceives: 2}, concurrency: 1, latency: time.Millisecond}
	w.begin(t).fill(30, hang)
	if w.fill(1, fault{}); !w.run(30*time.Minute, w.hasPassedGood) {
		t.Error(w)
	}
}

func TestHeldMessagesAreBoundedInBytes(t *testing.T) {
	p, now, body := newPolicy(settings{batchSize: 1}), time.Unix(0, 0), strings.Repeat("x", 1<<20)
	for range maxHeldBytes >> 20 {
		p.hold(&job{messages: []wire.Message{{Body: body}}}, now.Add(time.Second))
	}
	if s := p.next(now); s.receive > 0 {
		t.Error("the policy receives more")
	}
}
