package bodies

import (
	"cmp"
	"fmt"
	"sync"

	"github.com/tidwall/btree"

	"sqsd/node/disk"
	"sqsd/node/disk/internal/fsutil"
	"sqsd/node/disk/internal/seglog"
)

// Backend is the underlying store.
type Backend interface {
	disk.Reader
	Apply(*disk.Batch) error
	Snapshot() disk.Snapshot
}

// Log has the methods of [seglog.Log] that concern links.
type Log interface {
	SetLinker(to seglog.Linker)
	RequestLinks()
	Find(key []byte) (p seglog.Place, ok bool)
	Salts() []uint64
	Unlinked(salt uint64)
}

// Options configures a [Store].
type Options struct {
	Directory
	Backend Backend
	// Log may be nil. New bodies then stay inline.
	Log Log
	// MaxReferences bounds the index, and so the store's memory and the time of a start. Further bodies stay inline.
	MaxReferences int
	// Slack is how many bytes of garbage are not worth a move or a sync.
	Slack int
	// Wake is called when [Store.Reclaim] may have new work. It must neither block nor call into the store or the log.
	Wake func()
}

// Store is the layer for a writable store. It is safe for concurrent use, provided that concurrent batches write different keys.
type Store struct {
	Reader
	opts Options

	// applying is held shared by Apply. An exclusive holder therefore sees an index that agrees with the backend.
	applying sync.RWMutex

	mu        sync.Mutex
	index     btree.Map[string, reference] // by key
	files     btree.Map[uint64, *file]     // by salt
	isCrowded bool                         // the disk has too little free space for more files
	snapshots btree.Map[uint64, int]       // how many are open, by the epoch in which they were taken
	// Each Collect ends an epoch. The first one is 1.
	epoch  uint64
	synced uint64 // the latest epoch whose batches are durable
}

// file is a link to a segment.
type file struct {
	salt      uint64
	size      int // 0 while the log has the segment too
	liveBytes int
	// The epochs in which the file was linked and collected. Each is 0 if this process has not done that.
	born, died uint64
}

func (f *file) isInUse() bool { return f.died == 0 }

// takesReferences is false for a file of an earlier process, which may be a copy that lacks the segment's later frames.
func (f *file) takesReferences() bool { return f.born > 0 && f.isInUse() }

// Open loads the index, and verifies that no file is missing or truncated.
func Open(o Options) (*Store, error) {
	s := &Store{Reader: Reader{o.Directory, o.Backend}, opts: o, epoch: 1}
	sizes, err := s.listFiles()
	if err != nil {
		return nil, fsutil.Classify(err)
	}

	var invalid error
	err = o.Backend.Scan([]byte(indexSpace), keyIn(indexSpace, "\xff"), func(key, value []byte) bool {
		invalid = s.load(key[len(indexSpace):], value, sizes)
		return invalid == nil
	})
	if err := cmp.Or(invalid, err); err != nil {
		return nil, err
	}

	if o.Log != nil {
		o.Log.SetLinker(linker{s})
	}
	return s, nil
}

// listFiles finds the files, and returns their sizes by salt.
func (s *Store) listFiles() (map[uint64]int, error) {
	names, err := s.FS.List(s.Path)
	if err != nil {
		return nil, err
	}

	sizes := map[uint64]int{}
	for _, name := range names {
		salt, ok := parseName(name)
		if !ok {
			continue
		}

		info, err := s.FS.Stat(s.pathOf(salt))
		if err != nil {
			return nil, err
		}
		s.files.Set(salt, &file{salt: salt})
		sizes[salt] = int(info.Size())
	}
	return sizes, nil
}

func (s *Store) load(key, value []byte, sizes map[uint64]int) error {
	r, err := decode(key, value)
	if err != nil {
		return err
	}
	if !r.isMoved && sizes[r.salt] < max(1, r.end()) {
		return fmt.Errorf("%w: missing or truncated: %s", disk.ErrCorrupt, s.pathOf(r.salt))
	}

	s.add(string(key), r.reference)
	return nil
}

// add enters a reference into the index. The caller holds mu.
func (s *Store) add(key string, r reference) {
	s.index.Set(key, r)
	if !r.isMoved {
		f, _ := s.files.Get(r.salt)
		f.liveBytes += int(r.length)
	}
}

// remove is the inverse of add. The caller holds mu.
func (s *Store) remove(key string) (r reference, existed bool) {
	r, existed = s.index.Delete(key)
	if existed && !r.isMoved {
		f, _ := s.files.Get(r.salt)
		f.liveBytes -= int(r.length)
		s.opts.Wake()
	}
	return r, existed
}

// eachIn calls visit with the references of the keys in [lo, hi) until it returns false. The caller holds mu.
func (s *Store) eachIn(lo, hi []byte, visit func(key string, r reference) bool) {
	s.index.Ascend(string(lo), func(key string, r reference) bool { return key < string(hi) && visit(key, r) })
}

// Size returns the disk usage of the files that the log no longer has.
func (s *Store) Size() (bytes uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files.Scan(func(_ uint64, f *file) bool {
		bytes += uint64(f.size)
		return true
	})
	return bytes
}

// SizeOf returns the size of the linked bodies of the keys in [lo, hi). See also [MovedRange].
func (s *Store) SizeOf(lo, hi []byte) (bytes uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.eachIn(lo, hi, func(_ string, r reference) bool {
		if !r.isMoved {
			bytes += uint64(r.length)
		}
		return true
	})
	return bytes
}

// snapshot keeps the files that were in use in its epoch.
type snapshot struct {
	Reader
	raw   disk.Snapshot
	store *Store
	epoch uint64
}

// Snapshot returns a point-in-time view of the store.
func (s *Store) Snapshot() disk.Snapshot {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.countSnapshot(s.epoch, +1)
	raw := s.opts.Backend.Snapshot()
	return &snapshot{Reader{s.Directory, raw}, raw, s, s.epoch}
}

// Close implements disk.Snapshot.
func (v *snapshot) Close() error {
	s := v.store
	s.mu.Lock()
	s.countSnapshot(v.epoch, -1)
	mayHaveKeptFiles := v.epoch < s.epoch
	s.mu.Unlock()

	if mayHaveKeptFiles {
		s.opts.Wake()
	}
	return v.raw.Close()
}

func (s *Store) countSnapshot(epoch uint64, change int) {
	if open, _ := s.snapshots.Get(epoch); open+change > 0 {
		s.snapshots.Set(epoch, open+change)
	} else {
		s.snapshots.Delete(epoch)
	}
}
