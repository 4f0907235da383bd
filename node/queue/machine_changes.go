package queue

import "sqsd/node/queue/internal/keys"

// changes tracks the dirty state that Flush must write, and the queues that Changed must report.
type changes struct {
	shard, outboxes bool
	queues          []*queue
	groups          []*group
	reports         []ID // queues that were deleted or have more receivable messages
}

// touch must be called after a command or timer modifies a queue. It calls markChanged and asserts that no timer of the queue is overdue.
func (m *Machine) touch(q *queue) {
	if q.deleted || m.err != nil {
		return
	}
	m.markChanged(q)
	if q.due <= m.now {
		m.failInvariant("queue %s has a timer due at %d that has not fired by %d", q.name, q.due, m.now)
	}
}

// markChanged marks a queue dirty, reschedules its timer and reports newly receivable messages. Unlike touch, it allows overdue timers.
func (m *Machine) markChanged(q *queue) {
	if !q.changed {
		q.changed = true
		m.changes.queues = append(m.changes.queues, q)
	}

	if q.behind && !m.isOverdue(q) {
		m.setBehind(q, false)
	}
	m.resumeTask(q)
	m.mixCounters(q)
	m.schedule(q)
	m.reportIfReceivable(q)
}

// reportIfReceivable reports a queue to Changed if its number of receivable messages has grown since the previous call.
func (m *Machine) reportIfReceivable(q *queue) {
	n := q.receivable(m.limits.MaxInFlight)
	if n > q.seen {
		m.report(q)
	}
	q.seen = n
}

func (m *Machine) report(q *queue) {
	if !q.reported {
		q.reported = true
		m.changes.reports = append(m.changes.reports, q.id)
	}
}

// Changed calls f with each queue that was deleted, or in which more messages became available, since the previous call. The order is
// the same on all replicas.
func (m *Machine) Changed(f func(ID)) {
	ids := m.changes.reports
	for _, id := range ids {
		if q := m.queues[id]; q != nil {
			q.reported = false
		}
	}

	m.changes.reports = nil
	for _, id := range ids {
		f(id)
	}
	if m.changes.reports == nil {
		m.changes.reports = ids[:0]
	}
}

// save writes the groups, counters and shard records that the apply round has modified.
func (m *Machine) save() {
	m.flushing = true
	defer func() { m.flushing = false }()

	c := &m.changes
	for i, g := range c.groups {
		m.saveGroup(g)
		c.groups[i] = nil
	}
	m.evictGroups()

	for i, q := range c.queues {
		q.changed = false
		if !q.deleted {
			m.put(keys.Numbered(m.key[:0], keys.ShardKeyspace, keys.Counts, uint64(q.id)), countsRecord{q})
			m.saveTasks(q)
			m.retally(q)
			m.maintainFilters(q)
		}
		c.queues[i] = nil
	}

	if c.outboxes {
		m.put(keys.InShard(m.key[:0], keys.Outboxes), &m.outboxes)
	}
	if c.shard {
		m.put(keys.InShard(m.key[:0], keys.Shard), &m.shard)
	}

	c.shard = false
	c.outboxes = false
	c.groups = c.groups[:0]
	c.queues = c.queues[:0]
}
