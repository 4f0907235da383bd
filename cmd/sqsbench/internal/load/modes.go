package load

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// mode is a type of workload.
type mode struct {
	does     string
	measures operation // the operation whose messages are the run's throughput
	workers  func(r *run) []func()
}

var modes = map[string]mode{
	"send":    {"each connection sends", opSend, (*run).senders},
	"loop":    {"each connection sends, receives and deletes in sequence", opDelete, (*run).loopers},
	"cycle":   {"producers send while consumers receive and delete", opDelete, (*run).cyclers},
	"drain":   {"each connection receives and deletes what the queue already holds", opDelete, (*run).drainers},
	"publish": {"each connection publishes to a topic that all queues subscribe to; counts the copies", opPublish, (*run).publishers},
}

// Modes describes the modes, one line each.
func Modes() string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(modes)) {
		fmt.Fprintf(&b, "  %-7s %s\n", name, modes[name].does)
	}
	return b.String()
}

// each creates one worker per connection, numbered from first. Each runs work.
func (r *run) each(first, n int, work func(*worker)) []func() {
	all := make([]func(), n)
	for i := range all {
		w := r.newWorker(first + i)
		all[i] = func() { work(w) }
	}
	return all
}

// senders send until the run is over.
func (r *run) senders() []func() {
	return r.each(0, r.cfg.Clients, func(w *worker) {
		for n := w.next(); n > 0; n = w.next() {
			w.send(n)
		}
	})
}

// drainers receive and delete until the run is over.
func (r *run) drainers() []func() {
	return r.each(0, r.cfg.Clients, func(w *worker) {
		for n := w.next(); n > 0; n = w.next() {
			w.consume(n, r.cfg.Wait)
		}
	})
}

// countsLateCalls reports whether the calls in progress at the deadline extend the run. The deletes of a slow drain wait for seconds behind
// the other connections' receives, so omitting them would understate its rate.
func (c *Config) countsLateCalls() bool { return c.Mode == "drain" }

// loopers send messages, receive the same number and delete them. A receive may return what another connection sent.
func (r *run) loopers() []func() {
	return r.each(0, r.cfg.Clients, func(w *worker) {
		for n := w.next(); n > 0; n = w.next() {
			start := time.Now()
			if w.send(n) == 0 {
				continue
			}
			if got := w.consume(n, r.cfg.Wait); got > 0 {
				w.end(opLoop, start, got, nil)
			}
		}
	})
}

// rampUp is how long the consumers of a cycle with a rate take to start, before the producers and the measurement do. Thousands of
// receives that all began at once would also end at once, and the run would measure these bursts instead of the deliveries.
func (c *Config) rampUp() time.Duration {
	const perConsumer = 2 * time.Millisecond
	if c.Mode != "cycle" || c.Rate == 0 {
		return 0
	}
	return min(c.Wait, time.Duration(c.Consumers)*perConsumer)
}

// cyclers are separate producers and consumers; a producer waits while the backlog is full.
func (r *run) cyclers() []func() {
	slots := make(chan struct{}, r.cfg.Backlog)
	for range r.cfg.Backlog {
		slots <- struct{}{}
	}

	r.sending.Store(int64(r.cfg.Clients))
	producers := r.each(0, r.cfg.Clients, func(w *worker) {
		defer r.sending.Add(-1)
		w.sleep(r.cfg.rampUp())
		for n := w.next(); n > 0; n = w.next() {
			if !r.take(slots, n) {
				return
			}
			free(slots, n-w.send(n))
		}
	})

	consumers := r.each(r.cfg.Clients, r.cfg.Consumers, func(w *worker) {
		w.sleep(r.cfg.rampUp() * time.Duration(w.call-r.cfg.Clients) / time.Duration(r.cfg.Consumers))
		for r.ctx.Err() == nil {
			last := r.sending.Load() == 0
			got := w.consume(r.cfg.Batch, r.cfg.Wait)
			if got == 0 && last {
				return
			}
			free(slots, got)
		}
	})

	return append(producers, consumers...)
}

// take waits for n backlog slots. It returns false if the run has ended.
func (r *run) take(slots chan struct{}, n int) bool {
	for range n {
		select {
		case <-slots:
		case <-r.ctx.Done():
			return false
		}
	}
	return true
}

// free releases n slots. Messages that predate the run do not create extra slots.
func free(slots chan struct{}, n int) {
	for range n {
		select {
		case slots <- struct{}{}:
		default:
		}
	}
}
