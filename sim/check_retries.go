package sim

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// retryCheck checks the limits that docs/guarantees.md states under "Retried sends".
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
	w, c := r.world, e.Commit
	if !wire.IsSend(c.Request) || c.Err != nil || wire.IsFIFO(c.Request.Resource().Key()) || !storesAny(c.Response) {
		return
	}
	op := w.clients.senderOf(c.Request)
	if op == nil {
		return
	}
	r.checkLabelled(c)
	first, again := r.stored[op.call()]
	now := storedSend{c.At, w.Now(), c.Request.By().Attempt, again}
	r.stored[op.call()] = now
	leader := w.byNode(node.NodeID(c.At.Proposer))
	switch {
	case !again, !r.isRecognizable(op, first):
	case int(now.attempt.Number) < op.step.Attempt: // a later attempt may have overtaken it
	case first.at.Shard != c.At.Shard && slices.ContainsFunc(w.processes, first.isForgottenBy):
	case first.isForgottenBy(leader):
	default:
		engine.Violate(model.AtMostOnce, c.Request.Resource().Key(),
			"operation %d retried a send that was stored at %v, and was stored again at %v",
			model.OperationID(op.ID), first.at.Location(), c.At.Location())
	}
}

func (s storedSend) isForgottenBy(p *process) bool {
	restarted := p.startedAt > s.since || !p.open
	hasOldBinaries := len(p.world.plan.cluster.old) > 0 // those save no sends
	return p.joined && (p.crashedAt >= s.since || restarted && (p.closedAt == nil || hasOldBinaries) ||
		p.restored[s.at.Shard] > s.since)
}

// isRecognizable reports whether a leader that remembers a send must now recognize its retry.
func (r *retryCheck) isRecognizable(retry *operation, first storedSend) bool {
	w := r.world
	return !first.twice && !w.clients.repeats(retry.call()) && w.Now()-first.since <= retryWindow-w.faults.tolerance() &&
		w.seen.Formats.Format4At[first.at.Shard] <= first.since-w.plan.cluster.callTimeout
}

// checkRejectedRetry checks that a full queue or outbox does not reject a retry which every leader had to recognize.
func (r *retryCheck) checkRejectedRetry(e event.Response) {
	w, limit := r.world, limitOf(e.Result.Err)
	if limit != model.SizeLimit && limit != model.PendingCopies {
		return
	}
	op := w.task.op
	switch first, stored := r.stored[op.call()]; {
	case !stored, first.since >= e.Since(), !r.isRecognizable(op, first), slices.ContainsFunc(w.processes, first.isForgottenBy):
	case op.ended, first.attempt.Number == 0, op.step.Attempt <= int(first.attempt.Number): // attempts may be out of order
	case w.seen.Tenures.LeaderEntry(first.at.Shard, 0, model.Span{From: op.Call, To: int64(w.Now())}) < first.at.Entry():
	default:
		w.findings.Unavailable(op.Request.Resource().Key(), "operation %d retried a send that was stored at %v, and was rejected for %s",
			model.OperationID(op.ID), first.at.Location(), string(limit))
	}
}

// checkLeaderLoss checks the error that a node returns. After the loss of a leader it must have retried for an SDK with attempts left, and
// must not claim that the request had no effect.
func (r *retryCheck) checkLeaderLoss(e failedRequest) {
	op, key := e.op, e.op.Request.Resource().Key()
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

// failedRequest is the error that a client is about to get. That in op.result is from the node's last attempt.
type failedRequest struct {
	op  *operation
	err *wire.Error
}

// checkLabelled checks that a send is stored with its attempt, without which no retry could be recognized. Only a node that was running
// before the shard's format upgrade may omit it.
func (r *retryCheck) checkLabelled(c *model.Commit) {
	w := r.world
	mayOmit := func(op *operation) bool {
		return !op.client.labelsSends() ||
			op.node == nil || op.node.startedAt <= w.seen.Formats.Format4At[c.At.Shard] || op.node.startedAt > time.Duration(op.Call)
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

// checkNodeRetry checks that a node retries only for an SDK that has attempts left, and that a long poll does not start its wait again.
func (r *retryCheck) checkNodeRetry(e nodeRetry) {
	w, op, retry := r.world, e.op, e.request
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
