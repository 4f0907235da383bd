// Package linktest makes frames for tests of transports.
package linktest

import (
	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node"
	"sqsd/node/link"
)

// headers are in format 1: the format and the kind, and for a raft message two incarnations and its type field.
var headers = [...][]byte{
	node.ControlFrame: {1, 1, 1, 1, 8, byte(raftpb.MsgHeartbeat)},
	node.AppendFrame:  {1, 1, 1, 1, 8, byte(raftpb.MsgApp)},
	node.OtherFrame:   {1, 1, 1, 1, 8, byte(raftpb.MsgAppResp)},
	node.RequestFrame: {1, 2},
}

// Frame returns a frame for shard 0 with the given class and a size of at least 6 bytes. Only its header is valid.
func Frame(class node.FrameClass, size int) link.Frame {
	body := make([]byte, size)
	copy(body, headers[class])
	return link.Frame{Body: body}
}
