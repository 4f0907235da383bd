package node

import (
	"slices"

	"sqsd/wire"
)

// An SDK retries a send that got no response. If the leader has already applied another attempt of the same call, it returns the same
// response and stores nothing. Applied entries are committed, so this needs neither a log entry nor a confirmation.

// retryResponse returns the response to a recently applied attempt of the same call, or nil.
func (s *service) retryResponse(q *request) wire.Response {
	answer, until := s.machine.OriginalResponse(q.req)
	if answer == nil || until < s.now() {
		return nil
	}
	return answer
}

func (s *service) finishRetry(q operation) {
	s.env.Host.Probe("retried send recognized")
	answer := s.retryResponse(q.base())
	s.machine.AcknowledgeRetry(q.base().req.By().Attempt)
	s.finish(q.base(), Result{Response: answer, At: s.position()})
}

// otherCalls returns how many leading commands can share an entry. A possible retry waits until the send before it has been applied.
func otherCalls(commands []pending) int {
	attempt := func(c pending) wire.Attempt { return c.q.base().req.By().Attempt }
	seen := map[uint64]bool{}
	for i, c := range commands {
		a := attempt(c)
		if a.Number == 0 {
			continue
		}
		if seen[a.Call] && slices.ContainsFunc(commands[:i], func(b pending) bool { return a.Replays(attempt(b)) || a.Follows(attempt(b)) }) {
			return i
		}
		seen[a.Call] = true
	}
	return len(commands)
}
