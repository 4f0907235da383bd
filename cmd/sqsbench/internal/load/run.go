package load

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"sqsd/cmd/sqsbench/internal/client"
)

// run is one measurement under way.
type run struct {
	cfg       Config
	mode      mode
	urls      []string // of the queues
	bodies    []string
	tracker   *tracker         // nil if messages are not tracked
	clients   []*client.Client // by the numbers of their connections, which last from the warm-up to the end
	start     time.Time
	messages  atomic.Int64 // so far, of the operation that the mode measures
	errors    atomic.Int64 // so far
	uncertain atomic.Int64 // when a receive last failed after the call, in nanoseconds since start; 0 if never

	// These belong to the part that is under way: the warm-up, what is measured, or the draining behind it.
	ctx      context.Context // ends at the deadline, at a failure, or when the caller says so
	fail     context.CancelCauseFunc
	deadline time.Time    // zero if there is none
	left     atomic.Int64 // messages not yet claimed; meaningful with Config.Count
	sending  atomic.Int64 // producers that have not finished
	workers  []*worker
}

// Run puts the load on the endpoints and reports what happened. The error says why there was no measurement; errors
// of single calls are in the report.
func Run(ctx context.Context, cfg Config) (Report, error) {
	if err := cfg.check(); err != nil {
		return Report{}, err
	}
	r := &run{cfg: cfg, mode: modes[cfg.Mode], start: time.Now(), bodies: makeBodies(cfg.Body)}
	if cfg.Track && cfg.Mode != "send" && cfg.Queues == 1 {
		r.tracker = newTracker(cfg.Visibility)
	}
	defer func() {
		for _, c := range r.clients {
			c.Close()
		}
	}()
	setup := r.client(0)
	for i := range cfg.Queues {
		name := cfg.Queue
		if cfg.Queues > 1 {
			name = fmt.Sprintf("%d-%s", i, cfg.Queue)
		}
		url, err := setup.CreateQueue(name)
		if err != nil {
			return Report{}, fmt.Errorf("create queue %s at %s: %w", name, cfg.Endpoints[0], err)
		}
		r.urls = append(r.urls, url)
	}
	if cfg.Warmup > 0 && cfg.Count == 0 {
		if _, err := r.measure(ctx, cfg.Warmup); err != nil {
			return Report{}, err
		}
	}
	report, err := r.measure(ctx, cfg.Duration)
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
			if err := setup.DeleteQueue(url); err != nil {
				return Report{}, fmt.Errorf("delete queue %s: %w", url, err)
			}
		}
	}
	return report, ctx.Err()
}

// measure runs the workers; a duration of 0 has no end but the count.
func (r *run) measure(ctx context.Context, duration time.Duration) (Report, error) {
	r.left.Store(r.cfg.Count)
	r.workers = nil
	start := time.Now()
	if duration > 0 {
		r.deadline = start.Add(duration)
		var release context.CancelFunc
		ctx, release = context.WithDeadline(ctx, r.deadline)
		defer release()
	}
	r.ctx, r.fail = context.WithCancelCause(ctx)
	defer r.fail(nil)

	var wait sync.WaitGroup
	for _, work := range r.mode.workers(r) {
		wait.Go(work)
	}
	finished := make(chan struct{})
	go func() {
		wait.Wait()
		close(finished)
	}()
	before := r.cpu()
	r.watch(finished)
	after := r.cpu()
	if r.ctx.Err() == context.Canceled {
		return Report{}, context.Cause(r.ctx)
	}
	report := r.report(start)
	report.ClientCPUSeconds, report.ServerCPUSeconds = (after.client - before.client).Seconds(), (after.server - before.server).Seconds()
	return report, nil
}

// client is that of connection i; it dials when first used.
func (r *run) client(i int) *client.Client {
	for n := len(r.clients); n <= i; n++ {
		endpoint := r.cfg.Endpoints[n%len(r.cfg.Endpoints)]
		r.clients = append(r.clients, client.New(endpoint, r.cfg.Signer, r.cfg.Timeout))
	}
	return r.clients[i]
}

// makeBodies makes some different bodies of the size, out of letters that do not compress to nothing.
func makeBodies(size int) []string {
	const letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
	random := rand.New(rand.NewPCG(1, uint64(size)))
	bodies := make([]string, max(1, min(64, 4<<20/size)))
	for i := range bodies {
		text := make([]byte, size)
		for j := range text {
			text[j] = letters[random.IntN(len(letters))]
		}
		bodies[i] = string(text)
	}
	return bodies
}

// settle receives what the run left in the queue until nothing is missing, so that whatever is still missing when it is empty is lost.
// Messages whose receive failed after the call may be hidden: it waits for their timeout.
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
