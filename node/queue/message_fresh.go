package queue

import (
	"sort"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/node/queue/internal/set"
	"sqsd/wire"
)

// A fresh message has no message group ID, was sent without a delay, and was never received. Fresh messages are received in send order, so
// they need no index: a queue stores only runs of ordinals, usually one or two. Only a move task or a discard can split a run.

// freshCounts tracks the fresh messages. In ordinal order, they are firstRun, the runs in queue.fresh, and lastRun.
type freshCounts struct {
	// freshCount is the number of fresh messages. Invariant: it is the total length of all runs.
	freshCount uint64
	// firstRun is the run that receives consume. Invariant: it is empty only if freshCount == 0.
	firstRun run
	// lastRun is the run that sends extend.
	lastRun run
}

// run is a range [first, end) of ordinals of fresh messages. Runs are keyed by end, so a forward scan from an ordinal
// finds the run that contains it.
type run struct{ first, end uint64 }

func (r *run) Position() keys.Position { return keys.At(r.end, r.first) }

func (r *run) Prefix(dst []byte, keyspace uint64) []byte {
	return keys.Prefix(dst, keyspace, keys.Fresh)
}

func (r *run) ParseKey(key []byte) {
	p := keys.LastPosition(key)
	*r = run{p.Second, p.First}
}

// Code implements codec.Record.
func (r *run) Code(c *codec.Coder) { c.Format(1) }

func (r *run) has(ordinal uint64) bool { return r.first <= ordinal && ordinal < r.end }

// nextFresh returns the ordinal of the oldest fresh message. It is valid only if freshCount > 0.
func (f *freshCounts) nextFresh() uint64 { return f.firstRun.first }

// isNextFresh reports whether ordinal is the oldest fresh message.
func (f *freshCounts) isNextFresh(ordinal uint64) bool {
	return f.freshCount > 0 && ordinal == f.nextFresh()
}

// addFresh appends a fresh message, which must have the queue's highest ordinal.
func (m *Machine) addFresh(q *queue, ordinal uint64) {
	if q.lastRun.end != ordinal {
		m.addRun(q, q.lastRun)
		q.lastRun = run{ordinal, ordinal}
	}
	q.lastRun.end++
	q.freshCount++
	m.beginRun(q)
	m.updateGroup(q, &q.ungrouped)
}

// takeFresh removes the first n messages from firstRun. The caller must call updateGroup.
func (m *Machine) takeFresh(q *queue, n uint64) {
	q.firstRun.first += n
	q.freshCount -= n
	m.beginRun(q)
}

// pickFresh removes a message from its run, splitting the run if necessary, and reports whether the message was fresh.
// The caller must call updateGroup.
func (m *Machine) pickFresh(q *queue, ordinal uint64) (ok bool) {
	var r run
	switch {
	case q.isNextFresh(ordinal):
		m.takeFresh(q, 1)
		return true
	case q.firstRun.has(ordinal):
		r = q.firstRun
		q.firstRun = run{}
	case q.lastRun.has(ordinal):
		r = q.lastRun
		q.lastRun = run{}
	case q.fresh.Len() > 0:
		lo, hi := set.Key(nil, q.keyspace, &run{end: ordinal + 1}), keys.MaxPosition.Append(r.Prefix(nil, q.keyspace))
		m.each(lo, hi, func(key, _ []byte) (bool, error) {
			r.ParseKey(key)
			return false, nil
		})
		if r.has(ordinal) {
			q.fresh.Remove(m.sets(), q.keyspace, &r)
		}
	}

	if !r.has(ordinal) {
		return false
	}

	m.probe(ProbeFreshPicked)
	m.addRun(q, run{r.first, ordinal})
	m.addRun(q, run{ordinal + 1, r.end})
	q.freshCount--
	m.beginRun(q)
	return true
}

// addRun adds a run to the set, unless it is empty.
func (m *Machine) addRun(q *queue, r run) {
	if r.first < r.end {
		q.fresh.Add(m.sets(), q.keyspace, &r)
	}
}

// beginRun advances firstRun to the next run once it is exhausted.
func (m *Machine) beginRun(q *queue) {
	switch {
	case q.firstRun.first < q.firstRun.end:
	case q.fresh.Len() > 0:
		q.firstRun = *q.fresh.At(0)
		q.fresh.Remove(m.sets(), q.keyspace, &q.firstRun)
	default:
		q.firstRun = q.lastRun
		q.lastRun = run{}
	}
}

// enqueuedAfter returns the first ordinal in [from, to) that was enqueued after limit, or to if there is none.
func (m *Machine) enqueuedAfter(q *queue, from, to uint64, limit wire.Time) uint64 {
	return searchFrom(from, to, func(ordinal uint64) bool {
		s, ok := m.storedFrom(q, ordinal)
		return !ok || s.enqueued > limit
	})
}

// searchFrom is like sort.Search for [from, to). It uses exponential search, so the number of reads is logarithmic in the distance.
func searchFrom(from, to uint64, isAfter func(ordinal uint64) bool) uint64 {
	step := uint64(1)
	for from+step < to && !isAfter(from+step) {
		from += step
		step *= 2
	}
	span := int(min(to-from, step))
	return from + uint64(sort.Search(span, func(i int) bool { return isAfter(from + uint64(i)) }))
}
