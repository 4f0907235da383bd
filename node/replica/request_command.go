package replica

import (
	"slices"

	"sqsd/node/queue"
	"sqsd/wire"
)

// command is an operation that modifies the state through a log entry.
type command struct{ request }

// reject responds to a command that was not admitted. A caller without access must not learn of limits, and a recognized retry stores
// nothing, so no limit applies to it.
func (q *command) reject(s *service, err *wire.Error) {
	switch {
	case s.authorize(&q.request) != nil:
		s.confirm(q)
	case s.retryResponse(&q.request) == nil:
		s.finish(&q.request, Result{Err: err})
	default:
		s.finishRetry(q)
	}
}

// confirmed implements operation. A command gets here only if it was denied, and became authorized while the denial was being confirmed.
func (q *command) confirmed(s *service) { q.serve(s) }

// tick is a command that only advances queue time.
type tick struct{ command }

var tickCommand = queue.AppendCommand(nil, &queue.TickCommand{})

// abridgeUsers returns a command as it enters the log. Of a user database, that is the part that differs from the applied one, unless a
// pending put may replace the applied one first.
func (s *service) abridgeUsers(q *command) []byte {
	isPut := func(req wire.Request) bool {
		_, is := req.(*queue.PutUsersCommand)
		return is
	}
	if !isPut(q.req) || slices.ContainsFunc(s.proposer.requests(), isPut) {
		return q.raw
	}

	put := q.req.(*queue.PutUsersCommand)
	return queue.AppendCommand(nil, put.Abridged(s.r.machine.Users(), s.r.shardFormat()))
}
