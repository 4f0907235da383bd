package budget

import "testing"

func TestLogLimitsShrinkWithShardCount(t *testing.T) {
	b := &Budget{CheckpointBytes: 6 << 20, KeepBytes: 600 << 10}
	for i, want := range [][2]int{{3 << 20, 600 << 10}, {3 << 20, 300 << 10}, {2 << 20, minLogShare}} {
		b.AddReplica()
		if checkpoint, keep := b.LogLimits(3<<20, 3<<20); [2]int{checkpoint, keep} != want {
			t.Errorf("with %d shards the limits are %d and %d, want %v", i+1, checkpoint, keep, want)
		}
	}
}

func TestLatestReportReplacesAReplicasCharge(t *testing.T) {
	var b Budget
	var first, second Usage
	b.SetIncoming(&first, true, 100)
	b.SetIncoming(&first, true, 70)
	b.SetIncoming(&second, true, 5)
	if reserved, flush := b.ReservedByOthers(&second), b.FlushBytes(64); reserved != 70 || flush != 32 {
		t.Errorf("beside one snapshot, %d bytes are reserved and a flush has %d; want 70 and 32", reserved, flush)
	}
	b.SetIncoming(&first, false, 0)
	if reserved, flush := b.ReservedByOthers(&second), b.FlushBytes(64); reserved != 0 || flush != 64 {
		t.Errorf("after that snapshot, %d bytes are reserved and a flush has %d; want 0 and 64", reserved, flush)
	}
}
