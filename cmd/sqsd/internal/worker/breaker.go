package worker

import (
	"slices"
	"time"
)

const (
	// maxStrikes in a row open the breaker. It is Envoy's default for consecutive errors.
	maxStrikes = 5
	// maxRejections of different messages in a row also open it, because a misconfigured target can reject everything.
	maxRejections = 50
	// The pause between probes doubles within these bounds. The upper one is low, because probes must also get past a run of bad messages.
	minPause, maxPause = 100 * time.Millisecond, time.Second
	// quickProbes follow a message's first failure without a pause, to reach the good messages behind a run of bad ones. It takes two to
	// reach the next new message, because the queue alternates those with redeliveries.
	quickProbes = 2
	// unblockInterval is how often the failure of a message counts if it blocks the others, whose success would show that it is bad.
	unblockInterval = 2 * time.Minute
)

// outcome classifies a call. "Results of a call" in docs/reference/worker.md has the rules for each.
type outcome int

const (
	succeeded   outcome = iota // the target has handled a message; any others of the call are listed
	listed                     // a function has listed every message as a batch item failure
	rejected                   // the message is probably at fault
	unsent                     // there was no connection
	throttled                  // the target asks for fewer calls
	unavailable                // the target is probably at fault
	faulted                    // either may be at fault
)

// attempt is what the breaker knows of a call besides its result.
type attempt struct {
	ids []string
	// At its start:
	failuresBefore   uint64 // suspects.lastFailure
	duringRetryAfter bool   // another message was waiting for its Retry-After
	// At its end:
	expiresSoon               bool // see expiry.go
	blocksOthers              bool // the messages keep others from their calls until they succeed or become dead letters
	cannotDefer               bool // the server counts every receive, like AWS, so the rules that cost extra receives do not apply
	hasUnknownDeadLetterQueue bool // the dead-letter queue may keep messages longer, but no bypass can take them there
}

// verdict says what becomes of the failed messages of a call.
type verdict int

const (
	counted        verdict = iota // their receives count
	deferred                      // their receives do not count
	deferredAtOnce                // as deferred, and they need no delay: the breaker paces this worker, and another may have a healthy target
)

// breaker is the circuit breaker of a worker. It also decides whether a failure counts as a receive. It has no clock, goroutines or I/O.
// TestSituations scores its rules.
type breaker struct {
	maxHold time.Duration

	suspects suspects
	throttle throttle
	bypass   bypass

	// strikes has the message ID of each faulted or unavailable call since the last success that is blamed on the target. A faulted call
	// adds no ID twice. It stops growing at maxStrikes, which opens the breaker.
	strikes []string
	// rejections has the different messages that were rejected since the last success, except suspects. It stops growing at maxRejections,
	// which opens the breaker.
	rejections []string
	// pause is the time between probes. It is 0 while the breaker is closed, and otherwise from minPause to maxPause.
	pause time.Duration
	// notBefore is the earliest time of the next receive.
	notBefore time.Time
	// quickProbesLeft is how many more failures are followed by no pause, from 0 to quickProbes.
	quickProbesLeft int
	// lastUnblockedAt is when a failure last counted only because its message blocked others. See unblockInterval.
	lastUnblockedAt time.Time
	// isFailing is set by a failure that the breaker tracks, and cleared by a success or when no message waits.
	isFailing bool
}

func newBreaker(maxHold time.Duration) *breaker {
	return &breaker{maxHold: maxHold, suspects: suspects{failed: map[string]*history{}}}
}

func (b *breaker) isOpen() bool { return b.pause > 0 }

// isDown is for the log and the metrics. It ignores the brief openings that a rate limit causes.
func (b *breaker) isDown() bool { return b.pause == maxPause && b.isFailing }

// nextReceive returns the time until a slot may receive, and whether it must then be the only one.
func (b *breaker) nextReceive(now time.Time) (wait time.Duration, isProbe bool) {
	if b.bypass.isOn(now) {
		return 0, false
	}
	return max(b.notBefore.Sub(now), b.throttle.pausedUntil.Sub(now), 0), b.isOpen()
}

// mayCall reports whether a message that has been received may get its call.
func (b *breaker) mayCall(now time.Time) bool {
	return b.bypass.isOn(now) || !now.Before(b.throttle.pausedUntil)
}

// idle records that no message waits for the target. That proves nothing about the target, so an open breaker stays open.
func (b *breaker) idle() {
	b.isFailing = false
	b.bypass = bypass{}
	clear(b.suspects.failed)
}

// begin describes a call that starts now.
func (b *breaker) begin(now time.Time) attempt {
	return attempt{failuresBefore: b.suspects.lastFailure, duringRetryAfter: now.Before(b.throttle.askedUntil)}
}

// record takes the result of a call.
func (b *breaker) record(now time.Time, a attempt, r result) verdict {
	countsRejections := a.cannotDefer || a.hasUnknownDeadLetterQueue
	switch {
	case r.outcome == succeeded:
		b.strikes = nil
		b.rejections = nil
		b.pause = 0
		b.isFailing = false
		b.suspects.recordSuccess(a, r)
		b.throttle.recordSuccess(a)
		b.bypass.recordSuccess(now)
		return counted
	case r.outcome == listed, r.outcome == rejected && countsRejections:
		return counted
	case r.outcome == unsent: // the slots wait for a connection, which needs no message as a probe
		return deferred
	}

	b.isFailing = true
	b.bypass.recordFailure(a)
	h, isFirst := b.suspects.recordFailure(now, a.ids)
	if r.outcome == throttled {
		b.throttle.record(now, a, r.retryAfter, b.suspects.recordThrottling(h))
		b.open(now)
	} else {
		b.strike(now, h, r.outcome)
		b.skipPause(now, isFirst && r.outcome != unavailable && !a.cannotDefer)
	}

	// The verdict comes last, because it depends on whether this failure has opened the breaker.
	return b.judge(now, a, h, r.outcome)
}

// strike holds a failure against the target, unless the message is a suspect.
func (b *breaker) strike(now time.Time, h *history, o outcome) {
	if !b.isOpen() {
		b.suspects.recordWhileClosed(h)
	}

	switch {
	case b.isOpen(), b.suspects.has(h):
	case o == rejected && !slices.Contains(b.rejections, h.id):
		b.rejections = append(b.rejections, h.id)
	case o == faulted && !slices.Contains(b.strikes, h.id), o == unavailable:
		b.strikes = append(b.strikes, h.id)
	}

	if b.isOpen() || len(b.strikes) == maxStrikes || len(b.rejections) == maxRejections {
		b.open(now)
	}
}

// open opens the breaker or, if it is open, doubles the pause before the next probe.
func (b *breaker) open(now time.Time) {
	if !b.isOpen() || !now.Before(b.notBefore) { // concurrent failures double the pause only once
		b.pause = min(max(2*b.pause, minPause), maxPause)
	}
	b.notBefore = now.Add(b.pause)
}

// skipPause grants the quickProbes after the failure of a message that may be part of a run of bad ones.
func (b *breaker) skipPause(now time.Time, mayBeInRun bool) {
	if mayBeInRun && b.suspects.remembersOutage() {
		b.quickProbesLeft = quickProbes
	}
	if b.quickProbesLeft > 0 {
		b.quickProbesLeft--
		b.notBefore = now
	}
}

// judge decides whether a failed call counts as a receive of its messages.
func (b *breaker) judge(now time.Time, a attempt, h *history, o outcome) verdict {
	failingFor := now.Sub(h.firstFailedAt)
	blamesMessage := o != unavailable || b.suspects.has(h)
	switch {
	case b.bypass.isOn(now), failingFor >= b.maxHold:
		return counted
	case o == throttled:
		return deferred
	case !b.isOpen() && blamesMessage:
		return counted
	case a.blocksOthers && min(failingFor, now.Sub(b.lastUnblockedAt)) >= unblockInterval:
		b.lastUnblockedAt = now
		return counted
	case b.isOpen():
		return deferredAtOnce
	}
	return deferred
}
