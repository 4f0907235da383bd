package check

import (
	"testing"

	"sqsd/model"
	"sqsd/node/codec"
	"sqsd/node/control/recovery"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

func TestRollbackResetsAFormatOnlyIfItUndoesTheUpgrade(t *testing.T) {
	for kept, wantReset := range map[uint64]bool{9: true, 10: false} {
		r := newTestRun()
		for _, m := range voters {
			r.Started.Publish(event.Start{Machine: m, Format: codec.NewestFormat})
		}
		status := replica.Status{Format: codec.NewestFormat, Applied: 10, Members: topology.Members{Voters: voters}}
		r.Advanced.Publish(event.Progress{Replica: replicaOn(1), Status: &status})
		r.RecoveryConfirmed.Publish(&recovery.Plan{Shards: []recovery.ShardPlan{{}}})
		r.RolledBack.Publish(event.Rollback{Kept: kept})
		if isReset := r.record.Formats.UpgradedAt[0] == engine.Forever; isReset != wantReset {
			t.Errorf("after a rollback to entry %d, reset: %t, want %t", kept, isReset, wantReset)
		}
	}
}

func TestFormats(t *testing.T) {
	const old = ServedFormat
	at := func(machine topology.NodeID, format codec.Format, applied uint64) event.Progress {
		status := replica.Status{Format: format, Applied: applied, Members: topology.Members{Voters: voters}}
		return event.Progress{Replica: replicaOn(machine), Status: &status}
	}
	upgrade := func(r *testRun, machines ...topology.NodeID) {
		for _, m := range machines {
			r.Started.Publish(event.Start{Machine: m, Format: codec.NewestFormat})
		}
		r.Advanced.Publish(at(1, codec.NewestFormat, 10))
	}
	downgrade := func(r *testRun) {
		r.Started.Publish(event.Start{Machine: 1, Format: old})
		r.ReplicaOpened.Publish(at(1, old, 9))
	}
	expect(t, "all nodes support the format", "", func(r *testRun) { upgrade(r, 1, 2, 3) })
	expect(t, "one node does not", model.Live, func(r *testRun) { upgrade(r, 1, 2) })
	expect(t, "a replica lags", "", func(r *testRun) { upgrade(r, 1, 2, 3); r.Advanced.Publish(at(2, old, 9)) })
	expect(t, "a replica skips the upgrade", model.Durable, func(r *testRun) { upgrade(r, 1, 2, 3); r.Advanced.Publish(at(2, old, 10)) })
	expect(t, "an old binary starts before the upgrade", "", downgrade)
	expect(t, "an old binary starts after it", model.NoSilentCorruption, func(r *testRun) { upgrade(r, 1, 2, 3); downgrade(r) })
}
