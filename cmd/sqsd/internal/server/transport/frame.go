package transport

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"sqsd/node/peers/link"
	"sqsd/node/topology"
)

// Frame is what one replica of a shard sends to another.
type Frame = link.Frame

// maxFrameBytes limits the body of a frame. The largest is a raft message with a megabyte of commands plus one more command, which may be a
// batch of messages.
const maxFrameBytes = 16 << 20

// A frame on the wire: length of the body, checksum of shard and body, shard, body. Integers are little endian.
const frameHeader = 12

// errBadFrame means that received bytes are not a valid frame.
var errBadFrame = errors.New("bad frame")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func appendFrame(b []byte, f Frame) []byte {
	return append(append(appendHeader(b, f), f.Body...), f.Tail...)
}

func appendHeader(b []byte, f Frame) []byte {
	b = append(b, make([]byte, frameHeader)...)
	h := b[len(b)-frameHeader:]
	binary.LittleEndian.PutUint32(h[0:], uint32(f.Len()))
	binary.LittleEndian.PutUint32(h[8:], uint32(f.Shard))
	sum := crc32.Update(crc32.Checksum(h[8:], castagnoli), castagnoli, f.Body)
	binary.LittleEndian.PutUint32(h[4:], crc32.Update(sum, castagnoli, f.Tail))
	return b
}

// readFrame reads one frame, whose header may claim up to limit bytes. The caller owns the body. The error is io.EOF only between frames.
func readFrame(r *bufio.Reader, limit uint32) (Frame, error) {
	var h [frameHeader]byte
	if _, err := io.ReadFull(r, h[:]); err != nil {
		return Frame{}, err
	}

	length := binary.LittleEndian.Uint32(h[0:])
	if length > limit {
		return Frame{}, fmt.Errorf("%w: length %d exceeds the limit of %d", errBadFrame, length, limit)
	}

	body := make([]byte, length)
	if _, err := io.ReadFull(r, body); err != nil {
		return Frame{}, unexpected(err)
	}

	sum := crc32.Update(crc32.Checksum(h[8:], castagnoli), castagnoli, body)
	if want := binary.LittleEndian.Uint32(h[4:]); sum != want {
		return Frame{}, fmt.Errorf("%w: checksum %08x does not match %08x", errBadFrame, sum, want)
	}
	return Frame{Shard: topology.ShardID(binary.LittleEndian.Uint32(h[8:])), Body: body}, nil
}

// buffered reports whether a whole frame can be read without waiting.
func buffered(r *bufio.Reader) bool {
	if r.Buffered() < frameHeader {
		return false
	}
	h, err := r.Peek(4)
	return err == nil && r.Buffered()-frameHeader >= int(binary.LittleEndian.Uint32(h))
}

func unexpected(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
