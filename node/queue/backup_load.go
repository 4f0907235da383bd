package queue

import (
	"cmp"
	"slices"
	"sort"
	"strings"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// A backup reads a snapshot of the store while the node's own machine stays in memory. Loading all queues a second time would double the
// node's heap, so a backup keeps their records encoded and loads one queue at a time.

// storedQueue holds the encoded records of a queue.
type storedQueue struct {
	name            string
	id              ID
	catalog, counts string
}

// catalogName reads only the name from a [catalog] record.
type catalogName struct{ catalog }

// Code implements codec.Record.
func (r *catalogName) Code(c *codec.Coder) {
	var rest string
	r.codeName(c)
	c.Rest(&rest)
}

// onDemand is the state of a machine that loads queues on demand.
type onDemand struct {
	queues, topics []storedQueue // sorted by name
	loaded         queue         // the most recently loaded queue; the next load overwrites it
}

// OpenForBackup opens a machine that supports only [Machine.BackupQueues], [Machine.HasScheduled], [Machine.BackupTopics],
// [Machine.Summary] and [NewBackup]. Unlike [Open], it loads only the queues that transfers and move tasks refer to.
func OpenForBackup(store Store, config Config) (*Machine, error) {
	m := newMachine(store, config)
	m.loadShard()

	referenced := map[ID]bool{}
	m.eachShardKey(keys.Task, func(key, _ []byte) error {
		referenced[ID(keys.LastPosition(key).First)] = true
		return nil
	})
	m.eachShardKey(keys.OutboxEntry, func(_, value []byte) error {
		var o outboxEntry
		err := m.coder.Read(string(value), &o)
		referenced[o.origin] = true
		return err
	})

	queues, topics := m.storedCatalog()
	m.onDemand = &onDemand{queues: queues, topics: topics}
	for _, s := range m.onDemand.queues {
		if referenced[s.id] {
			m.check(m.registerStored(s.id, s.catalog))
		}
	}

	m.loadTasks()
	m.loadQueues()
	return m, m.err
}

// storedCatalog returns the records of all queues and topics, by name.
func (m *Machine) storedCatalog() (queues, topics []storedQueue) {
	if m.onDemand != nil {
		return m.onDemand.queues, m.onDemand.topics
	}
	var c catalogName
	count := m.count(keys.InShard(nil, keys.Queue), keys.InShard(nil, keys.Queue+1))
	all := make([]storedQueue, 0, count) // growing would allocate five times as much
	m.eachShardKey(keys.Queue, func(key, value []byte) error {
		record := string(value)
		err := m.coder.Read(record, &c)
		all = append(all, storedQueue{name: c.name, id: ID(keys.LastNumber(key)), catalog: record})
		return err
	})

	m.eachShardKey(keys.Counts, func(key, value []byte) error {
		compare := func(s storedQueue, id ID) int { return cmp.Compare(s.id, id) }
		if i, found := slices.BinarySearchFunc(all, ID(keys.LastNumber(key)), compare); found {
			all[i].counts = string(value)
		}
		return nil
	})

	slices.SortFunc(all, func(a, b storedQueue) int { return strings.Compare(a.name, b.name) })
	n := sort.Search(len(all), func(i int) bool { return wire.ResourceOf(all[i].name).Kind == wire.TopicKind })
	return all[:n], all[n:]
}

// queueToBackUp returns the named queue, or nil if it does not exist or could not be loaded. The result is valid until the next call. It
// may lack its attributes if it has neither messages nor deduplication IDs.
func (m *Machine) queueToBackUp(name string) *queue {
	d := m.onDemand
	if q, ok := m.names.Get(name); ok || d == nil {
		return q
	}

	if d.loaded.name != name {
		i, found := slices.BinarySearchFunc(d.queues, name, func(s storedQueue, name string) int { return strings.Compare(s.name, name) })
		if !found {
			return nil
		}
		m.loadStored(&d.loaded, &d.queues[i])
	}
	if m.err != nil {
		return nil
	}
	return &d.loaded
}

// topicToBackUp returns a topic with its counters and deduplication IDs.
func (m *Machine) topicToBackUp(stored *storedQueue) *queue {
	t, ok := m.find(wire.ResourceOf(stored.name))
	if !ok {
		t = &queue{}
		m.loadStored(t, stored)
	}
	return t
}

// loadStored overwrites q with a stored queue.
func (m *Machine) loadStored(q *queue, stored *storedQueue) {
	q.reset(stored.id, catalog{name: stored.name}, settings{})
	if stored.counts == "" {
		m.failInvariant("queue %s has no counters record", q.name)
		return
	}

	m.check(m.coder.Read(stored.counts, countsRecord{q}))
	if q.stored() == 0 && q.inFlight.expected == 0 && q.dedupRecords.Len() == 0 {
		return
	}

	var err error
	q.catalog, q.settings, err = m.decodeCatalog(stored.catalog)
	m.check(err)
	m.loadMessages(q)
}
