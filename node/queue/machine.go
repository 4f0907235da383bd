package queue

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/tidwall/btree"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue/internal/heap"
	"sqsd/node/queue/internal/recent"
	"sqsd/wire"
	"sqsd/wire/cache"
)

// Config configures a machine. All replicas of a shard must use the same values, except where a field says otherwise.
type Config struct {
	// Account and Region appear in queue ARNs until the shard has a [Namespace]. From then on they have no effect, and may differ.
	Account, Region string
	// Shard is the number of this shard. ShardOf returns the first shard of a queue name. NextShard returns the higher-numbered shard to
	// which the name migrates in a split, or a number above all shards if it never does. Neither mapping may ever change. If both are nil,
	// this shard holds every queue.
	Shard     uint32
	ShardOf   func(queueName string) uint32
	NextShard func(queueName string, shard uint32) uint32
	// PageKeys is how many elements of an ordered set are read and cached at a time: at least 2, or 0 for the default of 128. It affects
	// neither the state nor any response.
	PageKeys int
	// IsBuffered reports whether a key's latest write is missing from snapshots of the store. If it is set, receives leave the messages that
	// may be cold to the host, in Result.Unread. It may differ between replicas.
	IsBuffered func(key []byte) bool
	// NoteBody, if set, is told the body with which a message's record ends, right after that record is set.
	NoteBody func(key []byte, body string)
	// Users, if set, receives the user database when the machine is opened and whenever the database changes.
	Users func(Users)
	// OnEvent, if set, receives every change to a message. Test mode builds its timelines from them.
	OnEvent func(Event)
	// Probe, if set, receives the name of each coverage probe that the machine reaches; see [Probes].
	Probe func(name string)
	// RepairFormat is the shard's format, for [Repair], which has no log entry to take it from. It is zero in all other uses.
	RepairFormat codec.Format
	// VerifyIngests stops the machine with [ErrCorruptIngest] if a migrating queue is inconsistent once its final chunk is stored. A partly
	// ingested queue has no counters, so [Repair] cannot tell whether it has lost keys.
	VerifyIngests bool
}

// defaultPageKeys is the default of Config.PageKeys.
const defaultPageKeys = 128

// Machine is the state machine of one shard. It is not safe for concurrent use.
//
// The log is applied in apply rounds. Each covers one or more entries, each with one call of Begin and one call of Apply per command, and
// ends with Flush. Only then may the store's batch be committed. Read may be called between any two commands.
//
// A field is one of three kinds. Replicated state is stored, and equal on all replicas that have applied the same entries. Derived state
// is rebuilt from it by [Open]. Local state may differ between replicas, so the replicated state must never depend on it. The invariants
// here and in [queue], [group] and [state] hold between commands; [Machine.Check] verifies most of them.
type Machine struct {
	// store holds the replicated state. Writes to store.Store bypass the checksum, the key filters and a migration's change log.
	store  keyStore
	config Config
	// err is the first storage error or invariant violation. It is never cleared, and once it is set no other invariant need hold.
	err error

	// Begin sets these for the current entry.
	random  *rand.ChaCha8 // restarted from seed; only formats before 6 draw from it
	format  codec.Format  // selects the rules by which the entry is applied; 0 until the first entry after Open
	seed    [32]byte      // the leader's random seed, from which IDs, nonces and tokens are derived
	command int           // the 1-based index of the current command in its entry; 0 while Begin fires timers

	// shard is replicated: the clock, the limits and the shard's counters.
	shard
	// queues has every queue and topic of the shard, including a frozen queue. Invariant: each is also in exactly one of names and topics.
	queues map[ID]*queue
	names  btree.Map[string, *queue] // the queues, by name
	topics btree.Map[string, *queue] // the topics, by name; see topic.go
	// timers and sweeps are derived. Invariant: each has exactly the queues and topics that are not frozen.
	timers heap.Heap[*queue] // ordered by queue.due, then by ID
	sweeps heap.Heap[*queue] // ordered by queue.sweepDue, then by ID

	// indexes is derived, and serves listings and totals.
	indexes indexes
	// onDemand is nil unless the machine was opened for a backup. Such a machine has only some of its queues in memory.
	onDemand *onDemand
	// salvaged has the messages that a [Salvage] adds to an export, by queue name. It is nil in all other uses.
	salvaged map[string][]salvaged

	// namespace and deferral are replicated. Each is zero until a stamp sets it.
	namespace Namespace
	deferral  ExpiryDeferral

	// tombstones is replicated, and lists deleted queues in order of deletion. Expired tombstones stay until pruneTombstones reaches them.
	tombstones []tombstone
	// deletedNames has the latest tombstone of each name, unless AllowName has lifted it. Invariant: each value is in tombstones.
	deletedNames map[string]tombstone

	// outboxes and inboxes are replicated, and hold the two ends of transfers (transfer.go). Both are sorted by route.
	outboxes outboxes
	inboxes  []inbox
	// busy is derived. Invariant: it has exactly the queues that have an active move task and are not frozen, sorted by ID.
	busy []*queue
	// behind is derived. Invariant: it has exactly the queues in which queue.behind is set, sorted by ID. See machine_step.go.
	behind []*queue
	// stopsClock is true if the latest entry predates codec.FormatDueSteps. Timers then follow the rules of machine_step_legacy.go.
	// It is not stored, so it is false until the first entry after Open.
	stopsClock bool
	// users is the version of the stored user database, or 0. It never decreases.
	users uint64
	// split and recovery are replicated. Each is zero until the shard takes part in a split (split.go) or is recovered (shard_recovery.go).
	split    split
	recovery recovery
	// bound is local. It lets the key scan of the current migration skip the messages that the change log covers.
	bound copyBound
	// drainedBelow is local: split.migrateBelow when the shard last held no queue or name of a later shard. While the two are equal,
	// namesHeldUntil need not search the tombstones.
	drainedBelow uint32

	// groups is a local cache of message groups. Invariant: a group with unsaved changes is in it, unless the group is stale. Groups are
	// therefore evicted only after they have been saved.
	groups cache.Map[groupKey, *group]
	// changes lists what the next Flush must write, and what the next Changed must report.
	changes changes
	// flushing is true while save runs. Replicas flush at different log positions, so the checksum excludes those writes.
	flushing bool

	// These are local caches. They save reads or predict their cost, and affect no result.
	readAhead     readAhead
	filters       keyFilters
	singletons    singletons
	outboxRecency map[uint32]recency // by route

	// These are local records of what this replica has seen.
	emptyReceives uint64       // the empty receives that it has served since Open
	expired       uint64       // the messages that have expired since the last TakeExpired
	expiredIn     string       // the queue of the latest expired message
	recent        recent.Sends // the sends whose retries it can recognize; see dedup_sdk_retry.go

	// replay is nil unless a repair or an export replays the log on this machine.
	replay *Replay
	// splitHistory is nil until [Replay.Begin], which a repair also calls on intact shards.
	splitHistory *splitHistory

	// want is true if a client on this replica waits for the current command's result. The replicated state must not depend on it.
	want bool
	// departure covers the dead letters that the current command has sent to another shard. It is zero if there are none.
	departure OutboxPosition

	// coder, key and value are scratch buffers. Any call that reads or writes the store may overwrite them.
	coder      codec.Coder
	key, value []byte
}

// shard is the part of the replicated state that belongs to no queue.
type shard struct {
	now       wire.Time  // the machine's clock; it never decreases from one entry to the next
	limits    Limits     // those of the latest entry's stamp
	numbers   uint64     // the latest result of newNumber; no queue ID, keyspace or task number exceeds it
	deletions uint64     // the number of the next tombstone; all existing ones have lower numbers
	barrier   uint64     // the highest backup barrier in any entry so far; see backup_barrier.go
	past      Statistics // the sum of the statistics of all deleted queues
	checksum  uint64     // a running checksum of the writes, or 0 before format 4; see checksum.go
}

// Code implements codec.Record.
func (s *shard) Code(c *codec.Coder) {
	hasChecksum := c.Extension(codec.FormatChecksums, s.checksum != 0)
	c.Time(&s.now)
	s.limits.code(c)
	c.Uint(&s.numbers)
	c.Uint(&s.deletions)
	c.Uint(&s.barrier)
	s.past.code(c)
	if hasChecksum {
		c.Word(&s.checksum)
		if s.checksum == 0 {
			c.Fail(codec.ErrNumber)
		}
	}
}

// Open loads a machine from its store. It does not read queued messages.
func Open(store Store, config Config) (*Machine, error) {
	m := newMachine(store, config)
	m.load()
	return m, m.err
}

// newMachine returns a machine that has not loaded its state yet.
func newMachine(store Store, config Config) *Machine {
	config.PageKeys = cmp.Or(config.PageKeys, defaultPageKeys)
	m := &Machine{
		config:        config,
		random:        rand.NewChaCha8([32]byte{}),
		shard:         shard{limits: DefaultLimits()},
		queues:        map[ID]*queue{},
		deletedNames:  map[string]tombstone{},
		timers:        heap.New(dueBefore, func(q *queue) *int { return &q.timer }),
		sweeps:        heap.New(sweptBefore, func(q *queue) *int { return &q.sweepSlot }),
		filters:       keyFilters{byClass: map[filterID]*keyFilter{}},
		singletons:    singletons{bitmaps: map[uint64]map[uint64]uint64{}},
		outboxRecency: map[uint32]recency{},
		key:           make([]byte, 0, 64),
	}
	m.store = keyStore{store, m}
	return m
}

// Begin starts a log entry. It advances the clock towards the entry's time and fires the timers that are due.
func (m *Machine) Begin(s Stamp) {
	if m.err != nil {
		return
	}

	m.seed = s.key()
	m.command = 0
	m.format = codec.Format(s.Format)
	m.random.Seed(m.seed)
	m.setStopsClock(m.format < codec.FormatDueSteps)
	m.changes.shard = true

	// The stamp's settings take effect before any timer fires.
	m.barrier = max(m.barrier, s.Barrier)
	if !s.Namespace.IsZero() {
		m.setNamespace(s.Namespace)
	}
	if s.ExpiryDeferral != nil {
		m.setDeferral(*s.ExpiryDeferral)
	}

	changesInFlightLimit := s.Limits.MaxInFlight != m.limits.MaxInFlight
	m.limits = s.Limits
	if changesInFlightLimit {
		m.names.Scan(func(_ string, q *queue) bool {
			m.reportIfReceivable(q)
			return true
		})
	}

	m.advance(s.Time, s.NextTaskStep)
}

// Apply applies one command of the current entry. If want is false, no client on this replica waits for the result: the state changes in
// the same way, but the result may be incomplete and no message bodies are read.
func (m *Machine) Apply(cmd wire.Request, want bool) Result {
	if m.err != nil {
		return stopped()
	}

	if m.replay == nil { // Replay.Note numbers the commands of a replay, which adds and skips some
		m.command++
	}
	m.want = want
	m.departure = OutboxPosition{}
	result := m.run(cmd)
	if m.err != nil {
		return stopped()
	}

	result.Transferred = m.departure
	return result
}

// run dispatches a command or a read to its handler.
func (m *Machine) run(req wire.Request) Result {
	c := commandOf(req)
	switch {
	case c == nil:
		return unsupported(req)
	case c.shard != nil:
		return c.shard(m, req)
	}

	if m.place(req.Resource().Key()) != Here {
		return Result{Response: m.Redirect()}
	}
	q, ok := m.find(req.Resource())
	if !ok && c.missing == nil {
		return done()
	} else if !ok {
		return rejected(c.missing())
	}

	result := c.queue(m, q, req)
	if c.effect != reading {
		m.touch(q)
	}
	return result
}

// Flush ends an apply round: it writes changed counters and the time into the store's batch.
func (m *Machine) Flush() {
	if m.err == nil {
		m.save()
	}
}

// Err returns the first storage error or invariant violation. After it the machine is stopped, and the current apply round must not be
// committed.
func (m *Machine) Err() error { return m.err }

// Format returns the format of the latest entry since the machine was opened, or 0.
func (m *Machine) Format() codec.Format { return m.format }

// Now returns the replicated time.
func (m *Machine) Now() wire.Time { return m.now }

// put writes a record.
func (m *Machine) put(key []byte, r codec.Record) {
	m.value = m.coder.Append(m.value[:0], r)
	m.store.Set(key, m.value)
}

// get decodes the record at key into r and reports whether it exists. An error stops the machine.
func (m *Machine) get(key []byte, r codec.Record) bool {
	value, err := m.store.Get(key)
	if errors.Is(err, disk.ErrNotFound) {
		return false
	}

	if err == nil {
		err = m.coder.Read(string(value), r)
	}
	m.check(err)
	return m.err == nil
}

// has reports whether a key exists.
func (m *Machine) has(key []byte) bool {
	_, exists := m.valueOf(key)
	return exists
}

// valueOf returns the raw value of a key and whether the key exists.
func (m *Machine) valueOf(key []byte) (value []byte, exists bool) {
	value, err := m.store.Get(key)
	if errors.Is(err, disk.ErrNotFound) {
		return nil, false
	}
	m.check(err)
	return value, true
}

// each calls f with the keys in [lo, hi) until f returns false or an error.
func (m *Machine) each(lo, hi []byte, f func(key, value []byte) (more bool, err error)) {
	var bad error
	err := m.store.Scan(lo, hi, func(key, value []byte) (more bool) {
		more, bad = f(key, value)
		return more && bad == nil
	})
	m.check(err)
	m.check(bad)
}

// check stops the machine if there is an error.
func (m *Machine) check(err error) {
	if err != nil && m.err == nil {
		m.err = fmt.Errorf("queue state machine: %w", err)
	}
}

// ErrInvariant means that a replica has stopped because of a bug: its state or its log violates an invariant.
var ErrInvariant = errors.New("invariant violated")

// failInvariant stops the machine with an invariant violation.
func (m *Machine) failInvariant(format string, args ...any) {
	m.check(fmt.Errorf("%w: %s", ErrInvariant, fmt.Sprintf(format, args...)))
}

func done() Result                    { return Result{Response: wire.Empty{}} }
func rejected(err *wire.Error) Result { return Result{Err: err} }

func unsupported(req wire.Request) Result {
	return rejected(wire.Errorf(wire.UnsupportedOperation, "The operation %s is not supported.", req.Action()))
}

// stopped returns the result of every command after the machine has stopped.
func stopped() Result {
	return rejected(wire.Errorf(wire.InternalFailure, "The shard has stopped because of an internal error. See the server log."))
}
