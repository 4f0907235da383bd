package world

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// An SDK retries a send that gets no response: it sends the same request with the call's ID and the attempt number. Nodes recognize the
// retry and return the original response, within the limits that docs/reference/delivery.md states under "Retried sends".

var retryWorkload = workload{
	stream: "receive retries", draw: (*Plan).drawReceiveRetries,
	setUp:  checkRetries,
	probes: rarities{probeServerRetry: common},
}

const probeServerRetry replica.Probe = "retry: request retried by its node"

// mostAttempts is the maximum number of attempts per send.
const mostAttempts = 4

// withAttempt labels a send with the step's call and attempt number, and pads it to the step's size. Other requests are unchanged.
func (s *Step) withAttempt(req wire.Request) wire.Request {
	said := wire.Attempt{Call: uint64(s.call()) + 1, Number: uint8(max(1, s.Attempt)), Via: uint32(s.Number) + 1}
	if s.Replay {
		said.Via = uint32(s.Of) + 1
	}

	if send, ok := req.(wire.SendRequest); ok {
		req = send.MapMessages(s.pad) // the script keeps the original
		req.By().Attempt = said
	}
	return req
}

// nextAttempt returns the retry that follows a send, or false if there is none. Usually a client or its proxy retries a send that got no
// response. Rarely it resends a recorded request: that is a separate call, but its attempts are indistinguishable from the first call's.
func (c *client) nextAttempt(op *operation) (next Step, ok bool) {
	const (
		resendAgainPercent = 50
		retryPercent       = 80
		resendPercent      = 2
	)

	sends := op.Request.By().Attempt != wire.Attempt{}
	next = Step{Request: op.step.Request, Size: op.step.Size, Attempt: max(1, op.step.Attempt), Of: op.step.call()}

	switch {
	case !sends || c.world.disturbsSolo(op.Request):
		return next, false
	case op.step.Attempt == 1 && !op.step.Replay:
		return next, c.unusually(resendAgainPercent)
	case op.Unknown && op.step.Attempt == 0 && op.step.Node == 0 && c.drawsReplay():
		next.Replay = true
		return next, true
	case op.Unknown:
		next.Attempt++
		return next, next.Attempt <= mostAttempts && c.random.Chance(retryPercent)
	}
	return next, op.Err == nil && op.step.Attempt == 0 && !wire.IsFIFO(op.Request.Resource().Key()) && c.random.Chance(resendPercent)
}

// drawsReplay decides whether the load balancer repeats a request that got no response.
func (c *client) drawsReplay() bool {
	return c.unusually(50) || (c.isTargeting() && c.random.Chance(50))
}

// sendAgain makes the next attempt after a backoff. While its queue is copied the backoff is long, so that the retry follows the split.
func (c *client) sendAgain(next Step) {
	const lateRetryPercent = 3
	longest := oneOf(c.random, time.Millisecond, time.Second)
	if slices.Contains(c.world.splits.cutovers.copying, next.Request.Resource().Key()) || c.straddlesSplit(next.Request) {
		longest = retryWindow / 2
	}
	if next.isRetry() && c.unusually(lateRetryPercent) {
		longest = retryWindow * 5 / 4
	}

	c.wait(c.random.Duration(0, longest), func() {
		if !c.world.clients.stopped {
			c.begin(next, c.afterCall)
		}
	})
}

// drawReceiveRetries makes the consumers of some dense runs retry often. Otherwise a retried receive seldom meets a split or a dead letter.
func (p *Plan) drawReceiveRetries(r engine.Random) { p.work.retriesReceives = p.dense && r.Chance(33) }

// retryReceive may repeat a FIFO receive after a backoff, as if its messages had not arrived. It reports whether it will.
func (c *client) retryReceive(op *operation) bool {
	const giveUpPercent = 40
	r, ok := op.Request.(*wire.ReceiveMessageRequest)
	if !ok || !wire.IsFIFO(r.Name) || r.ReceiveRequestAttemptID == "" { // no node would recognize the retry
		return false
	}
	if !c.world.plan.work.retriesReceives || !op.hasMessages() || c.random.Chance(giveUpPercent) {
		return false
	}

	c.sendAgain(Step{Request: new(*r)})
	return true
}

// findFirst locates the command at which a recognized send took effect: the one with the same call and the same response. The call began
// with its first attempt. If there is no such command, the message is lost.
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

// call identifies the send that a step is an attempt of.
func (s *Step) call() int {
	if s.Attempt > 0 {
		return s.Of
	}
	return s.Number
}

// mayBeRetry reports whether a node must allow for an earlier attempt of the operation.
func (op *operation) mayBeRetry() bool {
	mayBeReplay := (op.step.Node == 0 || op.submits > 1) && wire.IsSend(op.Request) && op.client.labelsSends()
	return op.step.Attempt > 1 || (mayBeReplay && !wire.IsFIFO(op.Request.Resource().Name))
}

// senderOf returns the latest operation that has sent what a command sends, if there is exactly one call that did.
func (c *clients) senderOf(cmd wire.Request) (sender *operation) {
	for _, op := range c.sends[firstBody(cmd)] {
		if sender != nil && sender.step.call() != op.step.call() {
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
	succeeded := func(op *operation) bool { return op.step.call() == s.Of && op.ended && !op.Unknown && op.Err == nil }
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

// retryCheck checks the limits that docs/reference/delivery.md states under "Retried sends".
type retryCheck struct {
	world  *World
	stored map[int]storedSend // by the number of the call's first step
}

// storedSend is where and when a send of an SDK was first stored.
type storedSend struct {
	at      model.Position
	since   time.Duration
	attempt wire.Attempt
	twice   bool // an earlier attempt was stored too, so the shard cannot tell which one a retry repeats
}

func checkRetries(w *World) {
	r := &retryCheck{w, map[int]storedSend{}}
	w.on.Committed.Subscribe(r.checkStoredOnce)
	w.on.Responded.Subscribe(r.checkRejectedRetry)
	w.on.failed.Subscribe(r.checkLeaderLoss)
	w.on.retried.Subscribe(r.checkNodeRetry)
}

// checkStoredOnce checks that a retry of a send is not stored again.
func (r *retryCheck) checkStoredOnce(e event.Command) {
	w := r.world
	c := e.Commit
	if !wire.IsSend(c.Request) || c.Err != nil || wire.IsFIFO(c.Request.Resource().Key()) || !storesAny(c.Response) {
		return
	}
	op := w.clients.senderOf(c.Request)
	if op == nil {
		return
	}

	r.checkLabelled(c)
	first, again := r.stored[op.step.call()]
	now := storedSend{c.At, w.Now(), c.Request.By().Attempt, again}
	r.stored[op.step.call()] = now
	if !again || !r.isInWindow(op, first) {
		return
	}

	deciders := w.processes // after a split, any replica of the old shard may have redirected it
	if first.at.Shard == c.At.Shard {
		deciders = []*process{w.byNode(topology.NodeID(c.At.Proposer))}
	}
	if !isExcused(w, missedRetry{r, first, op, now.attempt, deciders}) {
		engine.Violate(model.AtMostOnce, c.Request.Resource().Key(),
			"operation %d retried a send that was stored at %v, and was stored again at %v",
			model.OperationID(op.ID), first.at.Location(), c.At.Location())
	}
}

// isInWindow reports whether an operation is a retry that has come early enough.
func (r *retryCheck) isInWindow(retry *operation, first storedSend) bool {
	w := r.world
	return !w.clients.repeats(retry.step.call()) && w.Now()-first.since <= retryWindow-w.faults.tolerance()
}

// missedRetry is a retry that its shard has treated as a new send.
type missedRetry struct {
	*retryCheck
	first    storedSend
	latest   *operation   // the call's latest operation
	attempt  wire.Attempt // the retry's label
	deciders []*process   // one of them had to remember the first send
}

// isAmbiguous reports whether the retry could belong to another send. A proxy's replay of the stored request never can.
func (m missedRetry) isAmbiguous() bool {
	isReplay := m.attempt == m.first.attempt && m.attempt.Via != 0
	return !isReplay && (m.first.twice || int(m.attempt.Number) < m.latest.step.Attempt)
}

func (m missedRetry) followsCrash() bool {
	return slices.ContainsFunc(m.deciders, func(p *process) bool {
		restarted := p.startedAt > m.first.since || !p.open
		return p.joined && (p.crashedAt >= m.first.since || (restarted && p.closedAt == nil))
	})
}

func (m missedRetry) followsSnapshot() bool {
	return m.world.causes.follows(catchingUp) &&
		slices.ContainsFunc(m.deciders, func(p *process) bool { return p.restored[m.first.at.Shard] > m.first.since })
}

// checkRejectedRetry checks that a full queue or outbox does not reject a retry which every leader had to recognize.
func (r *retryCheck) checkRejectedRetry(e event.Response) {
	w := r.world
	limit := limitOf(e.Result.Err)
	if limit != model.SizeLimit && limit != model.PendingCopies {
		return
	}

	op := w.task.op
	switch first, stored := r.stored[op.step.call()]; {
	case !stored, first.since >= e.Since(), !r.isInWindow(op, first):
	case op.ended, first.attempt.Number == 0, op.step.Attempt <= int(first.attempt.Number): // attempts may be out of order
	case w.seen.Tenures.LeaderEntry(first.at.Shard, 0, "", model.Span{From: op.Call, To: int64(w.Now())}) < first.at.Entry():
	case isExcused(w, missedRetry{r, first, op, op.Request.By().Attempt, w.processes}):
	default:
		w.findings.Unavailable(op.Request.Resource().Key(), "operation %d retried a send that was stored at %v, and was rejected for %s",
			model.OperationID(op.ID), first.at.Location(), string(limit))
	}
}

// checkLeaderLoss checks the error that a node returns. After the loss of a leader it must have retried for an SDK with attempts left, and
// must not claim that the request had no effect.
func (r *retryCheck) checkLeaderLoss(e failedRequest) {
	op := e.op
	key := e.op.Request.Resource().Key()
	_, isReceive := op.Request.(*wire.ReceiveMessageRequest)
	isSafe := isReceive || inspect.DeletedHandles(op.Request) != nil || op.Request.By().Attempt.Number != 0
	switch {
	case op.submits > 1 && isDefinite(e.err):
		engine.Violate(model.AtMostOnce, key, "operation %d failed with %q, although a lost leader may have executed it",
			model.OperationID(op.ID), e.err.Text)
	case op.submits == 1 && e.err.LeaderLost && op.Request.By().Retries && isSafe:
		r.world.findings.Unavailable(key, "node %d did not retry %s, operation %d, after the loss of its leader", op.node.id,
			op.Request.Action(), model.OperationID(op.ID))
	}
}

// failedRequest is the error that a client is about to receive. The error in op.result is from the node's last attempt.
type failedRequest struct {
	op  *operation
	err *wire.Error
}

// checkLabelled checks that a send is stored with its attempt, without which no retry could be recognized.
func (r *retryCheck) checkLabelled(c *model.Commit) {
	w := r.world
	mayOmit := func(op *operation) bool { return !op.client.labelsSends() }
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
	return single || published || (ok && len(batch.Successful) > 0)
}

// checkNodeRetry checks that a node retries only for an SDK that has attempts left, and that a long poll does not start its wait again.
func (r *retryCheck) checkNodeRetry(e nodeRetry) {
	w := r.world
	op := e.op
	retry := e.request
	waited := w.Now() - time.Duration(op.Call)
	switch {
	case !op.client.isSDK() || op.step.Attempt >= mostAttempts:
		engine.Violate(model.AtMostOnce, retry.Resource().Key(), "node %d retried operation %d, although its client would not have", op.node.id,
			model.OperationID(op.ID))
	case longestWait(retry) > max(0, longestWait(op.Request)-waited):
		w.findings.Unavailable(retry.Resource().Key(),
			"node %d retried operation %d with a wait time of %v, although it had waited %v of %v", op.node.id,
			model.OperationID(op.ID), longestWait(retry), waited, longestWait(op.Request))
	}
}
