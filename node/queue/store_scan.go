package queue

import (
	"sqsd/node/queue/internal/gaps"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// gapsAt returns the gaps of the range to which an ordinal belongs.
func (q *queue) gapsAt(ordinal uint64) *gaps.List {
	if wire.IsScheduled(ordinal) {
		return &q.scheduledGaps
	}
	return &q.gaps
}

// eachRecord calls f with the message records in [from, to), until f returns false or an error. f must not modify the queue.
func (m *Machine) eachRecord(q *queue, from, to uint64, f func(ordinal uint64, record []byte) (more bool, err error)) {
	known := q.gapsAt(from)
	more := true
	for first, end := known.FirstBetween(from, to); more && first < end; first, end = known.FirstBetween(end, to) {
		lo, hi := keys.Numbered(nil, q.keyspace, keys.Message, first), keys.Numbered(nil, q.keyspace, keys.Message, end)
		m.each(lo, hi, func(key, value []byte) (_ bool, err error) {
			ordinal := keys.LastNumber(key)
			known.AddRun(from, ordinal)
			from = ordinal + 1
			more, err = f(ordinal, value)
			return more, err
		})
		more = more && m.err == nil
		if more {
			known.AddRun(from, end)
		}
	}
}
