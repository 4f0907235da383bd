package queue

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// Salvage adds to the shards of an export what only other copies or unapplied log entries have. It never removes a message. Definitions
// become part of the machines, but messages appear only in their [Backup].
type Salvage struct {
	shards   []*Machine
	messages map[string][]salvaged // by queue
	names    map[string]string     // maps an arrivalName to the queue's name
	carried  extractor
}

// salvaged refers to a message. Another copy may contribute a whole backlog, so bodies are read when they are written out.
type salvaged struct {
	at     keys.Position // see Orphan
	key    digest
	source int
	load   func() *BackupMessage
}

// NewSalvage starts a salvage for machines in shard order, whose stores are never committed.
func NewSalvage(shards []*Machine) *Salvage {
	r := &Salvage{shards: shards, messages: map[string][]salvaged{}, names: map[string]string{}}
	for _, m := range shards {
		if s := m.split; s.keyspace != 0 {
			r.nameArrival(m.config.next(s.name), s.migration, s.name)
		}
	}
	return r
}

func (r *Salvage) nameArrival(shard uint32, migration uint64, name string) {
	r.names[arrivalName(shard, migration, wire.IsFIFO(name))] = name
}

// Source is a copy of a shard that contributes to a salvage.
type Source struct {
	// Number identifies the source in the result of [Salvage.Finish].
	Number int
	// Shard is the machine that the export has chosen for the shard.
	Shard *Machine
	// Since is the time from which Shard may lack what the source has. If it lacks something earlier, that has been deleted.
	Since wire.Time
	// Lost reports whether Shard lost records of a queue or topic; the empty key means transfers. Their messages are salvaged despite Since.
	Lost func(key string) bool
	// Undeleted has the IDs of the messages that the source has undeleted from Since on. They keep their earlier times.
	Undeleted map[string]bool
}

func (s *Source) wants(key string, added wire.Time) bool { return added >= s.Since || s.Lost(key) }

func (s *Source) wantsMessage(queueName string, r *message) bool {
	return s.wants(queueName, r.enqueued) || s.Undeleted[r.id.String()]
}

// AddOrphan adds one message.
func (r *Salvage) AddOrphan(from Source, s Orphan) {
	if from.wantsMessage(s.queue, &s.record) {
		r.add(from, s)
	}
}

func (r *Salvage) add(from Source, s Orphan) {
	r.messages[s.queue] = append(r.messages[s.queue], salvaged{s.at, s.record.digest(), from.Number, s.Message})
}

func (r *message) digest() digest { return digestOf(r.id, r.body) }

// AddCopy adds the queues, topics and messages of another copy of a shard. Its store must stay open until the backup is written.
func (r *Salvage) AddCopy(from Source, other *Machine) {
	if other.split.ingested > from.Shard.split.ingested { // a migrated queue keeps the times of its former shard
		from.Since = 0
	}

	other.scanAll(func(q *queue) bool {
		if from.wants(q.name, q.created) {
			r.copyDefinition(from, q)
		}
		if from.wants(q.name, other.now) {
			r.addStored(from, other, q)
		}
		return true
	})

	other.eachOrphanedTransfer(func(s Orphan) {
		if from.wantsMessage(s.queue, &s.record) || from.Lost("") {
			r.add(from, s)
		}
	})

	from.Shard.check(other.err)
}

func (r *Salvage) addStored(from Source, other *Machine, q *queue) {
	other.eachMessage(q, 0, func(at *stored, record *message) bool {
		if !from.wantsMessage(q.name, record) {
			return true
		}

		r.define(from.Shard, q.catalog)
		ordinal := at.ordinal
		load := func() *BackupMessage {
			record := other.readMessage(q, ordinal)
			s, _ := other.locate(q, &stored{ordinal, record.header})
			from.Shard.check(other.err)
			return other.withRestart(record).toBackup(q.name, s.first, s.receives, other.now)
		}
		r.messages[q.name] = append(r.messages[q.name], salvaged{keys.At(uint64(at.enqueued), ordinal), record.digest(), from.Number, load})
		return true
	})
}

func (r *Salvage) copyDefinition(from Source, q *queue) {
	if _, known := holder(r.shards, q.name); known != nil && !from.Lost(q.name) {
		return
	}

	m, t := r.define(from.Shard, q.catalog)
	for _, s := range q.subscriptions {
		if !slices.ContainsFunc(t.subscriptions, func(other *subscription) bool { return other.queue == s.queue }) {
			m.subscribe(t, &wire.SubscribeRequest{
				ID: s.id, Endpoint: s.endpoint, Principal: s.principal, SubscriptionChange: s.SubscriptionChange,
			})
			m.touch(t)
		}
	}
}

// define returns a queue or topic, which it creates in m if no shard has it. A backup does not record the shard of a queue.
func (r *Salvage) define(m *Machine, c catalog) (*Machine, *queue) {
	if m, q := holder(r.shards, c.name); q != nil {
		return m, q
	}

	c.keyspace = m.newNumber()
	c.purged = never
	c.attributes = m.withPauseEnd(c.attributes) // the source may be older than m, and have a pause that has ended since
	c, settings, err := m.decodeCatalog(string(codec.Append(nil, &c)))
	m.check(err)

	q := newQueue(ID(m.newNumber()), c, settings)
	m.register(q)
	m.saveCatalog(q)
	m.touch(q)
	return m, q
}

// AddArrival adds the messages of a partly ingested queue, for a shard whose log may have lost the rest of the migration.
func (r *Salvage) AddArrival(from Source) {
	if m, a := from.Shard, from.Shard.split.arriving; a.number != 0 {
		q := &queue{catalog: catalog{keyspace: a.keyspace}, counts: counts{next: math.MaxUint64}}
		m.eachMessage(q, 0, func(at *stored, record *message) bool {
			r.add(from, newOrphan(arrivalName(m.config.Shard, a.number, record.dedup != ""), at.ordinal, record))
			return true
		})
	}
}

// AddEntry adds the messages and definitions in a log entry. It ignores the commands that receive, move or remove messages: without the
// preceding entries, their positions would select the wrong ones.
func (r *Salvage) AddEntry(from Source, at Stamp, commands []wire.Request) {
	m := from.Shard
	wants := func(key string) bool { return from.wants(key, at.Time) }
	r.carried.beginEntry(at)
	r.carried.wants = wants
	m.random = r.carried.random
	m.format = max(m.format, codec.Format(at.Format))

	for i, cmd := range commands {
		if c, ok := cmd.(*IngestCommand); ok && c.IsFinal() && wants(c.QueueName()) {
			var arrived catalog
			m.check(m.coder.Read(c.Catalog, &arrived))
			r.define(m, arrived)
			r.nameArrival(m.config.Shard, c.Number, arrived.name)
		} else if wants(cmd.Resource().Key()) {
			r.redefine(m, cmd, at.Time >= m.now)
		}

		for _, s := range r.carried.extract(m, i+1, cmd) {
			r.add(from, s)
		}
	}
}

// redefine applies a command that creates a queue or topic. If the command is newer than m, it may also change one.
func (r *Salvage) redefine(m *Machine, cmd wire.Request, isNewer bool) {
	switch c := cmd.(type) {
	case *wire.CreateQueueRequest:
		attributes := m.initialAttributes(c)
		if _, err := parseSettings(attributes); err == nil {
			r.define(m, catalog{name: c.QueueName, attributes: attributes, tags: c.Tags})
		}
	case *wire.CreateTopicRequest:
		m.run(cmd)
	case *wire.SetQueueAttributesRequest:
		if q, ok := m.names.Get(c.Name); ok && isNewer && !m.isFrozen(q) {
			text, _ := c.Attributes.Get(wire.AttrMessageRetentionPeriod)
			if seconds, _ := strconv.Atoi(text); wire.Time(seconds)*second < q.retention { // a lost entry may have raised it again
				c.Attributes = c.Attributes.Without(wire.AttrMessageRetentionPeriod)
			}
			if m.changeAttributes(q, c) == nil { // the command would also run a step, which may expire messages
				m.setBehind(q, m.isOverdue(q))
				m.markChanged(q)
			}
		}
	case *wire.TagQueueRequest, *wire.UntagQueueRequest, *wire.AddPermissionRequest, *wire.RemovePermissionRequest:
		if isNewer {
			m.run(cmd)
		}
	case *wire.PublishRequest, *wire.DeleteTopicRequest:
	default:
		if isNewer && cmd.Resource().Kind == wire.TopicKind {
			m.run(cmd)
		}
	}
}

// Finish attaches the messages that the shards lack to their queues, and returns their number by source. It also returns the queues whose
// attributes no source has.
func (r *Salvage) Finish() (counts map[int]int, recreated []string) {
	for _, standIn := range slices.Sorted(maps.Keys(r.messages)) {
		if name, ok := r.names[standIn]; ok {
			r.messages[name] = append(r.messages[name], r.messages[standIn]...)
			delete(r.messages, standIn)
		}
	}

	counts = map[int]int{}
	for _, name := range slices.Sorted(maps.Keys(r.messages)) {
		if _, q := holder(r.shards, name); q == nil {
			recreated = append(recreated, name)
		}
		m, q := r.define(r.shards[0], catalog{name: name, attributes: Definition(r.shards, name).Attributes})

		if m.salvaged == nil {
			m.salvaged = map[string][]salvaged{}
		}
		m.salvaged[name] = m.lacking(q, r.messages[name])
		for _, s := range m.salvaged[name] {
			counts[s.source]++
		}
	}

	for _, m := range r.shards {
		m.changes.shard = true
		m.Flush()
	}
	return counts, recreated
}

// lacking returns the candidates that a queue does not have, once each and in send order.
func (m *Machine) lacking(q *queue, candidates []salvaged) (all []salvaged) {
	known := map[digest]keys.Position{}
	m.eachMessage(q, 0, func(at *stored, r *message) bool {
		known[r.digest()] = keys.At(uint64(at.enqueued), at.ordinal)
		return true
	})

	for _, c := range candidates {
		at, isKnown := known[c.key]
		if !isKnown {
			known[c.key] = c.at
			all = append(all, c)
			continue
		}

		// Within a millisecond, only the log shows which messages precede this one.
		for i := len(all) - 1; i >= 0 && all[i].at == keys.At(at.First, noOrdinal); i-- {
			all[i].at.Second = at.Second - 1
		}
	}

	slices.SortStableFunc(all, func(a, b salvaged) int {
		return cmp.Or(cmp.Compare(a.at.First, b.at.First), cmp.Compare(a.at.Second, b.at.Second))
	})
	return all
}

// salvagedMessages merges the salvaged messages of a queue into its backup.
type salvagedMessages struct {
	queue string
	rest  []salvaged
}

// emitBefore calls f with the remaining messages before a position, until f returns false.
func (r *salvagedMessages) emitBefore(end keys.Position, f func(*BackupMessage) bool) (more bool) {
	for more = true; more && len(r.rest) > 0 && r.rest[0].at.Before(end); r.rest = r.rest[1:] {
		next := r.rest[0].load()
		next.Queue = r.queue
		more = f(next)
	}
	return more
}
