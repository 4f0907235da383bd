package node

import (
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/store"
)

// outbox keeps the frames that a replica sends.
type outbox struct {
	still
	frames *[][]byte
}

func (o outbox) Send(_ NodeID, _ ShardID, frame []byte) { *o.frames = append(*o.frames, frame) }

func TestAMemberSaysWhatItKnowsAndOldBinariesReadItAsEver(t *testing.T) {
	beat := &raftpb.Message{Type: new(raftpb.MsgHeartbeatResp), From: new(uint64(2)), To: new(uint64(1)), Term: new(uint64(3))}
	for _, test := range []struct {
		knows, shard Format
		kind         raftpb.MessageType
		said         Format
	}{
		{NextFormat, codec.Format1, raftpb.MsgHeartbeatResp, NextFormat},
		{NextFormat, codec.Format1, raftpb.MsgAppResp, codec.Format1},
		{codec.Format1, codec.Format1, raftpb.MsgHeartbeatResp, codec.Format1},
		{NextFormat, NextFormat, raftpb.MsgHeartbeatResp, codec.Format1}, // nobody asks any more
	} {
		frames := &[][]byte{}
		r := &Replica{
			cfg: Config{Format: test.knows}, env: Env{Network: outbox{still{t}, frames}}, applied: store.Applied{Format: test.shard},
			peers: map[NodeID]*peerState{}, machine: &queue.Machine{},
		}
		beat.Type = &test.kind
		r.sendRaft(beat)
		got := raftMessage((*frames)[0])
		if said := announcedFormat(got); said != test.said {
			t.Errorf("%+v: the message says %d", test, said)
		}
		got.ProtoReflect().SetUnknown(nil)
		if !proto.Equal(got, beat) {
			t.Errorf("%+v: raft is given %v, want %v", test, got, beat)
		}
	}
}

func TestTheRaiseWaitsForTheLatestFreshWordOfEveryMember(t *testing.T) {
	now := time.Hour
	fresh, old := now-time.Second, now-time.Minute
	for _, test := range []struct {
		name string
		said map[NodeID]announcement
		want Format
	}{
		{"nobody has spoken", nil, 0},
		{"one is silent", map[NodeID]announcement{2: {format: NextFormat, at: fresh}}, 0},
		{"one knows less", map[NodeID]announcement{2: {format: NextFormat, at: fresh}, 3: {format: codec.Format1, at: fresh}}, codec.Format1},
		{"one has not spoken for long", map[NodeID]announcement{2: {format: NextFormat, at: fresh}, 3: {format: NextFormat, at: old}}, 0},
		{"all know", map[NodeID]announcement{2: {format: NextFormat, at: fresh}, 3: {format: NextFormat, at: fresh}}, NextFormat},
	} {
		members := Members{Voters: []NodeID{1, 2}, Learners: []NodeID{3}, Removed: []MemberID{4}}
		cfg := lone()
		cfg.Format = NextFormat
		r := &Replica{cfg: cfg, members: members, env: Env{Clock: ticking{elapsed: &now}}, formats: formatTable{announced: test.said}}
		if got := r.commonFormat(); got != test.want {
			t.Errorf("%s: format %d, want %d", test.name, got, test.want)
		}
	}
}

func TestALeaderGoesByTheLatestWordOfItsLeadership(t *testing.T) {
	now := time.Hour
	r := &Replica{env: Env{Clock: ticking{elapsed: &now}}, lead: leadership{term: 7, leading: true}}
	r.service.init(r)
	r.startLeadership()
	hear := func(term uint64, knows Format) {
		teller := &Replica{cfg: Config{Format: knows}, applied: store.Applied{Format: codec.Format1}, machine: &queue.Machine{}}
		m := &raftpb.Message{Type: new(raftpb.MsgHeartbeatResp), Term: &term}
		b, err := appendProto(nil, m)
		if err != nil {
			t.Fatal(err)
		}
		got := &raftpb.Message{}
		if err := proto.Unmarshal(teller.appendFields(b, m), got); err != nil {
			t.Fatal(err)
		}
		r.noteFormat(2, got)
	}
	for i, step := range []struct {
		term uint64
		says Format
		want Format
	}{
		{6, NextFormat, 0}, {7, codec.Format1, codec.Format1}, {7, NextFormat, NextFormat}, {6, codec.Format1, NextFormat},
		{7, codec.Format1, codec.Format1}, {8, NextFormat, codec.Format1},
	} {
		hear(step.term, step.says)
		if got := r.formats.announced[2].format; got != step.want {
			t.Errorf("step %d: the leader takes the member to know %d, want %d", i, got, step.want)
		}
	}
	r.startLeadership()
	if len(r.formats.announced) > 0 {
		t.Error("the leader remembers words of its last leadership")
	}
}
