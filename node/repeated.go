package node

import (
	"slices"

	"sqsd/wire"
)

// An SDK repeats a send that has no answer. If the leader has applied another attempt of the call, it answers this one alike and stores
// nothing. What is applied is committed for good, so that needs no entry and no confirmation.

// answerRepeated is the answer to a request if another attempt of its call was applied lately; else it is nil.
func (s *service) answerRepeated(q *request) wire.Response {
	answer, until := s.machine.Repeated(q.req)
	if answer == nil || until < s.now() {
		return nil
	}
	return answer
}

func (s *service) finishRepeated(q operation) {
	s.env.Host.Mark("repeated send recognised")
	answer := s.answerRepeated(q.base())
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
