package worker

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/cmd/sqsd/internal/lambda"
	"sqsd/wire"
)

// Config configures a worker.
type Config struct {
	SQS      *sqs.Client
	QueueURL string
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
	// RetryAfter is how long a failed message stays hidden. If it is nil, the queue's visibility timeout applies.
	RetryAfter *time.Duration
}

// Defaults and limits of a [Config].
const (
	DefaultTimeout = 3 * time.Minute
	MaxTimeout     = 10 * time.Hour // SQS hides a message for at most 12
	MaxConcurrency = 1000
)

// maxHold is how long a slot retries a batch at an unavailable target. Without a limit, one message that always gets a 503 would occupy the
// slot forever.
const maxHold = 2 * time.Minute

var (
	errStopping      = errors.New("the worker stopped while the target was unavailable")
	errBehindFailure = errors.New("an earlier message of its group failed")
)

type worker struct {
	Config
	queue   *queue
	target  *target
	breaker breaker
}

// Run works until ctx ends, and then finishes the batches in progress. It fails only if the server rejects its first request.
func Run(ctx context.Context, c Config) error {
	w := &worker{Config: c, queue: newQueue(&c), target: newTarget(&c)}
	defer w.target.client.CloseIdleConnections()
	if err := w.queue.open(ctx); ctx.Err() != nil {
		return nil
	} else if err != nil {
		return err
	}
	if w.RetryAfter == nil {
		w.RetryAfter = &w.queue.visibility
	}
	c.Logger.Info("worker started", "queue", w.queue.arn, "target", c.Target.Host) // the rest of the URL may be a secret
	var slots sync.WaitGroup
	for range c.Concurrency {
		slots.Go(func() { w.runSlot(ctx) })
	}
	<-ctx.Done()
	c.Logger.Info("stopping after the calls in progress")
	slots.Wait()
	return nil
}

func (w *worker) runSlot(ctx context.Context) {
	var failures backoff // slows a slot that achieves nothing
	for w.target.waitUntilUp(ctx) {
		if w.takeBatch(ctx) {
			failures = backoff{}
		} else {
			failures.wait(ctx)
		}
	}
}

// takeBatch reports whether the slot should continue without a pause.
func (w *worker) takeBatch(ctx context.Context) bool {
	done, ok := w.breaker.admit()
	if !ok {
		return false
	}
	defer done()
	l, err := w.receive(ctx)
	return err == nil && (len(l.messages) == 0 || w.process(ctx, l))
}

// receive abandons its long poll if the target goes down.
func (w *worker) receive(ctx context.Context) (*lease, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go repeat(ctx, probeInterval, func() {
		if !w.target.isUp() {
			cancel()
		}
	})
	return w.queue.receive(ctx, w.BatchSize)
}

// process delivers and settles a batch. It reports whether any message was handled.
func (w *worker) process(ctx context.Context, l *lease) bool {
	stop := l.keep()
	results := w.deliver(ctx, l)
	if stop(); l.age() > l.length {
		w.Logger.Warn("the visibility timeout of a batch expired during its call, so it may be handled twice", "id", l.messages[0].MessageID)
	}
	var handled, failed, unsent []wire.Message
	for _, m := range l.messages {
		err := results[m.ReceiptHandle]
		switch err {
		case nil:
			handled = append(handled, m)
			continue
		case errStopping:
			unsent = append(unsent, m)
		default:
			failed = append(failed, m)
		}
		w.Logger.Warn("message failed", "id", m.MessageID, "receives", attribute(&m, "ApproximateReceiveCount"), "reason", err)
	}
	w.Metrics.settled(len(handled), len(failed), len(unsent))
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), settleTimeout)
	defer cancel()
	for i, err := range w.queue.delete(ctx, handled) {
		if err != nil {
			w.Logger.Warn("cannot delete a handled message, so it may be delivered again", "id", handled[i].MessageID, "reason", err)
		}
	}
	l.release(ctx, failed, *w.RetryAfter)
	l.release(ctx, unsent, 0)
	return len(handled) > 0
}

// deliver passes a batch to the target, in several calls if it is too large for one. It returns the failures by receipt handle. In a FIFO
// queue, a failure extends to the rest of its group, whatever the target says.
func (w *worker) deliver(ctx context.Context, l *lease) map[string]error {
	failures, failedGroups := map[string]error{}, map[string]bool{}
	failIfBehind := func(m wire.Message) bool {
		behind := wire.IsFIFO(w.queue.arn) && failedGroups[attribute(&m, "MessageGroupId")]
		if behind {
			failures[m.ReceiptHandle] = errBehindFailure
		}
		return behind
	}
	for rest := slices.Clone(l.messages); len(rest) > 0; {
		results := w.call(ctx, l, w.Protocol.request(w.queue.arn, rest))
		for i, err := range results {
			if m := rest[i]; err != nil {
				failures[m.ReceiptHandle], failedGroups[attribute(&m, "MessageGroupId")] = err, true
			} else {
				failIfBehind(m)
			}
		}
		rest = slices.DeleteFunc(rest[len(results):], failIfBehind)
	}
	return failures
}

// call sends a request, and retries it while the target is unavailable.
func (w *worker) call(ctx context.Context, l *lease, req *request) lambda.Results {
	hold, cancel := context.WithTimeout(ctx, maxHold)
	defer cancel()
	var attempts backoff
	for {
		if err := l.confirm(); err != nil {
			return lambda.FailAll(req.messages, err)
		}
		resp, err := w.target.post(req)
		switch down, unavailable := errors.AsType[*unavailableError](err); {
		case err == nil:
			w.breaker.reset()
			return w.Protocol.results(req.messages, resp)
		case !unavailable:
			w.breaker.trip(0)
		case sleep(hold, down.retryAfter) && attempts.wait(hold) && w.target.waitUntilUp(hold):
			continue
		case ctx.Err() != nil:
			err = errStopping
		default:
			w.breaker.trip(down.retryAfter)
		}
		return lambda.FailAll(req.messages, err)
	}
}

func attribute(m *wire.Message, name string) string {
	value, _ := m.Attributes.Get(name)
	return value
}
