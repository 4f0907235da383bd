package sim

import (
	"reflect"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/wire"
)

// An SDK repeats a send that has no answer: the same request, with the id of the call and the number of the attempt. Nodes may recognise
// it, and answer it like the first one.

// mostAttempts is how often a client sends a message at most.
const mostAttempts = 4

// withAttempt is a send that says which attempt of a call the step is. Other requests say nothing.
func (s *Step) withAttempt(req wire.Request) wire.Request {
	said := wire.Attempt{Call: uint64(s.Number) + 1, Number: 1}
	if s.Attempt > 0 {
		said = wire.Attempt{Call: uint64(s.Of) + 1, Number: uint8(s.Attempt)}
	}
	switch r := req.(type) {
	case *wire.SendMessageRequest:
		send := *r
		send.Attempt = said
		return &send
	case *wire.SendMessageBatchRequest:
		send := *r
		send.Attempt = said
		return &send
	}
	return req
}

// nextAttempt is what follows a send. Mostly a client repeats one that has no answer. Rarely it sends a recorded request again,
// once: that is a call of its own, but nobody can tell its attempts from those of the first one. ok is false if the client goes
// on with something else.
func (c *client) nextAttempt(op *operation) (next Step, ok bool) {
	sends := op.Request.By().Attempt != wire.Attempt{}
	next = Step{Request: op.step.Request, Attempt: max(1, op.step.Attempt), Of: op.step.Of}
	if op.step.Attempt == 0 {
		next.Of = op.ID
	}
	switch {
	case !sends || op.step.Attempt == 1 || c.world.disturbsSolo(op.Request):
		return next, false
	case op.Unknown:
		next.Attempt++
		return next, next.Attempt <= mostAttempts && c.random.chance(80)
	}
	return next, op.Err == nil && op.step.Attempt == 0 && !wire.IsFIFO(op.Request.Queue()) && c.random.chance(2)
}

// sendAgain makes the next attempt, after a pause as SDKs make one.
func (c *client) sendAgain(next Step) {
	c.wait(c.random.duration(0, oneOf(c.random, time.Millisecond, time.Second)), func() {
		if c.world.clients.stopped {
			return
		}
		var op *operation
		op = c.begin(next, func() { c.afterCall(op) })
	})
}

// findFirst finds out where a send that was recognised took effect: at the command of the same call with the same answer. The
// call began with its first attempt. If there is no such command, the message is lost.
func (op *operation) findFirst(at *model.Position) {
	w := op.client.world
	log := w.observer.shards[op.shard]
	for i := len(log) - 1; i >= 0; i-- {
		c := &log[i]
		if c.Request.By().Attempt.Call != op.Request.By().Attempt.Call || !reflect.DeepEqual(c.Response, op.Response) {
			continue
		}
		*at = c.At
		if first := slices.IndexFunc(w.clients.history, func(o *operation) bool { return o.ID == op.step.Of }); first >= 0 {
			op.Call = w.clients.history[first].Call
		}
		return
	}
}
