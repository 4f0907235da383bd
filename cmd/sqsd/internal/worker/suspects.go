package worker

import (
	"strings"
	"time"
)

const (
	// maxTimesForgiven is how often a suspect is forgiven. A message that crashes the target makes good ones fail too, which would
	// otherwise always excuse it.
	maxTimesForgiven = 2
	// maxRemembered bounds the memory of failures.
	maxRemembered = 100_000
)

// suspects tells bad messages from a bad target. A message is a suspect if it failed while the breaker was closed, and a call that started
// later has succeeded. Bad messages outlast the good ones of a backlog, and would otherwise open the breaker and stay in the queue.
//
// Failed calls have sequence numbers from 1, because their times can be equal. Those in (forgivenThrough, confirmedThrough] are evidence
// against their messages. For example, with a closed breaker:
//
//	call          lastFailure  confirmedThrough  forgivenThrough  suspects
//	a fails       1            0                 0                none: the target may be down
//	b fails       2            0                 0                none
//	c succeeds    2            2                 0                a and b
//	b succeeds    2            2                 2                none: the target has failed a good message
type suspects struct {
	// lastFailure is the number of the latest failed call, or 0. It never decreases.
	lastFailure uint64
	// confirmedThrough is the latest failure after which a call has started and succeeded, which shows that the target works.
	// It never decreases, and is at most lastFailure.
	confirmedThrough uint64
	// forgivenThrough is what lastFailure was when a message last succeeded after failing. All failures up to it are blamed on the target.
	// It never decreases, and is at most lastFailure, but may exceed confirmedThrough.
	forgivenThrough uint64
	// failed has the history of each message that has failed and not succeeded since, by its id. It has at most maxRemembered entries, and
	// is cleared when it is full or the worker is idle.
	failed map[string]*history
}

// history is what a worker knows of a failed message.
type history struct {
	// id is the message's ID, or the joined IDs of a batch that has failed as a whole.
	id string
	// firstFailedAt is the time of its first failure. It never changes.
	firstFailedAt time.Time
	// failureWhileClosed is the number of its first failure with a closed breaker, or 0. Once that is forgiven, the next one replaces it.
	failureWhileClosed uint64
	// throttledFailure is the number of its first throttled call, or 0. Once that is forgiven, the next one replaces it.
	throttledFailure uint64
	// timesForgiven counts how often failureWhileClosed has been replaced. Above maxTimesForgiven, the message stays a suspect.
	timesForgiven int
}

// isEvidence reports whether the failure with this number is blamed on its message. It is false for 0.
func (s *suspects) isEvidence(failure uint64) bool {
	return s.forgivenThrough < failure && failure <= s.confirmedThrough
}

// has reports whether a message is a suspect.
func (s *suspects) has(h *history) bool {
	return s.isEvidence(h.failureWhileClosed) || h.timesForgiven > maxTimesForgiven
}

// remembersOutage reports whether the failures since the last success fit into memory. If not, every failure may look like a first one.
func (s *suspects) remembersOutage() bool { return s.lastFailure-s.confirmedThrough < maxRemembered }

// recordSuccess confirms the failures that preceded the call. If it has handled a message that failed before, all failures are forgiven.
func (s *suspects) recordSuccess(a attempt, r result) {
	s.confirmedThrough = max(s.confirmedThrough, a.failuresBefore)

	for i, id := range a.ids {
		if s.failed[id] != nil && r.errs[i] == nil { // the target fails good messages, as under overload
			s.forgivenThrough = s.lastFailure
			delete(s.failed, id)
		}
	}
}

// recordFailure numbers a failed call, and returns the history of its message. isFirst reports that the history is new.
func (s *suspects) recordFailure(now time.Time, ids []string) (h *history, isFirst bool) {
	s.lastFailure++

	id := strings.Join(ids, " ") // a failed batch makes none of its messages a suspect
	if h := s.failed[id]; h != nil {
		return h, false
	}

	if len(s.failed) == maxRemembered {
		clear(s.failed)
	}
	s.failed[id] = &history{id: id, firstFailedAt: now}
	return s.failed[id], true
}

// recordWhileClosed notes that the latest failure happened with a closed breaker, so that a later success turns it into evidence.
func (s *suspects) recordWhileClosed(h *history) {
	if h.failureWhileClosed > s.forgivenThrough {
		return // an earlier failure still stands
	}

	if h.failureWhileClosed > 0 {
		h.timesForgiven++
	}
	h.failureWhileClosed = s.lastFailure
}

// recordThrottling reports whether the target has throttled a message before, and has accepted another since.
func (s *suspects) recordThrottling(h *history) (isSingledOut bool) {
	if h.throttledFailure <= s.forgivenThrough {
		h.throttledFailure = s.lastFailure
	}
	return s.isEvidence(h.throttledFailure)
}
