package replica

import (
	"testing"

	"sqsd/node/codec"
	"sqsd/node/codec/codectest"
	"sqsd/node/replica/fitness"
	"sqsd/node/replica/internal/snapshot"
	"sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/wire"
)

var position = Position{Shard: 3, Index: 70, Sub: 2, Time: 1_700_000_000_123, Proposer: 1, Boot: 99, Seq: 12}

// examples returns the frames whose encodings the golden files pin.
func examples() []codectest.Example {
	example := func(name string, data []byte, decode codectest.Decoder) codectest.Example {
		return codectest.Example{Name: "frame-" + name, Data: data, Decode: decode}
	}
	raw, unavailable := []byte("raw"), Result{Err: wire.Errorf(wire.ServiceUnavailable, "no"), At: position}
	notice := &syncNotice{term: 7, index: 41, leaderBoot: 98, boot: 99, calls: []noticedCall{{0, 5}, {3, 300}}}
	offered := &snapshot.Chunk{Head: chunkHead(41, 7, 3), Offer: snapshot.Offer{DiskBytes: 70_000, CanWait: true}}
	return []codectest.Example{
		example("forward", newFrameWith(frameForward, &forwardFrame{term: 7, boot: 99, id: 5, low: 4, age: 30}, raw), decodeFrame[forwardFrame]),
		example("forward-access", newFrameWith(frameForward, &forwardFrame{term: 7, boot: 99, id: 5, low: 4, age: 30, by: &guest}, raw),
			decodeFrame[forwardFrame]),
		example("reply", newFrame(frameReply, &replyFrame{boot: 99, id: 5, result: unavailable}), decodeFrame[replyFrame]),
		example("reject", newFrame(frameReject, &rejectFrame{boot: 99, id: 5, emptyAt: position}), decodeFrame[rejectFrame]),
		example("cancel", newFrame(frameCancel, &cancelFrame{boot: 99, id: 5}), decodeFrame[cancelFrame]),
		example("credited-reply", newFrame(frameCreditedReply, &replyFrame{boot: 99, id: 5, result: unavailable}), decodeFrame[replyFrame]),
		example("credit", newFrame(frameCredit, &creditFrame{boot: 99, id: 5, renews: true}), decodeFrame[creditFrame]),
		example("sync-notice", newFrame(frameSyncNotice, notice), decodeFrame[syncNotice]),
		example("fitness", newFrame(frameFitness, &fitness.Report{Slow: true, Cause: fitness.Disk}), decodeFrame[fitness.Report]),
		example("cross-call", newFrameWith(frameCrossCall, &crossCallFrame{boot: 99, id: 5, shard: 3}, raw), decodeFrame[crossCallFrame]),
		example("rolled-back", newFrame(frameRolledBack, &rolledBackFrame{incarnation: 4, term: 7, last: 41}), decodeFrame[rolledBackFrame]),
		example("removed", startFrame(frameRemoved, 0), decodeFrame[noBody]),
		example("removed-again", startFrameOf(rejoinedID(3), frameRemoved, 0), decodeFrame[noBody]),
		example("ping", ping(3), decodeFrame[clockFrame]),
		example("ping-returned", ping(rejoinedID(3)), decodeFrame[clockFrame]),
		example("confirmed-pong", newFrame(frameConfirmedPong, &clockFrame{pong: true, confirmed: true, sent: 5, wall: 9, correction: -7}),
			decodeFrame[clockFrame]),
		{Name: "stopping-pong", Data: newFrame(frameStoppingPong, &clockFrame{pong: true, sent: 5, wall: 9, drained: true, incarnation: 4})},
		codectest.Record("leader-history", &store.Lineage{Epoch: 2, Term: 7, Index: 41}, func() codec.Record { return &store.Lineage{} }),
		{Name: "announcement", Data: announcementFields()},
		example("chunk", newFrameWith(frameChunk, &snapshot.Chunk{Head: chunkHead(41, 7, 3)}, raw), decodeFrame[snapshot.Chunk]),
		example("chunk-offer", newFrameWith(frameChunk, offered, raw), decodeFrame[snapshot.Chunk]),
		example("chunk-ack", newFrame(frameChunkAck, new(chunkHead(41, 7, 3))), decodeFrame[snapshot.Head]),
	}
}

// rejoinedID returns the member id of a node that has rejoined a shard once.
func rejoinedID(node topology.NodeID) topology.MemberID {
	return topology.Members{Removed: []topology.MemberID{topology.MemberID(node)}}.ID(node)
}

func ping(sender topology.MemberID) []byte {
	return codec.Append(startFrameOf(sender, framePing, 0), &clockFrame{sent: 5, incarnation: 4, startState: startState{7, 2, 6, 41}})
}

// noBody is a body without fields.
type noBody struct{}

func (*noBody) Code(*codec.Coder) {}

// decodeFrame is the codectest.Decoder for frames with a body of type T.
func decodeFrame[T any, R interface {
	*T
	codec.Record
}](b []byte, newest codec.Format) ([]byte, error) {
	head, body, err := openFrame(b, newest)
	if err != nil {
		return nil, err
	}
	r := R(new(T))
	if f, ok := any(r).(*clockFrame); ok {
		*f = clockFrameOf(head.kind)
	}
	var request []byte
	if head.kind == frameForward || head.kind == frameCrossCall || head.kind == frameChunk {
		request, err = codec.ReadHead(body, r)
	} else {
		err = codec.Read(body, r)
	}
	if err != nil {
		return nil, err
	}
	return append(codec.Append(startFrameOf(head.member, head.kind, 0), r), request...), nil
}

func TestFormats(t *testing.T) { codectest.Check(t, examples()) }

func FuzzFormats(f *testing.F) { codectest.Fuzz(f, examples()) }
