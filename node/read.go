package node

import (
	"sqsd/node/queue"
	"sqsd/wire"
)

// read is an operation that changes nothing. It needs no entry in the log, only the confirmation that this replica still leads: the
// state of a deposed leader may be old.
type read struct {
	request
	asOf wire.Time // what the replicated time must have reached
}

func (q *read) serve(s *service) { s.confirm(q) }

// confirmed answers from the current state. If the answer depends on time and something is due, a tick makes that happen first.
func (q *read) confirmed(s *service) {
	if s.divert(q) {
		return
	}
	if due, any := s.machine.NextDue(); readsTime(q.req) && any && due <= s.now() {
		q.asOf = s.now()
		s.confirmations.timed = append(s.confirmations.timed, q)
		s.enqueueTick()
		return
	}
	s.respondFromState(&q.request)
}

// readsTime says whether the answer to a read depends on time.
func readsTime(req wire.Request) bool {
	switch req.(type) {
	case *wire.GetQueueAttributesRequest, *wire.ListMessageMoveTasksRequest, *wire.PeekRequest:
		return true
	}
	return false
}

func (s *service) respondFromState(q *request) {
	res := s.machine.Read(q.req)
	if s.machineOK() {
		s.finish(q, Result{Response: res.Response, Err: res.Err, At: s.position()})
	}
}

// runTimed answers the reads that have waited for a tick, after one was applied. If the tick was proposed before a read
// arrived, it was too early for this read, which waits for another one.
func (s *service) runTimed() {
	timed := s.confirmations.timed
	s.confirmations.timed = nil
	for _, q := range timed {
		switch {
		case q.canceled:
			s.giveBack(q)
		case s.machine.Now() < q.asOf:
			s.confirmations.timed = append(s.confirmations.timed, q)
			s.enqueueTick()
		case !s.divert(q):
			s.respondFromState(&q.request)
		}
	}
}

// applied implements operation. A read is never in the log.
func (q *read) applied(*service, queue.Result, Position) { panic("a read was applied") }
