package worker

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsd/wire"
)

// concurrentReleases lets maxHeldMessages jobs go back within requestTimeout, even if a commit takes 300 ms.
const concurrentReleases = 16

// settle deletes the handled messages, and releases the failed ones after their retry delay. It releases the returned ones at once, and
// takes back their receive if the server can.
func (w *worker) settle(ctx context.Context, l *lease, handled []wire.Message, failed []failure, returned []wire.Message) {
	var delayed []wire.Message
	for _, f := range failed {
		w.Logger.Warn("message failed", "id", f.MessageID, "receives", attribute(&f.Message, "ApproximateReceiveCount"), "reason", f.reason)
		if l.drop(f.Message); !w.leavesAlone(f) {
			delayed = append(delayed, f.Message)
		}
	}
	l.drop(handled...)
	l.drop(returned...)
	w.Metrics.settled(len(handled), len(failed), len(returned))
	for i, err := range w.queue.delete(ctx, handled) {
		if err != nil {
			w.Logger.Warn("cannot delete a handled message, so it may be delivered again", "id", handled[i].MessageID, "reason", err)
		}
	}
	l.release(ctx, delayed, w.releaseDelay(delayed))
	l.release(ctx, returned, 0, withMode(wire.VisibilityRelease))
}

// releaseDelay returns the visibility timeout for failed messages. The queue adds its retry backoff to any.
func (w *worker) releaseDelay(failed []wire.Message) time.Duration {
	delay := w.settings().retryDelay
	switch {
	case w.RetryAfter == nil && w.queue.attributes.Load().hasBackoff:
		return 0
	case slices.ContainsFunc(failed, isRedelivered):
		return max(delay, minRedeliveryDelay)
	}
	return delay
}

// reviewHeld releases the held messages whose time is up, or all if the queue was paused. A pause by itself stops only receives.
func (w *worker) reviewHeld(ctx context.Context) {
	if !w.target.down.isOngoing() {
		w.lastUp = time.Now()
	}
	if time.Since(w.lastUp) >= shortHold { // any sooner, a message that crashes the target would escape the dead-letter queue
		w.returnHeld(w.policy.takeStranded, "the target is still down")
	} else {
		w.giveUp(w.policy.expire, w.settleExpired)
	}
	w.mu.Lock()
	isHolding := len(w.policy.held) > 0
	w.mu.Unlock()
	if isHolding && w.queue.attributes.Load().canPause {
		w.refresh(ctx)
	}
}

// settleExpired counts the receive of the messages that have failed, so that a bad one reaches the dead-letter queue without a witness.
// Only a hold of shortHold replaces the retry delay: a low MaxHold would otherwise use up all receives within seconds.
func (w *worker) settleExpired(ctx context.Context, j *job) {
	tried, untried := j.tried()
	if j.last.mayHaveRun() || len(tried) > 0 && time.Since(j.received) < shortHold {
		w.settle(ctx, j.lease, nil, j.fail(tried, j.last.err()), untried)
		return
	}
	w.Logger.Info("returning held messages to the queue", "id", j.id(), "messages", len(j.messages), "reason", j.last.err())
	w.Metrics.settled(0, 0, len(tried))
	j.lease.drop(tried...)
	j.lease.release(ctx, tried, 0, withMode(wire.VisibilityExact))
	w.settle(ctx, j.lease, nil, nil, untried)
}

// returnHeld returns held messages without blame.
func (w *worker) returnHeld(take func(now time.Time) []*job, why string) {
	jobs := w.giveUp(take, func(ctx context.Context, j *job) { w.settle(ctx, j.lease, nil, nil, j.messages) })
	if messages, _ := weigh(jobs); messages > 0 {
		w.Logger.Info(why+"; returned the held messages", "messages", messages, "reason", jobs[len(jobs)-1].last.err())
	}
}

// giveUp takes jobs from the policy, settles them and returns them.
func (w *worker) giveUp(take func(now time.Time) []*job, settle func(context.Context, *job)) (jobs []*job) {
	w.update(func(now time.Time) {
		if jobs = take(now); len(jobs) > 0 {
			w.reviewOutage()
		}
	})
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	var releases errgroup.Group
	releases.SetLimit(concurrentReleases)
	for _, j := range jobs {
		releases.Go(func() error {
			settle(ctx, j)
			return nil
		})
	}
	_ = releases.Wait()
	return jobs
}
