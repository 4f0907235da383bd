package queue

import (
	"errors"
	"fmt"

	"sqsd/node/codec"
	"sqsd/node/disk"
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
	if key[prefixLen-1] != classGroup {
		s.machine.mixWrite(key, value)
		s.machine.noteChange(key)
	}
}

// Delete implements Store. It uses SingleDelete for write-once classes, so that a compaction can drop the value and its
// tombstone as soon as they meet.
func (s keyStore) Delete(key []byte) {
	s.note(key, nil)
	if keyClasses[key[prefixLen-1]].writes == overwritten {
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
	s.Store.Scan(classKey(nil, shardKeyspace, classQueue), classKey(nil, shardKeyspace, classQueue+1), func(k, value []byte) bool {
		var c catalog
		bad := codec.Read(value, &c)
		if id := lastNumber(k); bad == nil && (owner(key) == id || owner(key) == c.keyspace) {
			name = c.name
		}
		return name == ""
	})

	if name == "" {
		return err
	}
	return fmt.Errorf("queue %s: %w", name, err)
}

// owner returns the queue ID or keyspace to which a key belongs, or 0 for a shard-wide key.
func owner(key []byte) uint64 {
	switch {
	case len(key) < prefixLen:
		return 0
	case lastNumber(key[:8]) != shardKeyspace:
		return lastNumber(key[:8])
	case len(key) >= prefixLen+8 && keyClasses[key[prefixLen-1]].scope == queueMetadata:
		return lastNumber(key[:prefixLen+8])
	}
	return 0
}
