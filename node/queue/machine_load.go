package queue

import (
	"fmt"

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
	m.eachShardKey(classQueue, func(key, value []byte) error { return m.registerStored(ID(lastNumber(key)), string(value)) })
	m.loadTasks()
}

// loadShard reads the records that belong to no queue.
func (m *Machine) loadShard() {
	m.get(classKey(m.key[:0], shardKeyspace, classShard), &m.shard)
	m.get(classKey(m.key[:0], shardKeyspace, classOutboxes), &m.outboxes)
	m.get(classKey(m.key[:0], shardKeyspace, classSplit), &m.split)
	m.get(classKey(m.key[:0], shardKeyspace, classNamespace), &m.namespace)
	m.get(classKey(m.key[:0], shardKeyspace, classRecovery), &m.recovery)
	m.get(classKey(m.key[:0], shardKeyspace, classDeferral), &m.deferral)

	users := m.Users()
	m.setUsers(users)

	m.eachShardKey(classInbox, func(key, value []byte) error {
		b := inbox{from: uint32(lastNumber(key))} // the key ends with a 4-byte route
		err := m.coder.Read(string(value), &b)
		m.inboxes = append(m.inboxes, b)
		return err
	})

	m.eachShardKey(classTombstone, func(key, value []byte) error {
		t := tombstone{number: lastNumber(key)}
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
	m.eachShardKey(classTask, func(key, value []byte) error {
		p := lastPosition(key)
		q := m.queues[ID(p.first)]
		if q == nil {
			return fmt.Errorf("a move task belongs to queue %d, which does not exist", p.first)
		}

		t := &task{number: p.second}
		m.appendTask(q, t)
		err := m.coder.Read(string(value), t)
		if !m.get(taskKey(nil, classProgress, q.id, t.number), &t.taskProgress) {
			return fmt.Errorf("move task %d of queue %s has no progress record", t.number, q.name)
		}
		return err
	})
}

// eachShardKey calls f with the keys of a class in the shard's keyspace.
func (m *Machine) eachShardKey(class byte, f func(key, value []byte) error) {
	m.each(classKey(nil, shardKeyspace, class), classKey(nil, shardKeyspace, class+1), func(key, value []byte) (bool, error) {
		return true, f(key, value)
	})
}

// loadQueue reads the counters and the message state of a queue, and starts its timers.
func (m *Machine) loadQueue(q *queue) {
	if !m.get(numberKey(m.key[:0], shardKeyspace, classCounts, uint64(q.id)), countsRecord{q}) {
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
	q.fresh.fill(m, q.keyspace, 1)
	q.turns.fill(m, q.keyspace, 1)
	q.retries.fill(m, q.keyspace, 1)
	q.delayed.fill(m, q.keyspace, 1)
	q.ages.fill(m, q.keyspace, 1)
	q.dedupRecords.fill(m, q.keyspace, 1)

	if q.inFlight.expected > 0 {
		m.loadInFlight(q)
	}
	if found := uint64(q.inFlight.len()); found != q.inFlight.expected {
		m.failInvariant("queue %s counts %d messages in flight, but the store has %d", q.name, q.inFlight.expected, found)
	}

	q.ungrouped.counted = q.ungrouped.visible.count + q.freshCount
	q.ungrouped.ready = q.ungrouped.counted
}
