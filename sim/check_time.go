package sim

import (
	"cmp"
	"time"

	"sqsd/model"
)

// checkEffectTimes checks that the replicated time of a call is near the true time between request and response: a node with a wrong
// clock must not lead. A read does not move time, so that its time may be earlier.
func checkEffectTimes(w *World) {
	w.on.finished.Subscribe(func(report func(*model.Violation)) { report(wrongEffectTime(w)) })
}

func wrongEffectTime(w *World) *model.Violation {
	for _, op := range w.clients.history {
		if op.At == nil {
			continue
		}
		at := time.Duration(op.At.Time-Epoch) * time.Millisecond
		called, returned := time.Duration(cmp.Or(op.began, op.Call)), time.Duration(op.Return)
		early := at < called-w.faults.clockError(called) && !op.At.Read
		if early || at > returned+w.faults.clockError(returned) {
			return model.NewViolation(model.ByFinalCheck, model.MonotonicTime, op.Request.Resource().Key(), "",
				"%s, operation %d, took effect at queue time %v, but started at %v and returned at %v", op.Request.Action(),
				model.OperationID(op.ID), at, called, returned)
		}
	}
	return nil
}
