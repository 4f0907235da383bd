package worker

import (
	"context"
	"log/slog"
	"net"
	"net/url"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/wire"
)

// Config configures a worker.
type Config struct {
	SQS *sqs.Client
	// Reconnect returns a client with the current keys and CAs. It is called after a request was rejected.
	Reconnect func(context.Context) (*sqs.Client, error)
	QueueURL  string
	// Explain rewords an error of the SDK for the log.
	Explain func(error) error
	Logger  *slog.Logger

	Target   *url.URL
	Dial     func(ctx context.Context, network, address string) (net.Conn, error)
	Protocol Protocol
	// Headers returns the user's headers for the next call.
	Headers func() Headers
	Metrics *Metrics

	BatchSize, Concurrency int
	// Timeout limits one call to the target.
	Timeout time.Duration
	// RetryAfter is how long a failed message stays hidden. If it is nil, the queue's retry backoff or visibility timeout applies.
	RetryAfter *time.Duration
	// MaxHold is how long a message that keeps failing is held while no other message succeeds.
	MaxHold time.Duration
}

// Defaults and limits of a [Config].
const (
	DefaultTimeout = 3 * time.Minute
	MaxTimeout     = 10 * time.Hour // SQS hides a message for at most 12
	MaxConcurrency = 1000
)

const (
	// refreshInterval is how often the queue's attributes are read.
	refreshInterval = time.Minute
	// minRedeliveryDelay keeps a message that always fails from occupying the worker if the retry delay is 0.
	minRedeliveryDelay = time.Second
)

type worker struct {
	Config
	queue  *queue
	target *target
	lastUp time.Time // when reviewHeld last found the target up

	mu      sync.Mutex
	policy  *policy
	changed chan struct{} // closed when the policy's state changes; nil if no slot waits
	failing outage
}

// Run works until ctx ends, and then finishes the calls in progress. It fails only if the server rejects its first request.
func Run(ctx context.Context, c Config) error {
	w := &worker{
		Config: c, queue: newQueue(&c), lastUp: time.Now(),
		failing: outage{logger: c.Logger, start: "the target fails every call; holding messages", end: "no longer holding messages back"},
	}
	w.target = newTarget(&c, func() { w.update(func(time.Time) {}) })
	defer w.target.client.CloseIdleConnections()
	if err := w.queue.open(ctx); ctx.Err() != nil {
		return nil
	} else if err != nil {
		return err
	}
	w.policy = newPolicy(w.settings())
	c.Logger.Info("worker started", "queue", w.queue.attributes.Load().arn, "target", c.Target.Host) // the rest of the URL may be a secret
	var running sync.WaitGroup
	for range c.Concurrency {
		running.Go(func() { w.runSlot(ctx) })
	}
	running.Go(func() { repeat(ctx, refreshInterval, func() { w.refresh(ctx) }) })
	running.Go(func() { repeat(ctx, time.Second, func() { w.reviewHeld(ctx) }) })
	<-ctx.Done()
	c.Logger.Info("stopping after the calls in progress")
	running.Wait()
	w.returnHeld(w.policy.takeAll, "the worker is stopping")
	return nil
}

func (w *worker) settings() settings {
	a := w.queue.attributes.Load()
	s := settings{fifo: wire.IsFIFO(a.arn), batchSize: w.BatchSize, maxReceives: a.maxReceives, retryDelay: a.visibility, maxHold: w.MaxHold}
	if w.RetryAfter != nil {
		s.retryDelay = *w.RetryAfter
	}
	return s
}

func (w *worker) refresh(ctx context.Context) {
	if w.queue.readAttributes(ctx) != nil {
		return
	}
	w.update(func(time.Time) { w.policy.settings = w.settings() })
	if w.queue.attributes.Load().isPaused {
		w.returnHeld(w.policy.takeAll, "the queue is paused")
	}
}

// update changes the policy's state, and wakes the slots that wait.
func (w *worker) update(change func(now time.Time)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change(time.Now())
	if w.changed != nil {
		close(w.changed)
		w.changed = nil
	}
	w.Metrics.targetUp.Store(!w.target.down.isOngoing() && !w.failing.isOngoing())
}

func (w *worker) next() (step, <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.policy.next(time.Now())
	if s.call == nil && s.receive == 0 && w.changed == nil {
		w.changed = make(chan struct{})
	}
	return s, w.changed
}

func (w *worker) runSlot(ctx context.Context) {
	var failures backoff
	for w.target.waitUntilUp(ctx) {
		switch s, changed := w.next(); {
		case s.call != nil:
			w.process(ctx, s.call)
		case s.receive == 0:
			select {
			case <-changed:
			case <-time.After(max(time.Until(s.until), time.Millisecond)):
			case <-ctx.Done():
			}
		default:
			if j, err := w.receive(ctx, s); err != nil {
				failures.wait(ctx)
			} else if failures = (backoff{}); j != nil {
				w.process(ctx, j)
			}
		}
	}
}

// receive abandons its long poll if the target goes down.
func (w *worker) receive(ctx context.Context, s step) (j *job, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go repeat(ctx, probeInterval, func() {
		if !w.target.isUp() {
			cancel()
		}
	})
	l, err := w.queue.receive(ctx, s.receive, max(time.Until(s.until), minPoll), w.firstLease())
	w.update(func(now time.Time) { j = w.policy.admit(now, l.messages, l) })
	return j, err
}

// firstLease returns the visibility timeout of a receive.
func (w *worker) firstLease() time.Duration {
	visibility := w.queue.attributes.Load().visibility
	if _, isFunction := w.Protocol.(Lambda); isFunction && w.RetryAfter == nil {
		return max(visibility, minFunctionLease)
	}
	return min(max(visibility, minLease), maxLease)
}

// leavesAlone reports whether a failed message keeps its visibility timeout. No request shows whether the function has set it.
func (w *worker) leavesAlone(f failure) bool { return f.functionRan && w.RetryAfter == nil }

// process calls the target until each message of a job is settled or held. It deletes last, so that a split batch needs only one request.
func (w *worker) process(ctx context.Context, j *job) {
	var handled, returned []wire.Message
	var failed []failure
	l := j.lease
	for j != nil {
		if err := l.confirm(j.last.functionRan); err != nil {
			// The cause may be another message of the batch, so it is no evidence against these.
			w.Logger.Warn("returning messages without a call", "id", j.id(), "messages", len(j.messages), "reason", err)
			returned = append(returned, j.messages...)
			w.update(func(time.Time) { w.reviewOutage() })
			break
		}
		s := w.call(j)
		handled, failed, returned, j = append(handled, s.handled...), append(failed, s.failed...), append(returned, s.untried...), s.next
		l.markHandled(s.handled)
		for _, f := range s.failed {
			if w.leavesAlone(f) { // also by the extensions for the rest of the batch
				l.drop(f.Message)
			}
		}
		if s.held {
			l.park()
		}
		if j != nil && ctx.Err() != nil {
			returned, j = append(returned, j.messages...), nil
		}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), settleTimeout)
	defer cancel()
	w.settle(ctx, l, handled, failed, returned)
}

func (w *worker) call(j *job) (s settlement) {
	r := w.target.post(w.Protocol.request(w.queue.attributes.Load().arn, j.front()))
	if j.lease.used(1) {
		w.Logger.Warn("the visibility timeout of a batch expired during its call, so it may be handled twice", "id", j.id())
	}
	w.update(func(now time.Time) {
		if s = w.policy.finish(now, j, r); !w.policy.isDown() {
			w.failing.observe(nil)
		} else if s.held {
			w.failing.observe(r.err())
		}
	})
	return s
}

// reviewOutage follows a job that leaves without a call. Nothing else would end the outage if that job was the last. It needs w.mu.
func (w *worker) reviewOutage() {
	if !w.policy.isDown() {
		w.failing.observe(nil)
	}
}
