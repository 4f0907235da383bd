package worker

import (
	"context"
	"slices"
	"time"

	"sqsd/wire"
)

// maxProbeHold limits the retries of a held message. It may be a bad one, which must not remain the only probe.
const maxProbeHold = 2 * time.Minute

// mustHold reports whether returning a job would dead-letter a message. AWS and formats before 7 count every receive that a delay follows.
func (w *worker) mustHold(j *job) bool {
	limit := w.queue.attributes.Load().maxReceives
	return !w.queue.canBackOff() && limit > 0 && slices.ContainsFunc(j.pending, func(m wire.Message) bool { return receiveCount(m) >= limit })
}

// hold keeps a job in its slot until its next call is due. It reports false if the job must go back to the queue.
func (w *worker) hold(ctx context.Context, j *job, r result) bool {
	if (r.outcome == unavailable || r.outcome == faulted) && time.Since(j.lease.received) >= maxProbeHold {
		return false
	}
	w.Logger.Info("holding a message on its last receive", "id", j.pending[0].MessageID, "reason", r.err())
	due := time.Now().Add(w.retryDelay(j.pending[0], r, false))
	for time.Since(j.lease.received) < w.MaxHold && sleep(ctx, probeInterval) {
		if !time.Now().Before(due) && w.mayCall() && w.target.isUp() {
			_ = w.queue.readAttributes(ctx) // a pause by itself stops only receives
			return !w.queue.attributes.Load().isPaused
		}
	}
	return false
}
