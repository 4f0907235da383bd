package clients

import (
	"hash/maphash"
	"maps"
	"slices"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sqsd/wire"
)

const (
	// maxEntries bounds each pool of a table. An entry is one client of one resource, and takes about 350 bytes.
	maxEntries = 32 << 10
	// retention is how long a client is listed after its last request.
	retention = 24 * time.Hour
	// rateWindow is the period over which rates are averaged.
	rateWindow = 30 * time.Second
)

// Table holds the recent clients of one node. It is safe for concurrent use. A request of a known client allocates nothing, and locks only
// its own user.
type Table struct {
	capacity int
	epoch    time.Time // all times are offsets from it, on the monotonic clock
	since    atomic.Int64
	users    sync.Map // name to *user
	// These count the entries of two pools, so that unauthenticated clients cannot evict the others.
	authenticated, anonymous atomic.Int64
	evicting                 sync.Mutex
	// evictedPolls has the latest poll among the evicted entries, by hash of the queue's name. It keeps an eviction from making a queue
	// look abandoned.
	evictedPolls [4096]atomic.Int64
	seed         maphash.Seed
	metrics      userMetrics
}

// user holds the entries of one user.
type user struct {
	pool     *atomic.Int64
	counters *counters

	mu      sync.Mutex
	entries map[key]*entry // nil once the user has been removed from the table
	peak    int            // the most entries that the map has held
}

// entry is the activity of one client on one resource.
type entry struct {
	first, last, lastPoll, lastFailure time.Duration
	requests, errors                   uint64
	current, previous                  uint32 // requests in the rateWindow of the last one, and in the window before
	waiting                            int32
	produces, consumes                 bool
	action, failure                    string
}

// NewTable returns an empty table.
func NewTable() *Table {
	return &Table{capacity: maxEntries, epoch: time.Now(), seed: maphash.MakeSeed()}
}

// now is never 0, which stands for "never".
func (t *Table) now() time.Duration { return time.Since(t.epoch) + 1 }

// Record counts a request that has ended. err is nil if it succeeded.
func (t *Table) Record(c Call, action string, err *wire.Error) {
	u, e, now := t.lock(c)
	defer u.mu.Unlock()

	e.advance(now, action)
	e.requests++
	e.current++
	if err != nil {
		e.errors++
		e.lastFailure = now
		e.failure = err.Code.Query()
		u.counters.failed.Add(1)
		return
	}
	u.counters.succeeded.Add(1)
	if action == receive {
		e.lastPoll = now
	}
}

const receive = "ReceiveMessage"

// Poll is a receive in progress.
type Poll struct {
	u *user
	e *entry
}

// BeginPoll counts a receive as waiting until [Poll.End].
func (t *Table) BeginPoll(c Call) Poll {
	u, e, now := t.lock(c)
	defer u.mu.Unlock()
	e.advance(now, receive)
	e.waiting++
	return Poll{u, e}
}

// End ends the wait.
func (p Poll) End() {
	p.u.mu.Lock()
	defer p.u.mu.Unlock()
	p.e.waiting--
}

// advance makes a request the entry's last one.
func (e *entry) advance(now time.Duration, action string) {
	e.current, e.previous = e.windowsAt(now)
	e.last = now
	if action == e.action {
		return
	}

	e.action = intern(action)
	switch strings.TrimSuffix(action, "Batch") {
	case "SendMessage", "Publish":
		e.produces = true
	case receive, "DeleteMessage", "ChangeMessageVisibility":
		e.consumes = true
	}
}

var actions = slices.Sorted(slices.Values(slices.Concat(wire.Actions(), wire.TopicActions())))

// intern detaches the name of an action from its request, without allocating for those of SQS and SNS.
func intern(action string) string {
	if i, found := slices.BinarySearch(actions, action); found {
		return actions[i]
	}
	return strings.Clone(action)
}

func (e *entry) windowsAt(now time.Duration) (current, previous uint32) {
	switch now/rateWindow - e.last/rateWindow {
	case 0:
		return e.current, e.previous
	case 1:
		return 0, e.current
	}
	return 0, 0
}

// recent estimates the number of requests in the last rateWindow.
func (e *entry) recent(now time.Duration) float64 {
	current, previous := e.windowsAt(now)
	return float64(current) + float64(previous)*(1-float64(now%rateWindow)/float64(rateWindow))
}

// lock returns the entry of a call, which it creates if necessary, with its user locked.
func (t *Table) lock(c Call) (*user, *entry, time.Duration) {
	pool := &t.authenticated
	if c.user == Anonymous {
		pool = &t.anonymous
	}

	for {
		found, ok := t.users.Load(c.user)
		if !ok {
			name := strings.Clone(c.user)
			found, _ = t.users.LoadOrStore(name, &user{pool: pool, counters: t.metrics.of(name), entries: map[key]*entry{}})
		}
		u := found.(*user)
		u.mu.Lock()
		if u.entries == nil {
			u.mu.Unlock()
			continue
		}

		e := u.entries[c.key]
		now := t.now()
		if e == nil && pool.Load() > int64(t.capacity) { // known clients never wait for an eviction to end
			u.mu.Unlock()
			t.evict(pool)
			continue
		}

		if e == nil {
			e = &entry{first: now}
			u.entries[c.key.clone()] = e
			u.peak = max(u.peak, len(u.entries))
			pool.Add(1)
		}
		return u, e, now
	}
}

// eachUser calls f with each user locked.
func (t *Table) eachUser(f func(name string, u *user)) {
	for name, found := range t.users.Range {
		u := found.(*user)
		u.mu.Lock()
		if u.entries != nil {
			f(name.(string), u)
		}
		u.mu.Unlock()
	}
}

// evict frees a quarter of a full pool, so that its cost is spread over many insertions. Expired entries go first, then the oldest entries
// of the users that have the most. A flood therefore displaces only those who hold more than its user does.
func (t *Table) evict(pool *atomic.Int64) {
	t.evicting.Lock()
	defer t.evicting.Unlock()
	if pool.Load() <= int64(t.capacity) {
		return
	}

	var sizes []int
	expiry := t.now() - retention
	t.eachUser(func(_ string, u *user) {
		if u.pool != pool {
			return
		}
		t.removeUntil(u, expiry)
		sizes = append(sizes, len(u.entries))
	})

	share := sort.Search(t.capacity, func(share int) bool {
		total := 0
		for _, size := range sizes {
			total += min(size, share+1)
		}
		return total > t.capacity-t.capacity/4
	})

	t.eachUser(func(name string, u *user) {
		if u.pool == pool {
			t.shrink(name, u, share)
		}
	})
}

// shrink keeps the latest entries of a locked user.
func (t *Table) shrink(name string, u *user, keep int) {
	if excess := len(u.entries) - keep; excess > 0 {
		times := make([]time.Duration, 0, len(u.entries))
		for _, e := range u.entries {
			times = append(times, e.last)
		}
		slices.Sort(times)
		t.removeUntil(u, times[excess-1])
	}

	switch size := len(u.entries); {
	case size == 0:
		u.entries = nil
		t.users.Delete(name)
	case size < u.peak/2: // a map never returns its memory
		u.entries = maps.Collect(maps.All(u.entries))
		u.peak = size
	}
}

// removeUntil deletes the entries without a request after a time. The caller holds t.evicting and the user's lock.
func (t *Table) removeUntil(u *user, cutoff time.Duration) {
	for k, e := range u.entries {
		if e.last > cutoff {
			continue
		}
		delete(u.entries, k)
		u.pool.Add(-1)

		polled := e.lastPoll
		evicted := t.evictedPoll(k.resource.Name)
		if e.waiting > 0 {
			polled = t.now()
		}
		evicted.Store(max(evicted.Load(), int64(polled)))
	}
}

func (t *Table) evictedPoll(queue string) *atomic.Int64 {
	return &t.evictedPolls[maphash.String(t.seed, queue)%uint64(len(t.evictedPolls))]
}

// Reset forgets all clients.
func (t *Table) Reset() {
	t.evicting.Lock()
	defer t.evicting.Unlock()
	t.eachUser(func(name string, u *user) { t.shrink(name, u, 0) })
	t.since.Store(int64(t.now()))
}
