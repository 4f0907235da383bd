package replica

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/replica/fitness"
	"sqsd/node/replica/internal/divergence"
	"sqsd/node/replica/internal/snapshot"
	"sqsd/node/topology"
	"sqsd/wire"
)

// frameKind is the type tag of a frame. The values are part of the wire format.
type frameKind byte

const (
	// frameRaft carries one raft message, and the incarnations of both ends.
	frameRaft frameKind = iota + 1
	// frameForward forwards a call to the leader.
	frameForward
	// frameReply is the leader's response to a forwarded call.
	frameReply
	// frameReject guarantees that the receiver of a forwarded call has not executed it and never will.
	frameReject
	// frameCancel reports that the client of a forwarded call has stopped waiting.
	frameCancel
	// frameCrossCall is a call to another shard, and frameCrossReply is its response.
	frameCrossCall
	frameCrossReply
	// framePing and framePong measure the clock offset between two nodes.
	framePing
	framePong
	// frameChunk carries a snapshot chunk, and frameChunkAck acknowledges it.
	frameChunk
	frameChunkAck
	// frameRemoved tells a member that it was removed from the shard. It has no body.
	frameRemoved
	// frameRolledBack tells a replica that its disk has lost writes that it acknowledged.
	frameRolledBack
	// frameChecksum carries a replica's checksum, and frameOtherChecksum is the response if the receiver's differs.
	frameChecksum
	frameOtherChecksum
	// frameCreditedReply is a frameReply that is charged to the leader's response window, and frameCredit returns or renews that credit.
	frameCreditedReply
	frameCredit
	// frameFitness follows a pong, and carries a fitness.Report.
	frameFitness
	// frameStoppingPong is the framePong of a node that is shutting down.
	frameStoppingPong
	// frameConfirmedPong is the framePong of a node whose time a majority of the clocks has confirmed.
	frameConfirmedPong
	// frameSyncNotice tells a follower that the leader has synced an entry with its calls.
	frameSyncNotice
)

// isClock reports whether frames of this kind carry a clockFrame.
func (k frameKind) isClock() bool {
	return k == framePing || k == framePong || k == frameStoppingPong || k == frameConfirmedPong
}

// frameLayouts are the formats that introduced a frame layout. Every frame starts with one of them.
var frameLayouts = []codec.Format{codec.Format1, codec.FormatRejoin}

// startFrame returns a frame header, with capacity for a body of the given size.
func startFrame(kind frameKind, size int) []byte {
	return append(make([]byte, 0, size+2), byte(codec.Format1), byte(kind))
}

// startFrameOf is like startFrame, but the header also names a member: the sender of a ping or pong, or the receiver of a chunk or
// frameRemoved. A format 1 header has no such field, and implies the node's first member id.
func startFrameOf(member topology.MemberID, kind frameKind, size int) []byte {
	b := startFrame(kind, size)
	if !member.IsFirst() {
		b[0] = byte(codec.FormatRejoin)
		b = binary.AppendUvarint(b, uint64(member))
	}
	return b
}

// newFrame encodes a frame whose body is a record.
func newFrame(kind frameKind, body codec.Record) []byte {
	return codec.Append(startFrame(kind, 62), body)
}

// newFrameWith encodes a frame whose body is a record followed by raw data.
func newFrameWith(kind frameKind, head codec.Record, data []byte) []byte {
	return append(codec.Append(startFrame(kind, 62+len(data)), head), data...)
}

// frameHead is a decoded frame header.
type frameHead struct {
	kind   frameKind
	member topology.MemberID // see startFrameOf; 0 for the first member of its node
}

// openFrame splits a frame into its header and body. It rejects formats newer than newest.
func openFrame(b []byte, newest codec.Format) (h frameHead, body []byte, err error) {
	if err := codec.CheckFormat(b, newest); err != nil {
		return h, nil, fmt.Errorf("frame: %w", err)
	}
	if len(b) < 2 || !slices.Contains(frameLayouts, codec.Format(b[0])) {
		return h, nil, errors.New("frame is too short or has an unknown format")
	}

	h.kind = frameKind(b[1])
	body = b[2:]
	if h.kind < frameRaft || h.kind > frameSyncNotice {
		return h, nil, fmt.Errorf("frame of unknown kind %d", h.kind)
	}

	if codec.Format(b[0]) >= codec.FormatRejoin {
		id, n := binary.Uvarint(body)
		if n <= 0 {
			return h, nil, fmt.Errorf("frame: %w", codec.ErrShort)
		}
		h.member = topology.MemberID(id)
		body = body[n:]
	}
	return h, body, nil
}

// IsRequestFrame reports whether a frame carries a forwarded call or its outcome. These are not sent again if they are lost, although
// a call depends on them. The simulator's fault record uses it.
func IsRequestFrame(frame []byte) bool {
	head, _, err := openFrame(frame, codec.NextFormat)
	isCallOrOutcome := head.kind >= frameForward && head.kind <= frameCancel
	return err == nil && (isCallOrOutcome || head.kind == frameCreditedReply || head.kind == frameCredit)
}

// forwardFrame is the body of frameForward. The request follows the other fields.
type forwardFrame struct {
	term uint64 // the leader's term as the sender knows it; only the leader of that term may execute the call
	boot uint64 // the sender's boot nonce
	id   uint64 // the call's id, which increases within a boot
	low  uint64 // the lowest id that the sender still waits for
	age  uint64 // ms since the call arrived
	by   *wire.Access
	raw  []byte // the encoded request
}

// Code implements codec.Record.
func (f *forwardFrame) Code(c *codec.Coder) {
	c.Uints(&f.term, &f.boot, &f.id, &f.low, &f.age)
	codeAccess(c, &f.by)
}

// replyFrame is the body of frameReply, frameCreditedReply and frameCrossReply.
type replyFrame struct {
	boot, id uint64
	result   Result
}

// Code implements codec.Record.
func (f *replyFrame) Code(c *codec.Coder) {
	c.Uints(&f.boot, &f.id)
	f.result.At.code(c)
	result := queue.Result{Response: f.result.Response, Err: f.result.Err}
	result.Code(c)
	if c.Reading() {
		f.result.Response, f.result.Err = result.Response, result.Err
	}
}

// rejectFrame is the body of frameReject.
type rejectFrame struct {
	boot, id uint64
	emptyAt  Position // where the leader found the queue empty for this receive; zero if it did not
}

// Code implements codec.Record.
func (f *rejectFrame) Code(c *codec.Coder) {
	c.Uints(&f.boot, &f.id)
	empty := f.emptyAt != (Position{})
	c.Bool(&empty)
	f.emptyAt.code(c)
}

// cancelFrame is the body of frameCancel.
type cancelFrame struct{ boot, id uint64 }

// Code implements codec.Record.
func (f *cancelFrame) Code(c *codec.Coder) { c.Uints(&f.boot, &f.id) }

// clockFrame is the body of a ping or a pong.
type clockFrame struct {
	pong        bool          // not encoded; derived from the frame kind
	stopping    bool          // likewise
	confirmed   bool          // likewise
	correction  int64         // the sender's cluster time minus its wall clock, in milliseconds; only in a confirmed pong
	sent        time.Duration // when the ping was sent, on its sender's monotonic clock; a pong echoes it
	wall        wire.Time     // the sender's wall clock; only in a pong
	incarnation uint64        // the sender's incarnation
	startState  startState    // what the sender's disk held when its replica was opened
	lowOnDisk   bool          // the sender is low on disk space; only in a pong
	drained     bool          // the sender is avoiding leadership; only in a pong
}

// clockFrameOf returns a frame with the fields that follow from its kind.
func clockFrameOf(kind frameKind) clockFrame {
	return clockFrame{pong: kind != framePing, stopping: kind == frameStoppingPong, confirmed: kind == frameConfirmedPong}
}

// Code implements codec.Record.
func (f *clockFrame) Code(c *codec.Coder) {
	c.Int((*int64)(&f.sent))
	if f.pong {
		c.Time(&f.wall)
		c.Bool(&f.lowOnDisk)
		c.Bool(&f.drained)
	}
	if f.confirmed {
		c.Int(&f.correction)
	}
	c.Uint(&f.incarnation)
	f.startState.code(c)
}

func (p *Position) code(c *codec.Coder) {
	c.Uint32((*uint32)(&p.Shard))
	c.Uint(&p.Index)
	c.Uint32(&p.Sub)
	c.Bool(&p.Read)
	c.Time(&p.Time)
	codec.ID(c, &p.Proposer)
	c.Uints(&p.Boot, &p.Seq)
}

// receiveFrame handles a frame from a peer, or from another shard on this node. Malformed frames are dropped, which is equivalent to
// network loss. Frames from non-members are accepted: the sender may have become a member, or even the leader, in entries that this replica
// lacks, and nodes outside the shard forward calls.
func (r *Replica) receiveFrame(from topology.NodeID, b []byte) {
	r.peer(from).noteFrame(r.elapsed())
	r.noteTraffic(from, len(b))
	if err := r.dispatch(from, b); err != nil {
		if errors.Is(err, codec.ErrNewerFormat) {
			r.probe(ProbeNewerFrameDropped)
		} else {
			r.probe(ProbeMalformedFrameDropped)
		}
		r.env.Host.Logf(r.cfg.Shard, "dropped a frame of %d bytes from node %d: %v", len(b), from, err)
	}
}

func (r *Replica) dispatch(from topology.NodeID, b []byte) error {
	head, body, err := openFrame(b, r.cfg.Format)
	if err != nil {
		return err
	}

	self := cmp.Or(head.member, topology.MemberID(r.cfg.Node)) == r.member && !r.rejoining // meaningful only if the header names the receiver
	switch head.kind {
	case frameRaft:
		err = r.receiveRaft(from, body)
	case framePing, framePong, frameStoppingPong, frameConfirmedPong:
		f := clockFrameOf(head.kind)
		if err = r.coder.Read(string(body), &f); err == nil {
			r.receiveClock(cmp.Or(head.member, topology.MemberID(from)), f)
		}
	case frameFitness:
		var f fitness.Report
		if err = codec.Read(body, &f); err == nil {
			r.cfg.Fitness.NoteReport(from, f)
		}
	case frameChunk:
		var f snapshot.Chunk
		if f.Data, err = codec.ReadHead(body, &f); err == nil && self {
			err = r.receiveChunk(from, f)
		}
	case frameChunkAck:
		var f snapshot.Head
		if err = codec.Read(body, &f); err == nil {
			r.receiveChunkAck(from, f)
		}
	case frameRemoved:
		if self {
			r.noteRemoved()
		}
	case frameRolledBack:
		var f rolledBackFrame
		if err = codec.Read(body, &f); err == nil {
			r.receiveRolledBack(from, f)
		}
	case frameChecksum:
		var f divergence.Checksum
		if err = codec.Read(body, &f); err == nil {
			r.receiveChecksum(from, f)
		}
	case frameOtherChecksum:
		var f divergence.Checksum
		if err = codec.Read(body, &f); err == nil {
			r.receiveOtherChecksum(from, f)
		}
	default:
		err = r.service.dispatchRequestFrame(from, head.kind, body)
	}
	return err
}

// dispatchRequestFrame handles the frames of the request layer. Decoded requests and responses alias body.
func (s *service) dispatchRequestFrame(from topology.NodeID, kind frameKind, body []byte) (err error) {
	switch kind {
	case frameForward:
		var f forwardFrame
		if f.raw, err = codec.ReadHead(body, &f); err == nil {
			err = s.receiveForward(from, f)
		}
	case frameReply:
		var f replyFrame
		if err = codec.Borrow(body, &f); err == nil {
			s.receiveReply(f, func() {})
		}
	case frameCreditedReply:
		var f replyFrame
		if err = codec.Borrow(body, &f); err == nil {
			s.receiveCreditedReply(from, f)
		}
	case frameCredit:
		var f creditFrame
		if err = s.r.coder.Read(string(body), &f); err == nil {
			s.receiveCredit(from, f)
		}
	case frameSyncNotice:
		var f syncNotice
		if err = codec.Borrow(body, &f); err == nil {
			s.receiveSyncNotice(f)
		}
	case frameReject:
		var f rejectFrame
		if err = codec.Read(body, &f); err == nil {
			s.receiveReject(f)
		}
	case frameCancel:
		var f cancelFrame
		if err = codec.Read(body, &f); err == nil {
			s.receiveCancel(from, f)
		}
	case frameCrossCall:
		var f crossCallFrame
		if f.raw, err = codec.ReadHead(body, &f); err == nil {
			err = s.receiveCrossCall(from, f)
		}
	case frameCrossReply:
		var f replyFrame
		if err = codec.Borrow(body, &f); err == nil {
			s.receiveCrossReply(f)
		}
	}
	return err
}
