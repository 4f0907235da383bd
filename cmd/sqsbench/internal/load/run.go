package load

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsd/cmd/sqsbench/internal/client"
)

// run is one measurement in progress.
type run struct {
	cfg       Config
	mode      mode
	urls      []string // of the queues
	topic     *topic   // nil unless the mode publishes
	bodies    *bodies
	tracker   *tracker         // nil if messages are not tracked
	clients   []*client.Client // by connection number; each lasts from the warm-up to the end
	start     time.Time
	messages  atomic.Int64 // so far, of the operation that the mode measures
	errors    atomic.Int64 // so far
	uncertain atomic.Int64 // time of the last receive with an unknown outcome, in nanoseconds since start; 0 if none

	// These belong to the current phase: the load, or the draining after it.
	ctx      context.Context // ends at the deadline, at a failure, or when the caller cancels
	fail     context.CancelCauseFunc
	begin    time.Time    // end of the warm-up
	deadline time.Time    // zero if there is none
	left     atomic.Int64 // messages not yet claimed; meaningful with Config.Count
	sending  atomic.Int64 // producers that have not finished
	workers  []*worker
}

// Run runs the workload against the endpoints. It returns an error only if there is no measurement; the errors of individual calls are in
// the report.
func Run(ctx context.Context, cfg Config) (Report, error) {
	if err := cfg.check(); err != nil {
		return Report{}, err
	}
	r := &run{cfg: cfg, mode: modes[cfg.Mode], start: time.Now(), bodies: newBodies(&cfg)}
	if cfg.Track && r.mode.measures == opDelete && cfg.Queues == 1 {
		r.tracker = newTracker(cfg.Visibility)
	}
	defer func() {
		for _, c := range r.clients {
			c.Close()
		}
	}()

	if err := r.createQueues(); err != nil {
		return Report{}, err
	}
	if r.mode.measures == opPublish {
		if err := r.createTopic(); err != nil {
			return Report{}, err
		}
	}

	report, err := r.measure(ctx)
	if err == nil && r.topic != nil {
		report.Tally, err = r.finishTopic()
	}
	if err != nil {
		return Report{}, err
	}

	if r.tracker != nil {
		if err := r.settle(ctx); err != nil {
			return Report{}, err
		}
		tally := r.tracker.tally()
		report.Tally = &tally
	}

	if cfg.Fresh {
		for _, url := range r.urls {
			if err := r.client(0).DeleteQueue(url); err != nil {
				return Report{}, fmt.Errorf("delete queue %s: %w", url, err)
			}
		}
	}
	return report, ctx.Err()
}

// createQueues creates the missing queues, on as many connections as the load has.
func (r *run) createQueues() error {
	r.urls = make([]string, r.cfg.Queues)
	var group errgroup.Group
	for first := range min(r.cfg.Clients, r.cfg.Queues) {
		c := r.client(first)
		group.Go(func() (err error) {
			for i := first; i < r.cfg.Queues; i += r.cfg.Clients {
				name := r.cfg.Queue
				if r.cfg.Queues > 1 {
					name = fmt.Sprintf("%d-%s", i, name)
				}
				if r.urls[i], err = c.CreateQueue(name); err != nil {
					return fmt.Errorf("create queue %s at %s: %w", name, r.cfg.Endpoints[first%len(r.cfg.Endpoints)], err)
				}
			}
			return nil
		})
	}
	return group.Wait()
}

// measure runs the workers through the warm-up and the measurement. They do not restart in between, because the burst of their first
// requests would then dominate the tail latency.
func (r *run) measure(ctx context.Context) (Report, error) {
	r.left.Store(r.cfg.Count)
	work := r.mode.workers(r)
	r.connect()

	r.begin = time.Now().Add(r.cfg.rampUp())
	if r.cfg.Count == 0 {
		r.begin = r.begin.Add(r.cfg.Warmup)
	}
	if r.cfg.Duration > 0 {
		r.deadline = r.begin.Add(r.cfg.Duration)
		var release context.CancelFunc
		ctx, release = context.WithDeadline(ctx, r.deadline)
		defer release()
	}
	r.ctx, r.fail = context.WithCancelCause(ctx)
	defer r.fail(nil)

	var wait sync.WaitGroup
	for _, w := range work {
		wait.Go(w)
	}
	finished := make(chan struct{})
	go func() {
		wait.Wait()
		close(finished)
	}()

	before := r.watch(finished)
	after := r.usage()
	if r.ctx.Err() == context.Canceled {
		return Report{}, context.Cause(r.ctx)
	}

	report := r.report()
	report.ClientCPUSeconds = (after.clientCPU - before.clientCPU).Seconds()
	report.ServerCPUSeconds = (after.CPU - before.CPU).Seconds()
	report.ServerBytesWritten = after.Written - before.Written
	report.ServerBytesAllocated = after.Allocated - before.Allocated
	return report, nil
}

// connect opens all connections, so that their TLS handshakes do not use up the warm-up.
func (r *run) connect() {
	var all sync.WaitGroup
	for _, c := range r.clients {
		all.Go(func() { _ = c.Connect() }) // the first request dials again and reports the error
	}
	all.Wait()
}

// client returns the client of connection i; it dials when first used.
func (r *run) client(i int) *client.Client {
	for n := len(r.clients); n <= i; n++ {
		endpoint := r.cfg.Endpoints[n%len(r.cfg.Endpoints)]
		c := client.New(endpoint, r.cfg.Signer, r.cfg.Timeout)
		c.TLS = r.cfg.TLS
		c.Style = r.cfg.Style
		r.clients = append(r.clients, c)
	}
	return r.clients[i]
}

// settle drains the queue until no message is missing. Those still missing once it is empty are lost. A receive with an unknown outcome may
// have left messages in flight, so settle waits for their visibility timeout.
func (r *run) settle(ctx context.Context) error {
	const limit = 2 * time.Minute
	r.ctx, r.fail = context.WithCancelCause(ctx)
	defer r.fail(nil)
	r.deadline = time.Time{}

	w := r.newWorker(0)
	wait := r.cfg.Wait
	for end := time.Now().Add(limit); r.tracker.tally().Lost > 0; {
		if r.ctx.Err() != nil {
			return fmt.Errorf("drain after the run: %w", context.Cause(r.ctx))
		}
		if time.Now().After(end) {
			return fmt.Errorf("the queue was still not drained %v after the run", limit)
		}

		if w.consume(r.cfg.Batch, wait) > 0 {
			continue
		}

		hidden := time.Duration(r.uncertain.Load())
		if hidden == 0 || time.Since(r.start) > hidden+r.cfg.Visibility {
			return nil
		}
		wait = max(wait, time.Second)
	}
	return nil
}
