package host

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"sqsd/node/queue"
	"sqsd/node/replica"
)

func TestMergeQueues(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		names := rapid.SliceOf(rapid.StringMatching(`[a-c]{1,4}`)).Draw(t, "names")
		slices.Sort(names)
		byShard := make([][]replica.QueueStatus, rapid.IntRange(1, 5).Draw(t, "shards"))
		for _, name := range names {
			shard := rapid.IntRange(0, len(byShard)-1).Draw(t, "shard")
			byShard[shard] = append(byShard[shard], replica.QueueStatus{Status: queue.Status{Name: name}})
		}
		limit := rapid.IntRange(0, len(names)+1).Draw(t, "most")
		got := MergeQueues(byShard, limit)
		if !slices.EqualFunc(got, names[:min(limit, len(names))], func(q replica.QueueStatus, name string) bool { return q.Name == name }) {
			t.Fatalf("%+v", got)
		}
	})
}
