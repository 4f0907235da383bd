package replica

import (
	"sqsd/node/admission/flow"
	"sqsd/node/queue"
	"sqsd/wire"
)

// read is a linearizable read-only operation. It needs no log entry, only a leadership confirmation, because a deposed leader's state may
// be stale.
type read struct {
	request
	asOf wire.Time // the queue time that the state must reach before the read executes
}

// respond executes the read. A peek returns messages, so it first waits for capacity and for the disk.
func (q *read) respond(s *service) {
	peek, ok := q.req.(*wire.PeekRequest)
	if !ok {
		s.respondFromState(&q.request)
		return
	}

	id, _ := s.r.machine.Lookup(peek.Name)
	bytes := min(s.expectedBytes(id, int(peek.MaxResults.Or(10))), 2*wire.MaxMessageBytes)
	if peek.Deleted { // the sizes of the queue's messages say nothing about those that it keeps
		bytes = 2 * wire.MaxMessageBytes
	}
	s.withCapacity(s.responseWindow(&q.request), q, bytes, nil, func(ticket *flow.Ticket) {
		q.from.reached(s, stageReading)
		s.r.afterPrefetch(s.r.machine.PrefetchPeek(peek, s.r.now()), func() {
			if !s.r.lead.ready { // the replica has lost its leadership while it waited
				s.decline(q)
			} else if !s.divert(q) {
				s.respondFromState(&q.request)
			}
			ticket.Release()
		})
	})
}

// readsTime reports whether a read's response depends on queue time.
func readsTime(req wire.Request) bool {
	switch req.(type) {
	case *wire.GetQueueAttributesRequest, *wire.ListMessageMoveTasksRequest, *wire.PeekRequest:
		return true
	}
	return false
}

func (s *service) respondFromState(q *request) {
	res := s.r.machine.Read(q.req)
	if s.r.machineOK() {
		s.finish(q, Result{Response: res.Response, Err: res.Err, At: s.r.position()})
	}
}

// applied implements operation. A read is never in the log.
func (q *read) applied(*service, queue.Result, Position) { panic("a read was applied") }
