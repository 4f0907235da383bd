package replica

import (
	"time"

	"sqsd/node/admission/flow"
	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/wire"
)

// operation is a request being executed by the leader: a [read], a [command] or a [receive]. An operation waits in one place at a time,
// such as the proposer or a wait list, and its methods move it to the next stage.
type operation interface {
	holder
	// base returns the state that all operations share.
	base() *request
	// serve starts the operation, or restarts it after an attempt that had no effect.
	serve(*service)
	// confirmed resumes the operation after a quorum has confirmed this replica's leadership.
	confirmed(*service)
	// applied resumes the operation with the result of its command.
	applied(*service, queue.Result, Position)
}

// request is the state that all operations share.
type request struct {
	req      wire.Request
	raw      []byte       // the encoding of req
	format   codec.Format // the oldest format that supports req
	from     requester
	arrived  time.Duration // when the request reached its first node, on this replica's monotonic clock
	canceled bool          // the requester has stopped waiting
	delayed  bool          // it has waited for capacity for more than briefWait; see endDelayedAttempt
	redirect redirectCheck // see divert
	emptyAt  Position      // where a receive last found its queue empty; zero if it has not
	ticket   *flow.Ticket  // the response's charge to its window; nil until there is a response with messages
}

// requester waits for the response to a request: a client's [Call], another replica's [forwardedCall], or [internal].
type requester interface {
	// deliver responds. It takes over the credit, which may be nil.
	deliver(s *service, res Result, ticket *flow.Ticket)
	// reroute reports that the request has had no effect on this replica and never will, so it is safe to retry. See request.emptyAt.
	reroute(s *service, emptyAt Position)
	// reached records a stage in the request's trace.
	reached(s *service, stage stage)
}

// internal is the requester of the leader's own commands. It discards the response.
type internal struct{}

func (internal) deliver(*service, Result, *flow.Ticket) {}
func (internal) reroute(*service, Position)             {}
func (internal) reached(*service, stage)                {}

func newOperation(q request) operation {
	if queue.IsRead(q.req) {
		return &read{request: q}
	}
	if _, ok := q.req.(*wire.ReceiveMessageRequest); ok {
		return &receive{request: q}
	}
	return &command{q}
}

func (q *request) base() *request { return q }

// drop implements holder. Cancellation is lazy: the next stage declines the operation if it has had no effect yet.
func (q *request) drop(*service) { q.canceled = true }
