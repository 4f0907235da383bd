package backup

import (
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
