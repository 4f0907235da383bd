package sim

import (
	"context"
	"time"

	"sqsd/node"
	"sqsd/node/flow"
	"sqsd/node/task"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// Model of the HTTP front end: each request has a connection of its own, and passes through flow control as in the server. The size of a
// body is that of its messages. A body takes no time, unless its client is slow and it exceeds the socket's buffer.

const (
	socketBuffer = 64 << 10 / loadScale
	bodyParts    = 8 // a slow client transfers a body in this many parts
)

// clientConn implements flow.Conn.
type clientConn struct{ op *operation }

func (clientConn) Watch() {} // a hang-up always ends the request's context

func (c clientConn) Abort() {
	w := c.op.client.world
	w.probe(probeSlowClientAborted)
	c.op.node.printf("closes the connection of operation %d", c.op.ID)
	w.on.aborted.Publish(c.op)
	c.op.hangUp()
}

// serve is the task of a request at its node.
func (op *operation) serve(ctx context.Context) {
	w, account := op.client.world, op.node.flow.NewClient(clientConn{op})
	w.task.op = op
	delivered := op.execute(flow.WithClient(ctx, account), account) && op.write(ctx, account)
	account.End(delivered)
	op.forget()
	switch result := op.result; {
	case !delivered:
		op.interrupted = true
		w.After(op.hops.answer, op.end)
	case !op.loses(LoseResponse):
		w.After(op.hops.answer, func() { op.respond(result) })
	}
}

// execute reads the request and sets its result. It returns false if the connection was closed before the body was complete.
func (op *operation) execute(ctx context.Context, account *flow.Client) bool {
	bytes := inspect.SentBytes(op.Request)
	err := op.node.admit(ctx, op.Request)
	if err == nil {
		err = account.Admit(ctx, op.Request.Resource().Key(), bytes)
	}
	if err == nil {
		if !op.transfer(ctx, account, bytes) {
			op.barred = true
			return false
		}
		account.Received()
		var resp wire.Response
		if resp, err = op.node.api.Do(ctx, op.Request); err != nil {
			op.client.world.on.failed.Publish(failedRequest{op, err})
		} else {
			op.checkReturned(resp)
		}
	}
	if err != nil && op.result.Err == nil { // otherwise op.result has more
		op.result = node.Result{Err: err}
	}
	return true
}

// write writes the response, and reports whether it is complete.
func (op *operation) write(ctx context.Context, account *flow.Client) bool {
	bytes := inspect.ReturnedBytes(op.result.Response)
	op.publishResponse()
	account.Respond(bytes)
	return op.transfer(ctx, account, bytes)
}

// transfer moves a body at the client's pace, and reports whether it is complete.
func (op *operation) transfer(ctx context.Context, account *flow.Client, bytes int) bool {
	op.client.world.on.buffered.Publish(buffer{op, bytes})
	if op.step.Slow == 0 || bytes <= socketBuffer {
		account.Progress(bytes)
		return true
	}
	for range bodyParts {
		if task.Sleep(ctx, &op.node.tasks, op.step.Slow/bodyParts) != nil {
			return false
		}
		account.Progress(bytes / bodyParts)
	}
	return true
}

// buffer is the body that a node holds for an operation, in place of any earlier one.
type buffer struct {
	op    *operation
	bytes int
}

// longestTransfer bounds the time of a slow body: a node disconnects a stalled client after six call timeouts.
func (p *Plan) longestTransfer() time.Duration { return 7 * p.cluster.callTimeout }
