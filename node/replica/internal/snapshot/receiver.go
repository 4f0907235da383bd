package snapshot

import "sqsd/node/disk"

// Receiver puts the chunks of one snapshot in order.
type Receiver struct {
	prefix []byte
	next   uint64            // the first chunk that has not been stored
	early  [maxWindow]*Chunk // chunks from next on, by their number modulo the window
	batch  disk.Batch
}

// NewReceiver returns a receiver that prepends a prefix to all keys.
func NewReceiver(prefix []byte) *Receiver { return &Receiver{prefix: prefix} }

// Part is a decoded chunk.
type Part struct {
	Head
	Batch   *disk.Batch
	Last    bool
	Trailer []byte // only in the last part
}

// Has reports whether a chunk has been stored.
func (r *Receiver) Has(number uint64) bool { return number < r.next }

// Add accepts a chunk, and calls store for each part that is now in order. A part's batch is valid only during that call. A part that is
// malformed, or for which store fails, counts as lost.
func (r *Receiver) Add(c Chunk, store func(Part) error) error {
	if r.Has(c.Number) || c.Number-r.next >= maxWindow {
		return nil
	}

	r.early[c.Number%maxWindow] = &c
	for c := r.take(); c != nil; c = r.take() {
		r.batch.Reset()
		trailer, err := c.decode(r.prefix, &r.batch)
		if err == nil {
			err = store(Part{c.Head, &r.batch, c.Last, trailer})
		}
		if err != nil {
			return err
		}

		r.next++
		if c.Last {
			break
		}
	}
	return nil
}

func (r *Receiver) take() (c *Chunk) {
	c, r.early[r.next%maxWindow] = r.early[r.next%maxWindow], nil
	return c
}
