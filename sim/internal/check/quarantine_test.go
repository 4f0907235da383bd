package check

import (
	"testing"

	"sqsd/model"
	"sqsd/node/control/recovery"
	"sqsd/node/replica"
	"sqsd/sim/internal/event"
)

func TestQuarantineDeletion(t *testing.T) {
	quarantine := func(r *testRun) {
		r.Quarantined.Publish(1)
		r.Wiped.Publish(1)
	}
	recoverAt := func(kept uint64) func(*testRun) {
		return func(r *testRun) {
			r.RecoveryConfirmed.Publish(&recovery.Plan{Shards: []recovery.ShardPlan{{}}})
			r.RolledBack.Publish(event.Rollback{Kept: kept})
		}
	}
	rebuildAndApply := func(index uint64) func(*testRun) {
		return func(r *testRun) {
			r.Wiped.Publish(1)
			r.Advanced.Publish(event.Progress{Replica: replicaOn(1), Status: &replica.Status{Applied: index}})
		}
	}
	deleteAfter := func(steps ...func(*testRun)) func(*testRun) {
		return func(r *testRun) {
			r.Advanced.Publish(event.Progress{Replica: replicaOn(1), Status: &replica.Status{Applied: 9}})
			for _, step := range steps {
				step(r)
			}
			r.QuarantineDeleted.Publish(1)
		}
	}
	expect(t, "no recovery", "", deleteAfter(quarantine))
	expect(t, "a recovery keeps all entries", "", deleteAfter(quarantine, recoverAt(9)))
	expect(t, "a later recovery discards one", model.Durable, deleteAfter(quarantine, recoverAt(8)))
	expect(t, "an earlier recovery discards one", model.Durable, deleteAfter(recoverAt(8), quarantine))
	expect(t, "an empty restart, and no entry", "", deleteAfter(rebuildAndApply(1), recoverAt(0), quarantine))
	expect(t, "an empty restart, and one entry", model.Durable, deleteAfter(rebuildAndApply(2), recoverAt(0), quarantine))
}
