package delta

import (
	"encoding/binary"
	"errors"

	"sqsd/wire"
)

// History is the receive history of a message: the only part of it that changes.
type History struct {
	Ordinal uint64
	First   wire.Time
	Count   uint32
}

// Receives is a list of histories. Each is three varints, the differences from its predecessor.
type Receives []byte

// EncodeReceives encodes histories.
func EncodeReceives(all []History) (r Receives) {
	var last History
	for _, h := range all {
		for _, d := range [...]int64{int64(h.Ordinal - last.Ordinal), int64(h.First - last.First), int64(h.Count) - int64(last.Count)} {
			r = binary.AppendVarint(r, d)
		}
		last = h
	}
	return r
}

// AppendTo decodes the histories.
func (r Receives) AppendTo(all []History) ([]History, error) {
	for h := (History{}); len(r) > 0; all = append(all, h) {
		var d [3]int64
		for i := range d {
			var n int
			d[i], n = binary.Varint(r)
			if n <= 0 {
				return nil, errors.New("malformed receive counts")
			}
			r = r[n:]
		}
		h = History{h.Ordinal + uint64(d[0]), h.First + wire.Time(d[1]), h.Count + uint32(d[2])}
	}
	return all, nil
}
