package world

import (
	"testing"

	"sqsd/model"
	"sqsd/node/topology"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// Shard 1 was added by a complete split, and shard 2 by one that has just begun.
func TestListingsWaitForImportOfRequiredShards(t *testing.T) {
	for req, needed := range map[wire.Request]topology.ShardID{
		&wire.ListTopicsRequest{}: 1, &wire.ListSubscriptionsRequest{}: 1, &wire.ListQueuesRequest{}: 2,
	} {
		for shard := range topology.ShardID(3) {
			plan := testClusterPlan(3, 3, 1<<20, 4096)
			plan.cluster.later = 2
			w := newWorld(plan, Options{})
			w.splits.settled[1], w.imports.restores.waits[shard] = 1, newShardRestore(2)
			var served event.Response
			served.Op = &model.Operation{Request: req, Call: 3}
			if v := w.guard(func() { checkWaitsForImport(w, served) }); (v != nil) != (shard < needed) {
				t.Errorf("%s succeeds while shard %d waits: got the violation %v", req.Action(), shard, v)
			}
		}
	}
}
