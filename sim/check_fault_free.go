package sim

import (
	"time"

	"sqsd/model"
)

// faultFreeElections is how many leaders a shard of a fault-free run has: the first, the preferred one, and one for luck.
const faultFreeElections = 3

// checkElections checks that a fault-free run has few elections, if its clocks are good enough to lead.
func (w *World) checkElections() *model.Violation {
	n, shards, clock := len(w.observer.elections), w.plan.cluster.shards, &w.plan.clock
	apart := 2 * (clock.skew + millionths(w.now, int64(clock.drift)))
	if !w.plan.faultFree || apart >= clock.maxSkew || n <= faultFreeElections*shards {
		return nil
	}
	return model.NewViolation(model.ByFinalCheck, model.Live, "", "",
		"%d leaders were elected in %d shards during a fault-free run", n, shards)
}

// checkUnavailable checks that a fault-free run refuses no call with ServiceUnavailable, except around an election.
func (w *World) checkUnavailable() *model.Violation {
	if !w.plan.faultFree {
		return nil
	}
	spans := w.disturbed()
	for _, op := range w.clients.history {
		if op.refusedAt == 0 || overlaps(spans, time.Duration(op.Call), op.refusedAt) {
			continue
		}
		return model.NewViolation(model.ByFinalCheck, model.Live, op.Request.Queue(), "",
			"operation %d failed with ServiceUnavailable in a fault-free run: %s", model.OperationID(op.ID),
			describeRequest(op.Request))
	}
	return nil
}

func overlaps(spans []model.Span, from, to time.Duration) bool {
	for _, s := range spans {
		if int64(from) <= s.To && s.From <= int64(to) {
			return true
		}
	}
	return false
}
