package quota

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"sqsd/node/queue"
	"sqsd/node/task"
	"sqsd/wire"
)

const (
	// The meter pauses for at least minPause between measurements, and for pausePerQueue per queue, which bounds its share of the CPU.
	minPause, pausePerQueue = 250 * time.Millisecond, 100 * time.Microsecond
	// idlePause is added while no leader consults it.
	idlePause = time.Second
	// linger is how long it continues after that, because the effects of a request reach other shards and replicas later.
	linger = 10 * time.Second
)

// Source is the cluster that a [Meter] measures.
type Source struct {
	// Users returns the latest user database.
	Users func() queue.Users
	// Reports returns a report for each shard that responds, without the catalogs whose digests are known. Its error names
	// the other shards.
	Reports func(ctx context.Context, known []uint64) ([]Report, error)
}

// Meter keeps a node's [Usage] current. It measures only while leaders consult it or its result may reject requests, so an idle cluster
// without quotas does no work. It is safe for concurrent use. To a leader, a nil Meter has no quotas and knows no queues.
type Meter struct {
	rt     task.Runtime
	source Source
	wake   task.Signal
	wanted atomic.Bool // a leader has consulted the meter since the last measurement began
	latest atomic.Pointer[Usage]

	mu sync.Mutex
	// created has, by prefix, the keys that latest lacks although this node has admitted their creation, and when it did.
	created map[string]map[string]time.Duration
}

// NewMeter returns a meter that knows nothing until it runs.
func NewMeter(rt task.Runtime, source Source) *Meter {
	m := &Meter{rt: rt, source: source, wake: rt.NewSignal(), created: map[string]map[string]time.Duration{}}
	m.latest.Store(&Usage{})
	return m
}

// UsersChanged tells the meter that the quotas may have changed. It never blocks.
func (m *Meter) UsersChanged() { m.wake.Notify() }

// Run measures until ctx ends.
func (m *Meter) Run(ctx context.Context) {
	var version uint64
	var quotas []Quota
	var reports history
	var wantedUntil time.Duration

	for ctx.Err() == nil {
		if users := m.source.Users(); users.Version != version {
			version = users.Version
			quotas = read(users.Document)
		}
		if m.wanted.Swap(false) {
			wantedUntil = m.rt.Elapsed() + linger
		}

		if isNeeded := m.rt.Elapsed() < wantedUntil || len(quotas) > 0 || m.latest.Load().mayReject(); !isNeeded {
			// The measurement would go stale, and must not reject the request that ends the idle period.
			reports = nil
			m.install(&Usage{}, m.rt.Elapsed())
			m.wake.Wait(ctx, ctx)
			continue
		}

		began := m.rt.Elapsed()
		fresh, _ := m.source.Reports(ctx, reports.digests())
		reports = reports.with(fresh, began)
		usage := newUsage(quotas, reports)
		usage.trackLowSpace(m.latest.Load())
		usage.trackReplays(m.latest.Load(), reports, began)
		m.install(usage, began)

		if task.Sleep(ctx, m.rt, max(minPause, time.Duration(len(usage.sizes))*pausePerQueue)) == nil {
			task.PauseUnless(ctx, m.rt, idlePause, m.wake)
		}
	}
}

// install publishes a measurement. It may have missed the creations that were admitted after it began.
func (m *Meter) install(u *Usage, began time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.latest.Store(u)
	maps.DeleteFunc(m.created, func(_ string, keys map[string]time.Duration) bool {
		maps.DeleteFunc(keys, func(key string, at time.Duration) bool { return at < began || u.has(key) })
		return len(keys) == 0
	})
}

// Totals returns the quotas with their use as last measured. The caller must not modify them.
func (m *Meter) Totals() []Total { return m.latest.Load().totals }

// Measure is like Totals, but measures now. With an error, the totals omit some shards.
func (m *Meter) Measure(ctx context.Context) ([]Total, error) {
	quotas := read(m.source.Users().Document)
	if len(quotas) == 0 {
		return nil, nil
	}
	reports, err := m.source.Reports(ctx, nil)
	return newUsage(quotas, history{}.with(reports, 0)).totals, err
}

// want asks for another measurement.
func (m *Meter) want() {
	if !m.wanted.Load() { // event loops would contend for a write
		m.wanted.Store(true)
		m.wake.Notify()
	}
}

// SizeOf returns a queue's size as last measured.
func (m *Meter) SizeOf(queueName string) Size {
	if m == nil {
		return Size{}
	}
	m.want()
	return m.latest.Load().sizes[queueName]
}

// HasLowShard reports whether any shard was low on disk space when it was last measured.
func (m *Meter) HasLowShard() bool {
	if m == nil {
		return false
	}
	m.want()
	return m.latest.Load().hasLowShard
}

// AdmitSend returns the error with which a quota rejects new messages for a queue or topic, or nil. bytes is the queue's current size,
// which replaces the measured one, so that a single queue neither overshoots nor stays blocked for the age of the measurement.
func (m *Meter) AdmitSend(to wire.Resource, bytes uint64) *wire.Error {
	if m == nil {
		return nil
	}

	u := m.latest.Load()
	for t := range u.covering(to.Name) {
		if t.MaxBytes == 0 {
			continue
		}
		m.want()
		used := t.Bytes
		if to.Kind == wire.QueueKind {
			used = used - u.sizes[to.Name].Bytes + bytes
		}
		if used >= t.MaxBytes {
			return wire.ReasonByteQuota.Err(t.Pattern(), t.MaxBytes, used)
		}
	}
	return nil
}

// AdmitCreation returns the error with which a quota rejects a new queue or topic, or nil. A client can create thousands between two
// measurements, so each node adds those that it has admitted itself.
func (m *Meter) AdmitCreation(r wire.Resource) *wire.Error {
	if m == nil {
		return nil
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	u := m.latest.Load()
	if u.has(r.Key()) { // it has been deleted since
		return nil
	}

	for t := range u.covering(r.Name) {
		m.want()
		created := m.created[t.Prefix]
		_, isCounted := created[r.Key()]
		if !isCounted && t.MaxQueues > 0 && t.Queues+len(created) >= t.MaxQueues {
			return wire.ReasonQueueQuota.Err(t.Pattern(), t.MaxQueues)
		}
	}

	for t := range u.covering(r.Name) {
		if m.created[t.Prefix] == nil {
			m.created[t.Prefix] = map[string]time.Duration{}
		}
		m.created[t.Prefix][r.Key()] = m.rt.Elapsed()
	}
	return nil
}
