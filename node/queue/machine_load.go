package queue

import (
	"fmt"

	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

func (m *Machine) load() {
	m.loadShardKeyspace()
	m.loadQueues()
}

// loadQueues reads the counters and message state of the queues in memory.
func (m *Machine) loadQueues() {
	m.scanAll(func(q *queue) bool {
		if !m.isFrozen(q) {
			m.loadQueue(q)
			return m.err == nil
		}

		m.loadFrozen(q, m.split.since, m.loadQueue)
		if m.err == nil {
			m.freeze(q)
		}
		return m.err == nil
	})
}

// loadShardKeyspace reads the shard's keyspace, except for the counters of queues.
func (m *Machine) loadShardKeyspace() {
	m.loadShard()
	m.eachShardKey(keys.Queue, func(key, value []byte) error { return m.registerStored(ID(keys.LastNumber(key)), string(value)) })
	m.loadTasks()
}

// loadShard reads the records that belong to no queue.
func (m *Machine) loadShard() {
	m.get(keys.InShard(m.key[:0], keys.Shard), &m.shard)
	m.get(keys.InShard(m.key[:0], keys.Outboxes), &m.outboxes)
	m.get(keys.InShard(m.key[:0], keys.Split), &m.split)
	m.get(keys.InShard(m.key[:0], keys.Namespace), &m.namespace)
	m.get(keys.InShard(m.key[:0], keys.Recovery), &m.recovery)
	m.get(keys.InShard(m.key[:0], keys.Deferral), &m.deferral)

	users := m.Users()
	m.setUsers(users)

	m.eachShardKey(keys.Inbox, func(key, value []byte) error {
		b := inbox{from: uint32(keys.LastNumber(key))} // the key ends with a 4-byte route
		err := m.coder.Read(string(value), &b)
		m.inboxes = append(m.inboxes, b)
		return err
	})

	m.eachShardKey(keys.Tombstone, func(key, value []byte) error {
		t := tombstone{number: keys.LastNumber(key)}
		err := m.coder.Read(string(value), &t)
		m.tombstones = append(m.tombstones, t)
		m.deletedNames[t.name] = t
		return err
	})
}

// registerStored adds the queue of a catalog record, without its counters.
func (m *Machine) registerStored(id ID, record string) error {
	c, s, err := m.decodeCatalog(record)
	if err == nil {
		m.register(newQueue(id, c, s))
	}
	return err
}

func (m *Machine) decodeCatalog(record string) (c catalog, s settings, err error) {
	if err = m.coder.Read(record, &c); err != nil {
		return c, s, err
	}

	if wire.ResourceOf(c.name).Kind == wire.TopicKind {
		return c, topicSettings(c.attributes), nil
	}
	s, bad := parseSettings(c.attributes)
	if bad != nil {
		return c, s, bad
	}
	return c, s, nil
}

func (m *Machine) loadTasks() {
	m.eachShardKey(keys.Task, func(key, value []byte) error {
		p := keys.LastPosition(key)
		q := m.queues[ID(p.First)]
		if q == nil {
			return fmt.Errorf("a move task belongs to queue %d, which does not exist", p.First)
		}

		t := &task{number: p.Second}
		m.appendTask(q, t)
		err := m.coder.Read(string(value), t)
		if !m.get(keys.ForTask(nil, keys.Progress, uint64(q.id), t.number), &t.taskProgress) {
			return fmt.Errorf("move task %d of queue %s has no progress record", t.number, q.name)
		}
		return err
	})
}

// eachShardKey calls f with the keys of a class in the shard's keyspace.
func (m *Machine) eachShardKey(class byte, f func(key, value []byte) error) {
	m.each(keys.InShard(nil, class), keys.InShard(nil, class+1), func(key, value []byte) (bool, error) {
		return true, f(key, value)
	})
}

// loadQueue reads the counters and the message state of a queue, and starts its timers.
func (m *Machine) loadQueue(q *queue) {
	if !m.get(keys.Numbered(m.key[:0], keys.ShardKeyspace, keys.Counts, uint64(q.id)), countsRecord{q}) {
		m.failInvariant("%s has no counters record", q.resource())
		return
	}

	if q.isTopic() {
		m.loadSubscriptions(q)
	}
	m.loadMessages(q)
	if m.err != nil {
		return
	}

	if q.activeTask() != nil {
		m.markBusy(q)
	}
	q.seen = q.receivable(m.limits.MaxInFlight)
	m.setBehind(q, m.isOverdue(q))
	m.schedule(q)
	m.retally(q)
}

// loadMessages reads a queue's messages in flight and the first elements of its sets. Its counters must be loaded.
func (m *Machine) loadMessages(q *queue) {
	q.fresh.Fill(m.sets(), q.keyspace, 1)
	q.turns.Fill(m.sets(), q.keyspace, 1)
	q.retries.Fill(m.sets(), q.keyspace, 1)
	q.delayed.Fill(m.sets(), q.keyspace, 1)
	q.ages.Fill(m.sets(), q.keyspace, 1)
	q.dedupRecords.Fill(m.sets(), q.keyspace, 1)

	if q.inFlight.expected > 0 {
		m.loadInFlight(q)
	}
	if found := uint64(q.inFlight.len()); found != q.inFlight.expected {
		m.failInvariant("queue %s counts %d messages in flight, but the store has %d", q.name, q.inFlight.expected, found)
	}

	q.ungrouped.counted = q.ungrouped.visible.Len() + q.freshCount
	q.ungrouped.ready = q.ungrouped.counted
}
