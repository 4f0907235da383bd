package queue

import (
	"hash/crc32"
	"math/bits"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
)

// From format 4 the machine keeps a running checksum of its writes and of the counters of each queue that it touches. The checksum is
// replicated state: all replicas have the same value after the same entry, and a divergence persists. It excludes the writes of Flush,
// because replicas flush at different log positions.

// checksumBytes is the length of the value prefix that is checksummed, along with the value's length. It covers a message's header; the
// body comes from the log.
const checksumBytes = 128

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Checksum returns the checksum of all entries applied so far. It is 0 before format 4.
func (m *Machine) Checksum() uint64 { return m.checksum }

// mix adds numbers to the checksum. Their order matters.
func (m *Machine) mix(numbers ...uint64) {
	const prime = 0x9e3779b185ebca87
	if m.format >= codec.FormatChecksums && !m.flushing {
		for _, n := range numbers {
			m.checksum = bits.RotateLeft64(m.checksum^n, 31) * prime
		}
	}
}

// mixWrite adds a write to the checksum. The value of a deletion is nil. Deleted messages count through the counters only, because
// Config.PageKeys decides whether they are deleted singly or as a range.
func (m *Machine) mixWrite(key, value []byte) {
	if value != nil || !IsMessage(key) {
		head := value[:min(len(value), checksumBytes)]
		m.mix(uint64(crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, head))<<32 | uint64(len(value)))
	}
}

func (m *Machine) mixCounters(q *queue) {
	m.mix(q.next, q.visible, q.ready, q.turnCount, uint64(q.inFlight.len()))
}

// IsChecksumKey reports whether a key holds the record that ends with the checksum, if there is one. The simulator corrupts it.
func IsChecksumKey(key []byte) bool {
	return string(key) == string(keys.InShard(nil, keys.Shard))
}
