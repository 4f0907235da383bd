package node

import (
	"time"

	"sqsd/node/queue"
	"sqsd/wire"
)

// operation is what the leader does for a request. There are three kinds, each with a file of its own: [read], [command] and [receive].
// An operation is in one place at a time, and calls of its methods bring it to the next one.
type operation interface {
	holder
	// base is what all kinds have in common.
	base() *request
	// serve begins, and begins again after something has come between.
	serve(*service)
	// confirmed goes on after a majority has confirmed that this replica leads.
	confirmed(*service)
	// applied goes on with the result of the operation's command, which was in the log.
	applied(*service, queue.Result, Position)
}

// request is what somebody wants of the leader.
type request struct {
	req      wire.Request
	raw      []byte // req, encoded
	from     requester
	arrived  time.Duration // at the first replica, on this replica's monotonic clock
	canceled bool          // nobody can take the answer
	emptyAt  Position      // where there was nothing to receive; zero if that is not known
}

// requester waits for the response to a request: a client's [Call], another replica's [forwardedCall], or [internal].
type requester interface {
	respond(*service, Result)
	// takeBack says that the request has had no effect here and will have none. emptyAt is that of the request.
	takeBack(s *service, emptyAt Position)
	// reached says what the request does now, for traces.
	reached(s *service, stage string)
}

// internal is the requester of the leader's own commands. It discards the response.
type internal struct{}

func (internal) respond(*service, Result)    {}
func (internal) takeBack(*service, Position) {}
func (internal) reached(*service, string)    {}

func newOperation(q request) operation {
	if queue.IsRead(q.req) {
		return &read{request: q}
	}
	if _, ok := q.req.(*wire.ReceiveMessageRequest); ok {
		return &receive{request: q, heapIndex: -1}
	}
	return &command{q}
}

// accept serves an operation as soon as the leader is ready.
func (s *service) accept(q operation) {
	switch {
	case !s.lead.ready:
		q.base().from.reached(s, "waits for a leader")
		s.early = append(s.early, q)
	case q.base().canceled:
		s.giveBack(q)
	case !s.knows(q.base().req):
		s.finish(q.base(), unavailable(tooNew))
	case s.divert(q):
	default:
		q.serve(s)
	}
}

// giveBack ends an operation that has had no effect and will have none here.
func (s *service) giveBack(q operation) {
	b := q.base()
	b.from.takeBack(s, b.emptyAt)
}

// finish answers a request.
func (s *service) finish(q *request, res Result) {
	if got, ok := res.Response.(*wire.ReceiveMessageResponse); ok && len(got.Messages) == 0 && s.lead.ready {
		s.machine.CountEmptyReceive(q.req.Resource().Name)
	}
	if q.canceled {
		s.release(q.req, res)
		q.from.takeBack(s, q.emptyAt)
		return
	}
	q.from.respond(s, res)
}

func (q *request) base() *request { return q }

// drop implements holder: the operation ends at the next place where nothing has come of it yet.
func (q *request) drop(*service) { q.canceled = true }
