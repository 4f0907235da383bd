package queue

import (
	"encoding/binary"
	"maps"
	"slices"
)

// A repaired shard may have lost its split record, or a queue whose migration is in the log. It then numbers its migrations differently
// than the log and the new shard do, and a migration with a stale number loses its queue: the new shard reports it as complete.

// splitHistory is what a repair knows about a shard's migrations, beyond its current state.
type splitHistory struct {
	isLost  bool            // the checkpoint has no split record
	deleted map[string]bool // the queues that the shard is known to have deleted, so that their copies are stale
}

// Begin must precede the replay on every shard. That includes intact ones, because a corrupt shard may keep a queue that they delete.
func (r *Replay) Begin(m *Machine) {
	r.splits = splitHistory{m.split == split{}, map[string]bool{}}
	for _, t := range m.tombstones {
		r.splits.deleted[t.name] = true
	}
	m.splitHistory = &r.splits
}

// announceNext restores the announcement that must have preceded the migration of a queue.
func (m *Machine) announceNext(queueName string) {
	m.announceShards(&SplitCommand{Shards: m.config.next(queueName) + 1, Migrate: true})
}

// skipMigrations gives the current or latest outgoing migration at least the given number.
func (m *Machine) skipMigrations(number uint64) {
	if number > m.split.migration {
		m.split.migration = number
		m.saveSplit()
	}
}

// alignIngest makes a shard that has lost its split record accept the chunks that it accepted originally. It cannot tell those from the
// ones that it ignored, so it stores each chunk that advances the copy. [Repair] has put the messages of the chunks before the checkpoint
// into a recovered queue.
func (m *Machine) alignIngest(cmd *IngestCommand) {
	s := &m.split
	a := &m.split.arriving
	if h := m.splitHistory; h == nil || !h.isLost || cmd.Number <= s.ingested || cmd.Number < a.number {
		return
	}

	if cmd.Number > a.number {
		m.dropArrival()
		*a = arrival{cmd.Number, m.newNumber(), cmd.After}
	}

	switch {
	case cmd.IsFinal() && m.splitHistory.deleted[cmd.QueueName()] && epochOf(cmd.Number) == 0: // only a recovered parent sends a queue twice
		m.dropArrival()
		s.ingested = cmd.Number
	case cmd.After >= a.after:
		a.after = cmd.After
	case cmd.Until > a.after || cmd.Last:
		for _, k := range cmd.Keys { // SingleDelete requires that a key is set only once
			m.store.Store.Delete(append(binary.BigEndian.AppendUint64(nil, a.keyspace), k.Key...))
		}
		a.after = cmd.After
	}
}

// ReconcileSplits makes the shards of a node agree on their migrations after a repair. The machines and their replays must be in shard
// order and have applied their whole logs, and [ReconcileTransfers] must follow. parentOf returns the parent of a shard that a split has
// added.
func ReconcileSplits(shards []*Machine, replays []*Replay, parentOf func(shard uint32) uint32) error {
	for i, m := range shards {
		for _, name := range slices.Concat(m.Summary().Queues, slices.Sorted(maps.Keys(replays[i].splits.deleted))) {
			if !m.config.mayHold(m.config.Shard, name) || m.AwaitsImport() {
				continue
			}
			_, exists := m.names.Get(name)
			for at := m.config.firstShard(name); at < m.config.Shard; at = m.config.NextShard(name, at) {
				if exists || shards[at].recovery.epoch == 0 { // a deleted queue returns with the recovery of its old shard
					shards[at].dropMigrated(name)
				}
			}
		}

		if used := max(m.split.ingested, m.split.arriving.number); used > 0 {
			parent := shards[parentOf(m.config.Shard)]
			if parent.split.keyspace != 0 { // the copy in progress starts again, because the repair may have changed its keys
				used++
			}
			parent.skipMigrations(used)
		}
	}

	for _, m := range shards {
		m.Flush()
		if m.err != nil {
			return m.err
		}
	}
	return nil
}

// dropMigrated makes the shard redirect the requests for a queue that a later shard has, or has deleted. A copy that it had kept would
// hide or revive that queue.
func (m *Machine) dropMigrated(queueName string) {
	m.announceNext(queueName)
	if q, exists := m.names.Get(queueName); exists {
		m.removeQueue(q)
	}
}
