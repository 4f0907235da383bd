package node

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/fnv"
	"slices"

	"github.com/tidwall/btree"

	"sqsd/node/codec"
	"sqsd/node/disk"
)

// stateStore is the queue machine's store: the keys with a prefix in the node's state store. It collects the writes of the
// latest entries in one batch, and reads see these writes. The batch reaches the disk together with the applied index, so the disk
// always has the state after some entry. What is set and deleted meanwhile never reaches it.
type stateStore struct {
	disk       batchStore
	shard      ShardID
	generation uint64
	prefix     []byte // of the machine's keys

	batch   disk.Batch
	written btree.Map[string, int] // by full key: where in the batch its latest write is, or removed
	ranges  []keyRange             // that the batch removes
	key     []byte                 // scratch
	writes  int                    // so far, for observers
}

// batchStore is what a stateStore needs of the node's.
type batchStore interface {
	disk.Reader
	Apply(*disk.Batch) error
}

type keyRange struct{ lo, hi []byte }

func (r keyRange) holds(key string) bool { return key >= string(r.lo) && key < string(r.hi) }

// removed is the value in stateStore.written of a key that the batch removes.
const removed = -1

func newStateStore(store batchStore, shard ShardID, generation uint64) *stateStore {
	return &stateStore{
		disk: store, shard: shard, generation: generation,
		prefix: append(statePrefix(shard, generation), queueKind),
	}
}

// full returns the key in the node's store; it is valid until the next call.
func (s *stateStore) full(key []byte) []byte {
	s.key = append(append(s.key[:0], s.prefix...), key...)
	return s.key
}

// Set implements queue.Store.
func (s *stateStore) Set(key, value []byte) {
	k := s.full(key)
	s.replace(k, s.batch.Size())
	s.batch.Set(k, value)
}

// replace notes the latest write of a key. If the batch has set the key before, it takes that back and says so.
func (s *stateStore) replace(key []byte, at int) bool {
	s.writes++
	before, ok := s.written.Set(string(key), at)
	if ok = ok && before != removed; ok {
		s.batch.Drop(before)
	}
	return ok
}

// Delete implements queue.Store.
func (s *stateStore) Delete(key []byte) {
	k := s.full(key)
	s.replace(k, removed)
	s.batch.Delete(k)
}

// SingleDelete implements queue.Store.
func (s *stateStore) SingleDelete(key []byte) {
	if k := s.full(key); !s.replace(k, removed) {
		s.batch.SingleDelete(k)
	}
}

// DeleteRange implements queue.Store.
func (s *stateStore) DeleteRange(lo, hi []byte) {
	r := keyRange{slices.Clone(s.full(lo)), slices.Clone(s.full(hi))}
	var covered []string
	s.written.Ascend(string(r.lo), func(key string, _ int) bool {
		if key < string(r.hi) {
			covered = append(covered, key)
		}
		return key < string(r.hi)
	})
	for _, key := range covered {
		s.written.Set(key, removed)
	}
	s.writes++
	s.ranges = append(s.ranges, r)
	s.batch.DeleteRange(r.lo, r.hi)
}

// hidden says whether a range deletion of the batch covers a key. If the key was written after that, it is in s.written.
func (s *stateStore) hidden(key string) bool {
	return slices.ContainsFunc(s.ranges, func(r keyRange) bool { return r.holds(key) })
}

// Get implements queue.Store.
func (s *stateStore) Get(key []byte) ([]byte, error) {
	k := s.full(key)
	if at, ok := s.written.Get(string(k)); ok {
		if at == removed {
			return nil, disk.ErrNotFound
		}
		return slices.Clone(s.batch.Value(at)), nil
	}
	if len(s.ranges) > 0 && s.hidden(string(k)) {
		return nil, disk.ErrNotFound
	}
	return s.disk.Get(k)
}

// Scan implements queue.Store. It merges the keys of the disk and of the batch.
func (s *stateStore) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	from, to := slices.Clone(s.full(lo)), slices.Clone(s.full(hi))
	more, fresh := true, s.written.Iter()
	left := fresh.Seek(string(from))
	// emit passes the batch's keys before a key to f.
	emit := func(before string) {
		for ; more && left && fresh.Key() < before; left = fresh.Next() {
			if at := fresh.Value(); at != removed {
				more = f([]byte(fresh.Key()[len(s.prefix):]), s.batch.Value(at))
			}
		}
	}
	err := s.disk.Scan(from, to, func(key, value []byte) bool {
		emit(string(key))
		switch {
		case !more:
		case left && fresh.Key() == string(key): // the batch has replaced or removed it
		case !s.hidden(string(key)):
			more = f(key[len(s.prefix):], value)
		}
		return more
	})
	if err == nil {
		emit(string(to))
	}
	return err
}

// batchBytes is how large the batch may get before it is written. Each busy replica has a buffer of about that size.
const batchBytes = 512 << 10

// isFull says that the batch should be written. Reads cost more with each key, and with each range that it removes.
func (s *stateStore) isFull(keys int) bool {
	return s.written.Len() >= keys || s.batch.Size() >= batchBytes || len(s.ranges) > 0
}

// commit writes the batch together with the applied record.
func (s *stateStore) commit(a applied) error {
	s.batch.Set(append(statePrefix(s.shard, s.generation), appliedKind), codec.Append(nil, &a))
	err := s.disk.Apply(&s.batch)
	s.batch.Reset()
	s.written.Clear()
	s.ranges = s.ranges[:0]
	return err
}

// loadApplied reads the applied record. A newer format than newest is an error.
func (s *stateStore) loadApplied(newest Format) (applied, error) {
	b, err := s.disk.Get(appliedKey(s.shard, s.generation))
	if err != nil {
		return applied{}, err
	}
	var a applied
	err = readRecord("applied index", b, &a, newest)
	return a, err
}

// setMembers writes the membership with the next commit.
func (s *stateStore) setMembers(m Members) {
	s.batch.Set(membersKey(s.shard, s.generation), codec.Append(nil, &m))
}

// loadMembers reads the membership. If it has never changed there is no record of it, and the first voters are the members. A
// newer format than newest is an error.
func (s *stateStore) loadMembers(first []uint64, newest Format) (Members, error) {
	b, err := s.disk.Get(membersKey(s.shard, s.generation))
	if errors.Is(err, disk.ErrNotFound) {
		return firstMembers(first), nil
	}
	if err != nil {
		return Members{}, err
	}
	var m Members
	err = readRecord("membership", b, &m, newest)
	return m, err
}

// bounds is the range of all keys of this generation.
func (s *stateStore) bounds() (lo, hi []byte) {
	return statePrefix(s.shard, s.generation), statePrefix(s.shard, s.generation+1)
}

// dropOthers removes all generations but this one.
func (s *stateStore) dropOthers() error {
	var b disk.Batch
	lo, hi := s.bounds()
	b.DeleteRange(statePrefix(s.shard, 0), lo)
	b.DeleteRange(hi, statePrefix(s.shard+1, 0))
	return s.disk.Apply(&b)
}

// hash is a hash of the queue machine's keys and values.
func (s *stateStore) hash() (uint64, error) {
	h := fnv.New64a()
	var length [8]byte
	sum := func(b []byte) {
		binary.BigEndian.PutUint64(length[:], uint64(len(b)))
		h.Write(length[:])
		h.Write(b)
	}
	err := s.Scan(nil, bytes.Repeat([]byte{0xff}, 16), func(key, value []byte) bool {
		sum(key)
		sum(value)
		return true
	})
	return h.Sum64(), err
}
