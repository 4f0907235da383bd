package queue

import (
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

const (
	// aheadSlots is the maximum number of queues with prefetched records.
	aheadSlots = 8
	// aheadMessages and aheadBytes bound the prefetched records of one queue.
	aheadMessages = 64
	aheadBytes    = 256 << 10
	// aheadMinBacklog is the smallest backlog for which a scan is cheaper than point reads.
	aheadMinBacklog = 8
)

// readAhead prefetches the records of the next messages with one sequential scan. Records are immutable, so the
// cache needs no invalidation.
type readAhead struct {
	slots [aheadSlots]aheadBuffer
	turn  int // the most recently evicted slot; eviction is round-robin
}

// aheadBuffer holds the records of consecutive ordinals of one queue.
type aheadBuffer struct {
	keyspace uint64
	first    uint64
	records  [][]byte // records[i] has ordinal first+i, and is nil once taken
}

// take removes a record from the cache and returns it, or returns nil on a miss.
func (a *readAhead) take(keyspace, ordinal uint64) []byte {
	for i := range a.slots {
		s := &a.slots[i]
		if s.keyspace == keyspace && ordinal >= s.first && ordinal-s.first < uint64(len(s.records)) {
			record := s.records[ordinal-s.first]
			s.records[ordinal-s.first] = nil
			return record
		}
	}
	return nil
}

// slot returns the buffer for a keyspace, evicting another queue's buffer if necessary.
func (a *readAhead) slot(keyspace uint64) *aheadBuffer {
	for i := range a.slots {
		if a.slots[i].keyspace == keyspace {
			return &a.slots[i]
		}
	}
	a.turn = (a.turn + 1) % aheadSlots
	return &a.slots[a.turn]
}

// expectedReads estimates how many direct successors of the message that is being read will be read next.
func (q *queue) expectedReads(ordinal uint64) uint64 {
	if next := q.nextFresh(); q.freshCount >= aheadMinBacklog && ordinal < next && next <= ordinal+wire.MaxReceiveMessages {
		return aheadMessages
	}
	// Groups often take their turns in send order too. A streak must outlast one receive, which may have taken one group's batch.
	if streak := ordinal - q.lastRead.first; streak > wire.MaxReceiveMessages && q.visible >= aheadMinBacklog {
		return streak
	}
	return 0
}

// read returns a message's record, which the caller owns. If the message was just received from a long backlog, read also prefetches its
// successors.
func (a *readAhead) read(m *Machine, q *queue, ordinal uint64) (record []byte, err error) {
	if ordinal != q.lastRead.end {
		q.lastRead.first = ordinal
	}
	q.lastRead.end = ordinal + 1

	if record := a.take(q.keyspace, ordinal); record != nil {
		return record, nil
	}

	key := keys.Numbered(nil, q.keyspace, keys.Message, ordinal)
	ahead := min(q.expectedReads(ordinal), aheadMessages, uint64(m.config.PageKeys))
	if ahead == 0 {
		return m.store.Get(key)
	}

	s := a.slot(q.keyspace)
	*s = aheadBuffer{keyspace: q.keyspace, first: ordinal + 1}
	next := ordinal
	size := 0
	err = m.store.Scan(key, keys.Numbered(nil, q.keyspace, keys.Message, ordinal+1+ahead), func(k, value []byte) bool {
		if keys.LastNumber(k) != next {
			return false // stop at a gap left by a deleted message
		}
		next++
		value = append([]byte(nil), value...)
		if record == nil {
			record = value
			return true
		}
		s.records = append(s.records, value)
		size += len(value)
		return size < aheadBytes
	})

	if err == nil && record == nil {
		return m.store.Get(key)
	}
	return record, err
}
