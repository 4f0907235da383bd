package load

import (
	"errors"
	"math/rand/v2"
	"strconv"
	"time"

	"sqsd/cmd/sqsbench/internal/client"
)

// After an error a worker pauses, so that a dead server is not called in a tight loop. Too many consecutive errors abort the run.
const (
	errorPause = 20 * time.Millisecond
	maxErrors  = 500
)

// worker is one connection with its measurements.
type worker struct {
	run      *run
	client   *client.Client
	rec      *recorder
	call     int       // index of the next call across all workers, which selects its queue and group
	queue    string    // its URL
	group    string    // empty if there are no message groups
	due      time.Time // of the next call, if there is a rate
	last     time.Time // end of the last measured call of the kind that the mode measures
	failures int       // in a row

	bodies []string // of one call
}

// newWorker makes the worker of connection i.
func (r *run) newWorker(i int) *worker {
	w := &worker{run: r, client: r.client(i), rec: newRecorder(), call: i, queue: r.urls[0]}
	r.workers = append(r.workers, w)
	return w
}

// next waits until the worker may send again, advances to the next queue and group, and returns how many messages to send: 0 when the run
// is over.
func (w *worker) next() int {
	cfg := &w.run.cfg
	if cfg.Rate > 0 {
		interval := time.Duration(float64(time.Second) / cfg.Rate)
		if w.due.IsZero() {
			w.due = time.Now().Add(rand.N(interval)) // jitter keeps the workers out of lockstep
		}
		w.sleep(time.Until(w.due))
		w.due = w.due.Add(interval)
	}

	w.queue = w.run.urls[w.call%len(w.run.urls)]
	if cfg.MessageGroups > 0 {
		w.group = strconv.Itoa(w.call % cfg.MessageGroups)
	}
	w.call += cfg.Clients
	return w.run.claim(cfg.Batch)
}

// claim takes up to n of the messages that the run may still send; 0 means that the run is over.
func (r *run) claim(n int) int {
	isDone := r.cfg.IsDone != nil && r.cfg.IsDone()
	if isDone || r.ctx.Err() != nil {
		return 0
	}
	if r.cfg.Count == 0 {
		return n
	}
	left := r.left.Add(int64(-n))
	return max(0, min(n, n+int(left)))
}

// sleep waits, unless the run ends first.
func (w *worker) sleep(d time.Duration) {
	select {
	case <-w.run.ctx.Done():
	case <-time.After(d):
	}
}

// end records a call that moved n messages, unless it ended during the warm-up or after the deadline. It reports whether
// the call as a whole succeeded.
func (w *worker) end(op operation, start time.Time, n int, err error) (now time.Time, ok bool) {
	now = time.Now()
	late := !w.run.deadline.IsZero() && now.After(w.run.deadline) && !w.run.cfg.countsLateCalls()
	if err != nil && w.run.cfg.OnError != nil {
		w.run.cfg.OnError(err)
	}

	batch, partial := errors.AsType[*client.BatchFailure](err)
	if err == nil || partial {
		w.failures = 0
		if !late {
			if op == w.run.mode.measures {
				w.last = now
				w.run.messages.Add(int64(n))
			}
			if w.run.isWarm(now) {
				w.rec.done(op, now.Sub(start), n)
				w.rec.of(op).countIn(int(now.Sub(w.run.begin)/time.Second), int64(n))
			}
		}
	}

	switch {
	case partial:
		w.failed(err, batch.Failed)
	case err != nil && !late:
		w.failed(err, 1)
		w.failures++
		if w.failures >= maxErrors {
			w.run.fail(err)
		}
		w.sleep(errorPause)
	}
	return now, err == nil || partial
}

// isWarm reports whether the warm-up has ended at the given time.
func (r *run) isWarm(now time.Time) bool { return !now.Before(r.begin) }

// failed counts a call, or n entries of a batch.
func (w *worker) failed(err error, n int) {
	w.rec.errors[client.CodeOf(err)] += int64(n)
	w.run.errors.Add(int64(n))
}

// takeBodies returns the next n bodies, which are valid until the next call.
func (w *worker) takeBodies(n int) []string {
	w.bodies = w.bodies[:0]
	for range n {
		w.bodies = append(w.bodies, w.run.bodies.next())
	}
	return w.bodies
}

// nextGroup returns the group of the next message.
func (w *worker) nextGroup() string {
	if w.run.cfg.RandomGroups {
		return strconv.Itoa(rand.N(w.run.cfg.MessageGroups))
	}
	return w.group
}

// send sends n messages in one call and returns how many were acknowledged.
func (w *worker) send(n int) int {
	bodies := w.takeBodies(n)
	start := time.Now()
	ids, err := w.client.SendInGroups(w.queue, w.nextGroup, bodies)
	w.end(opSend, start, len(ids), err)
	if w.run.tracker != nil {
		for _, id := range ids {
			w.dwelt(w.run.tracker.sent(id, start.Sub(w.run.start)))
		}
	}
	return len(ids)
}

// dwelt records a message's latency from sender to receiver, if it is known.
func (w *worker) dwelt(d time.Duration) {
	if d > 0 && w.run.isWarm(time.Now()) {
		w.rec.done(opDwell, d, 1)
	}
}

// receive takes up to limit messages.
func (w *worker) receive(limit int, wait time.Duration) []client.Delivery {
	start := time.Now()
	got, err := w.client.Receive(w.queue, limit, wait, w.run.cfg.Visibility)
	now, ok := w.end(opReceive, start, len(got), err)
	if !ok {
		w.run.uncertain.Store(int64(now.Sub(w.run.start)))
		return nil
	}

	if len(got) == 0 && w.run.isWarm(now) {
		w.rec.empty++
	}
	if w.run.tracker != nil {
		for _, m := range got {
			w.dwelt(w.run.tracker.received(m.MessageID, start.Sub(w.run.start), now.Sub(w.run.start)))
		}
	}
	return got
}

// remove deletes messages in one call.
func (w *worker) remove(messages []client.Delivery) {
	start := time.Now()
	err := w.client.Delete(w.queue, messages)
	n := len(messages)
	if batch, ok := errors.AsType[*client.BatchFailure](err); ok {
		n -= batch.Failed
	}

	now, _ := w.end(opDelete, start, n, err)
	if w.run.tracker != nil && err == nil {
		for _, m := range messages {
			w.run.tracker.deletedAt(m.MessageID, now.Sub(w.run.start))
		}
	}
}

// consume receives and deletes; it returns how many messages it received.
func (w *worker) consume(limit int, wait time.Duration) int {
	got := w.receive(limit, wait)
	if len(got) > 0 {
		w.remove(got)
	}
	return len(got)
}
