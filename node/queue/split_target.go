package queue

import (
	"encoding/binary"
	"errors"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// IngestCommand stores one chunk of a queue that migrates from this shard's parent. A chunk that does not continue the previous one is
// ignored, so the parent can retry. The response is an [IngestResponse].
type IngestCommand struct {
	wire.Caller
	Barrier      uint64    // latest barrier that the parent has passed
	Number       uint64    // the migration's number, assigned by the parent
	Since        wire.Time // when the queue was frozen; never if it is still available
	After, Until string    // the chunk covers the keys in (After, Until]
	Changed      []string  // keys modified during the copy; those that still exist are also in Keys
	Keys         []StoredKey
	Last         bool // no keys follow this chunk

	Catalog, Counts string // the queue's records, in the final chunk; empty if the queue was purged or deleted
	Tasks           []StoredTask
}

// StoredKey is a key and its value, without the keyspace prefix.
type StoredKey struct{ Key, Value string }

// StoredTask has the two records of a move task.
type StoredTask struct{ Task, Progress string }

// Action names the command in traces.
func (*IngestCommand) Action() string { return "Arrive" }

// Resource implements wire.Request.
func (*IngestCommand) Resource() wire.Resource { return wire.Resource{} }

// IsPrecopy reports whether the queue is still available on its old shard, that is, not yet frozen.
func (c *IngestCommand) IsPrecopy() bool { return c.Since == never }

// IsFinal reports whether this is the final chunk, after which this shard serves the queue.
func (c *IngestCommand) IsFinal() bool { return c.Last && c.Catalog != "" }

// QueueName returns the name of the migrating queue if this is the final chunk, and otherwise "".
func (c *IngestCommand) QueueName() string {
	var q catalog
	_ = codec.Read([]byte(c.Catalog), &q)
	return q.name
}

// minFormat returns the newest format among the chunk's records.
func (c *IngestCommand) minFormat() codec.Format {
	format := max(codec.FormatSplits, formatOf(c.Catalog), formatOf(c.Counts))
	for _, k := range c.Keys {
		record := k.Value
		if k.Key != "" && keys.HasGroupFirst(k.Key[0]) {
			record = skipGroup(record)
		}
		format = max(format, formatOf(record))
	}
	for _, t := range c.Tasks {
		format = max(format, formatOf(t.Task), formatOf(t.Progress))
	}
	return format
}

func formatOf(record string) codec.Format {
	if record == "" {
		return 0
	}
	return codec.Format(record[0])
}

// skipGroup returns the state in a record of withGroup, the only one that does not start with its format.
func skipGroup(record string) string {
	length, n := binary.Uvarint([]byte(record[:min(len(record), binary.MaxVarintLen16)]))
	return record[min(len(record), n+int(length)):]
}

// RequireFormatCommand succeeds if the shard has at least the given format; see [MinFormat]. It passes only between the replicas of one
// node, and is never logged.
type RequireFormatCommand struct {
	wire.Caller
	Format codec.Format
}

// Action names the command in traces.
func (*RequireFormatCommand) Action() string { return "RequireFormat" }

// Resource implements wire.Request.
func (*RequireFormatCommand) Resource() wire.Resource { return wire.Resource{} }

func (*Machine) requireFormat(*RequireFormatCommand) Result { return done() }

// IngestResponse reports how much a shard has received from its parent.
type IngestResponse struct {
	Barrier  uint64 // latest barrier that the shard has passed
	Ingested uint64 // number of the latest migration that is complete or abandoned
	After    string // last key received of the next migration
}

// arrival tracks a partially ingested queue.
type arrival struct {
	number   uint64 // the migration's number; 0 if none is in progress
	keyspace uint64
	after    string // the last key ingested
}

func (a *arrival) code(c *codec.Coder) {
	c.Uint(&a.number)
	c.Uint(&a.keyspace)
	c.String(&a.after)
}

// ErrCorruptIngest is the result of Config.VerifyIngests.
var ErrCorruptIngest = errors.New("a migrating queue has lost keys")

func (m *Machine) ingest(cmd *IngestCommand) Result {
	s := &m.split
	switch {
	case cmd.Number <= s.ingested, cmd.Number < s.arriving.number: // ignore a chunk of an earlier migration
	case cmd.Last && cmd.Catalog == "":
		m.dropArrival()
		s.ingested = cmd.Number
	default:
		if s.arriving.number != cmd.Number {
			m.dropArrival() // a recovered parent has abandoned the previous migration
			s.arriving = arrival{number: cmd.Number, keyspace: m.newNumber()}
		}
		if cmd.After == s.arriving.after {
			m.storeChunk(cmd)
		}
	}
	m.saveSplit()
	return Result{Response: &IngestResponse{m.barrier, s.ingested, s.arriving.after}}
}

// dropArrival discards a partially ingested queue.
func (m *Machine) dropArrival() {
	if a := &m.split.arriving; a.number != 0 {
		m.store.DeleteRange(keys.Prefix(nil, a.keyspace, 0), keys.Prefix(nil, a.keyspace+1, 0))
		*a = arrival{}
	}
}

// storeChunk stores a chunk. After the final chunk the queue resumes, but not before this shard's clock has reached the time of the
// freeze.
func (m *Machine) storeChunk(cmd *IngestCommand) {
	s := &m.split

	prefix := binary.BigEndian.AppendUint64(nil, s.arriving.keyspace)
	for _, key := range cmd.Changed {
		m.store.Store.Delete(append(prefix[:8:8], key...)) // the key may not exist, so avoid SingleDelete
	}
	for _, k := range cmd.Keys {
		m.store.Set(append(prefix[:8:8], k.Key...), []byte(k.Value))
	}
	s.arriving.after = cmd.Until

	if !cmd.Last || m.now < cmd.Since {
		return
	}
	// A client may have created the queue after the parent's recovery, and a repaired shard may have forgotten that it has ingested it.
	if _, exists := m.names.Get(cmd.QueueName()); exists && (epochOf(cmd.Number) > 0 || m.replay != nil) {
		m.dropArrival()
	} else {
		m.probe(ProbeArrived)
		m.installQueue(cmd, s.arriving.keyspace)
	}

	s.ingested = cmd.Number
	s.arriving = arrival{}
	m.drainedBelow = 0 // the queue may belong to a shard that was added during the migration
}

// installQueue creates the queue from the ingested keys. They contain everything that clients can observe, so only shard-local numbers
// change.
func (m *Machine) installQueue(cmd *IngestCommand, keyspace uint64) {
	var c catalog
	m.check(m.coder.Read(cmd.Catalog, &c))
	c.keyspace = keyspace

	settings, bad := parseSettings(c.attributes)
	if bad != nil {
		m.check(bad)
	}
	if _, exists := m.names.Get(c.name); exists || m.err != nil {
		m.failInvariant("migrating queue %s already exists on this shard", c.name)
		return
	}

	q := newQueue(ID(m.newNumber()), c, settings)
	m.register(q)
	m.saveCatalog(q)
	m.store.Set(keys.Numbered(m.key[:0], keys.ShardKeyspace, keys.Counts, uint64(q.id)), []byte(cmd.Counts))

	for _, records := range cmd.Tasks {
		t := &task{number: m.newNumber(), changed: true}
		m.check(m.coder.Read(records.Task, t))
		m.check(m.coder.Read(records.Progress, &t.taskProgress))
		m.put(keys.ForTask(m.key[:0], keys.Task, uint64(q.id), t.number), t)
		m.appendTask(q, t)
	}

	m.loadFrozen(q, cmd.Since, m.loadIngested)
	if m.err != nil {
		return
	}

	if m.format < codec.FormatLargestMessage { // releases up to 0.5.0 logged the records of a parent that had upgraded first
		q.sizes.dropBounds()
		q.catchUp = catchUp{}
	}
	q.purgedTransfers = 0 // the parent's serial numbers are meaningless on this shard

	q.changed = true
	m.changes.queues = append(m.changes.queues, q)
	m.advance(m.now, 0) // fire the timers that became due during the freeze
	if m.format >= codec.FormatMigratedTasks {
		m.resumeTasks() // the queue's task may wait for the parent's transfers, which never settle here
	}
}

// loadIngested loads a queue whose final chunk is stored. In a repair or an export, its first chunks may predate the corruption.
func (m *Machine) loadIngested(q *queue) {
	one := repair{Machine: m, commit: func() {}} // nothing may be committed within an entry
	counted, _ := one.counted(q)
	m.dropUncountedKept(counted)

	switch {
	case m.replay == nil && !m.config.VerifyIngests, one.verifyQueue(q) == nil:
		m.loadQueue(q)
	case m.replay == nil:
		m.check(ErrCorruptIngest)
	default:
		one.rebuild(q)
		m.replay.Corrupt = append(m.replay.Corrupt, one.losses...)
	}
}

// loadFrozen calls load at the time when the queue was frozen.
func (m *Machine) loadFrozen(q *queue, since wire.Time, load func(*queue)) {
	now := m.now
	m.now = since
	load(q)
	m.now = now
}
