package jepsen

import (
	"fmt"
	"time"

	"sqsd/model"
	"sqsd/model/check"
	"sqsd/wire"
)

// tolerance is how far replicated time may be from the clock of the clients. All nodes share this machine's clock, but
// a node that waits for a processor stamps late.
const tolerance = time.Second

// maxFailures bounds the reported failures of each kind.
const maxFailures = 10

// Verdict is the result of checking a history.
type Verdict struct {
	// Failures lists unexpected statuses, stale reads and guarantee violations, at most ten of each.
	Failures []error
	// Report has all violations and the results of the linearizability searches.
	*check.Report
}

// Check checks a history. Latency is not checked during the disturbed spans. drained is a time at which all queues were known to be empty;
// 0 disables the check for lost messages.
func Check(h *History, disturbed []model.Span, drained int64) Verdict {
	wrong := wrongStatuses(h.Attempts())
	report := check.Run(&model.History{
		Operations: h.Operations(), Tolerance: int64(tolerance), Disturbed: model.During(disturbed...), DrainedAt: drained,
	})
	j := Verdict{wrong[:min(maxFailures, len(wrong))], report}
	stale := staleLists(h.Attempts())
	j.Failures = append(j.Failures, stale[:min(maxFailures, len(stale))]...)
	for _, v := range report.Violations[:min(maxFailures, len(report.Violations))] {
		j.Failures = append(j.Failures, v)
	}
	return j
}

// wrongStatuses describes the attempts that ended in a way that a client must never see: anything
// but 200, 503 and a connection without an answer, or a batch of which only a part was done. What has a stale handle may
// be refused with 400 and 404: a change of visibility, and in a FIFO queue a delete.
func wrongStatuses(attempts []*Attempt) []error {
	var wrong []error
	for _, a := range attempts {
		failed := failedEntries(a.Response)
		if a.Outcome == Rejected && !mayBeStale(a) || a.Outcome == Malformed || len(failed) > 0 {
			wrong = append(wrong, fmt.Errorf("client %d, node %d, operation %d: %s %s: status %d, %v %v %v",
				a.Client, a.Node, a.ID, a.Request.Action(), a.Outcome, a.Status, a.Err, a.Problem, failed))
		}
	}
	return wrong
}

func mayBeStale(a *Attempt) bool {
	if a.Err == nil || a.Err.Code != wire.InvalidParameterValue && a.Err.Code != wire.ReceiptHandleIsInvalid {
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

func failedEntries(response wire.Response) []wire.BatchResultError {
	switch r := response.(type) {
	case *wire.SendMessageBatchResponse:
		return r.Failed
	case *wire.BatchResponse:
		return r.Failed
	}
	return nil
}
