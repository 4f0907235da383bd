package sim

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// An SDK repeats a send that has no answer: the same request, with the id of the call and the number of the attempt. Nodes recognize
// it, and respond as to the first one, within the limits that docs/guarantees.md states under "Retried sends".

// mostAttempts is how often a client sends a message at most.
const mostAttempts = 4

// withAttempt is a send that says which attempt of a call the step is, and has its size. Other requests say nothing.
func (s *Step) withAttempt(req wire.Request) wire.Request {
	said := wire.Attempt{Call: uint64(s.Number) + 1, Number: 1}
	if s.Attempt > 0 {
		said = wire.Attempt{Call: uint64(s.Of) + 1, Number: uint8(s.Attempt)}
	}
	if said.Via = uint32(s.Number) + 1; s.Replay {
		said.Via = uint32(s.Of) + 1
	}
	if send, ok := req.(wire.SendRequest); ok {
		req = send.MapMessages(s.pad) // the script keeps the original
		req.By().Attempt = said
	}
	return req
}

// nextAttempt is what follows a send. Mostly a client or its proxy repeats one that has no answer. Rarely it sends a recorded
// request again: that is a call of its own, but nobody can tell its attempts from those of the first one. ok is false if the client goes
// on with something else.
func (c *client) nextAttempt(op *operation) (next Step, ok bool) {
	sends := op.Request.By().Attempt != wire.Attempt{}
	next = Step{Request: op.step.Request, Size: op.step.Size, Attempt: max(1, op.step.Attempt), Of: op.step.Of}
	if op.step.Attempt == 0 {
		next.Of = op.ID
	}
	switch {
	case !sends || c.world.disturbsSolo(op.Request):
		return next, false
	case op.step.Attempt == 1 && !op.step.Replay:
		return next, c.unusually(50)
	case op.Unknown && op.step.Attempt == 0 && op.step.Node == 0 && (c.unusually(50) || c.isTargeting() && c.random.Chance(50)):
		next.Replay = true
		return next, true
	case op.Unknown:
		next.Attempt++
		return next, next.Attempt <= mostAttempts && c.random.Chance(80)
	}
	return next, op.Err == nil && op.step.Attempt == 0 && !wire.IsFIFO(op.Request.Resource().Key()) && c.random.Chance(2)
}

// sendAgain makes the next attempt after a backoff. While its queue is copied the backoff is long, so that the retry follows the split.
func (c *client) sendAgain(next Step) {
	longest := oneOf(c.random, time.Millisecond, time.Second)
	if slices.Contains(c.world.splits.cutovers.copying, next.Request.Resource().Key()) || c.straddlesSplit(next.Request) {
		longest = retryWindow / 2
	}
	if next.isRetry() && c.unusually(3) {
		longest = retryWindow * 5 / 4
	}
	c.wait(c.random.Duration(0, longest), func() {
		if c.world.clients.stopped {
			return
		}
		var op *operation
		op = c.begin(next, func() { c.afterCall(op) })
	})
}

// findFirst finds out where a send that was recognized took effect: at the command of the same call with the same response. The
// call began with its first attempt. If there is no such command, the message is lost.
func (op *operation) findFirst(at *model.Position) {
	w := op.client.world
	for _, c := range slices.Backward(w.seen.Log.Commands[at.Shard]) {
		if c.Request.By().Attempt.Call != op.Request.By().Attempt.Call || !reflect.DeepEqual(c.Response, op.Response) {
			continue
		}
		*at = c.At
		first := slices.IndexFunc(w.clients.history, func(o *operation) bool { return o.ID == op.step.Of })
		if first >= 0 && op.step.Attempt > 0 {
			op.began = w.clients.history[first].Call
		}
		return
	}
}

// call identifies the send that an operation is an attempt of.
func (op *operation) call() int {
	if op.step.Attempt > 0 {
		return op.step.Of
	}
	return op.step.Number
}

// mayBeRetry reports whether a node must allow for an earlier attempt of the operation.
func (op *operation) mayBeRetry() bool {
	isProxiedSend := op.step.Node == 0 && wire.IsSend(op.Request) && op.client.labelsSends()
	return op.step.Attempt > 1 || isProxiedSend && !wire.IsFIFO(op.Request.Resource().Name)
}

// senderOf returns the latest operation that has sent what a command sends, if there is exactly one call that did.
func (c *clients) senderOf(cmd wire.Request) (sender *operation) {
	for _, op := range c.sends[firstBody(cmd)] {
		if sender != nil && sender.call() != op.call() {
			return nil
		}
		if !op.neverArrived && op.submits > 0 {
			sender = op
		}
	}
	return sender
}

// isNeedlessRetry reports whether a script retries a send that has succeeded in this run. No SDK does that.
func (c *clients) isNeedlessRetry(s Step) bool {
	succeeded := func(op *operation) bool { return op.call() == s.Of && op.ended && !op.Unknown && op.Err == nil }
	return s.isRetry() && !c.repeats(s.Of) && slices.ContainsFunc(c.sends[firstBody(s.Request)], succeeded)
}

// repeats reports whether a client has sent a call's first attempt twice. Those are two sends.
func (c *clients) repeats(call int) bool {
	return slices.ContainsFunc(c.script, func(s Step) bool { return s.Attempt == 1 && !s.Replay && s.Of == call })
}

// firstBody returns the body of a send's first valid message without its padding, or "" for other requests.
func firstBody(req wire.Request) (body string) {
	if send, ok := req.(wire.SendRequest); ok {
		send.MapMessages(func(m *wire.NewMessage) { body = cmp.Or(body, m.MessageBody) })
	}
	body, _, _ = strings.Cut(body, "-"+inspect.Padding)
	return body
}
