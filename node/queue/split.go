package queue

import (
	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// A new shard takes queues from one existing shard, its parent. A queue's name determines whether it migrates; see Config.NextShard. Queues
// migrate one at a time, with all their keys, so receipt handles, timeouts and ordering are unaffected:
//
//	SplitCommand    parent: announces the new shard. The parent no longer creates queues that belong there
//	CopyCommand     parent: starts to copy a queue, which stays available. Changed keys go into a change log (split_source.go)
//	IngestCommand   new shard: stores one chunk. All keys come first, in order, and then the change log (split_target.go)
//	FreezeCommand   parent: freezes the queue once little is left to copy. Requests wait and its timers pause
//	CutoverCommand  parent: deletes the queue once the new shard has all of it. Requests are redirected from then on
//
// Every command is idempotent. The parent's leader drives them with [Machine.PendingMigrations] and [Machine.NextChunk]. If the queue is
// purged or deleted during the copy, the new shard discards what it has received.

// split is a shard's persistent split state, both as a parent and as a new shard.
type split struct {
	shards       uint32 // the highest shard count announced to this shard, or 0
	migrateBelow uint32 // a queue migrates if its next shard is below this number

	migration uint64    // the number of the latest outgoing migration
	name      string    // the name of the migrating queue
	keyspace  uint64    // the keyspace of the migrating queue; 0 if no migration is in progress
	since     wire.Time // when the queue was frozen; never while it is still available

	ingested uint64 // the parent's number of the latest finished incoming migration
	arriving arrival
}

// Code implements codec.Record.
func (s *split) Code(c *codec.Coder) {
	c.Format(byte(codec.FormatSplits))
	c.Uint32(&s.shards)
	c.Uint32(&s.migrateBelow)
	c.Uint(&s.migration)
	c.String(&s.name)
	c.Uint(&s.keyspace)
	c.Time(&s.since)
	c.Uint(&s.ingested)
	s.arriving.code(c)
}

func (m *Machine) saveSplit() { m.put(keys.InShard(m.key[:0], keys.Split), &m.split) }

// AnnouncedShards returns the highest shard count that a split has announced to this shard, or 0.
func (m *Machine) AnnouncedShards() int { return int(m.split.shards) }

// SplitCommand announces the number of shards.
type SplitCommand struct {
	wire.Caller
	Shards  uint32
	Migrate bool // start migrating the queues that belong to later shards
}

// Action names the command in traces.
func (*SplitCommand) Action() string { return "Split" }

// Resource implements wire.Request.
func (*SplitCommand) Resource() wire.Resource { return wire.Resource{} }

func (m *Machine) announceShards(cmd *SplitCommand) Result {
	before := m.split
	m.split.shards = max(m.split.shards, cmd.Shards)
	if cmd.Migrate {
		m.split.migrateBelow = max(m.split.migrateBelow, cmd.Shards)
	}

	if m.split != before {
		m.saveSplit()
	}
	if m.split.migrateBelow != before.migrateBelow {
		m.names.Scan(func(_ string, q *queue) bool {
			m.index(q)
			return true
		})
	}
	return done()
}

// Listing replaces the usual response to a listing once a shard has split. It tells the caller how many shards it has to query.
type Listing struct {
	Names  []string
	Next   string
	Shards uint32
}

// listing returns the usual response to a list request, or a [Listing] once the shard has split.
func (m *Machine) listing(names []string, next string, usual wire.Response) Result {
	if m.split.migrateBelow > 0 {
		return Result{Response: &Listing{names, next, m.split.migrateBelow}}
	}
	return Result{Response: usual}
}

// Redirect is the response to a request for a queue that has migrated, or is migrating, to a later shard. The request had no effect.
type Redirect struct {
	Barrier uint64 // latest barrier that this shard has passed; the next shard must pass it before it executes the request
}

// Redirect returns this shard's response for a queue that is no longer here.
func (m *Machine) Redirect() *Redirect { return &Redirect{m.barrier} }

// Place tells whether this shard serves a queue name.
type Place byte

// The locations of a queue.
const (
	Here     Place = iota
	Frozen         // frozen here until the next shard has all of it
	Migrated       // permanently on the next shard or a later one
)

// Place tells whether this shard serves the queue that a request needs.
func (m *Machine) Place(req wire.Request) Place {
	if accept, ok := req.(*AcceptCommand); ok {
		for i := range accept.Transfers {
			if m.place(accept.Transfers[i].Target) == Frozen {
				return Frozen
			}
		}
		return Here
	}

	c := commandOf(req)
	_, creates := req.(*wire.CreateQueueRequest)
	if needsQueue := c != nil && (c.queue != nil || creates); !needsQueue {
		return Here
	}
	return m.place(req.Resource().Key())
}

// place returns the location of a queue name. The name of a deleted queue stays here until its tombstone expires.
func (m *Machine) place(queueName string) Place {
	if m.split.migrateBelow == 0 {
		return Here
	}
	q, exists := m.names.Get(queueName)
	t, deleted := m.deletedNames[queueName]
	switch {
	case exists && m.isFrozen(q):
		return Frozen
	case exists, deleted && m.isBlocked(t), m.config.next(queueName) >= m.split.migrateBelow:
		return Here
	}
	return Migrated
}

// next returns the shard to which a queue migrates from this one, or a number above all shards if it never migrates.
func (c *Config) next(queueName string) uint32 { return c.NextShard(queueName, c.Shard) }

// shardFor returns the shard to which a move to the named queue must be sent. That is this shard if it serves the queue or knows that the
// queue does not exist.
func (m *Machine) shardFor(queueName string) uint32 {
	if m.config.ShardOf == nil {
		return m.config.Shard
	}
	_, exists := m.names.Get(queueName)
	switch entry, isHere := m.entryShard(queueName), m.place(queueName) == Here; {
	case isHere && exists:
		return m.config.Shard
	case !isHere && (entry == m.config.Shard || m.format < codec.FormatDirectTransfers):
		return m.config.next(queueName)
	default: // even if this shard gives the name away: an earlier one may still have the queue, or transfers to it
		return entry
	}
}

// isLocal reports whether a move to the named queue can be decided on this shard, without a transfer.
func (m *Machine) isLocal(queueName string) bool { return m.shardFor(queueName) == m.config.Shard }

// isHome reports whether a queue with this name would be created on this shard.
func (m *Machine) isHome(queueName string) bool {
	if m.config.ShardOf == nil {
		return true
	}
	shard := m.config.ShardOf(queueName)
	for shard < m.config.Shard {
		shard = m.config.NextShard(queueName, shard)
	}
	return shard == m.config.Shard && m.place(queueName) == Here
}
