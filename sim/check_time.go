package sim

import (
	"cmp"
	"time"

	"sqsd/model"
	"sqsd/wire"
)

// checkEffectTimes checks that the replicated time of a call is near the true time between call and answer: a node with a wrong
// clock must not lead. A read does not move time, so that its time may be earlier.
func (w *World) checkEffectTimes() *model.Violation {
	for _, op := range w.clients.history {
		if op.At == nil {
			continue
		}
		at := time.Duration(op.At.Time-Epoch) * time.Millisecond
		called, answered := time.Duration(cmp.Or(op.began, op.Call)), time.Duration(op.Return)
		early := at < called-w.clockError(called) && !op.At.Read
		if early || at > answered+w.clockError(answered) {
			return model.NewViolation(model.ByFinalCheck, model.MonotonicTime, op.Request.Resource().Key(), "",
				"%s, operation %d, took effect at queue time %v, but started at %v and returned at %v", op.Request.Action(),
				model.OperationID(op.ID), at, called, answered)
		}
	}
	return nil
}

// leaderTime bounds the clock of a leader at a true time.
func (w *World) leaderTime(at int64) (earliest, latest wire.Time) {
	now := time.Duration(at)
	off := w.clockError(now)
	return Epoch + wire.Time((now-off)/time.Millisecond), Epoch + wire.Time((now+off)/time.Millisecond)
}

// clockError is how wrong the clock of a leader may be. Nodes measure the clocks of others with an error of half a round trip.
func (w *World) clockError(at time.Duration) time.Duration {
	off := w.plan.clock.skew + w.faults.longestFreeze + millionths(at, int64(w.plan.clock.drift)) + 5*time.Millisecond
	if w.faults.hadWrongClock {
		off += w.plan.clock.maxSkew * 3 / 2
	}
	return off
}
