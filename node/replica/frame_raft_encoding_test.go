package replica

import (
	"testing"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

func FuzzDecodeRaftAgreesWithProtobuf(f *testing.F) {
	encoded, _ := appendProto(appendVarintField(nil, formatField, 5), &raftpb.Message{
		Type: raftpb.MsgApp.Enum(), Commit: new(uint64(3)),
		Entries: []*raftpb.Entry{{Term: new(uint64(2)), Data: []byte("data")}, {Index: new(uint64(4))}, {Data: []byte{}}},
	})
	for n := range len(encoded) + 1 {
		f.Add(encoded[:n])
	}
	f.Fuzz(func(t *testing.T, encoded []byte) {
		want := &raftpb.Message{}
		wantErr := proto.Unmarshal(encoded, want)
		_, got, err := decodeRaft(append([]byte{1, 1}, encoded...))
		if (err == nil) != (wantErr == nil) || (err == nil && !proto.Equal(got, want)) {
			t.Errorf("got %v, %v; want %v, %v", got, err, want, wantErr)
		}
	})
}

func TestEncodeRaftSharesLastEntry(t *testing.T) {
	large := &raftpb.Entry{Term: new(uint64(2)), Index: new(uint64(300)), Type: raftpb.EntryNormal.Enum(), Data: make([]byte, minSharedData)}
	m := &raftpb.Message{Type: raftpb.MsgApp.Enum(), Commit: new(uint64(3)), Entries: []*raftpb.Entry{{Data: []byte("first")}, large}}
	head, tail, err := encodeRaft(newFrame(frameRaft, &incarnations{1, 1}), m)
	if err != nil || &tail[0] != &large.Data[0] || ClassifyFrame(head) != AppendFrame {
		t.Fatalf("head %x, %v", head, err)
	}
	got := &raftpb.Message{}
	if err := proto.Unmarshal(RaftPayload(append(head, tail...)), got); err != nil || !proto.Equal(got, m) {
		t.Errorf("decoded %v, %v", got, err)
	}
}

// proposeEntry relies on this, although raft does not document it.
func TestRaftCopiesProposals(t *testing.T) {
	log := raft.NewMemoryStorage()
	_ = log.ApplySnapshot(&raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{
		Index: new(uint64(1)), ConfState: &raftpb.ConfState{Voters: []uint64{1}},
	}})
	n, err := raft.NewRawNode(&raft.Config{
		ID: 1, ElectionTick: 2, HeartbeatTick: 1, MaxInflightMsgs: 1, Storage: log, Logger: raftLogger{&Replica{}},
	})
	if err != nil {
		t.Fatal(err)
	}
	_ = n.Campaign()
	n.Advance(n.Ready())
	data := []byte("proposed")
	if err := n.Propose(data); err != nil {
		t.Fatal(err)
	}
	clear(data)
	if entries := n.Ready().Entries; string(entries[len(entries)-1].Data) != "proposed" {
		t.Errorf("the entries alias the proposal: %v", entries)
	}
}
