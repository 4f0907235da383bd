package queue

import (
	"bytes"
	"math"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// The log names the targets of commands by position, so a replay on a repaired state cannot prove that it removes or rejects the same
// messages as the original run. It therefore quarantines all of them. Watching the store covers every command, timer and step alike.

// Watch passes each message that m removes from now on to r.Quarantine. It also begins the replay, because timers and move tasks may run
// before the first command.
func (r *Replay) Watch(m *Machine) {
	m.replay = r
	if r.Quarantine != nil {
		m.store.Store = &watchedStore{Store: m.store.Store, machine: m, replay: r}
	}
}

// unwatched returns the store for deleting a record that only changes its key.
func (m *Machine) unwatched() Store {
	if s, ok := m.store.Store.(*watchedStore); ok {
		return s.Store
	}
	return m.store.Store
}

// Apply applies a command to a watched machine, and quarantines the command's messages that the machine does not store.
func (r *Replay) Apply(m *Machine, cmd wire.Request) {
	r.written = map[string]int{}
	if result := m.Apply(cmd, r.Observer != nil); r.Observer != nil {
		r.Observer(result)
	}

	if r.Quarantine == nil {
		return
	}
	for _, s := range r.carried.extract(m, m.command, cmd) {
		r.written[s.record.body]--
		if r.written[s.record.body] < 0 {
			r.Quarantine(s)
		}
	}
}

// QuarantineEntry quarantines what an entry from before the checkpoint has added to the given queues, whose records of it may be lost.
func (r *Replay) QuarantineEntry(m *Machine, at Stamp, commands []wire.Request, lost func(queueName string) bool) {
	x := extractor{wants: lost}
	x.beginEntry(at)
	for i, cmd := range commands {
		for _, s := range x.extract(m, i+1, cmd) {
			r.Quarantine(s)
		}
	}
}

// QuarantineTransfers must follow the replay. The target of a pending transfer may have accepted another message under its number.
func (r *Replay) QuarantineTransfers(m *Machine) {
	if r.Quarantine != nil {
		m.eachOrphanedTransfer(r.Quarantine)
	}
}

type watchedStore struct {
	Store
	machine *Machine
	replay  *Replay
	owners  map[uint64]*queue // a cache, by keyspace
}

// Set implements Store.
func (s *watchedStore) Set(key, value []byte) {
	var o outboxEntry
	switch written := s.replay.written; {
	case written == nil:
	case IsMessage(key) && codec.Read(value, &o.record) == nil:
		written[o.record.body]++
	case keys.ClassOf(key) == keys.OutboxEntry && codec.Read(value, &o) == nil:
		written[o.record.body] = math.MaxInt32 // all copies share the record
	}
	s.Store.Set(key, value)
}

// Delete implements Store.
func (s *watchedStore) Delete(key []byte) { s.Store.Delete(s.quarantineKey(key)) }

// SingleDelete implements Store.
func (s *watchedStore) SingleDelete(key []byte) { s.Store.SingleDelete(s.quarantineKey(key)) }

// DeleteRange implements Store.
func (s *watchedStore) DeleteRange(lo, hi []byte) {
	s.quarantineRange(lo, hi)
	s.Store.DeleteRange(lo, hi)
}

// quarantineKey returns a copy of the key, because reading may overwrite the machine's key buffer.
func (s *watchedStore) quarantineKey(key []byte) []byte {
	key = bytes.Clone(key)
	switch keys.ClassOf(key) {
	case keys.Message:
		s.quarantineRange(key, append(key, 0))
	case keys.OutboxEntry:
		if orphan, ok := s.machine.orphanedTransfer(keys.RouteOf(key), keys.LastNumber(key)); ok {
			s.replay.Quarantine(orphan)
		}
	}
	return key
}

func (s *watchedStore) quarantineRange(lo, hi []byte) {
	q := s.owner(keys.KeyspaceOf(lo))
	if q == nil { // the keys are a copy: of a queue that was rebuilt, or that another shard still serves
		return
	}

	s.machine.each(lo, hi, func(key, value []byte) (more bool, err error) {
		if r := new(message); IsMessage(key) {
			if err = codec.Read(value, r); err == nil {
				s.replay.Quarantine(newOrphan(q.name, keys.LastNumber(key), r))
			}
		}
		return true, err
	})
}

func (s *watchedStore) owner(keyspace uint64) *queue {
	if s.owners[keyspace] == nil {
		s.owners = map[uint64]*queue{}
		s.machine.names.Scan(func(_ string, q *queue) bool {
			s.owners[q.keyspace] = q
			return true
		})
	}
	return s.owners[keyspace]
}
