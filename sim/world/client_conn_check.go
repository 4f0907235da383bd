package world

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// checkConnections checks the guarantees of flow control to the front end: see "Slow clients" in docs/reference/capacity-rules.md.
func checkConnections(w *World) {
	w.on.aborted.Subscribe((*operation).checkAborted)
	w.on.buffered.Subscribe(func(b buffer) {
		if b.bytes > b.op.node.flow.SmallBody() {
			b.op.checkBodiesCounted()
		}
		if b.bytes > socketBuffer && b.op.stalls() {
			b.op.awaitAbort()
		}
	})
}

func (op *operation) overloaded(format string, args ...any) {
	op.client.world.findings.Overloaded(op.Request.Resource().Key(), "node %d, operation %d: "+format,
		append([]any{op.node.id, model.OperationID(op.ID)}, args...)...)
}

// stalls reports whether the client pauses for longer than the time allowed for a whole body.
func (op *operation) stalls() bool {
	return op.step.Slow/bodyParts > 4*op.client.world.plan.cluster.callTimeout
}

// metFault reports whether an operation's node has had a fault since the operation began.
func (op *operation) metFault() bool {
	c := op.client.world.causes
	c.update()
	return c.latest[op.node.id-1] >= time.Duration(op.Call)
}

// checkAborted checks that a node disconnects only a client that stalls, or one that is too slow while others wait.
func (op *operation) checkAborted() {
	switch {
	case op.settled || (op.http.phase != uploading && op.http.phase != responding):
		op.overloaded("the connection was closed although no body was in transit")
	case op.stalls() || op.metFault():
	case op.step.Slow < 4*op.client.world.plan.cluster.callTimeout:
		op.overloaded("the client was disconnected although it needs only %v for a body", op.step.Slow)
	case !op.node.drained && op.node.flow.Stats().Waiting == 0:
		op.overloaded("the client was disconnected although it made progress and nothing waited for memory")
	}
}

// awaitAbort checks that a stalled client is disconnected in time, and early if another upload waits for its memory.
func (op *operation) awaitAbort() {
	w := op.client.world
	timeout := w.plan.cluster.callTimeout
	waits := func(other *operation) bool {
		h := other.http
		return h.phase == admitting && (h.trusted || !op.http.trusted) && h.since < w.Now()-timeout/4
	}

	w.After(timeout/4, func() {
		switch stalled := w.Now() - op.http.since; {
		case op.settled || op.metFault():
		case op.node.control.slowUntil > w.Now()-timeout/4: // the task that watches the bodies may be late
			op.awaitAbort()
		case stalled >= timeout*9/2,
			stalled >= timeout && op.http.phase == uploading && slices.ContainsFunc(w.clients.inFlight[op.node.id-1], waits):
			op.overloaded("the client has stalled for %v, and still holds its memory", stalled)
		default:
			op.awaitAbort()
		}
	})
}

// checkWatched checks that a request which has waited for admission would have noticed a hang-up.
func (op *operation) checkWatched(err *wire.Error) {
	switch err.Reason() {
	case wire.ReasonRequestMemory, wire.ReasonFilterMemory, wire.ReasonSendWindow, wire.ReasonPublishWindow, wire.ReasonWaitAbandoned:
		// A send gets the same reasons without such a wait if it has spent its time in a shard.
		if !op.http.watched && op.waitedAtNode {
			op.overloaded("the request waited without watching its connection")
		}
	}
}

// checkBodiesCounted compares a node's counters with the bodies that it has now. A request counts twice, as text and decoded.
func (op *operation) checkBodiesCounted() {
	w := op.client.world
	s := op.node.flow.Stats()
	small := op.node.flow.SmallBody()
	var least, most, written int

	for _, other := range w.clients.inFlight[op.node.id-1] {
		bytes := other.announcedBytes()
		switch _, publishes := other.Request.(*wire.PublishRequest); other.http.phase {
		case admitting: // it may have the memory before its task has resumed
			most += 2 * bytes
		case executing:
			bytes = inspect.SentBytes(other.Request)
			if publishes && other.step.Size == 0 { // so may its filters
				most += s.Budget
			}
			fallthrough
		case uploading:
			most += 2 * max(bytes, small)
			if other.http.phase == uploading && other.isChunked() && other.http.moved > 0 {
				least += 2 * other.http.moved // the node may have reduced its reservation to the client's pace
			} else if bytes > small {
				least += 2 * bytes
			}
		case responding:
			bytes = inspect.ReturnedBytes(other.result.Response)
			if bytes > small {
				written += encodedBytes(bytes)
			}
		}
	}

	if s.RequestBytes < least || s.RequestBytes > most {
		op.overloaded("the requests in progress count as %d bytes, want %d to %d", s.RequestBytes, least, most)
	}
	if s.Waiting == 0 && s.ResponseBytes < written { // a response that waits for memory stays in its leader's window
		op.overloaded("the responses in progress count as %d bytes, want at least %d", s.ResponseBytes, written)
	}
}
