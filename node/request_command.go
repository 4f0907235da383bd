package node

import (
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

// enqueueTick enqueues a tick command, unless one is already pending.
func (s *service) enqueueTick() {
	if !s.proposer.ticking {
		s.proposer.ticking = true
		s.enqueue(pending{q: &tick{command{request{req: &queue.TickCommand{}, raw: tickCommand, from: internal{}}}}, raw: tickCommand})
	}
}
