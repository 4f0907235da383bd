package queue

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/dustin/go-humanize/english"

	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// Corruption describes what one queue lost to corruption.
type Corruption struct {
	// Queue is the name of the queue, or its number, such as "#7", if the name is lost. It is empty for messages that were
	// in transfer to other shards.
	Queue string `json:"queue"`
	// Lost is the number of lost messages, or Unknown. If it is 0, only other records were corrupt.
	Lost int `json:"lost"`
	// Found means that the queue was created to hold the messages of a queue whose name is lost.
	Found bool `json:"found,omitzero"`
	// Subscriptions is the number of lost subscriptions, if Queue is the key of a topic.
	Subscriptions int `json:"subscriptions,omitzero"`
	// shifted is the first ordinal that the replay may assign to a different message than the original run did, or 0. That happens if a FIFO
	// queue has lost deduplication IDs, so that a logged duplicate is stored, if a queue has lost its counters and reuses ordinals, or if
	// it has lost a scheduled message, which would have taken one.
	shifted uint64
	// lostKept is the number of lost kept messages. Each counts as Lost only once the log undeletes it.
	lostKept int
}

// shifts reports whether the replay may have assigned ordinal to a different message.
func (d Corruption) shifts(ordinal uint64) bool { return d.shifted > 0 && ordinal >= d.shifted }

// IsAmbiguous reports whether it may be impossible to tell which message a delete in the log refers to.
func (d Corruption) IsAmbiguous() bool { return d.Lost == Unknown || d.shifted > 0 }

// MayHaveLostName reports whether the corruption may have destroyed the name of a queue.
func (d Corruption) MayHaveLostName() bool {
	mayBeName := d.Lost == Unknown && (d.Queue == "" || strings.HasPrefix(d.Queue, "#"))
	return d.Found || mayBeName
}

// Unknown is the value of Corruption.Lost when the number of lost messages cannot be determined.
const Unknown = -1

// String describes the loss, without the queue's name.
func (d Corruption) String() string {
	switch {
	case d.Found:
		return "created to hold the messages of a queue whose name was lost"
	case strings.HasPrefix(d.Queue, "#"):
		return "its name and attributes were lost"
	case d.Queue == "" && d.Lost == Unknown:
		return "entire queues may have been lost"
	case d.Queue == "":
		return fmt.Sprintf("%s %s lost in transfer to another queue",
			english.Plural(d.Lost, "message", ""), english.PluralWord(d.Lost, "was", "were"))
	case d.Subscriptions > 0:
		return fmt.Sprintf("%s of this topic %s lost",
			english.Plural(d.Subscriptions, "subscription", ""), english.PluralWord(d.Subscriptions, "was", "were"))
	case d.Lost == Unknown && wire.ResourceOf(d.Queue).Kind == wire.TopicKind:
		return "subscriptions of this topic may have been lost"
	case d.Lost == Unknown:
		return "an unknown number of messages were lost"
	case d.Lost == 0:
		return "no messages were lost"
	}
	return fmt.Sprintf("%s %s lost", english.Plural(d.Lost, "message", ""), english.PluralWord(d.Lost, "was", "were"))
}

// repair is a machine whose store is being repaired.
type repair struct {
	*Machine
	transfers []outboxEntry // the surviving outbox entries
	losses    []Corruption
	commit    func()
	puts      int // number of records rewritten; see maybeCommit
}

// Repair makes a store consistent after some of its keys were lost, and returns the corrupt queues. [Machine.Check] finds no error then.
//
//   - A message whose record survived keeps its position, and stays in flight, visible or delayed. If its state is lost, it is as if it
//     had never been received.
//   - A message without a record is lost. A FIFO queue still remembers its deduplication ID.
//   - The name and attributes of a queue without a record are lost. A new queue gets its messages; its name begins with "recovered-".
//
// Ordinals, nonces and tokens stay, so that receipt handles stay valid. Intact queues do not change. Repair calls commit
// periodically, at points where the store may write its batch.
func Repair(store Store, config Config, commit func()) ([]Corruption, error) {
	r, corrupt := beginRepair(store, config)
	r.commit = commit

	for _, q := range corrupt {
		r.rebuild(q)
	}
	r.adoptOrphans()

	r.changes.shard = true
	r.changes.outboxes = len(r.outboxes.boxes) > 0 || r.outboxes.transfers > 0
	r.Flush()
	return r.losses, r.err
}

// ScanUncounted reads the records whose loss Repair may not notice, because nothing counts them: those of queues and of move tasks.
func ScanUncounted(store Store) error {
	for _, class := range []byte{keys.Progress, keys.Task, keys.Queue} {
		if err := store.Scan(keys.InShard(nil, class), keys.InShard(nil, class+1), func(_, _ []byte) bool { return true }); err != nil {
			return err
		}
	}
	return nil
}

// Examine returns the queues that Repair would rebuild. It writes to the store's batch, which the caller must discard.
func Examine(store Store, config Config) ([]Corruption, error) {
	r, corrupt := beginRepair(store, config)
	for _, q := range corrupt {
		old, expected := r.counted(q)
		messages := r.count(keys.Prefix(nil, old.keyspace, keys.Message), keys.Prefix(nil, old.keyspace, keys.Message+1))
		r.note(q, old, expected, messages)
	}
	return r.losses, r.err
}

// beginRepair repairs what belongs to no queue, and finds the queues that are corrupt.
func beginRepair(store Store, config Config) (r *repair, corrupt []*queue) {
	r = &repair{Machine: newMachine(store, config)}
	r.repairOutboxes()
	r.dropStale()
	r.loadShardKeyspace()
	r.repairNumbers()
	r.repairTasks()

	r.scanAll(func(q *queue) bool {
		if r.verifyQueue(q) != nil {
			corrupt = append(corrupt, q)
		}
		return r.err == nil
	})
	return r, corrupt
}

// counted loads a queue's stored counters into a copy of the queue. It also returns their message count, or Unknown if
// the counters are lost.
func (r *repair) counted(q *queue) (old *queue, messages int) {
	old = newQueue(q.id, q.catalog, q.settings)
	if !r.get(keys.Numbered(nil, keys.ShardKeyspace, keys.Counts, uint64(q.id)), countsRecord{old}) {
		return old, Unknown
	}
	return old, int(old.visible+old.delayed.Len()) + int(old.inFlight.expected)
}

// note adds a corrupt queue to the result.
func (r *repair) note(q, old *queue, expected, found int) {
	losses := Corruption{Queue: q.name, Lost: expected - found}
	if expected == Unknown {
		losses.Lost = Unknown
	}
	if q.isTopic() {
		losses.Subscriptions = max(0, int(old.subscribed)-len(r.storedSubscriptions(q.keyspace)))
	}
	r.losses = append(r.losses, losses)
}

// repairOutboxes makes the transfers to each shard consecutive again. It fills gaps with transfers that no queue accepts.
//
// The outboxes record has the bounds of each outbox, and settled: the shard count up to which splits are known to be complete. After a
// split, a holding outbox keeps new transfers from overtaking those on the old route (transfer_reroute.go). If the record is lost, the
// held entries therefore give a lower bound for settled.
func (r *repair) repairOutboxes() {
	isLost := !r.get(keys.InShard(nil, keys.Outboxes), &r.outboxes)
	r.eachShardKey(keys.OutboxEntry, func(key, value []byte) error {
		var o outboxEntry
		b := r.outbox(keys.RouteOf(key))
		n := keys.LastNumber(key)
		if b.first == b.next {
			b.first, b.next = n, n
		}
		b.first, b.next = min(b.first, n), max(b.next, n+1)

		err := r.coder.Read(string(value), &o)
		r.transfers = append(r.transfers, o)
		r.outboxes.transfers = max(r.outboxes.transfers, o.serial+1)
		if isLost && b.isHolding() {
			r.outboxes.settled = max(r.outboxes.settled, r.settledBefore(&o, b.to))
		}
		return err
	})

	// The copies of a topic's message share one record, which the last of them stores. loadRecord fails if that entry is lost.
	missing := 0
	for _, b := range r.outboxes.boxes {
		for n := b.first; n < b.next; n++ {
			key := keys.ForOutboxEntry(nil, b.to, n)
			o := outboxEntry{}
			if exists := r.get(key, &o); !exists || !r.loadRecord(&o, b.to, n) {
				if exists {
					r.store.Delete(key) // entries are removed with SingleDelete, which requires that a key is set only once
				}
				r.put(key, fillerTransfer())
				missing++
			}
		}
	}
	if missing > 0 {
		r.losses = append(r.losses, Corruption{Lost: missing})
	}

	if isLost {
		r.repairDetours()
	}
	if len(r.outboxes.boxes) > 0 {
		r.put(keys.InShard(nil, keys.Outboxes), &r.outboxes)
	}
}

// dropStale deletes orphaned records: the counters and tasks of queues without a catalog record, and move tasks that
// have lost one of their two records.
func (r *repair) dropStale() {
	var stale [][]byte
	for _, class := range keys.QueueMetadata() {
		r.eachShardKey(class, func(key, _ []byte) error {
			id := keys.QueueOf(key)
			task := keys.LastNumber(key)
			isComplete := true
			if class == keys.Task || class == keys.Progress {
				isComplete = r.has(keys.ForTask(nil, keys.Task, id, task)) && r.has(keys.ForTask(nil, keys.Progress, id, task))
			}
			if isComplete && r.has(keys.Numbered(nil, keys.ShardKeyspace, keys.Queue, id)) {
				return nil
			}

			stale = append(stale, bytes.Clone(key))
			if class == keys.Counts {
				r.losses = append(r.losses, Corruption{Queue: fmt.Sprintf("#%d", id), Lost: Unknown})
			}
			return nil
		})
	}

	for _, key := range stale {
		r.store.Delete(key)
	}
}

// repairNumbers advances the shard's counters so that no number is assigned twice.
func (r *repair) repairNumbers() {
	for _, n := range r.keyspaces() {
		r.numbers = max(r.numbers, n)
	}
	r.scanAll(func(q *queue) bool {
		r.numbers = max(r.numbers, uint64(q.id), q.keyspace)
		for _, t := range q.tasks {
			r.numbers = max(r.numbers, t.number)
		}
		return true
	})

	for _, o := range r.transfers {
		r.numbers = max(r.numbers, o.task, uint64(o.origin))
	}
	if n := len(r.tombstones); n > 0 {
		r.deletions = max(r.deletions, r.tombstones[n-1].number+1)
	}
}

// repairTasks makes move tasks wait only for transfers that still exist.
func (r *repair) repairTasks() {
	r.names.Scan(func(_ string, q *queue) bool {
		for _, t := range q.tasks {
			pending := uint64(0)
			for _, o := range r.transfers {
				if o.origin == q.id && o.task == t.number {
					pending++
				}
			}

			if pending == t.pending && (!t.waits || r.outboxes.pending() > 0) { // it may wait for those of other tasks
				continue
			}
			t.pending = pending
			t.waits = false
			t.changed = true
			if pending == 0 {
				r.endSettled(q, t)
			}
		}

		r.saveTasks(q)
		return true
	})
}

// verifyQueue returns the first inconsistency in a queue, or nil. It loads the queue into a scratch machine, because corruption stops a
// machine permanently.
func (r *repair) verifyQueue(q *queue) error {
	scratch := newMachine(r.store, r.config)
	scratch.shard = r.shard
	scratch.outboxes = r.outboxes
	scratch.split = r.split
	clone := newQueue(q.id, q.catalog, q.settings)
	clone.tasks = q.tasks
	scratch.register(clone)

	scratch.loadQueue(clone)
	r.outboxes.transfers = max(r.outboxes.transfers, clone.purgedTransfers) // or later transfers would count as purged
	if scratch.err != nil {
		return scratch.err
	}
	return scratch.checkQueue(clone, scratch, r.transfers)
}

// RecoverLatest restores frequently written keys that a scan of a corrupt store has missed. Their newest value is in a recent part of
// the store, where latest may find it even if an older value is unreadable.
func RecoverLatest(store Store, latest func(key []byte) ([]byte, error)) {
	var records [][]byte
	for _, class := range keys.ShardRecords() {
		if class != keys.Nodes {
			records = append(records, keys.InShard(nil, class))
		}
	}
	newMachine(store, Config{}).eachShardKey(keys.Queue, func(key, _ []byte) error {
		records = append(records, keys.Numbered(nil, keys.ShardKeyspace, keys.Counts, keys.LastNumber(key)))
		return nil
	})
	for _, key := range records {
		if value, err := latest(key); err == nil {
			store.Set(key, value)
		}
	}
}
