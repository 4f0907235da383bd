package replica

import (
	"slices"

	"sqsd/wire"
)

// An SDK retries a send that got no response. If the leader has already applied another attempt of the same call, it returns the same
// response and stores nothing. Applied entries are committed, so this needs neither a log entry nor a confirmation.

// retryResponse returns the response to a recently applied attempt of the same call, or nil.
func (s *service) retryResponse(q *request) wire.Response {
	response, until := s.r.machine.OriginalResponse(q.req)
	if response == nil || until < s.r.now() {
		return nil
	}
	return response
}

func (s *service) finishRetry(q operation) {
	s.r.probe(ProbeSendDeduplicated)
	response, _ := s.r.machine.OriginalResponse(q.base().req) // even if it has expired since the check
	s.r.machine.AcknowledgeRetry(q.base().req.By().Attempt)
	s.finish(q.base(), Result{Response: response, At: s.r.position()})
}

// saveSends stores the recent sends for the next start, which will not apply their entries again.
func (r *Replica) saveSends() {
	if r.failed != nil {
		return
	}
	if sends := r.machine.SaveSends(r.applied.Index); sends != nil {
		r.state.SetSends(sends)
	}
}

// proposablePrefix returns how many leading commands can be proposed now. A possible retry must wait until the earlier attempt is applied,
// because only applied sends are deduplicated.
func proposablePrefix(inFlight []ownEntry, commands []pending) int {
	seen := map[uint64]bool{}
	for _, e := range inFlight {
		for _, c := range e.commands {
			if a := c.attempt(); a.Number != 0 {
				seen[a.Call] = true
			}
		}
	}

	for i, c := range commands {
		a := c.attempt()
		if a.Number == 0 {
			continue
		}
		if seen[a.Call] && (c.mayRetry(commands[:i]) || slices.ContainsFunc(inFlight, func(e ownEntry) bool { return c.mayRetry(e.commands) })) {
			return i
		}
		seen[a.Call] = true
	}
	return len(commands)
}

func (c pending) attempt() wire.Attempt { return c.q.base().req.By().Attempt }

// mayRetry reports whether c can be a retry of one of the earlier commands.
func (c pending) mayRetry(earlier []pending) bool {
	a := c.attempt()
	return slices.ContainsFunc(earlier, func(b pending) bool { return a.Replays(b.attempt()) || a.Follows(b.attempt()) })
}
