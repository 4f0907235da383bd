package worker

import (
	"context"
	"log/slog"
	"time"

	"sqsd/wire"
)

const (
	// minRedeliveryDelay keeps a message that always fails from occupying the worker if the retry delay is 0.
	minRedeliveryDelay = time.Second
	// deferDelay replaces the visibility timeout if a receive does not count, so that work resumes soon after an outage.
	deferDelay = 5 * time.Second
)

// retryDelay returns how long a failed message stays hidden. The queue adds its retry backoff. counts is false if the message is deferred,
// so that its receive does not count.
func (w *worker) retryDelay(m wire.Message, r result, counts bool) time.Duration {
	a := w.queue.attributes.Load()
	delay := a.visibility
	switch {
	case w.RetryAfter != nil:
		delay = *w.RetryAfter
	case a.hasBackoff || r.retryAfter > 0:
		return r.retryAfter
	case !counts:
		delay = deferDelay
	}

	delay = min(delay, w.queue.slack(m))
	if isRedelivered(m) || !counts {
		delay = max(delay, minRedeliveryDelay)
	}
	return max(delay, r.retryAfter)
}

// leavesAlone reports whether a failed message keeps its visibility timeout. No request shows whether the function has set it.
func (w *worker) leavesAlone(f failure) bool {
	return f.call.functionRan && w.RetryAfter == nil && !w.queue.expiresSoon(f.Message)
}

// deferral returns how the messages of a failed call go back to the queue if their receives do not count.
func (w *worker) deferral(j *job, r result, v verdict) (time.Duration, wire.VisibilityMode) {
	m := j.pending[0]
	hasExplicitDelay := r.retryAfter > 0 || w.RetryAfter != nil
	// In a fair queue, a group's redeliveries go oldest first. Without a delay, one bad message would be every probe.
	isInFairQueue := !j.fifo && attribute(&m, "MessageGroupId") != ""
	if v != deferredAtOnce || hasExplicitDelay || isInFairQueue {
		return j.lease.limit(w.retryDelay(m, r, false)), wire.VisibilityDefer
	}
	return 0, wire.VisibilityRelease
}

// deferCall returns the messages of a failed call to the queue and takes back their receive. It reports false if the server cannot.
func (w *worker) deferCall(j *job, r result, v verdict) bool {
	ctx, cancel := context.WithTimeout(context.Background(), settleTimeout)
	defer cancel()

	messages := j.pending[:len(r.errs)]
	delay, mode := w.deferral(j, r, v)
	if !w.queue.backOff(ctx, messages, delay, mode) {
		return false
	}

	j.lease.drop(messages...) // a late extension has no effect, because the handles are stale
	w.Metrics.settled(0, 0, len(messages))

	level := slog.LevelWarn
	if w.failing.isOngoing() {
		level = slog.LevelDebug
	}
	for _, f := range j.advance(r) {
		w.Logger.Log(ctx, level, "message returned; its receive does not count", "id", f.MessageID, "reason", f.reason)
	}
	return true
}

// settle deletes the handled messages, and returns the failed ones with their retry delay. It releases the others at once and takes back
// their receive. A server that cannot do so hides the pending ones for pendingDelay.
func (w *worker) settle(j *job, pendingDelay time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), settleTimeout)
	defer cancel()

	delayed := map[time.Duration][]wire.Message{}
	var expiring, leftAlone []wire.Message
	for _, f := range j.failed {
		w.Logger.Warn("message failed", "id", f.MessageID, "receives", attribute(&f.Message, "ApproximateReceiveCount"), "reason", f.reason)
		switch {
		case w.queue.expiresSoon(f.Message):
			expiring = append(expiring, f.Message)
		case w.leavesAlone(f):
			leftAlone = append(leftAlone, f.Message)
		default:
			delay := w.retryDelay(f.Message, f.call, true)
			delayed[delay] = append(delayed[delay], f.Message)
		}
	}

	awaitExtensions := j.lease.end()
	w.Metrics.settled(0, len(j.failed), len(j.untried)+len(j.pending))
	w.deleteHandled(ctx, j)
	if len(j.failed)+len(j.untried)+len(j.pending) == 0 {
		return
	}

	// A late extension would replace a delay. If one of these requests fails, its messages return when the lease expires.
	awaitExtensions()
	for delay, messages := range delayed {
		delay = j.lease.limit(delay)
		if !w.queue.backOff(ctx, messages, delay, wire.VisibilityRetry) {
			w.queue.hide(ctx, messages, delay, isFinal)
		}
	}

	w.queue.hide(ctx, expiring, minRedeliveryDelay, isFinal, withMode(wire.VisibilityExact))
	w.queue.hide(ctx, j.untried, 0, isFinal, withMode(wire.VisibilityRelease))
	w.queue.hide(ctx, j.pending, j.lease.limit(pendingDelay), isFinal, withMode(wire.VisibilityRelease))
	// These keep their deadlines, but must not fill the in-flight limit. The timeout matters only if a proxy drops the mode.
	w.queue.backOff(ctx, leftAlone, j.lease.limit(w.queue.attributes.Load().visibility), wire.VisibilityFail)
}

func (w *worker) deleteHandled(ctx context.Context, j *job) {
	w.Metrics.settled(len(j.handled), 0, 0)
	for i, err := range w.queue.delete(ctx, j.handled) {
		if err != nil {
			w.Logger.Warn("cannot delete a handled message, so it may be delivered again", "id", j.handled[i].MessageID, "reason", err)
		}
	}
	j.handled = nil
}
