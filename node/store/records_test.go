package store

import (
	"bytes"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"sqsd/node/codec"
	"sqsd/node/codec/codectest"
	"sqsd/node/queue"
	"sqsd/node/topology"
)

// examples returns an example of every key and record.
func examples() []codectest.Example {
	term, vote, commit, index := uint64(7), uint64(2), uint64(300), uint64(41)
	entry := &raftpb.Entry{Index: &index, Term: &term, Type: raftpb.EntryNormal.Enum(), Data: []byte("data")}
	stamp := queue.Stamp{Time: 1_700_000_000_000, Limits: queue.DefaultLimits()}
	limited := stamp
	limited.Limits.PurgeWindow = 0
	named := stamp
	named.Namespace = queue.Namespace{Account: "123456789012", Region: "eu-west-1"}
	deferred := stamp
	deferred.ExpiryDeferral = &queue.ExpiryDeferral{HeldAt: stamp.Time, Lead: 300}
	unconfirmed := stamp
	unconfirmed.ExpiryDeferral = &queue.ExpiryDeferral{HeldAt: stamp.Time, Unconfirmed: true}
	spaced := stamp
	spaced.NextTaskStep = stamp.Time + 400
	rejoined := topology.MemberID(3).Next()
	meta := func() codec.Record { return &LogMeta{} }
	members := func() codec.Record { return &topology.Members{} }
	return []codectest.Example{
		{Name: "key-entry", Data: entryKey(5, 0x0102)},
		{Name: "key-hard-state", Data: hardKey(5)},
		{Name: "key-meta", Data: metaKey(5)},
		{Name: "key-applied", Data: appliedKey(5, 2)},
		{Name: "key-sends", Data: sendsKey(5)},
		{Name: "key-term", Data: NewState(nil, 5, 2).termKey(7)},
		{Name: "history", Data: codec.Append(nil, &History{[rememberedTerms]termFact{7: {7, 41}}, [rememberedTerms]termFact{7: {7, 99}}})},
		codectest.Record("record-term", &termFact{7, 41}, func() codec.Record { return &termFact{} }),
		{Name: "key-members", Data: membersKey(5, 2)},
		codectest.Record("record-meta", &LogMeta{Generation: 2, Index: 40, Term: 6, Voters: []uint64{1, 2, 3}}, meta),
		codectest.Record("record-meta-returned", &LogMeta{Generation: 2, Index: 40, Term: 6, Member: rejoined}, meta),
		codectest.Record("record-applied", &Applied{Index: 41, Term: 7, Format: codec.Format1}, func() codec.Record { return &Applied{} }),
		codectest.Record("record-members", &topology.Members{
			Voters: []topology.NodeID{1, 2}, Learners: []topology.NodeID{5}, Removed: []topology.MemberID{3, 4},
			Claims: []topology.Claim{{Node: 5, By: "e:1"}},
		}, members),
		codectest.Record("record-members-returned", &topology.Members{
			Voters: []topology.NodeID{1, 2, 3}, Removed: []topology.MemberID{4, rejoined},
		}, members),
		{Name: "record-hard-state", Data: encodeHardState(&raftpb.HardState{Term: &term, Vote: &vote, Commit: &commit}), Decode: recodeHardState},
		{Name: "record-entry", Data: encodeLogEntry(entry), Decode: recodeLogEntry},
		{Name: "record-change-entry", Data: encodeLogEntry(changeEntry(raftpb.ConfChangeAddLearnerNode, 5)), Decode: recodeLogEntry},
		{Name: "entry-header", Data: header(codec.Format1, stamp), Decode: recodeHeader},
		{Name: "entry-header-limits", Data: header(codec.Format1, limited), Decode: recodeHeader},
		{Name: "entry-header-4", Data: header(codec.Format4, stamp), Decode: recodeHeader},
		{Name: "entry-header-4-pipelined", Decode: recodeHeader, Data: codec.Append(nil, &EntryHeader{
			Format: codec.Format4, Proposer: 1, Boot: 99, Seq: 12, Stamp: stamp, Count: 2, After: stamp.Time - 1,
		})},
		{Name: "entry-header-6-reprieve", Data: header(codec.Format6, deferred), Decode: recodeHeader},
		{Name: "entry-header-7-unconfirmed", Data: header(codec.Format7, unconfirmed), Decode: recodeHeader},
		{Name: "entry-header-10-task-step", Data: header(codec.Format10, spaced), Decode: recodeHeader},
		{Name: "entry-header-4-namespace", Data: header(codec.Format4, named), Decode: recodeHeader},
	}
}

// changeEntry returns a membership change entry.
func changeEntry(kind raftpb.ConfChangeType, id uint64) *raftpb.Entry {
	data, err := proto.Marshal(&raftpb.ConfChangeV2{
		Changes: []*raftpb.ConfChangeSingle{{Type: kind.Enum(), NodeId: &id}}, Context: []byte("context"),
	})
	if err != nil {
		panic(err)
	}
	return &raftpb.Entry{Term: new(uint64(7)), Type: raftpb.EntryConfChangeV2.Enum(), Data: data}
}

func header(format codec.Format, stamp queue.Stamp) []byte {
	return codec.Append(nil, &EntryHeader{Format: format, Proposer: 1, Boot: 99, Seq: 12, Stamp: stamp, Count: 2})
}

func encodeLogEntry(e *raftpb.Entry) []byte { return append(logEntryHead(e), e.GetData()...) }

func recodeHardState(b []byte, newest codec.Format) ([]byte, error) {
	h, err := decodeHardState(b, newest)
	return encodeHardState(h), err
}

func recodeLogEntry(b []byte, newest codec.Format) ([]byte, error) {
	e, err := decodeLogEntry(41, b, newest)
	if err != nil {
		return nil, err
	}
	return encodeLogEntry(e), nil
}

func recodeHeader(b []byte, newest codec.Format) ([]byte, error) {
	commands := []byte{0, 0} // the example's two commands, both empty
	h, _, err := ReadEntry(append(bytes.Clone(b), commands...), newest)
	return codec.Append(nil, &h), err
}

func TestFormats(t *testing.T) { codectest.Check(t, examples()) }

func FuzzFormats(f *testing.F) { codectest.Fuzz(f, examples()) }
