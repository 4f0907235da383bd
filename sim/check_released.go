package sim

import (
	"fmt"
	"slices"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/codec"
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
		// Even without faults, a shutdown or a snapshot that hides the messages can prevent a release.
		if w.plan.faultFree && w.probes[faultRestart.probe()]+w.probes[faultRemove.probe()]+w.probes[node.ProbeOutcomeInSnapshot] == 0 {
			report(neverReleased(w.clients.history, w.seen.Log))
			if w.plan.hasLoad() && w.plan.firstFormat() >= codec.FormatUncountedRelease { // older formats count a released receive
				report(hiddenByLoad(w.plan.load.heavy, w.clients.history, w.seen.Log.All))
			}
		}
	})
}

// neverReleased finds a receive that took messages although it failed with ServiceUnavailable. The node must release those messages,
// unless the client can retry the receive.
func neverReleased(history []*operation, logs *check.Log) *model.Violation {
	left, asked := map[string]*operation{}, map[string]int{}
	for _, op := range history {
		r, ok := op.Request.(*wire.ReceiveMessageRequest)
		if !ok || wire.IsFIFO(r.Name) {
			continue
		}
		asked[r.ReceiveRequestAttemptID]++
		if op.abandoned {
			left[r.ReceiveRequestAttemptID] = op
		}
	}
	for id, n := range asked { // order: each id is checked alone
		if n > 1 { // the messages are another call's
			delete(left, id)
		}
	}
	for _, log := range &logs.Commands {
		for i := range log {
			req, ok := log[i].Request.(*wire.ReceiveMessageRequest)
			got, executed := log[i].Response.(*wire.ReceiveMessageResponse) // else it failed, or followed its queue to another shard
			if !ok || !executed || wire.IsFIFO(req.Name) || left[req.ReceiveRequestAttemptID] == nil {
				continue
			}
			for _, m := range got.Messages {
				if !released(log[i+1:], m.ReceiptHandle) {
					return model.NewViolation(model.ByFinalCheck, model.PromptDelivery, req.Name, m.MessageID,
						"delivered to an abandoned receive, operation %d, at %v, and never released",
						model.OperationID(left[req.ReceiveRequestAttemptID].ID), log[i].At.Location())
				}
			}
		}
	}
	return nil
}

// hiddenByLoad finds a message that a receive took but that was neither written to a client nor released, or one that reached the
// dead-letter queue although no consumer saw it. heavy is loadPlan.heavy.
func hiddenByLoad(heavy []string, history []*operation, log []model.Commit) *model.Violation {
	written, seen := map[string]bool{}, map[string]bool{} // by handle, and by message ID
	for _, op := range history {
		for _, m := range inspect.Received(op.result.Response) {
			written[m.ReceiptHandle] = written[m.ReceiptHandle] || !op.interrupted
		}
	}
	deadLetterQueue := ""
	for i, c := range log {
		if r, ok := c.Request.(*wire.CreateQueueRequest); ok && r.QueueName == heavy[0] {
			deadLetterQueue = inspect.RedriveTarget(r.Attributes)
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
			case !released(log[i+1:], m.ReceiptHandle):
				return model.NewViolation(model.ByFinalCheck, model.GracefulOverload, r.Name, m.MessageID,
					"stranded: taken at %v, but neither written to a client nor released", c.At.Location())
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
		if r, ok := op.Response.(*wire.ReceiveMessageResponse); ok {
			for _, m := range r.Messages {
				has[m.ReceiptHandle] = receipt{op, m.MessageID}
			}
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
