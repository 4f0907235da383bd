package queue

import (
	"errors"
	"fmt"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue/internal/keys"
	"sqsd/node/queue/internal/set"
)

// Store is the machine's own key space in the shard's state store. Writes go into the batch of the entry being applied
// and are seen by later reads.
type Store interface {
	disk.Reader
	Set(key, value []byte)
	Delete(key []byte)
	// SingleDelete removes a key that was set exactly once since it was last removed.
	SingleDelete(key []byte)
	DeleteRange(lo, hi []byte)
}

// IsMessage reports whether a key holds a message record.
func IsMessage(key []byte) bool {
	return len(key) >= keys.PrefixLen && keys.ClassOf(key) == keys.Message
}

// setStore is a machine as its ordered sets see it.
type setStore Machine

// sets returns the storage of the machine's ordered sets.
func (m *Machine) sets() set.Store { return (*setStore)(m) }

func (s *setStore) KeyBuffer() []byte                         { return s.key[:0] }
func (s *setStore) Put(key []byte, r codec.Record)            { (*Machine)(s).put(key, r) }
func (s *setStore) Delete(key []byte)                         { s.store.Delete(key) }
func (s *setStore) Get(key []byte, r codec.Record) bool       { return (*Machine)(s).get(key, r) }
func (s *setStore) Decode(value []byte, r codec.Record) error { return s.coder.Read(string(value), r) }
func (s *setStore) PageKeys() int                             { return s.config.PageKeys }
func (s *setStore) FailInvariant(format string, args ...any) {
	(*Machine)(s).failInvariant(format, args...)
}
func (s *setStore) IsStopped() bool { return s.err != nil }

func (s *setStore) Each(lo, hi []byte, f func(key, value []byte) (more bool, err error)) {
	(*Machine)(s).each(lo, hi, f)
}

// keyStore wraps the machine's Store with the behavior that depends on a key's class.
type keyStore struct {
	Store
	machine *Machine
}

// Set implements Store.
func (s keyStore) Set(key, value []byte) {
	s.note(key, value)
	if f := s.machine.filters.of(key); f != nil {
		f.add(key)
	}
	s.Store.Set(key, value)
}

// note adds a write to the checksum and to a migration's change log. It skips group records, which replicas flush at different times;
// placeGroup logs those changes instead.
func (s keyStore) note(key, value []byte) {
	if keys.ClassOf(key) != keys.Group {
		s.machine.mixWrite(key, value)
		s.machine.noteChange(key)
	}
}

// Delete implements Store. It uses SingleDelete for write-once classes, so that a compaction can drop the value and its
// tombstone as soon as they meet.
func (s keyStore) Delete(key []byte) {
	s.note(key, nil)
	if keys.IsOverwritten(keys.ClassOf(key)) {
		s.Store.Delete(key)
	} else {
		s.Store.SingleDelete(key)
	}
}

// Get implements Store. It consults the key's filter first, and adds the queue's name to a corruption error.
func (s keyStore) Get(key []byte) ([]byte, error) {
	f := s.machine.filters.of(key)
	if f != nil && f.excludes(key) {
		return nil, disk.ErrNotFound
	}

	value, err := s.Store.Get(key)
	if f != nil && errors.Is(err, disk.ErrNotFound) {
		f.misses++
	}
	if errors.Is(err, disk.ErrCorrupt) {
		err = s.withQueueName(key, err)
	}
	return value, err
}

// Scan implements Store. It attributes corruption to the queue that owns lo, since a scan of a queue's keys stays within that queue.
func (s keyStore) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	err := s.Store.Scan(lo, hi, f)
	if errors.Is(err, disk.ErrCorrupt) {
		err = s.withQueueName(lo, err)
	}
	return err
}

// withQueueName wraps err with the name of the queue that owns key, if the catalog is readable.
func (s keyStore) withQueueName(key []byte, err error) error {
	name := ""
	s.Store.Scan(keys.InShard(nil, keys.Queue), keys.InShard(nil, keys.Queue+1), func(k, value []byte) bool {
		var c catalog
		bad := codec.Read(value, &c)
		if id := keys.LastNumber(k); bad == nil && (keys.OwnerOf(key) == id || keys.OwnerOf(key) == c.keyspace) {
			name = c.name
		}
		return name == ""
	})

	if name == "" {
		return err
	}
	return fmt.Errorf("queue %s: %w", name, err)
}
