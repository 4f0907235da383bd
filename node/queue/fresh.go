package queue

import (
	"sort"

	"sqsd/node/codec"
	"sqsd/wire"
)

// A fresh message has no message group id, was sent without a delay, and was never received. Fresh messages are received in the order
// in which they were sent, so they need no index: a queue keeps runs of ordinals, mostly one or two. Only a move task may take a message
// out of the middle of a run.

// freshCounts says which messages are fresh: those of firstRun, of the runs in queue.fresh, and of lastRun.
type freshCounts struct {
	freshCount uint64
	firstRun   run // receives take from it; it is empty only if there are no fresh messages
	lastRun    run // new messages are added to it
}

// run is the fresh messages with ordinals in [first, end). Runs are ordered by their ends, so that a scan from an ordinal on
// finds the run that has it.
type run struct{ first, end uint64 }

func (r *run) position() position { return position{r.end, r.first} }

func (r *run) prefix(dst []byte, keyspace uint64) []byte { return classKey(dst, keyspace, classFresh) }

func (r *run) find(key []byte) { p := lastPosition(key); *r = run{p.second, p.first} }

// Code implements codec.Record.
func (r *run) Code(c *codec.Coder) { c.Format(1) }

func (r *run) has(ordinal uint64) bool { return r.first <= ordinal && ordinal < r.end }

// nextFresh is the ordinal of the first fresh message, if there is one.
func (f *freshCounts) nextFresh() uint64 { return f.firstRun.first }

// isNextFresh says whether a message is the first fresh one.
func (f *freshCounts) isNextFresh(ordinal uint64) bool {
	return f.freshCount > 0 && ordinal == f.nextFresh()
}

// addFresh adds a fresh message. It has the highest ordinal so far.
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

// takeFresh takes the first n messages of firstRun. The caller must call updateGroup.
func (m *Machine) takeFresh(q *queue, n uint64) {
	q.firstRun.first += n
	q.freshCount -= n
	m.beginRun(q)
}

// pickFresh takes a message out of its run, if it is fresh. The caller must call updateGroup.
func (m *Machine) pickFresh(q *queue, ordinal uint64) (ok bool) {
	var r run
	switch {
	case q.isNextFresh(ordinal):
		m.takeFresh(q, 1)
		return true
	case q.firstRun.has(ordinal):
		r, q.firstRun = q.firstRun, run{}
	case q.lastRun.has(ordinal):
		r, q.lastRun = q.lastRun, run{}
	case q.fresh.count > 0:
		lo, hi := elementKey(nil, q.keyspace, &run{end: ordinal + 1}), lastOfAll.append(r.prefix(nil, q.keyspace))
		m.each(lo, hi, func(key, _ []byte) (bool, error) {
			r.find(key)
			return false, nil
		})
		if r.has(ordinal) {
			q.fresh.remove(m, q.keyspace, &r)
		}
	}
	if !r.has(ordinal) {
		return false
	}
	m.probe(probeFreshPicked)
	m.addRun(q, run{r.first, ordinal})
	m.addRun(q, run{ordinal + 1, r.end})
	q.freshCount--
	m.beginRun(q)
	return true
}

// addRun adds a run to the set, unless it is empty.
func (m *Machine) addRun(q *queue, r run) {
	if r.first < r.end {
		q.fresh.add(m, q.keyspace, &r)
	}
}

// beginRun replaces firstRun by the next run if it is empty.
func (m *Machine) beginRun(q *queue) {
	switch {
	case q.firstRun.first < q.firstRun.end:
	case q.fresh.count > 0:
		q.firstRun = *q.fresh.at(0)
		q.fresh.remove(m, q.keyspace, &q.firstRun)
	default:
		q.firstRun, q.lastRun = q.lastRun, run{}
	}
}

// enqueuedAfter is the first ordinal in [from, to) whose message came after a time, or to. It reads the more messages, the
// farther that is.
func (m *Machine) enqueuedAfter(q *queue, from, to uint64, limit wire.Time) uint64 {
	isAfter := func(ordinal uint64) bool {
		s, ok := m.storedFrom(q, ordinal)
		return !ok || s.enqueued > limit
	}
	step := uint64(1)
	for from+step < to && !isAfter(from+step) {
		from, step = from+step, 2*step
	}
	span := int(min(to-from, step))
	return from + uint64(sort.Search(span, func(i int) bool { return isAfter(from + uint64(i)) }))
}
