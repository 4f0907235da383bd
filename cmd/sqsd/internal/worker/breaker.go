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

	strikes   []string      // the messages of failed calls since the last success
	pause     time.Duration // between probes; 0 while the breaker is closed
	notBefore time.Time     // of the next call
	isFailing bool          // false after a success, or if no message waits

	// A message is a suspect if it failed while the breaker was closed, and a call that started later has succeeded. Bad messages outlast the
	// good ones of a backlog, and would otherwise open the breaker and stay in the queue. Failures are numbered, because times can be equal:
	// the suspects are those in (forgiven, lastSuspect].
	failures, forgiven, lastSuspect uint64
	failed                          map[string]history
}

// history is what a breaker knows of a failed message.
type history struct {
	since  time.Time
	number uint64 // of its first unforgiven failure while the breaker was closed
}

func newBreaker(maxHold time.Duration) *breaker {
	return &breaker{maxHold: maxHold, failed: map[string]history{}}
}

func (b *breaker) isOpen() bool { return b.pause > 0 }

// isDown is for the log and the metrics. It ignores the brief openings that a rate limit causes.
func (b *breaker) isDown() bool { return b.pause == maxPause && b.isFailing }

// idle records that no message waits for the target. That proves nothing about the target, so an open breaker stays open.
func (b *breaker) idle() {
	b.isFailing = false
	clear(b.failed)
}

// record takes the result of a call, and reports whether the receives of its failed messages count. started is b.failures at its start.
func (b *breaker) record(now time.Time, started uint64, ids []string, r result) (counts bool) {
	switch r.outcome {
	case succeeded:
		b.strikes, b.pause, b.isFailing, b.lastSuspect = nil, 0, false, max(b.lastSuspect, started)
		for i, id := range ids {
			if _, hasFailed := b.failed[id]; hasFailed && r.errs[i] == nil { // the target fails good messages, as under overload
				b.forgiven = b.failures
				delete(b.failed, id)
			}
		}
		return true
	case rejected:
		return true
	case unsent: // the slots wait for a connection, which needs no message as a probe
		return false
	}
	b.isFailing = true
	if r.outcome == throttled {
		b.open(now, r.retryAfter)
		return false
	}
	id := strings.Join(ids, " ") // a failed batch makes none of its messages a suspect
	h := b.remember(now, id)
	isSuspect := b.forgiven < h.number && h.number <= b.lastSuspect
	if !b.isOpen() && !isSuspect && (r.outcome == unavailable || !slices.Contains(b.strikes, id)) {
		b.strikes = append(b.strikes, id)
	}
	if b.isOpen() || len(b.strikes) == maxStrikes {
		b.open(now, 0)
	}
	return !b.isOpen() && (isSuspect || r.outcome == faulted) || now.Sub(h.since) >= b.maxHold
}

func (b *breaker) open(now time.Time, retryAfter time.Duration) {
	if !b.isOpen() || !now.Before(b.notBefore) { // concurrent failures double the pause only once
		b.pause = min(max(2*b.pause, minPause), maxPause)
	}
	b.notBefore = now.Add(max(b.pause, retryAfter, b.notBefore.Sub(now)))
}

func (b *breaker) remember(now time.Time, id string) history {
	h, found := b.failed[id]
	if !found {
		if h.since = now; len(b.failed) == maxRemembered {
			clear(b.failed)
		}
	}
	if b.failures++; h.number <= b.forgiven && !b.isOpen() {
		h.number = b.failures
	}
	b.failed[id] = h
	return h
}
