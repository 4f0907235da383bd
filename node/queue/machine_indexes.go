package queue

import (
	"cmp"

	"github.com/tidwall/btree"
)

// indexes serve shard-wide queries without a scan of all queues. They exist only in memory, and [Open] rebuilds them.
type indexes struct {
	sources       btree.Set[string]         // sourceKey of every queue with a redrive policy
	withTasks     btree.Map[string, *queue] // queues that have had move tasks, by name
	toMigrate     btree.Map[string, *queue] // queues that a split has yet to migrate, by name
	subscriptions btree.Set[string]         // wire.SubscriptionKey of every subscription
	subscribers   btree.Map[string, int]    // the number of subscriptions with a dead-letter queue, by sourceKey
	sum           tally                     // the sum of queue.tallied over all queues
}

// sourceKey sorts the source queues of a dead-letter queue together, by name. No queue name contains the separator.
func sourceKey(deadLetterQueue, source string) string { return deadLetterQueue + "\x00" + source }

// index adds a queue to the indexes that depend on its name and attributes.
func (m *Machine) index(q *queue) {
	if q.redrive.target != "" {
		m.indexes.sources.Insert(sourceKey(q.redrive.target, q.name))
	}
	if m.split.migrateBelow > 0 && m.config.NextShard != nil && m.config.next(q.name) < m.split.migrateBelow {
		m.indexes.toMigrate.Set(q.name, q)
	}
}

// changeSettings replaces the settings of an indexed queue.
func (m *Machine) changeSettings(q *queue, s settings) {
	m.indexes.sources.Delete(sourceKey(q.redrive.target, q.name))
	m.changeExtensions(q, s.extensions)
	q.settings = s
	m.index(q)
}

// appendTask makes t the newest move task of a queue.
func (m *Machine) appendTask(q *queue, t *task) {
	q.tasks = append(q.tasks, t)
	m.indexes.withTasks.Set(q.name, q)
}

// unindex removes a queue from all indexes.
func (m *Machine) unindex(q *queue) {
	m.indexes.sources.Delete(sourceKey(q.redrive.target, q.name))
	m.indexes.withTasks.Delete(q.name)
	m.indexes.toMigrate.Delete(q.name)
	m.indexes.sum.subtract(&q.tallied)
	for _, s := range q.subscriptions {
		m.unindexSubscription(q, s)
	}
}

func (m *Machine) indexSubscription(t *queue, s *subscription) {
	if t.subscribers == nil {
		t.subscribers = map[string]string{}
	}
	t.subscribers[s.queue] = s.id
	m.indexes.subscriptions.Insert(t.listingKey(s))
	m.indexes.countSubscriber(s, 1)
}

func (m *Machine) unindexSubscription(t *queue, s *subscription) {
	delete(t.subscribers, s.queue)
	m.indexes.subscriptions.Delete(t.listingKey(s))
	m.indexes.countSubscriber(s, -1)
}

func (x *indexes) countSubscriber(s *subscription, change int) {
	key := sourceKey(s.deadLetterQueue, s.queue)
	if n, _ := x.subscribers.Delete(key); n+change > 0 && s.deadLetterQueue != "" {
		x.subscribers.Set(key, n+change)
	}
}

// tally is the part of a queue's [Status] that adds up over a shard.
type tally struct {
	visible, inFlight, inBackoff, delayed, bytes uint64
	kept, keptBytes                              uint64
	Statistics
}

func (t *tally) add(o *tally) {
	t.visible += o.visible
	t.inFlight += o.inFlight
	t.delayed += o.delayed
	t.bytes += o.bytes
	t.inBackoff += o.inBackoff
	t.kept += o.kept
	t.keptBytes += o.keptBytes
	t.Statistics.add(&o.Statistics)
}

func (t *tally) subtract(o *tally) {
	t.visible -= o.visible
	t.inFlight -= o.inFlight
	t.delayed -= o.delayed
	t.bytes -= o.bytes
	t.inBackoff -= o.inBackoff
	t.kept -= o.kept
	t.keptBytes -= o.keptBytes
	t.Statistics.subtract(&o.Statistics)
}

// retally brings a queue's share of the shard's sum up to date.
func (m *Machine) retally(q *queue) {
	if q.deleted {
		return
	}
	m.indexes.sum.subtract(&q.tallied)
	q.tallied = tally{
		visible: q.visible, inFlight: uint64(q.inFlight.len()), inBackoff: uint64(q.inFlight.inBackoff.Len()), delayed: q.delayed.Len(),
		bytes: q.bytes(), Statistics: q.Statistics,
	}
	q.tallied.kept, q.tallied.keptBytes = q.kept.total()
	m.indexes.sum.add(&q.tallied)
}

// compare returns an error if x differs from the indexes of a machine that was just opened.
func (x *indexes) compare(rebuilt *indexes) error {
	return cmp.Or(sameValue("indexes.sum", x.sum, rebuilt.sum),
		sameElements("indexes.sources", x.sources.Keys(), rebuilt.sources.Keys()),
		sameElements("indexes.withTasks", x.withTasks.Keys(), rebuilt.withTasks.Keys()),
		sameElements("indexes.toMigrate", x.toMigrate.Keys(), rebuilt.toMigrate.Keys()),
		sameElements("indexes.subscriptions", x.subscriptions.Keys(), rebuilt.subscriptions.Keys()),
		sameElements("indexes.subscribers", x.subscribers.Keys(), rebuilt.subscribers.Keys()))
}
