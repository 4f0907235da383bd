package replica

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

func TestFramesAreClassifiedWithoutAllocating(t *testing.T) {
	message := func(kind raftpb.MessageType, entries ...*raftpb.Entry) []byte {
		head := appendVarintField(newFrame(frameRaft, &incarnations{300, 1}), formatField, 4)
		frame, err := appendProto(head, &raftpb.Message{Type: kind.Enum(), Term: new(uint64(7)), Entries: entries})
		if err != nil {
			t.Fatal(err)
		}
		return frame
	}
	for want, frames := range [][][]byte{
		ControlFrame: {
			message(raftpb.MsgHeartbeat), message(raftpb.MsgHeartbeatResp), message(raftpb.MsgPreVote), message(raftpb.MsgPreVoteResp),
			message(raftpb.MsgVote), message(raftpb.MsgVoteResp), message(raftpb.MsgTimeoutNow), startFrame(framePing, 0),
			startFrameOf(1<<40|1, framePong, 0),
		},
		AppendFrame:  {message(raftpb.MsgApp), message(raftpb.MsgApp, &raftpb.Entry{Data: make([]byte, 1<<20)})},
		RequestFrame: {startFrame(frameForward, 0), startFrame(frameReply, 0), startFrame(frameReject, 0), startFrame(frameCancel, 0)},
		OtherFrame: {
			message(raftpb.MsgAppResp), startFrame(frameChunk, 0), startFrame(frameCrossCall, 0), newFrame(frameRaft, &incarnations{}),
			[]byte(`{"id":1}`), nil,
		},
	} {
		for _, frame := range frames {
			var got FrameClass
			if allocations := testing.AllocsPerRun(100, func() { got = ClassifyFrame(frame) }); got != FrameClass(want) || allocations > 0 {
				t.Errorf("frame %.20x has class %d after %v allocations, want class %d", frame, got, allocations, want)
			}
		}
	}
}
