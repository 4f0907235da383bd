package keys

import (
	"encoding/binary"
	"math"
)

// Position orders the elements of a set: by the first number, then by the second.
type Position struct{ First, Second uint64 }

// At returns the position with two numbers.
func At(first, second uint64) Position { return Position{first, second} }

// PositionLen is the length of a position in a key.
const PositionLen = 16

// MaxPosition sorts after the position of every element.
var MaxPosition = Position{math.MaxUint64, math.MaxUint64}

// Before reports whether p sorts before o.
func (p Position) Before(o Position) bool {
	if p.First != o.First {
		return p.First < o.First
	}
	return p.Second < o.Second
}

// Append appends the position to the prefix of a key.
func (p Position) Append(dst []byte) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, p.First), p.Second)
}

// LastPosition reads the position at the end of a key.
func LastPosition(key []byte) Position {
	if len(key) < PositionLen {
		return Position{}
	}
	return Position{LastNumber(key[:len(key)-8]), LastNumber(key)}
}
