package queue

import (
	"crypto/sha256"
	"encoding/binary"
	"hash"

	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// Inventory lists the messages that [Backup.Queue] would return by ordinal, without reading their records. It is valid until the backup
// turns to another queue.
type Inventory struct {
	m         *Machine
	q         *queue
	returning []transferKey // those that Read has not passed yet
	scheduled bool          // it has the scheduled messages instead of the others
}

// Inventory returns the inventory of a queue without its scheduled messages, or nil if the backup has no others of it on this shard.
func (a *Backup) Inventory(m *Machine, name string) *Inventory {
	q := m.queueToBackUp(name)
	hasMessages := q != nil && (q.entered() != 0 || len(a.returning[q]) > 0)
	if !hasMessages || a.hasMigrated(m, q) {
		return nil
	}
	return &Inventory{m: m, q: q, returning: a.returning[q]}
}

// ScheduledInventory is like [Backup.Inventory] for the scheduled messages. They are separate because an incremental backup takes a
// surviving message as proof for all lower ordinals, which holds only among those that were assigned in order.
func (a *Backup) ScheduledInventory(m *Machine, name string) *Inventory {
	q := m.queueToBackUp(name)
	if q == nil || q.scheduled.messages == 0 || a.hasMigrated(m, q) {
		return nil
	}
	return &Inventory{m: m, q: q, scheduled: true}
}

// Len returns the number of messages according to the queue's counters. It must precede Read, as must List.
func (v *Inventory) Len() int {
	if v.scheduled {
		return int(v.q.scheduled.messages)
	}
	return v.q.entered() + len(v.returning)
}

// List reports each message once, in no particular order: fresh ones as ranges [first, end), and others with their receive history.
func (v *Inventory) List(fresh func(first, end uint64), other func(ordinal uint64, firstReceived wire.Time, receives uint32)) {
	m := v.m
	q := v.q
	scan := func(class byte, count uint64, f func(key, value []byte) error) {
		if count > 0 {
			m.each(keys.Prefix(nil, q.keyspace, class), keys.Prefix(nil, q.keyspace, class+1), func(key, value []byte) (bool, error) {
				return true, f(key, value)
			})
		}
	}

	if v.scheduled {
		scan(keys.Delayed, q.scheduled.messages, func(key, _ []byte) error {
			if ordinal := keys.LastNumber(key); wire.IsScheduled(ordinal) {
				other(ordinal, 0, 0)
			}
			return nil
		})
		return
	}

	fresh(q.firstRun.first, q.firstRun.end)
	fresh(q.lastRun.first, q.lastRun.end)
	scan(keys.Fresh, q.fresh.Len(), func(key, _ []byte) error {
		var r run
		r.ParseKey(key)
		fresh(r.first, r.end)
		return nil
	})

	var s state
	scan(keys.Visible, q.visible-q.freshCount, func(key, value []byte) error {
		s = state{}
		err := m.coder.Read(string(value), &s)
		other(keys.LastPosition(key).First, s.first, s.receives)
		return err
	})

	hidden := func(key, value []byte) error {
		if wire.IsScheduled(keys.LastNumber(key)) {
			return nil
		}
		s = state{}
		err := m.coder.Read(string(value), withGroup{&s})
		other(keys.LastNumber(key), s.first, s.receives)
		return err
	}
	scan(keys.InFlight, uint64(q.inFlight.len()), hidden)
	scan(keys.Delayed, q.delayed.Len()-q.scheduled.messages, hidden)

	for _, key := range v.returning {
		o, _ := m.outboxEntry(key.to, key.number)
		other(key.ordinal, o.first, o.receives)
	}
}

// Fingerprint identifies the record under an ordinal, with its random ID and its arrival time. It is nil if the queue stores none.
func (v *Inventory) Fingerprint(ordinal uint64) []byte {
	record, ok := v.m.valueOf(keys.Numbered(nil, v.q.keyspace, keys.Message, ordinal))
	if !ok {
		return nil
	}
	sum := v.q.newFingerprint()
	sum.Write(record)
	if at := v.m.deferral.RestartedAt; at != 0 { // it changes the earlier messages in a backup
		sum.Write(binary.BigEndian.AppendUint64(nil, uint64(at)))
	}
	return sum.Sum(nil)
}

// newFingerprint starts a hash that is specific to this incarnation of the queue, on whichever shard. A topic has only its name.
func (q *queue) newFingerprint() hash.Hash {
	sum := sha256.New()
	sum.Write(binary.BigEndian.AppendUint64([]byte(q.name), q.nonce))
	return sum
}

// Read calls f with the messages in [first, end) until it returns false. Successive ranges must ascend. The messages have only what never
// changes: they lack their receive history, and keep Due after the delay.
func (v *Inventory) Read(first, end uint64, f func(*BackupMessage) (more bool)) {
	m := v.m
	q := v.q
	more := true
	emit := func(r *message) {
		more = more && m.err == nil && f(m.withRestart(*r).toBackup(q.name, 0, 0, r.enqueued))
	}
	emitReturning := func(before uint64) {
		for ; len(v.returning) > 0 && v.returning[0].ordinal < before; v.returning = v.returning[1:] {
			if key := v.returning[0]; key.ordinal >= first {
				o, _ := m.outboxEntry(key.to, key.number)
				emit(&o.record)
			}
		}
	}

	lo, hi := keys.Numbered(nil, q.keyspace, keys.Message, first), keys.Numbered(nil, q.keyspace, keys.Message, end)
	m.each(lo, hi, func(key, value []byte) (bool, error) {
		var r message
		m.check(m.coder.Read(string(value), &r))
		emitReturning(keys.LastNumber(key))
		emit(&r)
		return more, nil
	})
	emitReturning(end)
}
