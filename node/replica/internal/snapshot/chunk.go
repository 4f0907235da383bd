// Package snapshot copies a range of keys between two nodes over an unreliable network.
//
// A [Sender] cuts the keys into numbered chunks and keeps a window of them in flight. A [Receiver] puts them back in order. It acknowledges
// a chunk only once all earlier ones are stored, so acknowledgements are cumulative.
//
// Both ends are passive, and know nothing of raft: the caller supplies the time and carries the chunks.
package snapshot

import (
	"math"
	"slices"

	"sqsd/node/codec"
	"sqsd/node/disk"
)

// maxWindow is the largest number of unacknowledged chunks.
const maxWindow = 16

// StartOver is the number in an acknowledgement which says that the receiver has deleted the chunks that it had stored.
const StartOver = math.MaxUint64

// ID identifies a snapshot by the last log entry that it includes.
type ID struct{ Index, Term uint64 }

// Head identifies a chunk. It is also the chunk's acknowledgement.
type Head struct {
	ID
	Number uint64
}

// Code implements codec.Record.
func (h *Head) Code(c *codec.Coder) { c.Uints(&h.Index, &h.Term, &h.Number) }

// Chunk is a part of a snapshot.
type Chunk struct {
	Head
	Last bool
	// The last chunk has no Offer.
	Offer Offer
	// Data holds key-value pairs, preceded in the last chunk by the trailer. It follows the encoded fields, and never changes.
	Data []byte
}

// Code implements codec.Record.
func (c *Chunk) Code(coder *codec.Coder) {
	c.Head.Code(coder)
	coder.Bool(&c.Last)
	if !c.Last {
		c.Offer.code(coder)
	}
}

// Offer lets the receiver decide whether to store a snapshot.
type Offer struct {
	DiskBytes uint64 // the estimated size; 0 if it is unknown
	CanWait   bool   // the shard has a quorum without the receiver
}

// code gives an offer the layout of a pair with an empty key, which no state has.
func (o *Offer) code(c *codec.Coder) {
	const keyBytes, valueBytes = 0, 9
	if !c.Marker(keyBytes, o.DiskBytes > 0) {
		return
	}

	size := byte(valueBytes)
	c.Byte(&size)
	c.Word(&o.DiskBytes)
	c.Bool(&o.CanWait)
	if size != valueBytes || o.DiskBytes == 0 {
		c.Fail(codec.ErrNumber)
	}
}

// decode adds the chunk's keys to a batch, each with a prefix.
func (c *Chunk) decode(prefix []byte, batch *disk.Batch) (trailer []byte, err error) {
	rest := c.Data
	full := slices.Clone(prefix)
	if c.Last {
		trailer, rest, err = codec.CutBytes(rest)
	}

	for err == nil && len(rest) > 0 {
		var key, value []byte
		if key, rest, err = codec.CutBytes(rest); err == nil {
			value, rest, err = codec.CutBytes(rest)
		}
		full = append(full[:len(prefix)], key...)
		batch.Set(full, value)
	}
	return trailer, err
}
