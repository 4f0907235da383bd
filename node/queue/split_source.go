package queue

import (
	"bytes"
	"math"

	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// CopyCommand starts to copy a queue to the new shard that it belongs to. It has no effect while another queue is migrating.
type CopyCommand struct {
	wire.Caller
	QueueName string
}

// Action names the command in traces.
func (*CopyCommand) Action() string { return "Copy" }

// Resource implements wire.Request.
func (*CopyCommand) Resource() wire.Resource { return wire.Resource{} }

// QueuesToMigrate returns how many queues still have to migrate.
func (m *Machine) QueuesToMigrate() (n int) {
	n = m.indexes.toMigrate.Len()
	if n == 0 && m.namesHeldUntil() == never { // no such queue can be created any more
		m.drainedBelow = m.split.migrateBelow
	}
	return n
}

// PendingMigrations is like QueuesToMigrate, and also returns the first queue whose copy can start now; next is empty if there is none.
func (m *Machine) PendingMigrations() (n int, next string) {
	if m.split.keyspace == 0 && m.canScanTransfers() {
		m.indexes.toMigrate.Scan(func(name string, q *queue) bool {
			if !m.hasTransfers(q) {
				next = name
			}
			return next == ""
		})
	}
	return m.QueuesToMigrate(), next
}

// BytesToMigrate estimates the size of the queues that still have to migrate.
func (m *Machine) BytesToMigrate() (bytes uint64) {
	m.indexes.toMigrate.Scan(func(_ string, q *queue) bool {
		_, kept := q.kept.total()
		bytes += q.bytes() + kept
		return true
	})
	return bytes
}

// Copying returns the name of the queue that is being copied, or "".
func (m *Machine) Copying() string { return m.split.name }

// namesHeldUntil returns when this shard stops rejecting the last recently deleted name that belongs to a later shard, or never if it
// rejects none.
func (m *Machine) namesHeldUntil() wire.Time {
	for i := len(m.tombstones) - 1; m.drainedBelow != m.split.migrateBelow && i >= 0 && m.isBlocked(m.tombstones[i]); i-- {
		if t := m.tombstones[i]; m.config.next(t.name) < m.split.migrateBelow {
			return t.at + wire.Time(m.limits.DeletedQueueWindow)
		}
	}
	return never
}

// SplitDone returns the shard count up to which this shard has migrated all queues and released all names, or 0 while it still holds one.
func (m *Machine) SplitDone() uint32 {
	if m.QueuesToMigrate() > 0 || m.split.keyspace != 0 || m.namesHeldUntil() != never {
		return 0
	}
	return m.split.migrateBelow
}

// maxScannedTransfers is the number of unsettled transfers above which migrations wait. Move tasks alone never reach it, but dead letters
// for an unavailable shard pile up without limit.
const maxScannedTransfers = 2 * maxPending

// canScanTransfers reports whether the leader may call hasTransfers, which reads every outbox entry, at each step of a split.
func (m *Machine) canScanTransfers() bool { return m.outboxes.pending() <= maxScannedTransfers }

// hasTransfers reports whether messages of a queue are in transfer to other shards.
func (m *Machine) hasTransfers(q *queue) (found bool) {
	for _, b := range m.outboxes.boxes {
		if b.hasCopies() {
			continue
		}
		m.each(keys.ForOutboxEntry(nil, b.to, b.first), keys.ForOutboxEntry(nil, b.to, b.next), func(_, value []byte) (bool, error) {
			var o outboxEntry
			err := m.coder.Read(string(value), &o)
			found = found || o.origin == q.id
			return !found, err
		})
	}
	return found
}

func (m *Machine) beginCopy(cmd *CopyCommand) Result {
	q, exists := m.names.Get(cmd.QueueName)
	s := &m.split
	if exists && s.keyspace == 0 && s.migrateBelow > 0 && m.config.next(q.name) < s.migrateBelow {
		s.migration++
		s.name = q.name
		s.keyspace = q.keyspace
		s.since = never
		m.saveSplit()
	}
	return done()
}

// migrating returns the queue that is being copied, or nil if there is none or if it has been purged or deleted since.
func (m *Machine) migrating() *queue {
	if q, exists := m.names.Get(m.split.name); exists && q.keyspace == m.split.keyspace {
		return q
	}
	return nil
}

// isFrozen reports whether a queue is frozen for the cutover.
func (m *Machine) isFrozen(q *queue) bool {
	return q.keyspace == m.split.keyspace && m.split.since != never
}

// noteChange appends a written or deleted key to the change log if its queue is being copied. The change log is replicated state, so all
// replicas must log the same keys in the same order.
func (m *Machine) noteChange(key []byte) {
	if s := &m.split; s.keyspace != 0 && keys.KeyspaceOf(key) == s.keyspace && s.since == never {
		m.store.Store.Set(keys.Numbered(nil, s.keyspace, keys.Change, m.newNumber()), key[8:])
	}
}

// FreezeCommand freezes the queue that is being copied. It is rejected while the queue has messages in transfer, because they may return
// to it.
type FreezeCommand struct{ wire.Caller }

// Action names the command in traces.
func (*FreezeCommand) Action() string { return "Leave" }

// Resource implements wire.Request.
func (*FreezeCommand) Resource() wire.Resource { return wire.Resource{} }

// CanFreeze reports whether a [FreezeCommand] would succeed, and take little time.
func (m *Machine) CanFreeze() bool { return m.canScanTransfers() && m.isReadyToFreeze() }

func (m *Machine) isReadyToFreeze() bool {
	q := m.migrating()
	return q != nil && !m.isFrozen(q) && !m.hasTransfers(q)
}

func (m *Machine) freezeMigrating(*FreezeCommand) Result {
	if !m.isReadyToFreeze() {
		return rejected(wire.Errorf(wire.UnsupportedOperation, "No queue is ready for a cutover."))
	}
	q := m.migrating()
	m.split.since = m.now
	m.saveSplit()
	m.freeze(q)
	m.report(q) // wake the queue's long polls
	return done()
}

// freeze stops the timers, the move task and the steps of a queue.
func (m *Machine) freeze(q *queue) {
	m.timers.Remove(q)
	m.sweeps.Remove(q)
	m.markIdle(q)
	m.setBehind(q, false)
	q.due, q.sweepDue = never, never
}

// CopyLag estimates how many changes remain to be copied once the new shard has all keys up to after. It returns math.MaxUint64 if the
// copy has not reached the change log yet.
func (m *Machine) CopyLag(after string) uint64 {
	if after == "" || after[0] != keys.Change {
		return math.MaxUint64
	}
	return m.numbers - keys.LastNumber([]byte(after))
}

// ChunkShare estimates the fraction of a chunk of maxBytes needed to copy a request's messages. bytes is the request's encoded size.
func ChunkShare(req wire.Request, bytes, maxBytes int) float64 {
	const keysPerMessage = 6 // key changes over a message's lifetime
	messages := 1
	if batch, ok := req.(*wire.SendMessageBatchRequest); ok {
		messages = len(batch.Entries)
	}
	return max(float64(bytes)/float64(maxBytes), float64(messages*keysPerMessage)/maxChunkKeys)
}

// Size returns the bytes of the chunk's keys and values, and which share of a full chunk of maxBytes it is.
func (c *IngestCommand) Size(maxBytes int) (size int, share float64) {
	for _, k := range c.Keys {
		size += len(k.Key) + len(k.Value)
	}
	return size, max(float64(size)/float64(maxBytes), float64(max(len(c.Keys), len(c.Changed)))/maxChunkKeys)
}

// maxChunkKeys limits the keys in a chunk, because each key costs time regardless of its size.
const maxChunkKeys = 4000

// NextChunk returns the chunk of the migrating queue that follows the key after, or nil if no queue is migrating. The chunk has at least
// one key, and otherwise at most maxBytes.
func (m *Machine) NextChunk(after string, maxBytes int) (cmd *IngestCommand, to uint32) {
	s := &m.split
	if s.keyspace == 0 || m.err != nil {
		return nil, 0
	}

	cmd = &IngestCommand{Barrier: m.barrier, Number: s.migration, After: after, Until: after, Last: true}
	to = m.config.next(s.name)
	q := m.migrating()
	if q == nil {
		return cmd, to
	}

	cmd.Since = s.since
	m.addKeys(cmd, q, maxBytes)
	if cmd.Last && !cmd.IsPrecopy() {
		cmd.Catalog = m.raw(keys.Queue, q.id)
		cmd.Counts = m.raw(keys.Counts, q.id)
		for _, t := range q.tasks {
			cmd.Tasks = append(cmd.Tasks, StoredTask{string(m.coder.Append(nil, t)), string(m.coder.Append(nil, &t.taskProgress))})
		}
	}

	if m.err != nil {
		return nil, 0
	}
	return cmd, to
}

// copyBound is an ordinal of the migrating queue that was still unused after the copy began. All messages at or above it are in the change
// log, so the key scan skips them. It is not replicated.
type copyBound struct{ migration, ordinal uint64 }

// addKeys fills a chunk with the next keys of the migrating queue. A key from the change log is added once per chunk,
// with its current value.
func (m *Machine) addKeys(cmd *IngestCommand, q *queue, maxBytes int) {
	if m.bound.migration != m.split.migration {
		m.bound = copyBound{m.split.migration, q.next}
	}

	lo, hi := keys.Prefix(nil, q.keyspace, 0), keys.Prefix(nil, q.keyspace+1, 0)
	prefix := lo[:8:8]
	if cmd.After != "" {
		lo = append(append(prefix, cmd.After...), 0)
	}

	known := map[string]bool{}
	n := 0
	size := 0
	add := func(key, value []byte) (bool, error) {
		at := string(key[8:])
		exists := true
		k := StoredKey{at, string(value)}
		isChange := at[0] == keys.Change
		if isChange {
			k.Key = string(value)
			value, exists = m.valueOf(append(prefix, k.Key...))
			k.Value = string(value)
		}

		n++
		size += len(k.Key) + len(k.Value)
		if n > 1 && (size > maxBytes || n > maxChunkKeys) {
			cmd.Last = false
			return false, nil
		}

		cmd.Until = at
		if known[k.Key] {
			return true, nil
		}
		known[k.Key] = true
		if isChange {
			cmd.Changed = append(cmd.Changed, k.Key)
		}
		if exists {
			cmd.Keys = append(cmd.Keys, k)
		}
		return true, nil
	}

	skipFrom := keys.Numbered(nil, q.keyspace, keys.Message, m.bound.ordinal)
	skipTo := keys.Numbered(nil, q.keyspace, keys.Message, wire.FirstScheduledPosition)
	if bytes.Compare(lo, skipFrom) < 0 {
		m.each(lo, skipFrom, add)
	}
	if bytes.Compare(lo, skipTo) < 0 {
		lo = skipTo
	}
	if cmd.Last {
		m.each(lo, hi, add)
	}
}

// raw returns the encoded catalog or counters record of a queue.
func (m *Machine) raw(class byte, id ID) string {
	value, err := m.store.Get(keys.Numbered(nil, keys.ShardKeyspace, class, uint64(id)))
	m.check(err)
	return string(value)
}

// CutoverCommand completes a migration: it deletes the queue from the parent once the new shard has all of it.
type CutoverCommand struct {
	wire.Caller
	Barrier uint64 // latest barrier that the new shard had passed
	Number  uint64 // the migration's number, as in IngestCommand
}

// Action names the command in traces.
func (*CutoverCommand) Action() string { return "Left" }

// Resource implements wire.Request.
func (*CutoverCommand) Resource() wire.Resource { return wire.Resource{} }

func (m *Machine) cutover(cmd *CutoverCommand) Result {
	if m.split.keyspace == 0 || cmd.Number != m.split.migration {
		return done()
	}

	if q := m.migrating(); q != nil {
		m.probe(ProbeMigrated)
		m.removeQueue(q)
	} else {
		m.probe(ProbeMigrationAbandoned)
	}

	m.split.name = ""
	m.split.keyspace = 0
	m.saveSplit()
	return done()
}

// isCuttingOver reports whether transfers to a shard must wait because their target queue may be migrating there.
func (m *Machine) isCuttingOver(to uint32) bool {
	q := m.migrating()
	return q != nil && m.isFrozen(q) && m.config.next(q.name) == to
}

// forward reroutes a transfer whose target queue has migrated to a later shard. If the queue is now on this shard, forward applies the
// transfer and returns its outcome. Otherwise it appends the transfer to another outbox and returns [Forwarded].
func (m *Machine) forward(o *outboxEntry, from uint32, key idKey) Outcome {
	m.probe(ProbeForwarded)
	to := m.config.NextShard(o.Target, from)
	if to == m.config.Shard {
		if m.place(o.Target) == Here {
			return m.acceptTransfer(&o.Transfer, Timing{}, key)
		}
		to = m.config.next(o.Target)
	}

	m.passOn(o, to)
	return Forwarded
}

func (m *Machine) appendToOutbox(o *outboxEntry, to uint32) {
	box := m.outbox(to)
	m.put(keys.ForOutboxEntry(m.key[:0], box.to, box.next), o)
	recent := m.outboxRecency[to]
	recent.add(box.next, len(m.value), m.now)
	m.outboxRecency[to] = recent
	box.next++
	m.changes.outboxes = true
}
