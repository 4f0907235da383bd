package queue

import (
	"sqsd/node/codec"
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

// split is a shard's state of the splits in which it takes part.
type split struct {
	shards uint32 // how many there are, as far as this one was told; 0 if it never was
	gives  uint32 // queues leave for shards below this one

	left     uint64    // number of the latest queue that has begun to leave
	name     string    // of that queue
	keyspace uint64    // of its messages; 0 when it has left
	since    wire.Time // when it was frozen; never if it is still available

	came     uint64 // number of the latest queue that has come, as its parent counts them
	arriving arrival
}

// Code implements codec.Record.
func (s *split) Code(c *codec.Coder) {
	c.Format(byte(codec.FormatSplits))
	c.Uint32(&s.shards)
	c.Uint32(&s.gives)
	c.Uint(&s.left)
	c.String(&s.name)
	c.Uint(&s.keyspace)
	c.Time(&s.since)
	c.Uint(&s.came)
	s.arriving.code(c)
}

func (m *Machine) saveSplit() { m.put(classKey(m.key[:0], shardKeyspace, classSplit), &m.split) }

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

func (m *Machine) learnShards(cmd *SplitCommand) Result {
	before := m.split
	m.split.shards = max(m.split.shards, cmd.Shards)
	if cmd.Migrate {
		m.split.gives = max(m.split.gives, cmd.Shards)
	}
	if m.split != before {
		m.saveSplit()
	}
	if m.split.gives != before.gives {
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

// listing is the response to a request that lists queues of this shard.
func (m *Machine) listing(names []string, next string, usual wire.Response) Result {
	if m.split.gives > 0 {
		return Result{Response: &Listing{names, next, m.split.gives}}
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
	if _, creates := req.(*wire.CreateQueueRequest); c == nil || c.queue == nil && !creates {
		return Here
	}
	return m.place(req.Resource().Key())
}

// place says where the queue of a name is. A name that is rejected because its queue was deleted stays here as long.
func (m *Machine) place(queueName string) Place {
	if m.split.gives == 0 {
		return Here
	}
	q, exists := m.names.Get(queueName)
	t, deleted := m.deletedNames[queueName]
	switch {
	case exists && m.isFrozen(q):
		return Frozen
	case exists, deleted && m.isBlocked(t), m.config.next(queueName) >= m.split.gives:
		return Here
	}
	return Migrated
}

// next is the shard to which a queue of a name goes when it leaves this one, behind all shards if it never does.
func (c *Config) next(queueName string) uint32 { return c.NextShard(queueName, c.Shard) }

// shardFor is the shard that a message is sent to for a queue: this one if the queue is here, or if it is nowhere.
func (m *Machine) shardFor(queueName string) uint32 {
	if m.config.ShardOf == nil {
		return m.config.Shard
	}
	if _, exists := m.names.Get(queueName); m.place(queueName) != Here {
		return m.config.next(queueName)
	} else if exists {
		return m.config.Shard
	}
	return m.config.ShardOf(queueName)
}

// isLocal says whether a queue of a name is in this shard, or nowhere.
func (m *Machine) isLocal(queueName string) bool { return m.shardFor(queueName) == m.config.Shard }

// isHome says whether a queue of a name would be made in this shard.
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
