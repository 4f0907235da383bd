// Package linktest makes frames for tests of transports.
package linktest

import (
	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/peers/link"
	"sqsd/node/replica"
)

// headers are in format 1: the format and the kind, and for a raft message two incarnations and its type field.
var headers = [...][]byte{
	replica.ControlFrame: {1, 1, 1, 1, 8, byte(raftpb.MsgHeartbeat)},
	replica.AppendFrame:  {1, 1, 1, 1, 8, byte(raftpb.MsgApp)},
	replica.OtherFrame:   {1, 1, 1, 1, 8, byte(raftpb.MsgAppResp)},
	replica.RequestFrame: {1, 2},
}

// Frame returns a frame for shard 0 with the given class and a size of at least 6 bytes. Only its header is valid.
func Frame(class replica.FrameClass, size int) link.Frame {
	body := make([]byte, size)
	copy(body, headers[class])
	return link.Frame{Body: body}
}
