package queue

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"

	"sqsd/wire"
)

// Corruption describes what one queue lost to corruption.
type Corruption struct {
	// Queue is the name of the queue, or its number, such as "#7", if the name is lost. It is empty for messages that were on their way
	// to other shards.
	Queue string `json:"queue"`
	// Lost is the number of lost messages, or Unknown. If it is 0, only other records were corrupt.
	Lost int `json:"lost"`
	// Found means that the queue was created to hold the messages of a queue whose name is lost.
	Found bool `json:"found,omitzero"`
	// Subscriptions is the number of lost subscriptions, if Queue is the key of a topic.
	Subscriptions int `json:"subscriptions,omitzero"`
	// shifted is the ordinal from which on messages may have had other ordinals; 0 if there is none. If a FIFO queue has forgotten
	// deduplication ids, a duplicate in the log becomes a message. A queue that has lost its counters may reuse ordinals.
	shifted uint64
}

// shifts says that a message of an ordinal may have had another one.
func (d Corruption) shifts(ordinal uint64) bool { return d.shifted > 0 && ordinal >= d.shifted }

// IsAmbiguous reports whether it may be impossible to tell which message a delete in the log refers to.
func (d Corruption) IsAmbiguous() bool { return d.Lost == Unknown || d.shifted > 0 }

// MayHaveLostName reports whether the corruption may have destroyed the name of a queue.
func (d Corruption) MayHaveLostName() bool {
	return d.Found || d.Lost == Unknown && (d.Queue == "" || strings.HasPrefix(d.Queue, "#"))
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
		return fmt.Sprintf("%d messages were lost in transfer to another queue", d.Lost)
	case d.Subscriptions > 0:
		return fmt.Sprintf("%d subscriptions of this topic were lost", d.Subscriptions)
	case d.Lost == Unknown && wire.ResourceOf(d.Queue).Kind == wire.TopicKind:
		return "subscriptions of this topic may have been lost"
	case d.Lost == Unknown:
		return "an unknown number of messages were lost"
	case d.Lost == 0:
		return "no messages were lost"
	}
	return fmt.Sprintf("%d messages were lost", d.Lost)
}

// repair is a machine whose store is being repaired.
type repair struct {
	*Machine
	transfers []outboxEntry // in transfer to other shards
	hit       []Corruption
	commit    func()
	puts      int // messages since the last commit
}

// Repair makes a store consistent after some of its keys were lost, and returns the corrupt queues. [Machine.Check] finds no error then.
//
//   - A message whose record is left keeps its position, and stays in flight, visible or delayed. If its state is lost, it is as if it
//     had never been received.
//   - A message without a record is lost. A FIFO queue still remembers its deduplication id.
//   - The name and attributes of a queue without a record are lost. A new queue gets its messages; its name begins with "recovered-".
//
// Ordinals, nonces and tokens stay, so that receipt handles stay valid. Intact queues do not change. Repair calls commit from
// time to time. Then the store may write its batch.
func Repair(store Store, config Config, commit func()) ([]Corruption, error) {
	r, corrupt := beginRepair(store, config)
	r.commit = commit
	for _, q := range corrupt {
		r.rebuild(q)
	}
	r.findQueues()
	r.changes.shard, r.changes.outboxes = true, len(r.outboxes.boxes) > 0
	r.Flush()
	return r.hit, r.err
}

// CatalogBounds returns the range of the keys that hold the queues' names and attributes.
func CatalogBounds() (lo, hi []byte) {
	return classKey(nil, shardKeyspace, classQueue), classKey(nil, shardKeyspace, classQueue+1)
}

// Examine returns the queues that Repair would rebuild. It writes to the store's batch, which the caller must discard.
func Examine(store Store, config Config) ([]Corruption, error) {
	r, corrupt := beginRepair(store, config)
	for _, q := range corrupt {
		old, expected := r.counted(q)
		messages := r.count(classKey(nil, old.keyspace, classMessage), classKey(nil, old.keyspace, classMessage+1))
		r.note(q, old, expected, messages)
	}
	return r.hit, r.err
}

// beginRepair repairs what belongs to no queue, and finds the queues that are corrupt.
func beginRepair(store Store, config Config) (r *repair, corrupt []*queue) {
	r = &repair{Machine: newMachine(store, config)}
	r.repairOutboxes()
	r.dropStale()
	r.loadOwn()
	r.repairNumbers()
	r.repairTasks()
	r.scanAll(func(q *queue) bool {
		if r.problem(q) != nil {
			corrupt = append(corrupt, q)
		}
		return r.err == nil
	})
	return r, corrupt
}

// counted returns a queue with its stored counters, and the number of messages that they say; Unknown if they are lost.
func (r *repair) counted(q *queue) (old *queue, messages int) {
	old = newQueue(q.id, q.catalog, q.settings)
	if !r.get(numberKey(nil, shardKeyspace, classCounts, uint64(q.id)), countsRecord{old}) {
		return old, Unknown
	}
	return old, int(old.visible+old.delayed.count) + int(old.inFlight.expected)
}

// note adds a corrupt queue to the result.
func (r *repair) note(q, old *queue, expected, found int) {
	hit := Corruption{Queue: q.name, Lost: expected - found}
	if expected == Unknown {
		hit.Lost = Unknown
	}
	if q.isTopic() {
		hit.Subscriptions = max(0, int(old.subscribed)-len(r.storedSubscriptions(q.keyspace)))
	}
	r.hit = append(r.hit, hit)
}

// repairOutboxes makes the transfers to each shard consecutive again. It fills gaps with transfers that no queue accepts.
func (r *repair) repairOutboxes() {
	r.get(classKey(nil, shardKeyspace, classOutboxes), &r.outboxes)
	r.eachOwn(classOutboxEntry, func(key, value []byte) error {
		var o outboxEntry
		b, n := r.outbox(binary.BigEndian.Uint32(key[prefixLen:])), lastNumber(key)
		if b.first == b.next {
			b.first, b.next = n, n
		}
		b.first, b.next = min(b.first, n), max(b.next, n+1)
		err := r.coder.Read(string(value), &o)
		r.transfers = append(r.transfers, o)
		r.outboxes.transfers = max(r.outboxes.transfers, o.serial+1)
		return err
	})
	missing := 0
	for _, b := range r.outboxes.boxes {
		for n := b.first; n < b.next; n++ {
			key, o := outboxEntryKey(nil, b.to, n), outboxEntry{}
			if exists := r.get(key, &o); !exists || !r.loadRecord(&o, b.to, n) {
				if exists {
					r.store.Delete(key)
				}
				r.put(key, fillerTransfer())
				missing++
			}
		}
	}
	if missing > 0 {
		r.hit = append(r.hit, Corruption{Lost: missing})
	}
	if len(r.outboxes.boxes) > 0 {
		r.put(classKey(nil, shardKeyspace, classOutboxes), &r.outboxes)
	}
}

// dropStale deletes the records of queues whose main record is lost, and of move tasks that have lost one of their two.
func (r *repair) dropStale() {
	var stale [][]byte
	for _, class := range []byte{classCounts, classTask, classProgress} {
		r.eachOwn(class, func(key, _ []byte) error {
			id, task := lastNumber(key[:prefixLen+8]), lastNumber(key)
			isWhole := class == classCounts ||
				r.has(taskKey(nil, classTask, ID(id), task)) && r.has(taskKey(nil, classProgress, ID(id), task))
			if isWhole && r.has(numberKey(nil, shardKeyspace, classQueue, id)) {
				return nil
			}
			if stale = append(stale, bytes.Clone(key)); class == classCounts {
				r.hit = append(r.hit, Corruption{Queue: fmt.Sprintf("#%d", id), Lost: Unknown})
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
		r.numbers = max(r.numbers, o.task)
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
			if pending == t.pending {
				continue
			}
			t.pending, t.waits = pending, false
			if t.changed = true; t.status == taskCancelling && pending == 0 {
				r.endTask(q, t, taskCancelled)
			}
		}
		r.saveTasks(q)
		return true
	})
}

// problem returns what is wrong with a queue. It opens a machine that has only this queue, because a machine stops at corruption.
func (r *repair) problem(q *queue) error {
	one := newMachine(r.store, r.config)
	one.shard, one.outboxes = r.shard, r.outboxes
	alone := newQueue(q.id, q.catalog, q.settings)
	alone.tasks = q.tasks
	one.enter(alone)
	if one.loadQueue(alone); one.err != nil {
		return one.err
	}
	r.outboxes.transfers = max(r.outboxes.transfers, alone.purgedTransfers)
	return one.checkQueue(alone, one, r.transfers)
}

// RecoverLatest restores frequently written keys that a scan of a corrupt store has missed. Their newest value is in a recent part of
// the store, where latest may find it even if an older value is unreadable.
func RecoverLatest(store Store, latest func(key []byte) ([]byte, error)) {
	var keys [][]byte
	for _, class := range []byte{classShard, classOutboxes, classUsers, classNamespace, classRecovery} {
		keys = append(keys, classKey(nil, shardKeyspace, class))
	}
	newMachine(store, Config{}).eachOwn(classQueue, func(key, _ []byte) error {
		keys = append(keys, numberKey(nil, shardKeyspace, classCounts, lastNumber(key)))
		return nil
	})
	for _, key := range keys {
		if value, err := latest(key); err == nil {
			store.Set(key, value)
		}
	}
}
