package replica

import (
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/replica/clocks"
	"sqsd/node/replica/fitness"
	"sqsd/node/store"
	"sqsd/node/topology"
)

// frameRecorder is a Network that records the frames sent on it.
type frameRecorder struct {
	stubEnv
	frames *[][]byte
}

func (o frameRecorder) Send(_ topology.NodeID, _ topology.ShardID, frame []byte) {
	*o.frames = append(*o.frames, frame)
}

func TestAnnouncementIsBackwardCompatible(t *testing.T) {
	beat := &raftpb.Message{Type: new(raftpb.MsgHeartbeatResp), From: new(uint64(2)), To: new(uint64(1)), Term: new(uint64(3))}
	for _, test := range []struct {
		supported, shard codec.Format
		kind             raftpb.MessageType
		announced        codec.Format
	}{
		{codec.NextFormat, codec.Format1, raftpb.MsgHeartbeatResp, codec.NextFormat},
		{codec.NextFormat, codec.Format1, raftpb.MsgAppResp, codec.Format1},
		{codec.Format1, codec.Format1, raftpb.MsgHeartbeatResp, codec.Format1},
		{codec.NextFormat, codec.NextFormat, raftpb.MsgHeartbeatResp, codec.Format1}, // the shard is already upgraded, so the field is omitted
	} {
		frames := &[][]byte{}
		r := &Replica{
			cfg: Config{Format: test.supported, Fitness: fitness.New(fitness.Config{})},
			env: Env{Network: frameRecorder{stubEnv{t}, frames}}, applied: store.Applied{Format: test.shard},
			peers: map[topology.NodeID]*peerState{}, machine: &queue.Machine{},
		}
		beat.Type = &test.kind
		r.sendRaft(beat)
		got := raftMessage((*frames)[0])
		if announced := announcedFormat(got); announced != test.announced {
			t.Errorf("%+v: announced format %d", test, announced)
		}
		got.ProtoReflect().SetUnknown(nil)
		if !proto.Equal(got, beat) {
			t.Errorf("%+v: message without additional fields = %v, want %v", test, got, beat)
		}
	}
}

func TestCommonFormatNeedsFreshAnnouncements(t *testing.T) {
	now := time.Hour
	fresh, old := now-time.Second, now-time.Minute
	for _, test := range []struct {
		name      string
		announced map[topology.NodeID]announcement
		want      codec.Format
	}{
		{"no announcements", nil, 0},
		{"missing announcement", map[topology.NodeID]announcement{2: {format: codec.NextFormat, at: fresh}}, codec.ServedFormat},
		{"older voter", map[topology.NodeID]announcement{2: {format: olderFormat, at: fresh}, 3: {format: codec.NextFormat, at: fresh}}, 0},
		{"older learner", map[topology.NodeID]announcement{2: {format: codec.NextFormat, at: fresh}, 3: {format: olderFormat, at: fresh}},
			codec.ServedFormat},
		{"stale voter", map[topology.NodeID]announcement{2: {format: codec.NextFormat, at: old}, 3: {format: codec.NextFormat, at: fresh}}, 0},
		{"stale learner", map[topology.NodeID]announcement{2: {format: codec.NextFormat, at: fresh}, 3: {format: codec.NextFormat, at: old}},
			codec.ServedFormat},
		{"all upgraded", map[topology.NodeID]announcement{2: {format: codec.NextFormat, at: fresh}, 3: {format: codec.NextFormat, at: fresh}},
			codec.NextFormat},
	} {
		members := topology.Members{Voters: []topology.NodeID{1, 2}, Learners: []topology.NodeID{3}, Removed: []topology.MemberID{4}}
		cfg := singleNodeConfig()
		cfg.Format = codec.NextFormat
		r := &Replica{cfg: cfg, members: members, env: Env{Clock: manualEnv{elapsed: &now}}, formats: formatTable{announced: test.announced}}
		if got := r.commonFormat(); got != test.want {
			t.Errorf("%s: format %d, want %d", test.name, got, test.want)
		}
	}
}

func TestAnnouncementsAreScopedToTerm(t *testing.T) {
	now := time.Hour
	r := &Replica{env: Env{Clock: manualEnv{elapsed: &now}}, lead: leaderView{term: 7, leading: true}, machine: &queue.Machine{}}
	r.service.init(r)
	r.time.SharedTime = &clocks.SharedTime{}
	r.tickClusterTime()
	r.startLeadership()
	deliver := func(term uint64, supported codec.Format) {
		member := &Replica{cfg: Config{Format: supported}, applied: store.Applied{Format: codec.Format1}, machine: &queue.Machine{}}
		m := &raftpb.Message{Type: new(raftpb.MsgHeartbeatResp), Term: &term}
		b, err := appendProto(nil, m)
		if err != nil {
			t.Fatal(err)
		}
		got := &raftpb.Message{}
		if err := proto.Unmarshal(member.appendFields(b, m), got); err != nil {
			t.Fatal(err)
		}
		r.noteFormat(2, got)
	}
	for i, step := range []struct {
		term      uint64
		announces codec.Format
		want      codec.Format
	}{
		{6, codec.NextFormat, 0}, {7, codec.Format1, codec.Format1}, {7, codec.NextFormat, codec.NextFormat},
		{6, codec.Format1, codec.NextFormat},
		{7, codec.Format1, codec.Format1}, {8, codec.NextFormat, codec.Format1},
	} {
		deliver(step.term, step.announces)
		if got := r.formats.announced[2].format; got != step.want {
			t.Errorf("step %d: recorded format %d, want %d", i, got, step.want)
		}
	}
	r.time.SharedTime = &clocks.SharedTime{}
	r.tickClusterTime()
	r.startLeadership()
	if len(r.formats.announced) > 0 {
		t.Error("announcements from the previous term were not cleared")
	}
}
