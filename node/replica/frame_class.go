package replica

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"

	"sqsd/node/codec"
)

// FrameClass tells a transport how urgent a frame is, and whether it may be discarded. Only the loss of a [RequestFrame] can fail a call.
type FrameClass uint8

const (
	// OtherFrame is any frame of no other class, such as an append acknowledgement, a snapshot chunk or a call between shards.
	OtherFrame FrameClass = iota
	// ControlFrame is a heartbeat, a vote, a ping or the response to one. Delaying it can cause an election.
	ControlFrame
	// AppendFrame is a raft MsgApp, with or without entries. A follower rejects one that overtakes earlier entries.
	AppendFrame
	// RequestFrame is a frame for which [IsRequestFrame] is true.
	RequestFrame
)

// ClassifyFrame returns a frame's class. It reads only the first bytes, and does not allocate unless they are malformed.
func ClassifyFrame(frame []byte) FrameClass {
	if len(frame) == 0 || !slices.Contains(frameLayouts, codec.Format(frame[0])) {
		return OtherFrame // package membership has its own encoding
	}

	head, body, err := openFrame(frame, codec.NextFormat)
	switch {
	case err != nil:
	case head.kind == frameRaft:
		return classifyRaft(body)
	case head.kind.isClock(), head.kind == frameFitness:
		return ControlFrame
	case IsRequestFrame(frame):
		return RequestFrame
	}
	return OtherFrame
}

func classifyRaft(body []byte) FrameClass {
	_, fields, _ := cutIncarnations(body)
	for {
		number, kind, size := protowire.ConsumeField(fields)
		if size < 0 {
			return OtherFrame
		}
		if number == raftTypeField && kind == protowire.VarintType {
			break
		}
		fields = fields[size:]
	}

	switch value, _ := protowire.ConsumeVarint(fields[protowire.SizeTag(raftTypeField):]); raftpb.MessageType(value) {
	case raftpb.MsgApp:
		return AppendFrame
	case raftpb.MsgHeartbeat, raftpb.MsgHeartbeatResp, raftpb.MsgPreVote, raftpb.MsgPreVoteResp, raftpb.MsgVote, raftpb.MsgVoteResp,
		raftpb.MsgTimeoutNow:
		return ControlFrame
	}
	return OtherFrame
}
