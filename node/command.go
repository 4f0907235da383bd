package node

import (
	"sqsd/node/flow"
	"sqsd/node/queue"
	"sqsd/wire"
)

// command is an operation that modifies the state through a log entry.
type command struct{ request }

func (q *command) serve(s *service) {
	if err := s.admit(q.req); err != nil {
		q.reject(s, err)
		return
	}
	if queue.Grows(q.req) && s.throttle(q) {
		return
	}
	s.barrier = max(s.barrier, queue.BarrierOf(q.req))
	if !s.mayEnqueue(&q.request, q.raw) {
		return
	}
	if window, _, bytes := s.deliveryRoom(q); window != nil {
		since := s.clock.ticks
		s.withRoom(window, q, bytes, nil, func(room *flow.Ticket) { s.enqueue(pending{q: q, raw: q.raw, room: room, since: since}) })
		return
	}
	s.enqueue(pending{q: q, raw: q.raw})
}

// reject responds to a command that was not admitted. A recognized retry stores nothing, so no limit applies to it.
func (q *command) reject(s *service, err *wire.Error) {
	switch {
	case s.retryResponse(&q.request) == nil:
		s.finish(&q.request, Result{Err: err})
	case s.authorize(&q.request) != nil:
		s.confirm(q)
	default:
		s.finishRetry(q)
	}
}

// confirmed implements operation. A command gets here only if it was denied, and became authorized while the denial was being confirmed.
func (q *command) confirmed(s *service) { q.serve(s) }

func (q *command) applied(s *service, res queue.Result, at Position) {
	switch result := (Result{Response: res.Response, Err: res.Err, At: at}); {
	case s.divertApplied(q, res):
	case len(res.Deliveries) > 0:
		s.holdPublish(q, result, res.Deliveries)
	default:
		s.finish(&q.request, result)
	}
}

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
