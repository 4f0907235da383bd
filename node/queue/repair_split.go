package queue

// A repaired shard may have lost its split record, or a queue whose migration is in the log. It then numbers its migrations differently
// than the log and the new shard do, and a migration with a stale number loses its queue: the new shard reports it as complete.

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

// alignIngest continues a migration whose first chunks precede the checkpoint, if the split record is lost. [Repair] has put the messages
// of those chunks into a recovered queue.
func (m *Machine) alignIngest(cmd *IngestCommand) {
	if m.split == (split{}) {
		m.split.arriving = arrival{cmd.Number, m.newNumber(), cmd.After}
	}
}

// ReconcileSplits makes the shards of a node agree on their migrations after a repair. The machines must be in shard order and have applied
// their whole logs, and [ReconcileTransfers] must follow. parentOf returns the parent of a shard that a split has added.
func ReconcileSplits(shards []*Machine, parentOf func(shard uint32) uint32) error {
	for _, m := range shards {
		m.names.Scan(func(name string, _ *queue) bool {
			if m.config.mayHold(m.config.Shard, name) && !m.AwaitsImport() {
				for at := m.config.firstShard(name); at < m.config.Shard; at = m.config.NextShard(name, at) {
					shards[at].dropMigrated(name)
				}
			}
			return true
		})
		if used := m.split.ingested; used > 0 {
			parent := shards[parentOf(m.config.Shard)]
			if parent.split.keyspace != 0 { // the copy in progress starts again
				used++
			}
			parent.skipMigrations(used)
		}
	}
	for _, m := range shards {
		if m.Flush(); m.err != nil {
			return m.err
		}
	}
	return nil
}

// dropMigrated makes the shard redirect the requests for a queue that a later shard has. A copy that it had kept would hide that queue.
func (m *Machine) dropMigrated(queueName string) {
	m.announceNext(queueName)
	if q, exists := m.names.Get(queueName); exists {
		m.removeQueue(q)
	}
}
