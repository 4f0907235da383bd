package worker

import (
	"slices"
	"strings"
	"time"
)

const (
	// maxStrikes in a row open the breaker. It is Envoy's default for consecutive errors.
	maxStrikes = 5
	// The pause between probes doubles within these bounds. The upper one is low, because probes must also get past a run of bad messages.
	minPause, maxPause = 100 * time.Millisecond, time.Second
	// maxRemembered bounds the memory of failures.
	maxRemembered = 100_000
)

// outcome classifies a call. Each is a row of the table in "When a call fails" in docs/worker.md.
type outcome int

const (
	succeeded   outcome = iota // the target has handled a message; any others of the call are rejected
	rejected                   // the message is at fault
	unsent                     // there was no connection
	throttled                  // the target asks for fewer calls
	unavailable                // the target is probably at fault
	faulted                    // either may be at fault
)

// breaker is the circuit breaker of a worker. It also decides whether a failure counts as a receive. It has no clock, goroutines or I/O.
type breaker struct {
	maxHold time.Duration

	strikes      []string      // the messages of failed calls since the last success
	pause        time.Duration // between probes; 0 while the breaker is closed
	notBefore    time.Time     // of the next call
	failingSince time.Time     // zero after a success, or if no message waits

	// A message is a suspect if a call that started after its first failure has succeeded. Bad messages outlast the good ones of a backlog,
	// and would otherwise open the breaker and stay in the queue. Failures are numbered, because times can be equal.
	failures     uint64
	firstFailure map[string]uint64
	lastSuspect  uint64
}

func newBreaker(maxHold time.Duration) *breaker {
	return &breaker{maxHold: maxHold, firstFailure: map[string]uint64{}}
}

func (b *breaker) isOpen() bool { return b.pause > 0 }

// isDown is for the log and the metrics. It ignores the brief openings that a rate limit causes.
func (b *breaker) isDown() bool { return b.pause == maxPause && !b.failingSince.IsZero() }

// idle records that no message waits for the target. That proves nothing about the target, so an open breaker stays open.
func (b *breaker) idle() { b.failingSince = time.Time{} }

// record takes the result of a call, and reports whether the receives of its failed messages count. started is b.failures at its start.
func (b *breaker) record(now time.Time, started uint64, ids []string, r result) (counts bool) {
	switch r.outcome {
	case succeeded:
		b.strikes, b.pause, b.failingSince, b.lastSuspect = nil, 0, time.Time{}, max(b.lastSuspect, started)
		for i, id := range ids {
			if r.errs[i] == nil && b.firstFailure[id] > 0 { // the target fails good messages, as under overload
				clear(b.firstFailure)
			}
		}
		return true
	case rejected:
		return true
	case unsent: // the slots wait for a connection, which needs no message as a probe
		return false
	}
	if b.failingSince.IsZero() {
		b.failingSince = now
	}
	if r.outcome == throttled {
		b.open(now, r.retryAfter)
		return false
	}
	id := strings.Join(ids, " ") // a failed batch makes none of its messages a suspect
	isSuspect := b.remember(id) <= b.lastSuspect
	if !b.isOpen() && !isSuspect && (r.outcome == unavailable || !slices.Contains(b.strikes, id)) {
		b.strikes = append(b.strikes, id)
	}
	if b.isOpen() || len(b.strikes) == maxStrikes {
		b.open(now, 0)
	}
	return !b.isOpen() && (isSuspect || r.outcome == faulted) || now.Sub(b.failingSince) >= b.maxHold
}

func (b *breaker) open(now time.Time, retryAfter time.Duration) {
	if !b.isOpen() || !now.Before(b.notBefore) { // concurrent failures double the pause only once
		b.pause = min(max(2*b.pause, minPause), maxPause)
	}
	b.notBefore = now.Add(max(b.pause, retryAfter, b.notBefore.Sub(now)))
}

// remember returns the number of a message's first failure.
func (b *breaker) remember(id string) uint64 {
	if b.failures++; b.firstFailure[id] == 0 {
		if len(b.firstFailure) == maxRemembered {
			clear(b.firstFailure)
		}
		b.firstFailure[id] = b.failures
	}
	return b.firstFailure[id]
}
