package worker

import (
	"context"
	"slices"
	"time"

	"sqsd/wire"
)

// This file protects the last receive of a message on a server that cannot defer it, such as AWS.

// risksDeadLetter reports whether returning a job with a delay would dead-letter a message.
func (w *worker) risksDeadLetter(j *job) bool {
	limit := w.queue.attributes.Load().maxReceives
	return !w.queue.readsModes() && limit > 0 && slices.ContainsFunc(j.pending, func(m wire.Message) bool { return receiveCount(m) >= limit })
}

// hold keeps a job in its slot until its next call is due. It reports false if the job must go back to the queue.
func (w *worker) hold(ctx context.Context, j *job, r result) bool {
	w.Logger.Info("holding a message on its last receive", "id", j.pending[0].MessageID, "reason", r.err())
	j.lease.drop(j.handled...)
	deleting, cancel := context.WithTimeout(context.Background(), settleTimeout)
	w.deleteHandled(deleting, j)
	cancel()

	j.alone = true
	j.isHeld = true
	due := time.Now().Add(min(w.retryDelay(j.pending[0], r, false), deferDelay))
	for time.Since(j.lease.received) < w.MaxHold && sleep(ctx, probeInterval) {
		if !time.Now().Before(due) && !w.isPausing() && w.target.isUp() {
			return true
		}
	}
	return false
}

// isPausing paces held messages, which need no receive for their next call.
func (w *worker) isPausing() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	pause, _ := w.breaker.nextReceive(time.Now())
	return pause > 0
}
