package sim

import (
	"bytes"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/disk"
	"sqsd/node/queue"
	shardstore "sqsd/node/store"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/simdisk"
	"sqsd/wire"
)

// While a log entry is applied, all queues of its shard wait. So what it asks of the state store must not grow with what queues hold:
//
//   - it writes in proportion to the messages that its commands name, and to what Limits.DueBatch lets happen by time;
//   - it reads in proportion to what its commands name, and to what it writes.
//
// Entries of the oldest format keep their results, and with them their long walks.

const (
	perMessage = 12 // reads and writes: of its record, state, group, deduplication id and so on
	readsToo   = 2  // for each write, and to find what is due
	// taskLooks is how many messages a step of a move task may look at.
	taskLooks = 2000
)

// round is the entries that a replica applies between two writes to its state store.
type round struct {
	last     uint64 // index of the latest entry
	entries  int
	old      bool         // there is one of the oldest format
	messages int          // that the commands may change
	changes  int          // of attributes
	tasks    bool         // a move task begins
	arrival  bool         // a queue arrives, perhaps with a move task
	reads    int          // for the commands, and for what was due before them
	from     simdisk.Work // of the world, when the latest entry began, or behind its latest command
}

// begin takes an entry, whose commands are applied next.
func (r *round) begin(index uint64, now simdisk.Work) {
	r.last, r.from = index, now
	r.entries++
}

// applied takes a command of the entry. What is read behind the last one is for those who only look.
func (r *round) applied(cmd wire.Request, result queue.Result, format node.Format, now simdisk.Work) {
	r.old = r.old || format == oldest
	r.messages += changed(cmd, result)
	switch c := cmd.(type) {
	case *queue.RememberCommand: // it names deduplication IDs, which are never due together as messages are
		r.messages += c.Len()
	case *wire.SetQueueAttributesRequest:
		r.changes++
	case *wire.StartMessageMoveTaskRequest:
		r.tasks = true
	case *queue.IngestCommand:
		r.arrival = true
	}
	r.reads += now.Since(r.from).Reads
	r.from = now
}

// beginnings counts the messages that commands may have changed at one time. What began together is due together, in the same
// shard or in the one to which its queue goes. Time may not advance for many entries, behind a leader whose clock was ahead.
type beginnings struct {
	latest []int // at the time of the latest entry, by shard
	most   int
}

// note takes the next command behind a shard's log.
func (b *beginnings) note(log []model.Commit, at node.Position, messages int) {
	latest := &b.latest[at.Shard]
	if len(log) > 0 && log[len(log)-1].At.Time < at.Time {
		*latest = 0
	}
	*latest += messages
	b.most = max(b.most, *latest)
}

// changed is how many messages a command may have changed.
func changed(cmd wire.Request, result queue.Result) int {
	switch c := cmd.(type) {
	case *wire.SendMessageBatchRequest:
		return len(c.Entries)
	case *wire.PublishRequest:
		return len(c.Entries) * mostSubscribers
	case *wire.DeleteMessageBatchRequest:
		return len(c.Entries)
	case *wire.ChangeMessageVisibilityBatchRequest:
		return len(c.Entries)
	case *wire.ReceiveMessageRequest:
		most := wire.MaxReceiveMessages // it moves to a dead-letter queue
		if answer, ok := result.Response.(*wire.ReceiveMessageResponse); ok {
			most += len(answer.Messages)
		}
		return most
	case *wire.StartMessageMoveTaskRequest:
		return int(c.MaxNumberOfMessagesPerSecond.Or(wire.MaxMoveRate))/10 + 1 // in each step
	case *queue.ReleaseCommand:
		return len(c.Handles)
	case *queue.AcceptCommand:
		return len(c.Transfers)
	case *queue.SettleCommand:
		return len(c.Outcomes)
	case *queue.IngestCommand:
		return len(c.Keys) + len(c.Changed) // of a few bytes each at least: the leader bounds a part
	}
	return 1
}

// meteredState is a replica's state store. It ends a round whenever the replica saves its state, and counts the writes itself.
type meteredState struct {
	disk.Store
	process *process
	shard   int
	round   *round
	// generation is the key prefix of the state that the replica reads. A snapshot that it receives is written under another prefix.
	generation []byte
}

// meter returns the state store to give to the observer's replica.
func (o *replicaObserver) meter(shard int) disk.Store {
	p := o.process
	return &meteredState{Store: p.disk.State.Open(p.storeOwner(shard)), process: p, shard: shard, round: &o.round}
}

// Sync implements disk.Store. Only a snapshot syncs a batch to the state store.
func (s *meteredState) Sync(b *disk.Batch, done func(error)) {
	if b.Len() > 0 && s.process.disk.Failing == nil {
		s.process.world.faults.seeSync(s.process, s.shard)
	}
	s.Store.Sync(b, done)
}

var generationPrefixLen = len(shardstore.GenerationPrefix(0, 0))

// Get implements disk.Reader.
func (s *meteredState) Get(key []byte) ([]byte, error) {
	s.generation = append(s.generation[:0], key[:generationPrefixLen]...)
	return s.Store.Get(key)
}

// Apply implements disk.Store.
func (s *meteredState) Apply(b *disk.Batch) error {
	saves := false
	b.Each(func(kind disk.OpKind, key, _ []byte) {
		saves = saves || kind == disk.OpSet && bytes.HasPrefix(key, s.generation)
	})
	if saves {
		s.process.world.checkRound(s.shard, *s.round, b.Len())
		*s.round = round{}
	}
	return s.Store.Apply(b)
}

// checkRound checks a round that ends with the given number of writes.
func (w *World) checkRound(shard int, r round, writes int) {
	if r.entries == 0 || r.old {
		return
	}
	// What is due together happens together, even if that is more than DueBatch. Besides, a queue that is behind makes a step before the
	// commands, and one whose attributes are changed makes one at once.
	looks, inherits := 0, r.arrival && w.observer.tasks[node.ParentOf(node.ShardID(shard), w.plan.cluster.first())]
	if w.observer.tasks[shard] = w.observer.tasks[shard] || r.tasks || inherits; w.observer.tasks[shard] {
		looks = r.entries * taskLooks
	}
	commands, batches := r.messages+r.entries, (2*r.entries+r.changes)*w.plan.cluster.limits.DueBatch
	check := func(what string, n, most int) {
		if n > most {
			engine.Violate(model.Live, "", "%v performed %d %s for %d entries up to %v; their commands need at most %d",
				model.Shard(shard), n, what, r.entries, model.Location{Shard: uint32(shard), Index: r.last}, most)
		}
	}
	check("writes", writes, perMessage*(commands+batches+r.entries*w.observer.together.most))
	check("reads", r.reads, perMessage*commands+readsToo*(batches+writes)+looks)
}
