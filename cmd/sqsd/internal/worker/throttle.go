package worker

import "time"

// maxExemptions is how many messages in a row a selective target may throttle before it is taken to throttle all.
const maxExemptions = 5

// throttle decides whether a Retry-After pauses the whole worker, or delays only its message. A response does not say which it means, so
// the worker pauses unless the target has shown that it is selective, as with a rate limit per tenant. It shows that in two steps:
//
//  1. It singles out a message: it throttles it again after accepting another. That message causes no pause.
//  2. It accepts a call while that message waits. The next maxExemptions others then cause none either.
type throttle struct {
	askedUntil  time.Time // when the last Retry-After ends
	pausedUntil time.Time // when the last one ends that pauses the worker; never after askedUntil
	exemptions  int       // how many more throttled calls cause no pause, from 0 to maxExemptions
}

func (t *throttle) recordSuccess(a attempt) {
	t.exemptions = 0
	if a.duringRetryAfter {
		t.exemptions = maxExemptions
	}
}

func (t *throttle) record(now time.Time, a attempt, retryAfter time.Duration, isSingledOut bool) {
	extend := func(until time.Time) time.Time { return now.Add(max(retryAfter, until.Sub(now))) }
	t.askedUntil = extend(t.askedUntil)
	switch {
	case a.cannotDefer, !isSingledOut && t.exemptions == 0:
		t.pausedUntil = extend(t.pausedUntil)
	case !isSingledOut:
		t.exemptions--
	}
}
