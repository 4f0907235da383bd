package simdisk

import (
	"time"

	"github.com/cespare/xxhash/v2"

	"sqsd/model"
	"sqsd/node/disk"
	"sqsd/sim/internal/engine"
)

// Owner is the thread that uses a Store, in one boot of a node.
type Owner interface {
	// Crashed reports whether the boot has ended, and Restarted whether a later one has begun. Tasks may read while a crash unwinds them.
	Crashed() bool
	Restarted() bool
	// DiskFailed is called when a write or sync meets the disk's failure.
	DiskFailed()
	// CallFailed is called before a read or an Apply returns an error.
	CallFailed(error)
	// Complete calls done on the owner's thread, with the result of a sync or of background reads.
	Complete(done func(error), err error)
}

// Store implements disk.Store on a volume.
type Store struct {
	volume *Volume
	owner  Owner
}

// Open returns a store that is valid until its owner crashes.
func (v *Volume) Open(o Owner) *Store { return &Store{v, o} }

// Apply implements disk.Store.
func (s *Store) Apply(b *disk.Batch) error {
	if err := s.writable(); err != nil {
		s.owner.CallFailed(err)
		return err
	}
	s.volume.disk.trace(engine.KindWrite, digest(b))
	s.volume.makeVisible(s.volume.add(b))
	return nil
}

// Sync implements disk.Store.
func (s *Store) Sync(b *disk.Batch, done func(error)) {
	if err := s.writable(); err != nil {
		s.after(0, func() { s.owner.Complete(done, err) })
		return
	}

	v := s.volume
	v.disk.trace(engine.KindSync, digest(b))
	synced := func() {}
	if v.bodies != nil {
		synced = v.bodies.collect()
	}

	number := v.add(b)
	if !v.disk.env.Late {
		v.makeVisible(number)
	}

	s.after(v.delay(), func() {
		err := s.writable()
		if err == nil {
			v.makeDurable(number)
			synced()
			v.disk.trace(engine.KindSynced, number)
		}
		s.owner.Complete(done, err)
	})
}

// after schedules work of the disk. It proceeds while the node is paused, but not after a crash.
func (s *Store) after(d time.Duration, run func()) {
	s.volume.disk.env.After(d, func() {
		if !s.owner.Crashed() {
			run()
		}
	})
}

// writable returns the error of a failed disk.
func (s *Store) writable() error {
	if s.owner.Crashed() {
		s.usedAfterCrash()
	}

	err := s.volume.disk.Failing
	if err != nil {
		s.owner.DiskFailed()
	}
	return err
}

func (s *Store) usedAfterCrash() {
	engine.Violate(model.NoSilentCorruption, "", "the %s was used after its node crashed", s.volume.name)
}

func (s *Store) reader() disk.Reader {
	if s.volume.disk.readers.current != nil {
		engine.Violate(model.NoSilentCorruption, "", "a background read used the live %s, want a snapshot", s.volume.name)
	}
	if s.owner.Restarted() {
		s.usedAfterCrash()
	}

	switch v := s.volume; {
	case v.bodies != nil:
		return s.withCorruption(v.bodies.layer)
	case v.mirror != nil:
		return s.withCorruption(v.mirror.db)
	}
	return s.withCorruption(s.volume.Visible)
}

// Get implements disk.Reader.
func (s *Store) Get(key []byte) ([]byte, error) { return s.reader().Get(key) }

// Scan implements disk.Reader.
func (s *Store) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	return s.reader().Scan(lo, hi, f)
}

// Snapshot implements disk.Store.
func (s *Store) Snapshot() disk.Snapshot {
	switch v := s.volume; {
	case v.bodies != nil:
		return s.count(v.bodies.layer.Snapshot())
	case v.mirror != nil:
		return s.count(v.mirror.db.Snapshot())
	}
	return s.count(s.volume.Visible.Clone())
}

// digest hashes a batch's writes.
func digest(b *disk.Batch) uint64 {
	var d xxhash.Digest
	d.Reset()
	b.Each(func(kind disk.OpKind, key, value []byte) {
		d.Write([]byte{byte(kind), byte(len(key))})
		d.Write(key)
		d.Write(value)
	})
	return d.Sum64()
}
