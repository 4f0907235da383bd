package queue

import (
	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// dedupRecord indexes an acceptedSend or a receive attempt of a FIFO queue by age, so that expired ones are cheap to find.
//
// Lookups compare timestamps, so deletion only reclaims space and can be lazy: each new record deletes one expired record, and sweeps
// delete the rest in bounded batches.
type dedupRecord struct {
	at     wire.Time // time of the send or receive
	number uint64
	class  byte // keys.Send or keys.Attempt
	group  string
	id     string // deduplication ID or receive attempt ID
}

// dedupCounts are a queue's counters for deduplication.
type dedupCounts struct {
	recorded     uint64    // number of the latest dedupRecord
	sendsByScope [2]uint64 // number of stored acceptedSend records, indexed by scopeOf
	swept        wire.Time // no sweep runs until after this time; only sweepLegacy sets it
}

const (
	// dedupInterval is how long accepted sends and receive attempts are remembered, in ms (sqs-semantics 4.2, 4.5).
	dedupInterval = 300 * second
	// sweepEvery is the interval between sweeps of expired records.
	sweepEvery = second
)

func (e *dedupRecord) Position() keys.Position { return keys.At(uint64(e.at), e.number) }

func (e *dedupRecord) Prefix(dst []byte, keyspace uint64) []byte {
	return keys.Prefix(dst, keyspace, keys.DedupRecord)
}

func (e *dedupRecord) ParseKey(key []byte) {
	p := keys.LastPosition(key)
	e.at, e.number = wire.Time(p.First), p.Second
}

// Code implements codec.Record.
func (e *dedupRecord) Code(c *codec.Coder) {
	c.Format(1)
	c.Byte(&e.class)
	c.String(&e.group)
	c.String(&e.id)
	if e.class != keys.Send && e.class != keys.Attempt {
		c.Fail(codec.ErrNumber)
	}
}

// valueKey returns the key of the acceptedSend or attempt that e indexes. The group is empty unless the queue
// deduplicates per message group.
func (e *dedupRecord) valueKey(dst []byte, keyspace uint64) []byte {
	dst = keys.Prefix(dst, keyspace, e.class)
	if e.class == keys.Send {
		dst = append(append(dst, byte(len(e.group))), e.group...)
	}
	return append(dst, e.id...)
}

// addDedupRecord records a send or a receive. It calls value with the new record's number and stores the result under valueKey.
func (m *Machine) addDedupRecord(q *queue, at wire.Time, class byte, group, id string, value func(number uint64) codec.Record) {
	if m.format >= codec.FormatIncrementalDedupSweep && m.hasOldDedupRecord(q) {
		m.removeDedupRecord(q, *q.dedupRecords.At(0))
	}

	q.recorded++
	e := dedupRecord{at, q.recorded, class, group, id}
	q.dedupRecords.Add(m.sets(), q.keyspace, &e)
	m.put(e.valueKey(m.key[:0], q.keyspace), value(e.number))
	if class == keys.Send {
		q.sendsByScope[scopeOf(group)]++
	}
}

func (m *Machine) removeDedupRecord(q *queue, e dedupRecord) {
	m.store.Delete(e.valueKey(m.key[:0], q.keyspace))
	q.dedupRecords.Remove(m.sets(), q.keyspace, &e)
	if e.class == keys.Send {
		q.sendsByScope[scopeOf(e.group)]--
	}
}

func (m *Machine) hasOldDedupRecord(q *queue) bool {
	return q.dedupRecords.Len() > 0 && q.dedupRecords.At(0).at+dedupInterval <= m.now && m.err == nil
}

// nextSweep returns the first whole second at which a record has expired.
func (q *queue) nextSweep() wire.Time {
	if q.dedupRecords.Len() == 0 {
		return never
	}
	over := q.dedupRecords.At(0).at + dedupInterval
	return max((over+sweepEvery-1)/sweepEvery*sweepEvery, q.swept+1)
}

func sweptBefore(a, b *queue) bool {
	if a.sweepDue != b.sweepDue {
		return a.sweepDue < b.sweepDue
	}
	return a.id < b.id
}

func (m *Machine) isSweepDue() bool { return m.sweeps.Len() > 0 && m.sweeps.Min().sweepDue <= m.now }

// sweep spends one step on the shard's expired records. No client can observe them, so they do not put their queue behind.
func (m *Machine) sweep() {
	for left := m.stepSize(); left > 0 && m.isSweepDue() && m.err == nil; {
		q := m.sweeps.Min()
		left -= m.sweepDedupRecords(q, left)
		m.touch(q)
	}
}

// sweepDedupRecords deletes up to limit expired records and returns their number.
func (m *Machine) sweepDedupRecords(q *queue, limit int) (n int) {
	for ; n < limit && m.hasOldDedupRecord(q); n++ {
		m.removeDedupRecord(q, *q.dedupRecords.At(0))
	}
	if n == limit {
		m.probe(ProbeSweepEnded)
	}
	return n
}
