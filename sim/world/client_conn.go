package world

import (
	"context"
	"fmt"
	"time"

	"sqsd/node/admission/flow"
	"sqsd/node/replica"
	"sqsd/node/task"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// Model of the HTTP front end, which drives flow control as cmd/sqsd/internal/server/api does. Clients share a pool of connections to each
// node, like the threads of an SDK or the clients of a proxy. The size of a body is that of its messages. A body takes no time, unless its
// client is slow and it exceeds the socket's buffer.

const (
	socketBuffer = 64 << 10 / loadScale
	bodyLimit    = wire.DefaultMaxBodyBytes / loadScale
	bodyParts    = 8 // a slow client transfers a body in this many parts
)

// clientConn implements flow.Conn.
type clientConn struct {
	account *flow.Client
	op      *operation // the current request, or the latest one
	reused  bool
}

// exchange is the front end's state of a request.
type exchange struct {
	phase   exchangePhase
	since   time.Duration // the start of the phase
	moved   int           // the bytes that a slow client has transferred
	trusted bool          // it counts as authenticated before its body is read
	watched bool          // the node watches for a client disconnect
}

type exchangePhase int

const (
	admitting exchangePhase = iota + 1
	uploading
	executing
	responding
)

func (op *operation) enter(phase exchangePhase) {
	op.http.phase, op.http.since = phase, op.client.world.Now()
}

func (c *clientConn) Watch() { c.op.http.watched = true } // a hang-up always ends the request's context

func (c *clientConn) Abort() {
	w := c.op.client.world
	w.probe(probeSlowClientAborted)
	c.op.node.printf("closes the connection of operation %d", c.op.ID)
	w.on.aborted.Publish(c.op)
	c.op.hangUp()
}

// connect returns the most recently used idle connection to an operation's node, or a new one.
func (op *operation) connect() (c *clientConn) {
	if idle := &op.node.idleConns; len(*idle) > 0 {
		c, *idle = (*idle)[len(*idle)-1], (*idle)[:len(*idle)-1]
		c.op = op
		c.reused = true
		return c
	}

	c = &clientConn{op: op}
	c.account = op.node.flow.NewClient(c)
	return c
}

// isChunked reports whether a request has no Content-Length. The node then reserves the limit, and closes the connection afterwards.
// Clients that stream a body slowly are the most likely not to know its size.
func (op *operation) isChunked() bool {
	return op.step.Size > socketBuffer && (op.ID%5 == 4 || (op.step.Slow > 0 && !op.stalls() && op.ID%2 == 1))
}

// announcedBytes returns the size that a node must assume for a body until it has read it.
func (op *operation) announcedBytes() int {
	if op.isChunked() {
		return max(bodyLimit, inspect.SentBytes(op.Request))
	}
	return inspect.SentBytes(op.Request)
}

// serve is the task of a request at its node.
func (op *operation) serve(ctx context.Context) {
	w := op.client.world
	conn := op.connect()
	w.task.op = op
	op.http.trusted = conn.reused || (w.plan.keys == 0 && op.Client%3 != 1)

	delivered := op.execute(flow.WithClient(ctx, conn.account), conn.account) && op.write(ctx, conn.account)
	conn.account.End(delivered)
	if ctx.Err() == nil && !op.isChunked() {
		op.node.idleConns = append(op.node.idleConns, conn)
	}

	op.forget()
	switch result := op.result; {
	case !delivered:
		op.interrupted = true
		op.abandoned = op.abandoned || len(inspect.Received(result.Response)) > 0
		w.After(op.hops.answer, op.end)
	case !op.loses(LoseResponse):
		w.After(op.hops.answer, func() { op.respond(result) })
	}
}

// execute reads the request and sets its result. It returns false if the connection was closed before the body was complete.
func (op *operation) execute(ctx context.Context, account *flow.Client) bool {
	err := op.node.admit(ctx, op.Request)
	if err == nil {
		err = op.admit(ctx, account)
	}

	if err == nil {
		if !op.read(ctx, account) {
			op.barred = true
			return false
		}
		var resp wire.Response
		if resp, err = op.node.api.Do(ctx, op.Request); err != nil {
			op.client.world.on.failed.Publish(failedRequest{op, err})
		} else {
			op.checkReturned(resp)
		}
	}

	op.checkWatched(err)
	if err != nil && op.result.Err == nil { // otherwise op.result has more detail
		op.result = replica.Result{Err: err}
	}
	return true
}

func (op *operation) admit(ctx context.Context, account *flow.Client) *wire.Error {
	op.enter(admitting)
	if op.http.trusted {
		return account.Admit(ctx, op.Request.Resource().Key(), op.announcedBytes())
	}
	return account.AdmitUnauthenticated(ctx, fmt.Sprint("address ", op.Client%4), op.announcedBytes())
}

// read reads an admitted body, and reports whether it is complete.
func (op *operation) read(ctx context.Context, account *flow.Client) bool {
	bytes := inspect.SentBytes(op.Request)
	op.enter(uploading)
	if op.isChunked() {
		op.node.printf("reads the chunked body of operation %d", op.ID)
		account.SizeIsLimit()
	}

	if !op.transfer(ctx, account, bytes, bytes) || (op.isChunked() && op.http.moved > 0 && ctx.Err() != nil) { // its last part may abort it
		return false
	}

	account.Received()
	account.Shrink(bytes)
	op.enter(executing)
	return true
}

// write writes the response, and reports whether it is complete. Half of the clients that hang up reset their connection, so that the
// write fails. The others only send a FIN.
func (op *operation) write(ctx context.Context, account *flow.Client) bool {
	bytes := inspect.ReturnedBytes(op.result.Response)
	op.publishResponse()
	op.enter(responding)
	account.Respond(encodedBytes(bytes))

	if op.ended && ctx.Err() != nil && op.ID%2 == 0 {
		return false
	}
	return op.transfer(ctx, account, bytes, encodedBytes(bytes))
}

// encodedBytes adds the escapes by which a response exceeds its messages.
func encodedBytes(messages int) int { return messages + messages/16 }

// transfer moves a body at the client's pace, and reports whether it is complete.
func (op *operation) transfer(ctx context.Context, account *flow.Client, messages, encoded int) bool {
	op.client.world.on.buffered.Publish(buffer{op, messages})
	if op.step.Slow == 0 || messages <= socketBuffer {
		account.Progress(encoded)
		return true
	}

	for range bodyParts {
		if task.Sleep(ctx, &op.node.tasks, op.step.Slow/bodyParts) != nil {
			return false
		}
		account.Progress(encoded / bodyParts)
		op.http.moved += encoded / bodyParts
	}
	return true
}

// crossResponse makes some impatient clients hang up just as the replica responds with messages, which a random timeout rarely does.
func (op *operation) crossResponse(c *replica.Call) {
	if op.step.Timeout == 0 || op.step.Timeout%3 != 1 {
		return
	}

	done := c.Done
	c.Done = func(r replica.Result) {
		done(r)
		if len(inspect.Received(r.Response)) > 0 && !op.ended {
			op.client.world.After(0, func() {
				op.node.printf("loses the client of operation %d", op.ID)
				op.cancel()
				op.end()
			})
		}
	}
}

// buffer is the body that a node holds for an operation, in place of any earlier one.
type buffer struct {
	op    *operation
	bytes int
}

// longestTransfer bounds the time of a slow body: a node disconnects a stalled client after six call timeouts.
func (p *Plan) longestTransfer() time.Duration { return 7 * p.cluster.callTimeout }
