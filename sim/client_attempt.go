package sim

import (
	"reflect"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// An SDK repeats a send that has no answer: the same request, with the id of the call and the number of the attempt. Nodes recognize
// it, and respond as to the first one, within the limits that docs/guarantees.md states under "Retried sends".

// mostAttempts is how often a client sends a message at most.
const mostAttempts = 4

// withAttempt is a send that says which attempt of a call the step is. Other requests say nothing.
func (s *Step) withAttempt(req wire.Request) wire.Request {
	said := wire.Attempt{Call: uint64(s.Number) + 1, Number: 1}
	if s.Attempt > 0 {
		said = wire.Attempt{Call: uint64(s.Of) + 1, Number: uint8(s.Attempt)}
	}
	said.Via = uint32(s.Number) + 1
	switch r := req.(type) {
	case *wire.SendMessageRequest:
		send := *r
		send.Attempt = said
		return &send
	case *wire.SendMessageBatchRequest:
		send := *r
		send.Attempt = said
		return &send
	case *wire.PublishRequest:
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
		return next, next.Attempt <= mostAttempts && c.random.Chance(80)
	}
	return next, op.Err == nil && op.step.Attempt == 0 && !wire.IsFIFO(op.Request.Resource().Key()) && c.random.Chance(2)
}

// sendAgain makes the next attempt after a backoff. While its queue is copied the backoff is long, so that the retry follows the split.
func (c *client) sendAgain(next Step) {
	longest := oneOf(c.random, time.Millisecond, time.Second)
	if slices.Contains(c.world.observer.cutovers.copying, next.Request.Resource().Key()) {
		longest = retryWindow / 2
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
	for _, c := range slices.Backward(w.observer.shards[at.Shard]) {
		if c.Request.By().Attempt.Call != op.Request.By().Attempt.Call || !reflect.DeepEqual(c.Response, op.Response) {
			continue
		}
		*at = c.At
		if first := slices.IndexFunc(w.clients.history, func(o *operation) bool { return o.ID == op.step.Of }); first >= 0 && op.step.Attempt > 0 {
			op.began = w.clients.history[first].Call
		}
		return
	}
}

// storedSend is where and when a send of an SDK was first stored.
type storedSend struct {
	at      model.Position
	since   time.Duration
	attempt wire.Attempt
	twice   bool // an earlier attempt was stored too, so the shard cannot tell which one a retry repeats
}

// checkStoredOnce is called when the first replica applies a command. A retry of a send must not be stored again.
func (o *observer) checkStoredOnce(c *model.Commit) {
	w := o.world
	if !isSend(c.Request) || c.Err != nil || wire.IsFIFO(c.Request.Resource().Key()) || !storesAny(c.Response) {
		return
	}
	op := w.clients.senderOf(c.Request)
	if op == nil {
		return
	}
	o.checkLabelled(c)
	first, again := o.stored[op.call()]
	now := storedSend{c.At, w.Now(), c.Request.By().Attempt, again}
	o.stored[op.call()] = now
	leader := w.byNode(node.NodeID(c.At.Proposer))
	forgot := func(p *process) bool {
		return p.joined && (p.startedAt > first.since || !p.open || p.restored[first.at.Shard] > first.since)
	}
	switch {
	case !again, first.twice, w.clients.repeats(op.call()):
	case int(now.attempt.Number) < op.step.Attempt: // a later attempt may have overtaken it
	case w.Now()-first.since > retryWindow-w.tolerance():
	case first.at.Shard != c.At.Shard && slices.ContainsFunc(w.processes, forgot), o.upgradedAt[c.At.Shard] > first.since-w.plan.cluster.callTimeout:
	case forgot(leader):
	default:
		engine.Violate(model.AtMostOnce, c.Request.Resource().Key(), "operation %d retried a send that was stored at %v, and was stored again at %v",
			model.OperationID(op.ID), first.at.Location(), c.At.Location())
	}
}

// checkLabelled checks that a send is stored with its attempt, without which no retry could be recognized. Only a node that was running
// before the shard's format upgrade may omit it.
func (o *observer) checkLabelled(c *model.Commit) {
	w := o.world
	mayOmit := func(op *operation) bool {
		return op.node == nil || op.node.startedAt <= o.upgradedAt[c.At.Shard] || op.node.startedAt > time.Duration(op.Call)
	}
	if sends := w.clients.sends[firstBody(c.Request)]; c.Request.By().Attempt == (wire.Attempt{}) && !slices.ContainsFunc(sends, mayOmit) {
		engine.Violate(model.AtMostOnce, c.Request.Resource().Key(),
			"operation %d was stored at %v without its attempt, so a retry would be stored again",
			model.OperationID(sends[0].ID), c.At.Location())
	}
}

func storesAny(resp wire.Response) bool {
	batch, ok := resp.(*wire.SendMessageBatchResponse)
	_, single := resp.(*wire.SendMessageResponse)
	_, published := resp.(*wire.PublishResponse)
	return single || published || ok && len(batch.Successful) > 0
}

// call identifies the send that an operation is an attempt of.
func (op *operation) call() int {
	if op.step.Attempt > 0 {
		return op.step.Of
	}
	return op.step.Number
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
	return s.Attempt > 1 && !c.repeats(s.Of) && slices.ContainsFunc(c.sends[firstBody(s.Request)], succeeded)
}

// repeats reports whether a client has sent a call's first attempt twice. Those are two sends.
func (c *clients) repeats(call int) bool {
	return slices.ContainsFunc(c.script, func(s Step) bool { return s.Attempt == 1 && s.Of == call })
}

func firstBody(req wire.Request) string {
	switch r := req.(type) {
	case *wire.SendMessageRequest:
		return r.MessageBody
	case *wire.PublishRequest:
		return r.Entries[0].MessageBody
	case *wire.SendMessageBatchRequest:
		for i := range r.Entries {
			if r.Entries[i].Err == nil {
				return r.Entries[i].MessageBody
			}
		}
	}
	return ""
}
