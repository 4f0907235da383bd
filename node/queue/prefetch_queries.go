package queue

import (
	"cmp"
	"math"
	"slices"

	"sqsd/node/disk"
	"sqsd/node/queue/internal/keys"
	"sqsd/node/queue/internal/set"
	"sqsd/wire"
)

// Each method in this file returns the reads that bring the records of a query into the store's caches, or nil if those are recent.

// PrefetchPeek precedes the [Machine.Read] of a peek.
func (m *Machine) PrefetchPeek(req *wire.PeekRequest, now wire.Time) (reads []Read) {
	if q, ok := m.names.Get(req.Name); ok && req.Deleted {
		return []Read{q.keptRead(req)}
	}

	if q, from := m.coldFrom(req.Name, req.After+1, now); q != nil {
		reads = append(reads, q.peekRead(req, from))
	}
	if q, ok := m.names.Get(req.Name); ok && q.scheduled.messages > 0 {
		reads = append(reads, q.peekRead(req, max(req.After+1, wire.FirstScheduledPosition)))
	}
	return reads
}

func peekLimit(req *wire.PeekRequest) readLimit {
	return readLimit{int(req.MaxResults.Or(10)) + 1, 2 * maxPeekBytes}
}

func (q *queue) keptRead(req *wire.PeekRequest) Read {
	var ranges [][2][]byte
	for lo, hi := range q.keptRanges(req) {
		ranges = append(ranges, [2][]byte{lo, hi})
	}

	limit := peekLimit(req)
	return q.attributed(func(r disk.Reader) (err error) {
		more := true
		for i := 0; i < len(ranges) && more && err == nil; i++ {
			err = r.Scan(ranges[i][0], ranges[i][1], func(_, record []byte) bool {
				more = limit.spend(record)
				return more
			})
		}
		return err
	})
}

func (q *queue) peekRead(req *wire.PeekRequest, from uint64) Read {
	messages := q.messagesFrom(from)
	limit := peekLimit(req)
	return q.attributed(func(r disk.Reader) (stateErr error) {
		err := messages.scan(r, from, func(ordinal uint64, record []byte) bool {
			if group := peekHeader(record).group; group != "" {
				_, stateErr = getIfExists(r, set.Key(nil, messages.keyspace, &state{ordinal: ordinal, group: group}))
			}
			return stateErr == nil && limit.spend(record)
		})
		return cmp.Or(err, stateErr)
	})
}

// PrefetchOldest precedes [Machine.Oldest].
func (m *Machine) PrefetchOldest(queueName string, now wire.Time) []Read {
	q, from := m.coldFrom(queueName, 0, now)
	if q == nil {
		return nil
	}
	messages := q.messagesFrom(from)
	return []Read{q.attributed(func(r disk.Reader) error { return messages.scan(r, from, func(uint64, []byte) bool { return false }) })}
}

// coldFrom returns a queue and where a scan from an ordinal begins in it, or nil if the scan finds no cold message.
func (m *Machine) coldFrom(queueName string, ordinal uint64, now wire.Time) (_ *queue, from uint64) {
	q, ok := m.names.Get(queueName)
	if !ok || q.entered() == 0 || wire.IsScheduled(ordinal) {
		return nil, 0
	}
	from = max(ordinal, q.oldest.ordinal)
	if q.recency.has(from, now) {
		return nil, 0
	}
	return q, from
}

// PrefetchTransfers precedes [Machine.NextTransfers].
func (m *Machine) PrefetchTransfers(to uint32, maxBytes int, now wire.Time) []Read {
	return m.prefetchOutbox(to, readLimit{maxTransfers + 1, 2 * maxBytes}, now)
}

func (m *Machine) prefetchOutbox(to uint32, limit readLimit, now wire.Time) []Read {
	box := m.outboxTo(to)
	if box.len() == 0 || m.outboxRecency[to].has(box.first, now) {
		return nil
	}
	return []Read{cacheRange(keys.ForOutboxEntry(nil, to, box.first), keys.ForOutboxEntry(nil, to, box.next), limit)}
}

// prefetchMoves precedes hasTransfers, which only a shard that is splitting calls.
func (m *Machine) prefetchMoves(now wire.Time) (reads []Read) {
	if m.indexes.toMigrate.Len() == 0 || !m.canScanTransfers() {
		return nil
	}

	for _, b := range m.outboxes.boxes {
		if !b.hasCopies() {
			reads = append(reads, m.prefetchOutbox(b.to, readLimit{math.MaxInt, math.MaxInt}, now)...)
		}
	}
	return reads
}

// PrefetchChunk precedes [Machine.NextChunk], [Machine.PendingMigrations] and [Machine.CanFreeze].
func (m *Machine) PrefetchChunk(after string, maxBytes int, now wire.Time) []Read {
	q := m.migrating()
	reads := m.prefetchMoves(now)
	if q == nil {
		return reads
	}

	prefix := keys.Prefix(nil, q.keyspace, 0)[:8]
	end := keys.Prefix(nil, q.keyspace+1, 0)
	return append(reads, q.attributed(func(r disk.Reader) (changeErr error) {
		limit := readLimit{maxChunkKeys + 1, maxBytes}
		err := r.Scan(slices.Concat(prefix, []byte(after), []byte{0}), end, func(key, value []byte) bool {
			if keys.ClassOf(key) == keys.Change {
				value, changeErr = getIfExists(r, slices.Concat(prefix, value))
			}
			return changeErr == nil && limit.spend(value)
		})
		return cmp.Or(err, changeErr)
	}))
}
