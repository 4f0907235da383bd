package engine

import (
	"math"
	"time"

	"sqsd/model"
)

// event is a function that is scheduled at an instant of virtual time.
type event struct {
	at  time.Duration
	seq uint64
	run func()
}

// before orders events by time, then by sequence number.
func (e *event) before(other *event) bool {
	return e.at < other.at || (e.at == other.at && e.seq < other.seq)
}

// ranks is the number of sequence numbers that are reserved for [Scheduler.First].
const ranks = 1 << 20

// eventQueue is a binary heap of events.
type eventQueue struct {
	heap []event
}

func (q *eventQueue) insert(e event) {
	q.heap = append(q.heap, e)
	q.siftUp(len(q.heap)-1, e)
}

// siftUp fills the hole at i with e, or with the parents that e precedes.
func (q *eventQueue) siftUp(i int, e event) {
	for ; i > 0 && e.before(&q.heap[(i-1)/2]); i = (i - 1) / 2 {
		q.heap[i] = q.heap[(i-1)/2]
	}
	q.heap[i] = e
}

// pop removes the first event. The queue must not be empty.
func (q *eventQueue) pop() event {
	n := len(q.heap) - 1
	first, last := q.heap[0], q.heap[n]

	hole := 0
	for child := 1; child < n; child = 2*hole + 1 {
		if child+1 < n && q.heap[child+1].before(&q.heap[child]) {
			child++
		}
		q.heap[hole] = q.heap[child]
		hole = child
	}
	q.siftUp(hole, last)

	q.heap[n] = event{}
	q.heap = q.heap[:n]
	return first
}

// Scheduler holds the virtual time and the pending events. The zero value is ready to use.
type Scheduler struct {
	now    time.Duration
	queue  eventQueue
	seq    uint64 // counts the calls of At
	events uint64

	// BeforeEvent, if not nil, is called before each event.
	BeforeEvent func()
}

// Now returns the virtual time since the start of the run.
func (s *Scheduler) Now() time.Duration { return s.now }

// Events returns the number of events that have run.
func (s *Scheduler) Events() uint64 { return s.events }

// At schedules run at an instant. Events of one instant run in the order in which they were scheduled.
func (s *Scheduler) At(at time.Duration, run func()) {
	s.seq++
	s.queue.insert(event{at: at, seq: ranks + s.seq, run: run})
}

// After schedules run after a delay, which may be 0.
func (s *Scheduler) After(d time.Duration, run func()) { s.At(s.now+d, run) }

// First schedules run before the events that At and After schedule for the same instant. Lower ranks run first.
func (s *Scheduler) First(at time.Duration, rank int, run func()) {
	s.queue.insert(event{at: at, seq: uint64(rank), run: run})
}

// maxPendingEvents is far above what any run needs. It ends a storm before that exhausts the machine's memory.
const maxPendingEvents = 200_000

// Until runs events until done returns true or the deadline has passed, and reports whether done returned true. done may be nil.
func (s *Scheduler) Until(deadline time.Duration, done func() bool) bool {
	for done == nil || !done() {
		if len(s.queue.heap) == 0 || s.queue.heap[0].at > deadline {
			s.now = max(s.now, deadline)
			return done != nil && done()
		}

		if len(s.queue.heap) > maxPendingEvents {
			Violate(model.Live, "", "more than %d events are pending, so frames or timers multiply", maxPendingEvents)
		}

		e := s.queue.pop()
		s.now = e.at
		s.events++
		if s.BeforeEvent != nil {
			s.BeforeEvent()
		}
		e.run()
	}
	return true
}

// Forever is later than every instant of a run. A duration can be added to it without overflow.
const Forever = time.Duration(math.MaxInt64 / 2)

// Epoch is the wall time at the start of a run, in Unix milliseconds.
const Epoch = 1_767_225_600_000
