package node

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/store"
)

func TestRecoveredUsersSupersedeConflictingVersionInLog(t *testing.T) {
	known := queue.Users{Version: 7, Document: "acknowledged"}
	for logged, want := range map[queue.Users]uint64{known: 7, {Version: 7, Document: "rival"}: 8, {Version: 8, Document: "next"}: 7} {
		entry := codec.Append(nil, &store.EntryHeader{Format: codec.ServedFormat, Count: 1})
		entry = codec.AppendBytes(entry, queue.AppendCommand(nil, &queue.PutUsersCommand{Users: logged}))
		if got := outrank(known, []*raftpb.Entry{{}, {Data: entry}}); got.Version != want || got.Document != known.Document {
			t.Errorf("after %v the recovery stores %v, want the known document as version %d", logged, got, want)
		}
	}
}
