package jepsen

import (
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/check"
	"sqsd/wire"
)

// tolerance is how far replicated time may differ from the clients' clock. All nodes share this machine's clock, but a node that waits for
// a CPU assigns late timestamps.
const tolerance = time.Second

// maxPollLatency is how long a long poll may take once a message is available. It is half of the clients' wait time, so a lost wake-up
// fails the check.
const maxPollLatency = 500 * time.Millisecond

// maxFailures bounds the reported failures of each kind.
const maxFailures = 10

// Verdict is the result of checking a history.
type Verdict struct {
	// Failures lists unexpected statuses, stale reads and guarantee violations, at most ten of each.
	Failures []error
	// Report has all violations and the results of the linearizability searches.
	*check.Report
}

// Check checks a history. Long polls are timed outside the disturbed spans. drained is a time at which all queues were known to be
// empty; 0 disables the check for lost messages.
func Check(h *History, disturbed []model.Span, drained int64) Verdict {
	wrong := wrongStatuses(h.Attempts())
	report := check.Run(&model.History{
		Operations: h.Operations(), Tolerance: int64(tolerance), DrainedAt: drained,
		MaxPollLatency: int64(maxPollLatency), Disturbed: model.During(append(stalls(h.Attempts()), disturbed...)...),
	})

	j := Verdict{wrong[:min(maxFailures, len(wrong))], report}
	stale := staleLists(h.Attempts())
	j.Failures = append(j.Failures, stale[:min(maxFailures, len(stale))]...)
	for _, v := range report.Violations[:min(maxFailures, len(report.Violations))] {
		j.Failures = append(j.Failures, v)
	}
	return j
}

// stalls returns the spans of slow requests other than receives. These wait for no message, so they show that the machine was short of CPU
// or that its disk was slow, which also delays long polls. A poll that the server fails to wake slows no other request. A slow
// receive of large messages also counts, because its wait cannot be told from its transfer.
func stalls(attempts []*Attempt) (spans []model.Span) {
	for _, a := range attempts {
		if _, polls := a.Request.(*wire.ReceiveMessageRequest); (!polls || receivedLarge(a)) && a.Return-a.Call > int64(maxPollLatency/2) {
			spans = append(spans, model.Span{From: a.Call, To: a.Return})
		}
	}
	return spans
}

// wrongStatuses describes the attempts with an outcome that clients must never see: anything but 200, 503 or no response, or a partly
// failed batch. With a stale handle, a visibility change or a FIFO delete may also be rejected with 400 or 404.
func wrongStatuses(attempts []*Attempt) []error {
	var wrong []error
	for _, a := range attempts {
		failed := failedEntries(a.Response)
		if len(failed) > 0 && outlivedHandles(a, failed, attempts) {
			continue
		}
		if (a.Outcome == Rejected && !mayBeStale(a)) || a.Outcome == Malformed || len(failed) > 0 {
			wrong = append(wrong, fmt.Errorf("client %d, node %d, operation %d: %s %s: status %d, %v %v %v",
				a.Client, a.Node, a.ID, a.Request.Action(), a.Outcome, a.Status, a.Err, a.Problem, failed))
		}
	}
	return wrong
}

func mayBeStale(a *Attempt) bool {
	if a.Err == nil || (a.Err.Code != wire.InvalidParameterValue && a.Err.Code != wire.ReceiptHandleIsInvalid) {
		return false
	}

	switch r := a.Request.(type) {
	case *wire.ChangeMessageVisibilityRequest:
		return true
	case *wire.DeleteMessageRequest:
		return wire.IsFIFO(r.Name)
	}
	return false
}

// outlivedHandles reports whether the failed entries of a batch are FIFO deletes whose visibility timeout had expired (G3).
func outlivedHandles(a *Attempt, failed []wire.BatchResultError, attempts []*Attempt) bool {
	batch, ok := a.Request.(*wire.DeleteMessageBatchRequest)
	if !ok || !wire.IsFIFO(batch.Name) {
		return false
	}

	expired := map[string]bool{}
	for _, earlier := range attempts {
		if received, ok := earlier.Response.(*wire.ReceiveMessageResponse); ok && earlier.Client == a.Client {
			timeout := earlier.Request.(*wire.ReceiveMessageRequest).VisibilityTimeout
			for _, m := range received.Messages {
				expired[m.ReceiptHandle] = timeout.Set && a.Return-earlier.Call > int64(time.Duration(timeout.Value)*time.Second-tolerance)
			}
		}
	}

	return !slices.ContainsFunc(failed, func(f wire.BatchResultError) bool {
		i := slices.IndexFunc(batch.Entries, func(e wire.DeleteMessageBatchEntry) bool { return e.ID == f.ID })
		return i < 0 || f.Code != "ReceiptHandleIsInvalid" || !expired[batch.Entries[i].ReceiptHandle]
	})
}

func failedEntries(response wire.Response) []wire.BatchResultError {
	switch r := response.(type) {
	case *wire.SendMessageBatchResponse:
		return r.Failed
	case *wire.BatchResponse:
		return r.Failed
	}
	return nil
}
