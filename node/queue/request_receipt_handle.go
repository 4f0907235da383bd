package queue

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"math"
	"math/bits"

	"sqsd/node/codec"
	"sqsd/wire"
)

// handle is a decoded receipt handle. It identifies one receive of one message in one incarnation of a queue. The text form is the
// base64url encoding of version(1) nonce(8) ordinal(8) token(8) size(4) checksum(4), with big-endian numbers. Version 1 has no size.
type handle struct {
	nonce   uint64 // identifies the queue; see newNonce
	ordinal uint64
	token   uint64 // identifies the receive: state.token, or its sizeProof if the handle has a size
	size    uint32 // the message's size, so that no replica reads a message to delete it; 0 before codec.FormatExactSizes
}

// The versions of a handle, and their lengths before the base64 encoding.
const (
	plainHandle, plainHandleBytes = 1, 1 + 3*8 + 4
	sizedHandle, sizedHandleBytes = 2, plainHandleBytes + 4
)

var (
	handleText  = base64.RawURLEncoding.Strict()
	handleTable = crc32.MakeTable(crc32.Castagnoli)
)

// handleOf returns the handle of a message's latest receive.
func handleOf(nonce uint64, s *state, r *message) handle {
	h := handle{nonce: nonce, ordinal: s.ordinal, token: s.token}
	if s.hasSizedHandle {
		h.size = uint32(max(1, r.size()))
		h.token = sizeProof(s.token, h.size)
	}
	return h
}

// sizeProof binds a size to a receive. A client that could edit or omit the size in its handles could evade its quota. It never sees the
// token itself, so it cannot compute the proof for another size.
func sizeProof(token uint64, size uint32) uint64 {
	var text [8 + 4]byte
	binary.BigEndian.PutUint64(text[:], token)
	binary.BigEndian.PutUint32(text[8:], size)
	sum := sha256.Sum256(text[:])
	return binary.BigEndian.Uint64(sum[:])
}

// isCurrentFor reports whether the handle is from a message's latest receive.
func (h handle) isCurrentFor(s *state) bool {
	return s.hasSizedHandle == (h.size != 0) && h.hasToken(s.token)
}

func (h handle) hasToken(token uint64) bool {
	if h.size != 0 {
		token = sizeProof(token, h.size)
	}
	return h.token == token
}

func (h handle) String() string {
	var buf [sizedHandleBytes]byte
	b := append(buf[:0], plainHandle)

	for _, n := range [...]uint64{h.nonce, h.ordinal, h.token} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	if h.size != 0 {
		b[0] = sizedHandle
		b = binary.BigEndian.AppendUint32(b, h.size)
	}

	b = binary.BigEndian.AppendUint32(b, crc32.Checksum(b, handleTable))
	return handleText.EncodeToString(b)
}

// parseHandle decodes a receipt handle and reports whether it is well-formed.
func parseHandle(text string) (handle, bool) {
	version, length := byte(plainHandle), plainHandleBytes
	if len(text) == handleText.EncodedLen(sizedHandleBytes) {
		version, length = sizedHandle, sizedHandleBytes
	}
	if len(text) != handleText.EncodedLen(length) {
		return handle{}, false
	}

	var b [sizedHandleBytes]byte
	n, err := handleText.Decode(b[:], []byte(text))
	if err != nil || n != length || b[0] != version {
		return handle{}, false
	}
	sum := length - 4
	if binary.BigEndian.Uint32(b[sum:]) != crc32.Checksum(b[:sum], handleTable) {
		return handle{}, false
	}

	number := func(i int) uint64 { return binary.BigEndian.Uint64(b[1+8*i:]) }
	h := handle{nonce: number(0), ordinal: number(1), token: number(2)}
	if version == plainHandle {
		return h, true
	}
	h.size = binary.BigEndian.Uint32(b[sum-4:])
	return h, h.size != 0
}

// newNonce returns a random nonce for a new queue, so that the handles of other incarnations do not match. From codec.FormatNamedHandles,
// the low 32 bits are a hash of the name, which distinguishes a deleted predecessor's handles from those of unrelated queues.
func (m *Machine) newNonce(queueName string) uint64 {
	var n uint64
	if m.format >= codec.FormatDerivedNonces { // a repair's replay must arrive at the nonce in the logged handles; see newToken
		n = deriveToken(&m.seed, m.command, math.MaxUint64)
	} else {
		n = m.random.Uint64()
	}

	if m.format >= codec.FormatNamedHandles {
		n = n<<32 | uint64(nameSum(queueName))
	}
	return n
}

func isNonceOf(nonce uint64, queueName string) bool { return uint32(nonce) == nameSum(queueName) }

func nameSum(queueName string) uint32 { return crc32.Checksum([]byte(queueName), handleTable) }

// handleState classifies a receipt handle.
type handleState uint8

const (
	foreign handleState = iota // the handle is malformed, or belongs to another queue or incarnation
	gone                       // the message was deleted, purged or has expired
	stale                      // the message was received again, or is visible again in a FIFO queue
	current                    // the handle is from the message's latest receive
)

// resolve finds the message of a receipt handle. It returns an error if the handle is foreign, and a message if it is current.
func (m *Machine) resolve(q *queue, text string) (*state, handleState, *wire.Error) {
	h, ok := parseHandle(text)
	isTooNew := h.size != 0 && m.format < codec.FormatExactSizes
	if !ok || isTooNew {
		return nil, foreign, wire.InvalidReceiptHandle(text)
	}

	if h.nonce != q.nonce {
		m.probe(ProbeForeignHandle)
		if m.format >= codec.FormatNamedHandles && isNonceOf(h.nonce, q.name) { // the issuing queue was deleted
			return nil, foreign, wire.NoSuchQueue()
		}
		return nil, foreign, wire.Errorf(wire.ReceiptHandleIsInvalid, "The receipt handle is not valid for this queue.")
	}

	s := m.receivedState(q, h.ordinal)
	switch {
	case s != nil && (h.isCurrentFor(s) || m.replay.matchesToken(q, s, h.token)):
		return s, current, nil
	case s != nil:
		m.probe(ProbeStaleHandle)
		return nil, stale, nil
	case q.isFIFO && m.exists(q, h.ordinal):
		m.probe(ProbeExpiredHandle)
		return nil, stale, nil
	}
	m.probe(ProbeGoneHandle)
	return nil, gone, nil
}

// Reasons for rejecting a handle that was once valid. Applications match these texts.
const (
	// hasExpired is for a FIFO queue whose message was received again or is visible again (sqs-semantics 9, row 3).
	hasExpired     = "The receipt handle has expired"
	isNotAvailable = "Message does not exist or is not available for visibility timeout change"
)

// rejecter turns such a reason into an error. AWS uses different codes and texts for a single request and for a batch entry.
type rejecter func(handle, reason string) *wire.Error

func rejectRequest(handle, reason string) *wire.Error {
	return wire.BadValue("ReceiptHandle", handle, reason+".")
}

func rejectEntry(_, reason string) *wire.Error {
	return &wire.Error{Code: wire.ReceiptHandleIsInvalid, Text: reason}
}

// newToken returns the token for a message that the current command receives. From format 4 the token is independent of the entry's other
// commands, so a repair's replay issues the original tokens in intact queues, whatever happens in corrupt ones.
func (m *Machine) newToken(ordinal uint64) uint64 {
	if m.format < codec.FormatDerivedTokens {
		return m.random.Uint64()
	}
	return deriveToken(&m.seed, m.command, ordinal)
}

// deriveToken hashes the number of a command in its entry and an ordinal, keyed with the entry's seed.
func deriveToken(seed *[32]byte, command int, ordinal uint64) uint64 {
	const odd1, odd2 = 0x9e3779b97f4a7c15, 0xc2b2ae3d27d4eb4f
	fold := func(a, b uint64) uint64 {
		hi, lo := bits.Mul64(a, b)
		return hi ^ lo
	}
	k1, k2 := binary.LittleEndian.Uint64(seed[:])^odd1, binary.LittleEndian.Uint64(seed[8:])^odd2
	return fold(fold(k1^ordinal, k2^uint64(command))^k2, k1)
}
