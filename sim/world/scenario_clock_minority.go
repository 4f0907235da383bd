package world

import (
	"fmt"
	"time"

	"sqsd/model"
	"sqsd/node/codec"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// No minority of the cluster's clocks may expire a message, however often it is wrong. These scenarios use the timeline of
// scenario_timeline.go with five nodes, of which two are a quorum of the shard and share a wrong clock.

var clockWorkload = workload{isolated: isolated{"clocks", runClockScenarios}, probes: rarities{probeOrdinarySkew: {Default: 60}}}

func runClockScenarios(w *World) {
	const (
		guardsPercent      = 30
		staggeredPercent   = 30
		rollingHoldPercent = 10
		importPercent      = 10
	)

	runSoleVoterScenario(w)
	log := w.scenarioLog()
	r := w.stream("minority of clocks")
	if !w.plan.scenarios {
		return
	}

	t := newTimelineWithMessage(log, r, 5, 3, codec.NewestFormat)
	oneOf(r, t.bootMinorityWrong, t.bootMinorityWrong, t.returnFromHoliday, t.deadLetterEarlyStamp, t.creepAhead)()

	if r := w.stream("ends of clock guards"); r.Chance(guardsPercent) {
		t := newTimelineWithMessage(log, r, 5, 3, codec.NewestFormat)
		oneOf(r, t.bootWithDueTimers, t.leapAhead, t.splitAfterWrongBoot)()
	}
	if r := w.stream("staggered starts"); r.Chance(staggeredPercent) {
		oneOf(r, holdOlderData, bootSecondsOff)(log, r)
	}
	if r := w.stream("rolling holds"); r.Chance(rollingHoldPercent) {
		upgradeWithHold(log, r, oneOf(r, upgradeOrders...))
	}
	if r := w.stream("imports between servers"); r.Chance(importPercent) {
		importPausedDeadLetter(log, r, oneOf(r, 0, day), oneOf(r, 0, day))
		importDeduplicationID(log, r, oneOf(r, 0, day), oneOf(r, 0, day), oneOf(r, time.Minute, time.Hour, day+time.Minute))
		importDelays(log, r, oneOf(r, 0, day), day, oneOf(r, 5*time.Minute, time.Hour))
		importDelays(log, r, day, oneOf(r, 0, day), oneOf(r, 5*time.Minute, time.Hour))
		importWrittenFiles(log, r)
	}
}

// deadLetterEarlyStamp moves a message that the minority has stamped days too early to a shard whose time was always right.
func (t *timeline) deadLetterEarlyStamp() {
	const target = "r" // in shard 1
	t.story = "two clocks of five were behind"
	other := t.addShard(1, 5)[4]
	other.call(&wire.CreateQueueRequest{QueueName: target})

	q := wire.QueueRef{Name: "q"}
	t.call(setAttribute(q.Name, wire.AttrRedrivePolicy, redriveAtOnce(target)))
	t.call(&wire.PurgeQueueRequest{QueueRef: q})

	t.now += 5 * day
	t.wrong = -5 * day
	t.cutOff = true
	t.restartAll()
	t.send()
	t.wrong = 0
	t.cutOff = false
	t.run(3 * time.Second)

	for range 2 {
		for _, m := range inspect.Received(t.call(&wire.ReceiveMessageRequest{QueueRef: q, VisibilityTimeout: wire.Int(0)}).Response) {
			start, _ := m.RetentionStart()
			age := t.now - time.Duration(start-Epoch)*time.Millisecond
			t.violateIf(age > time.Minute, model.OneBadNode, "a new message has spent %v of its retention period", age)
		}
	}
	t.violateIf(other.count(target) != 1, model.Durable, "a new message is not in its dead-letter queue")
}

func (t *timeline) bootMinorityWrong() {
	const restartPercent = 50
	r := t.random
	t.story = "two clocks of five were wrong"
	for range 3 {
		t.now += oneOf(r, time.Second, time.Hour, day)
		t.wrong = oneOf[time.Duration](r, -1, 1) * r.Duration(time.Hour, maxWrongClock)
		t.cutOff = r.Chance(70)
		t.story += fmt.Sprintf(", by %v (cut off: %t)", t.wrong, t.cutOff)
		t.restartAll()
		t.send()
		t.now += r.Duration(0, time.Hour)
		t.checkKept()

		t.cutOff = false
		if r.Chance(restartPercent) { // no node sees the correction
			t.wrong = 0
			t.restartAll()
		}
		t.run(2 * time.Second)
		t.checkKept()
	}
	t.checkRetention(maxWrongClock)
}

// creepAhead moves the minority's clocks past the end of the retention period, in steps that are each too small to matter.
func (t *timeline) creepAhead() {
	t.story = "two clocks of five stepped ahead again and again"
	t.now += defaultRetention - 5*time.Minute
	t.send()
	t.cutOff = true
	t.restartAll()
	for range 8 {
		t.wrong += 50 * time.Second
		t.run(2 * time.Second) // two steps between entries would look like a downtime, which starts a hold
		t.send()
	}
	t.checkKept()
}

// returnFromHoliday starts the cluster after all its messages have become overdue.
func (t *timeline) returnFromHoliday() {
	const hold = time.Hour
	t.story = "the cluster started with --hold-expiry after a week"
	for _, n := range t.nodes {
		n.config.HoldExpiry = hold
	}

	t.now += 7 * day
	t.restartAll()
	for _, n := range t.nodes {
		n.config.HoldExpiry = 0 // the shard remembers the hold
	}
	t.run(time.Second)
	t.restartAll()

	t.now += hold - time.Minute
	t.checkHeld()

	t.now += time.Minute
	t.count() // this read may precede the entry that ends the hold
	t.violateIf(t.count() > 0, model.MonotonicTime, "a message outlasts the hold")
	t.violateIf(!t.loggedExpiry, model.MonotonicTime, "no node has logged the expiry")
}
