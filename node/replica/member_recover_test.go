package replica

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/store"
)

func TestRecoveredUsersSupersedeConflictingVersionInLog(t *testing.T) {
	known := queue.Users{Version: 7, Document: "acknowledged"}
	stored := queue.Users{Version: 6, Document: "applied"}
	for logged, want := range map[queue.Users]uint64{known: 7, {Version: 7, Document: "rival"}: 8, {Version: 8, Document: "next"}: 7} {
		for _, format := range []codec.Format{codec.ServedFormat, codec.FormatAbridgedUsers} {
			put := &queue.PutUsersCommand{Users: logged}
			entry := codec.Append(nil, &store.EntryHeader{Format: format, Count: 1})
			entry = codec.AppendBytes(entry, queue.AppendCommand(nil, put.Abridged(stored, format)))
			if got := outrank(known, stored, []*raftpb.Entry{{}, {Data: entry}}); got.Version != want || got.Document != known.Document {
				t.Errorf("format %d: after %v the recovery stores %v, want the known document as version %d", format, logged, got, want)
			}
		}
	}
}
