package queue

import (
	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/node/queue/internal/set"
	"sqsd/wire"
)

// defaultAttributes holds the attributes of a new standard (false) or FIFO (true) queue. Queues share these slices, copy-on-write.
var defaultAttributes = map[bool]wire.Pairs{false: wire.DefaultAttributes(false), true: wire.DefaultAttributes(true)}

// createQueue creates a queue. It also succeeds if the queue already exists and matches the request.
func (m *Machine) createQueue(req *wire.CreateQueueRequest) Result {
	if q, ok := m.names.Get(req.QueueName); ok && !m.isFrozen(q) {
		if difference := req.Difference(q.attributes, m.tagsToCompare(q, req), m.format < codec.FormatCreateQueueComparison); difference != "" {
			return rejected(wire.Errorf(wire.QueueNameExists, "A queue already exists with the same name and a different value for %s.",
				difference))
		}
		return created(q)
	}

	if m.place(req.QueueName) != Here {
		return Result{Response: m.Redirect()}
	}
	t, deleted := m.deletedNames[req.QueueName]
	if deleted && m.isBlocked(t) {
		m.probe(ProbeNameRejected)
		return rejected(wire.Errorf(wire.QueueDeletedRecently,
			"You must wait %d seconds after deleting a queue before you can create another with the same name.",
			m.limits.DeletedQueueWindow/1000))
	}

	attributes := m.initialAttributes(req)
	settings, err := parseSettings(attributes)
	if err != nil {
		return rejected(err)
	}

	if deleted {
		m.probe(ProbeRecreated)
	}

	q := newQueue(ID(m.newNumber()), catalog{
		name: req.QueueName, nonce: m.newNonce(req.QueueName), keyspace: m.newNumber(), attributes: attributes, tags: req.Tags,
		created: m.now, modified: m.now, purged: never,
	}, settings)
	m.register(q)
	m.saveCatalog(q)
	m.touch(q)
	return created(q)
}

// initialAttributes returns the attributes of the queue that a request creates.
func (m *Machine) initialAttributes(req *wire.CreateQueueRequest) wire.Pairs {
	attributes := wire.MergeAttributes(defaultAttributes[wire.IsFIFO(req.QueueName)], req.Attributes)
	return m.withSettingsOf(req, m.withPauseEnd(attributes), nil)
}

func created(q *queue) Result { return Result{Response: &wire.CreateQueueResponse{QueueURL: q.name}} }

// newNumber allocates a number that is unique within the shard, for a queue, keyspace, move task or change log entry.
func (m *Machine) newNumber() uint64 {
	m.numbers++
	return m.numbers
}

func (m *Machine) register(q *queue) {
	m.queues[q.id] = q
	m.directory(q.resource().Kind).Set(q.resource().Name, q)
	m.timers.Push(q)
	m.sweeps.Push(q)
	m.index(q)
}

func (m *Machine) saveCatalog(q *queue) {
	m.put(keys.Numbered(m.key[:0], keys.ShardKeyspace, keys.Queue, uint64(q.id)), &q.catalog)
}

// deleteQueue deletes a queue and its messages. A tombstone blocks the name for Limits.DeletedQueueWindow.
func (m *Machine) deleteQueue(q *queue, _ *wire.DeleteQueueRequest) Result {
	m.past.add(&q.Statistics)
	m.removeQueue(q)
	m.pruneTombstones()

	if m.splitHistory != nil {
		m.splitHistory.deleted[q.name] = true
	}
	if m.limits.DeletedQueueWindow > 0 {
		t := tombstone{m.deletions, q.name, m.now}
		m.deletions++
		m.put(keys.Numbered(m.key[:0], keys.ShardKeyspace, keys.Tombstone, t.number), &t)
		m.tombstones = append(m.tombstones, t)
		m.deletedNames[t.name] = t
	}
	return done()
}

// removeQueue deletes a queue or topic. A cutover removes a queue that is not frozen if a repair's replay has rejected the freeze.
func (m *Machine) removeQueue(q *queue) {
	if !m.isFrozen(q) {
		m.freeze(q)
	}

	m.removeMessages(q)
	m.removeTasks(q)

	m.store.Delete(keys.Numbered(m.key[:0], keys.ShardKeyspace, keys.Queue, uint64(q.id)))
	m.store.Delete(keys.Numbered(m.key[:0], keys.ShardKeyspace, keys.Counts, uint64(q.id)))

	delete(m.queues, q.id)
	m.directory(q.resource().Kind).Delete(q.resource().Name)
	m.unindex(q)

	q.deleted = true
	m.report(q)
}

// removeMessages deletes the keyspace of a queue.
func (m *Machine) removeMessages(q *queue) {
	m.filters.dropKeyspace(q.keyspace)
	m.singletons.dropKeyspace(q.keyspace)
	m.groups.DeleteFunc(func(key groupKey) bool { return key.keyspace == q.keyspace }) // they would pin a deleted queue
	m.emit(q, 0, Event{Kind: Cleared})
	m.store.DeleteRange(keys.Prefix(nil, q.keyspace, 0), keys.Prefix(nil, q.keyspace+1, 0))
}

// purgeQueue deletes all messages at once, without reading them.
func (m *Machine) purgeQueue(q *queue, _ *wire.PurgeQueueRequest) Result {
	if q.purged != never && m.now-q.purged < wire.Time(m.limits.PurgeWindow) {
		return rejected(wire.Errorf(wire.PurgeQueueInProgress,
			"Only one PurgeQueue operation on %s is allowed every %d seconds.", q.name, m.limits.PurgeWindow/1000))
	}

	if q.inFlight.len() > 0 {
		m.probe(ProbePurgedInFlight)
	}

	m.removeMessages(q)
	q.purged = m.now
	m.newKeyspace(q)
	q.purgedTransfers = m.outboxes.transfers
	return done()
}

// newKeyspace gives a queue an empty keyspace.
func (m *Machine) newKeyspace(q *queue) {
	q.keyspace = m.newNumber()
	m.saveCatalog(q)

	q.counts = counts{next: q.next, turnCount: q.turnCount, bucket: q.bucket, scheduled: q.scheduled.emptied(), Statistics: q.Statistics}
	q.fresh = set.Set[run, *run]{}
	q.turns = set.Set[turn, *turn]{}
	q.delayed = set.Set[delayed, *delayed]{}
	q.retries = set.Set[turn, *turn]{}
	q.ages = set.Set[age, *age]{}
	q.dedupRecords = set.Set[dedupRecord, *dedupRecord]{}
	q.ungrouped = group{}
	q.inFlight = newInFlightSet()
	q.sizes = nil
	q.kept.spans = nil
	q.gaps = nil
	q.scheduledGaps = nil
}

// AllowName lifts the waiting period after the deletion of a queue, so that its name can be used again at once.
func (m *Machine) AllowName(name string) { delete(m.deletedNames, name) }

// tombstone blocks the name of a deleted queue for Limits.DeletedQueueWindow.
type tombstone struct {
	number uint64
	name   string
	at     wire.Time // deletion time
}

// Code implements codec.Record.
func (t *tombstone) Code(c *codec.Coder) {
	c.Format(1)
	c.String(&t.name)
	c.Time(&t.at)
}

func (m *Machine) isBlocked(t tombstone) bool {
	return m.now-t.at < wire.Time(m.limits.DeletedQueueWindow)
}

// BlockedNames returns when the names of recently deleted queues become available.
func (m *Machine) BlockedNames() map[string]wire.Time {
	all := map[string]wire.Time{}
	for _, t := range m.tombstones {
		if m.isBlocked(t) && m.deletedNames[t.name] == t {
			all[t.name] = t.at + wire.Time(m.limits.DeletedQueueWindow)
		}
	}
	return all
}

// pruneTombstones deletes up to two expired tombstones. Each queue deletion calls it and adds only one, so tombstones do not accumulate.
func (m *Machine) pruneTombstones() {
	for range 2 {
		if len(m.tombstones) == 0 || m.isBlocked(m.tombstones[0]) {
			return
		}

		t := m.tombstones[0]
		m.tombstones = m.tombstones[1:]
		m.store.Delete(keys.Numbered(m.key[:0], keys.ShardKeyspace, keys.Tombstone, t.number))
		if m.deletedNames[t.name] == t {
			delete(m.deletedNames, t.name)
		}
	}
}
