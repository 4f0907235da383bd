package replica

import (
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/replica/internal/snapshot"
	"sqsd/node/store"
)

var frameNames = map[frameKind]string{
	frameForward: "forwarded call", frameReply: "response", frameReject: "rejection", frameCancel: "cancellation",
	frameCrossCall: "cross-shard call", frameCrossReply: "cross-shard response", framePing: "ping", framePong: "pong",
	frameChunk: "snapshot chunk", frameChunkAck: "chunk acknowledgement", frameRemoved: "removal notice", frameRolledBack: "rollback notice",
	frameChecksum: "checksum", frameOtherChecksum: "differing checksum", frameCreditedReply: "response", frameCredit: "credit",
	frameFitness: "fitness report", frameStoppingPong: "pong during a shutdown", frameConfirmedPong: "pong",
	frameSyncNotice: "sync notice",
}

// DescribeFrame returns a line of text for a frame, and the [Tracer] keys of the calls that it carries. The text may change.
func DescribeFrame(frame []byte) (text string, calls []any) {
	head, body, err := openFrame(frame, codec.NextFormat)
	if err == nil {
		text, calls, err = describeBody(head.kind, body)
	}
	if err != nil {
		return "malformed frame: " + err.Error(), nil
	}
	return frameNames[head.kind] + text, calls
}

func describeBody(kind frameKind, body []byte) (text string, calls []any, err error) {
	var id cancelFrame // the other frames of a call start with the same fields
	switch kind {
	case frameRaft:
		return describeRaft(body)
	case frameForward:
		var f forwardFrame
		_, err = codec.ReadHead(body, &f)
		return fmt.Sprintf(" for term %d", f.term), []any{forwardKey{f.boot, f.id}}, err
	case frameReply, frameCreditedReply, frameReject, frameCancel:
		_, err = codec.ReadHead(body, &id)
		calls = []any{forwardKey(id)}
	case frameSyncNotice:
		var n syncNotice
		err = codec.Read(body, &n)
		text = fmt.Sprintf(" term=%d index=%d", n.term, n.index)
		for _, c := range n.calls {
			calls = append(calls, forwardKey{n.boot, c.id})
		}
	case frameCrossReply:
		_, err = codec.ReadHead(body, &id)
		calls = []any{crossCallKey(id)}
	case frameCrossCall:
		var f crossCallFrame
		f.raw, err = codec.ReadHead(body, &f)
		if req, err := queue.DecodeCommand(f.raw); err == nil {
			text = fmt.Sprintf(" from shard %d: %s %q", f.shard, req.Action(), req.Resource().Name)
		}
		calls = []any{crossCallKey{f.boot, f.id}}
	case frameChunk, frameChunkAck:
		var h snapshot.Head
		_, err = codec.ReadHead(body, &h)
		text = fmt.Sprintf(" %d at entry %d", h.Number, h.Index)
	}
	return text, calls, err
}

func describeRaft(body []byte) (text string, calls []any, err error) {
	_, m, err := decodeRaft(body)
	if err != nil {
		return "", nil, err
	}

	text = m.GetType().String()
	names := []string{"term", "logterm", "index", "commit", "hint"}
	for i, value := range []uint64{m.GetTerm(), m.GetLogTerm(), m.GetIndex(), m.GetCommit(), m.GetRejectHint()} {
		if value != 0 {
			text += fmt.Sprintf(" %s=%d", names[i], value)
		}
	}

	if m.GetReject() {
		text += " rejected"
	}
	if n := len(m.Entries); n > 0 {
		text += fmt.Sprintf(" entries=%d..%d", m.Entries[0].GetIndex(), m.Entries[n-1].GetIndex())
	}

	for _, e := range m.Entries {
		if e.GetType() != raftpb.EntryNormal {
			text += " (membership change)"
		} else if h, _, err := store.ReadEntry(e.GetData(), codec.NextFormat); err == nil {
			for i := range min(h.Count, len(e.GetData())) {
				calls = append(calls, commandKey{h.Stamp.Seed, i})
			}
		}
	}
	return text, calls, nil
}
