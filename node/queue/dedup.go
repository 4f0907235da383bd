package queue

import (
	"sqsd/node/codec"
	"sqsd/wire"
)

// dedupRecord says that a FIFO queue remembers an accepted send, or a receive that can be repeated. Records are ordered by
// age, so that old ones are easily found and deleted. That only saves space: whoever looks up a send or a receive compares the
// time. So nobody has to wait for it: each new record takes the place of an old one, and sweeps delete the rest, a few in each entry.
type dedupRecord struct {
	at     wire.Time // of the send or receive
	number uint64
	class  byte // classSend or classAttempt
	group  string
	id     string // deduplication id or attempt id
}

// dedupCounts are a queue's counters for deduplication.
type dedupCounts struct {
	recorded     uint64    // records so far
	sendsByScope [2]uint64 // accepted sends, by the scope of their deduplication id
	swept        wire.Time // the next sweep comes after it
}

const (
	// dedupInterval is how long accepted sends and receive attempts are remembered, in ms (sqs-semantics 4.2, 4.5).
	dedupInterval = 300 * second
	// sweepEvery is how often old records are deleted, in ms.
	sweepEvery = second
	// maxSwept is how many records are deleted at a time, unless Limits.DueBatch is less.
	maxSwept = 256
)

func (e *dedupRecord) position() position { return position{uint64(e.at), e.number} }

func (e *dedupRecord) prefix(dst []byte, keyspace uint64) []byte {
	return classKey(dst, keyspace, classDedupRecord)
}

func (e *dedupRecord) find(key []byte) {
	p := lastPosition(key)
	e.at, e.number = wire.Time(p.first), p.second
}

// Code implements codec.Record.
func (e *dedupRecord) Code(c *codec.Coder) {
	c.Format(1)
	c.Byte(&e.class)
	c.String(&e.group)
	c.String(&e.id)
	if e.class != classSend && e.class != classAttempt {
		c.Fail(codec.ErrNumber)
	}
}

// valueKey is the key of the acceptedSend or the attempt. The group is empty unless the queue deduplicates in each message
// group.
func (e *dedupRecord) valueKey(dst []byte, keyspace uint64) []byte {
	dst = classKey(dst, keyspace, e.class)
	if e.class == classSend {
		dst = append(append(dst, byte(len(e.group))), e.group...)
	}
	return append(dst, e.id...)
}

// addDedupRecord remembers a send or a receive. value makes what is stored under valueKey, from the number of the new record.
func (m *Machine) addDedupRecord(q *queue, at wire.Time, class byte, group, id string, value func(number uint64) codec.Record) {
	if m.format >= codec.FormatIncrementalDedupSweep && m.hasOldDedupRecord(q) {
		m.removeDedupRecord(q, *q.dedupRecords.at(0))
	}
	q.recorded++
	e := dedupRecord{at, q.recorded, class, group, id}
	q.dedupRecords.add(m, q.keyspace, &e)
	m.put(e.valueKey(m.key[:0], q.keyspace), value(e.number))
	if class == classSend {
		q.sendsByScope[scopeOf(group)]++
	}
}

func (m *Machine) removeDedupRecord(q *queue, e dedupRecord) {
	m.store.Delete(e.valueKey(m.key[:0], q.keyspace))
	q.dedupRecords.remove(m, q.keyspace, &e)
	if e.class == classSend {
		q.sendsByScope[scopeOf(e.group)]--
	}
}

func (m *Machine) hasOldDedupRecord(q *queue) bool {
	return q.dedupRecords.count > 0 && q.dedupRecords.at(0).at+dedupInterval <= m.now && m.err == nil
}

// nextSweep is when old records are deleted: at a full second, or soon after a sweep that has left some.
func (q *queue) nextSweep() wire.Time {
	if q.dedupRecords.count == 0 {
		return never
	}
	over := q.dedupRecords.at(0).at + dedupInterval
	return max((over+sweepEvery-1)/sweepEvery*sweepEvery, q.swept+1)
}

// sweepDedupRecords deletes old records and returns their number. What it leaves waits for a later entry than this one, whose time is
// target.
// Before the third format the clock had to pass a sweep in each millisecond, until none was left.
func (m *Machine) sweepDedupRecords(q *queue, target wire.Time) (n int) {
	if q.nextSweep() > m.now {
		return 0
	}
	q.swept = m.now
	most := min(maxSwept, max(1, m.limits.DueBatch))
	for ; n < most && m.hasOldDedupRecord(q); n++ {
		m.removeDedupRecord(q, *q.dedupRecords.at(0))
	}
	if n == most {
		m.probe(probeSweepEnded)
		if m.format >= codec.FormatIncrementalDedupSweep {
			q.swept = max(m.now, target) + stepInterval
		}
	}
	return n
}
