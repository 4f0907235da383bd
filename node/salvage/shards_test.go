package salvage

import (
	"testing"

	"sqsd/node/control/controller"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/topology"
)

func TestInitialShardRangeContainsActualCountDuringScaleOut(t *testing.T) {
	const initial, target = 3, 7
	for added := range target - initial + 1 {
		for stored := initial; stored <= target; stored++ {
			for _, settled := range []int{0, initial + added} {
				registry := controller.Registry{Shards: target, Settled: settled, AddedShards: make([][]topology.NodeID, added)}
				isLatest := stored == initial+added || stored == initial+added-1
				got := initialRange(stored, registry, isLatest)
				wantExact := settled == target || (isLatest && (added == 0 || stored == target))
				if got.Min > initial || got.Max < initial || (wantExact && got.Min != got.Max) {
					t.Errorf("%d stored, %d added, %d settled: %v initial shards, want %d", stored, added, settled, got, initial)
				}
			}
		}
	}
}

func TestControlGroupSupersedesShard0DespiteALowerRecordVersion(t *testing.T) {
	cfg, d := singleNodeConfig(), disk.Disk{Log: newStore(), State: newStore()}
	for shard, record := range map[topology.ShardID]queue.Nodes{
		0:                     {Version: 5, Document: `{"version":5,"control":[1]}`},
		topology.ControlShard: {Version: 1, Document: `{"version":6,"control":[1]}`},
	} {
		cfg.Shard = shard
		w := &workload{server: &server{t: t}}
		w.open(cfg, d, 1000)
		w.upgradeFormat()
		do(t, w.r, &queue.PutNodesCommand{Nodes: record})
	}
	if got, complete := readRegistry(cfg, Copy{Log: d.Log, State: d.State}); got.Version != 6 || !complete {
		t.Errorf("read version %d, complete %t; want version 6", got.Version, complete)
	}
}
