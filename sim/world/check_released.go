package world

import (
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/spec"
	"sqsd/node/topology"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// attemptID tags a receive, so that its command can be found in the log. Standard queues ignore it. Half of the receives from
// FIFO queues have none, or no message would ever be released there.
func attemptID(operation int) string { return fmt.Sprintf("operation-%d", operation) }

// checkReleases checks at the end of a run that nodes have released the messages of abandoned receives, and no others.
func checkReleases(w *World) {
	w.on.finished.Subscribe(func(report func(*model.Violation)) {
		report(wronglyReleased(w.clients.history, w.seen.Log))
		report(neverReleased(w))
		if w.plan.faultFree && w.plan.hasLoad() {
			report(hiddenByLoad(w))
		}
	})
}

// missingRelease is a receive whose messages have neither reached its client nor been released.
type missingRelease struct {
	world  *World
	commit int        // an index into Log.All
	op     *operation // a request that may have caused it
}

// wasPrevented reports whether the leader or the entry node may have missed the result, or had no time to release the messages.
func (m missingRelease) wasPrevented() bool {
	w := m.world
	op := m.op
	at := w.seen.Log.All[m.commit].At
	taken := w.seen.Log.AppliedAt[m.commit]
	q := op.inquiry(time.Duration(op.Call), max(taken, op.settledAt)+w.plan.cluster.callTimeout)
	q.delay = true
	q.balanced = false
	q.send = true

	leader := w.byNode(topology.NodeID(at.Proposer))
	exited := func(f *cause) bool {
		return f.what == downtime && (f.at == leader || f.at == op.node) && q.from <= f.from && f.from <= q.to
	}
	switch {
	case q.to > w.Now(): // the run ended before the release was due
		return true
	case slices.ContainsFunc(w.causes.all, exited): // the leader or the entry node has exited
		return true
	case !w.plan.faultFree && w.oracle.causeOf(op, q) != "": // a fault may have failed the release
		return true
	}
	// A deposed leader that installs a snapshot never learns the result.
	return w.oracle.meetsLeaderChange(op, q) && leader.restored[at.Shard] >= taken
}

// isStranded reports whether a message that a command took for an abandoned receive has stayed hidden without an excuse.
func isStranded(w *World, commit int, m wire.Message) bool {
	log := w.seen.Log
	req := log.All[commit].Request.(*wire.ReceiveMessageRequest)
	return !released(log.All[commit+1:], m.ReceiptHandle) && !slices.ContainsFunc(w.clients.history, func(op *operation) bool {
		r, ok := op.Request.(*wire.ReceiveMessageRequest)
		isSameReceive := ok && r.Name == req.Name && r.ReceiveRequestAttemptID == req.ReceiveRequestAttemptID
		return isSameReceive && op.Unknown && op.wasPending(0, log.AppliedAt[commit]) && isExcused(w, missingRelease{w, commit, op})
	})
}

// neverReleased finds a receive that took messages although it failed with ServiceUnavailable. The node must release those messages,
// unless the client can retry the receive.
func neverReleased(w *World) *model.Violation {
	byID := map[string][]*operation{}
	for _, op := range w.clients.history {
		if r, ok := op.Request.(*wire.ReceiveMessageRequest); ok && !wire.IsFIFO(r.Name) {
			byID[r.ReceiveRequestAttemptID] = append(byID[r.ReceiveRequestAttemptID], op)
		}
	}

	for i, c := range w.seen.Log.All {
		req, ok := c.Request.(*wire.ReceiveMessageRequest)
		if !ok || wire.IsFIFO(req.Name) {
			continue
		}
		ops := byID[req.ReceiveRequestAttemptID] // if there are several, the messages may be another call's
		for _, m := range inspect.Received(c.Response) {
			if len(ops) == 1 && ops[0].abandoned && isStranded(w, i, m) {
				return model.NewViolation(model.ByFinalCheck, model.PromptDelivery, req.Name, m.MessageID,
					"delivered to an abandoned receive, operation %d, at %v, and never released", model.OperationID(ops[0].ID), c.At.Location())
			}
		}
	}
	return nil
}

// hiddenByLoad finds a message that a receive took but that was neither written to a client nor released, or one that reached the
// dead-letter queue although no consumer saw it.
func hiddenByLoad(w *World) *model.Violation {
	heavy := w.plan.load.heavy
	history := w.clients.history
	log := w.seen.Log.All
	written, seen := map[string]bool{}, map[string]bool{} // by handle, and by message ID
	for _, op := range history {
		for _, m := range inspect.Received(op.result.Response) {
			written[m.ReceiptHandle] = written[m.ReceiptHandle] || !op.interrupted
		}
	}

	deadLetterQueue := ""
	for i, c := range log {
		if r, ok := c.Request.(*wire.CreateQueueRequest); ok && r.QueueName == heavy[0] {
			deadLetterQueue = spec.DeadLetterQueue(r.Attributes)
		}

		r, ok := c.Request.(*wire.ReceiveMessageRequest)
		if !ok || !slices.Contains(heavy, r.Name) {
			continue
		}

		for _, m := range inspect.Received(c.Response) {
			switch {
			case r.Name == deadLetterQueue && !seen[m.MessageID]:
				return model.NewViolation(model.ByFinalCheck, model.GracefulOverload, heavy[0], m.MessageID,
					"moved to the dead-letter queue %s, although no consumer had seen it", r.Name)
			case written[m.ReceiptHandle], wire.IsFIFO(r.Name) && r.ReceiveRequestAttemptID != "": // its client can retry the receive
				seen[m.MessageID] = true
			case isStranded(w, i, m):
				return model.NewViolation(model.ByFinalCheck, model.GracefulOverload, r.Name, m.MessageID,
					"stranded: taken at %v, but neither written to a client nor released", c.At.Location())
			case !released(log[i+1:], m.ReceiptHandle): // the receive counts
				seen[m.MessageID] = true
			}
		}
	}
	return nil
}

// wronglyReleased finds a message that was released although its client has received it.
func wronglyReleased(history []*operation, logs *check.Log) *model.Violation {
	type receipt struct {
		op      *operation
		message string
	}

	has := map[string]receipt{}
	for _, op := range history {
		for _, m := range inspect.Received(op.Response) {
			has[m.ReceiptHandle] = receipt{op, m.MessageID}
		}
	}

	for _, log := range &logs.Commands {
		for _, c := range log {
			r, ok := c.Request.(*model.Release)
			if !ok {
				continue
			}
			for _, handle := range r.Handles {
				if got, ok := has[handle]; ok {
					return model.NewViolation(model.ByFinalCheck, model.ExclusiveDelivery, r.QueueName, got.message,
						"released at %v although operation %d holds it", c.At.Location(), model.OperationID(got.op.ID))
				}
			}
		}
	}
	return nil
}

func released(log []model.Commit, handle string) bool {
	return slices.ContainsFunc(log, func(c model.Commit) bool {
		r, ok := c.Request.(*model.Release)
		return ok && slices.Contains(r.Handles, handle)
	})
}
