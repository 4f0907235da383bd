package backup

import (
	"errors"
	"io"
	"testing"

	"sqsd/node/queue"
)

// emptied is a part whose only shard waits for an import.
type emptied struct{ Part }

func (emptied) queues(*writer) []queue.ShardSummary {
	return []queue.ShardSummary{{Shard: 2, AwaitsImport: true}}
}

func TestWriteRejectsEmptiedShard(t *testing.T) {
	for _, missing := range [][]MissingShard{nil, {{Shard: 2}}} {
		_, err := Write(io.Discard, Header{}, []Part{emptied{}}, Options{QueuesOnly: true, Missing: missing, RejectEmptied: true})
		if (err == nil) != (missing != nil) {
			t.Errorf("with the missing shards %v, the error is %v", missing, err)
		}
	}
}

func TestBackupFailsIfItMissesAnAddedShard(t *testing.T) {
	c := newTestCluster(t, 3)
	c.apply(0, &queue.SplitCommand{Shards: 3, Migrate: true})
	for _, queuesOnly := range []bool{false, true} {
		for _, missing := range [][]MissingShard{nil, {{Shard: 1}}, {{Shard: 2}}} { // a waiting shard is both read and missing
			o := Options{QueuesOnly: queuesOnly, RejectEmptied: true, Missing: missing}
			_, err := Write(io.Discard, Header{}, []Part{Local(c.machines[:2], nil)}, o)
			if isListed := missing != nil && missing[0].Shard == 2; errors.Is(err, queue.ErrBarrierMismatch) == isListed {
				t.Errorf("%+v: got %v", o, err)
			}
		}
	}
}
