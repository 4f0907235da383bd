package check

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/model"
	"sqsd/sim/internal/event"
)

func TestCommitIndex(t *testing.T) {
	const applied = 5
	for _, c := range []struct {
		name                 string
		acknowledged, commit uint64
		want                 model.Guarantee
	}{
		{"an applied entry", 0, applied, ""},
		{"an entry that no follower has", 0, applied + 1, model.Durable},
		{"an entry that a follower has", applied + 1, applied + 1, ""},
		{"the entry after that", applied + 1, applied + 2, model.Durable},
	} {
		expect(t, c.name, c.want, func(r *testRun) {
			r.Applying.Publish(event.Entry{Replica: replica(1), Index: applied, Term: 9})
			r.RaftSent.Publish(event.RaftMessage{Replica: replica(2), Kind: raftpb.MsgAppResp, Term: 9, Index: c.acknowledged})
			r.RaftSent.Publish(event.RaftMessage{Replica: replica(1), Kind: raftpb.MsgApp, Term: 9, Commit: c.commit})
		})
	}
}
