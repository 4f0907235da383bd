package check

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"sqsd/model"
	"sqsd/sim/internal/event"
)

func TestHardState(t *testing.T) {
	const accept, grant = raftpb.MsgAppResp, raftpb.MsgVoteResp
	frame := func(kind raftpb.MessageType, to, term uint64, reject bool) []byte {
		b, err := proto.Marshal(&raftpb.Message{Type: &kind, To: &to, Term: &term, Reject: &reject})
		if err != nil {
			t.Fatal(err)
		}
		return append([]byte{1, 1, 9, 9}, b...) // version, kind, incarnations
	}
	for _, c := range []struct {
		name   string
		frames [][]byte
		want   model.Guarantee
	}{
		{"two votes in a term", [][]byte{frame(grant, 2, 5, false), frame(grant, 3, 5, false)}, model.Durable},
		{"a vote in an earlier term", [][]byte{frame(accept, 2, 6, false), frame(grant, 3, 5, false)}, model.Durable},
		{"a response in an earlier term", [][]byte{frame(grant, 2, 6, false), frame(accept, 3, 5, true)}, model.Durable},
		{"one vote, sent twice", [][]byte{frame(grant, 2, 5, false), frame(grant, 2, 5, false)}, ""},
		{"a vote and a rejection", [][]byte{frame(grant, 2, 5, false), frame(grant, 3, 5, true)}, ""},
		{"votes in increasing terms", [][]byte{frame(grant, 2, 5, false), frame(accept, 2, 6, false), frame(grant, 3, 7, false)}, ""},
		{"heartbeats need no sync", [][]byte{frame(raftpb.MsgHeartbeatResp, 2, 6, false), frame(grant, 3, 5, false)}, ""},
		{"other frames", [][]byte{frame(grant, 2, 5, false), {0xf0}, {1, 2, 3}}, ""},
	} {
		expect(t, c.name, c.want, func(r *testRun) {
			for _, f := range c.frames {
				if m, ok := event.ReadRaftMessage(replicaOn(1), f); ok {
					r.RaftSent.Publish(m)
				}
			}
		})
	}
}
