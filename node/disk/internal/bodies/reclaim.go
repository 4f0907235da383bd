package bodies

import (
	"errors"
	"io/fs"
	"math"
	"slices"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/disk/internal/fsutil"
)

// Linked files are not compressed, and one live body keeps a whole file. They therefore give way as the disk fills. These limits are
// fractions of the free space. Each body moves at most once, so no limit costs more writes than a store without links would make.
const (
	linkPart    = 4  // new bodies stay inline while the files take more
	filesPart   = 3  // bodies move while the files take more,
	garbagePart = 16 // or their garbage does
)

// Collect begins to free the files to which no key refers. The caller then syncs the backend, and calls synced if that succeeds.
func (s *Store) Collect() (synced func()) {
	s.applying.Lock()
	defer s.applying.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()

	epoch := s.epoch
	s.epoch++
	inLog := s.saltsOfLog()
	for _, f := range s.filesWhere(func(f *file) bool { return f.isInUse() && f.liveBytes == 0 }) {
		if isHead := len(inLog) > 0 && f.salt == inLog[len(inLog)-1]; !isHead {
			f.died = epoch
		}
	}

	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.synced = max(s.synced, epoch)
		s.opts.Wake()
	}
}

func (s *Store) saltsOfLog() []uint64 {
	if s.opts.Log == nil {
		return nil
	}
	return s.opts.Log.Salts()
}

// filesWhere returns some files. The caller holds mu.
func (s *Store) filesWhere(wanted func(*file) bool) []*file {
	return slices.DeleteFunc(s.files.Values(), func(f *file) bool { return !wanted(f) })
}

// Reclaim does a round of background work, given the free bytes of the disk: it removes unneeded files, and moves the bodies out of the
// sparsest one if a limit requires that. If it returns true, the caller should sync the backend, with Collect. Calls must not overlap.
func (s *Store) Reclaim(free int) (needsSync bool, err error) {
	if err := errors.Join(s.removeUnneeded(), s.measureDropped()); err != nil {
		return false, fsutil.Classify(err)
	}

	u := s.survey()
	s.setCrowded(u.total > free/linkPart)

	isWasteful := u.size-u.live > min(u.live+s.opts.Slack, free/garbagePart)
	mustMove := isWasteful || u.size > free/filesPart
	if mustMove && u.sparsestLive <= free/2 { // a move needs space before it frees any
		if err := s.moveBodies(u.sparsest); err != nil {
			return false, err
		}
		s.opts.Wake()
	}
	return s.survey().dead > min(s.opts.Slack, free/garbagePart), nil
}

func (s *Store) setCrowded(isCrowded bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isCrowded = isCrowded
}

// removeUnneeded needs no sync: a file that reappears after a crash has no references, and is collected again.
func (s *Store) removeUnneeded() error {
	s.mu.Lock()
	files := s.filesWhere(func(f *file) bool { return !f.isInUse() && f.died <= s.synced && s.firstReader(f) > f.died })
	s.mu.Unlock()

	for _, f := range files {
		if err := s.FS.Remove(s.pathOf(f.salt)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if s.opts.Log != nil {
			s.opts.Log.Unlinked(f.salt)
		}

		s.mu.Lock()
		s.files.Delete(f.salt)
		s.mu.Unlock()
	}
	return nil
}

// firstReader returns the epoch of the oldest open snapshot that does not precede a file, or the maximum. The caller holds mu.
func (s *Store) firstReader(f *file) uint64 {
	first := uint64(math.MaxUint64)
	s.snapshots.Ascend(f.born, func(epoch uint64, _ int) bool {
		first = epoch
		return false
	})
	return first
}

// measureDropped sets the sizes of the files that the log has dropped. Until then, a link costs no space.
func (s *Store) measureDropped() error {
	s.mu.Lock()
	inLog := slices.Sorted(slices.Values(s.saltsOfLog()))
	files := s.filesWhere(func(f *file) bool {
		_, isInLog := slices.BinarySearch(inLog, f.salt)
		return f.size == 0 && !isInLog
	})
	s.mu.Unlock()

	for _, f := range files {
		info, err := s.FS.Stat(s.pathOf(f.salt))
		if err != nil {
			return err
		}

		s.mu.Lock()
		f.size = int(info.Size())
		s.mu.Unlock()
	}
	return nil
}

// usage describes the files in use that the log has dropped.
type usage struct {
	total        int
	dead         int    // the size of the files without references
	size, live   int    // of those that a move would free
	sparsest     uint64 // the salt of the one among them whose garbage most exceeds its live bytes
	sparsestLive int
}

func (s *Store) survey() (u usage) {
	s.mu.Lock()
	defer s.mu.Unlock()

	excess := math.MinInt
	for _, f := range s.filesWhere(func(f *file) bool { return f.isInUse() && f.size > 0 }) {
		u.total += f.size
		if f.liveBytes == 0 {
			u.dead += f.size
			continue
		}
		// While a lasting snapshot keeps the file, a move would lower the free space, and so call for more moves until the disk is full.
		if s.firstReader(f) < s.epoch {
			continue
		}

		u.size += f.size
		u.live += f.liveBytes
		if own := f.size - 2*f.liveBytes; own > excess {
			excess, u.sparsest, u.sparsestLive = own, f.salt, f.liveBytes
		}
	}
	return u
}

// moveBodies copies the live bodies of a file into the backend. It leaves their keys alone, which belong to the shards' threads and must
// be set only once.
func (s *Store) moveBodies(salt uint64) (err error) {
	s.mu.Lock()
	index := s.index.Copy()
	s.mu.Unlock()

	index.Scan(func(key string, r reference) bool {
		if r.salt != salt || r.isMoved {
			return true
		}

		body := make([]byte, r.length)
		if err = s.read(r, body); err == nil {
			err = s.storeMoved(key, r, body)
		}
		return err == nil
	})
	return err
}

// storeMoved stores a body, unless its key has changed since the move began.
func (s *Store) storeMoved(key string, r reference, body []byte) error {
	s.applying.Lock()
	defer s.applying.Unlock()
	if !s.markMoved(key, r) {
		return nil
	}

	r.isMoved = true
	var b disk.Batch
	b.Set(keyIn(movedSpace, key), movedPrefix, body)
	b.Set(keyIn(indexSpace, key), codec.Append(nil, &record{reference: r}))
	return s.opts.Backend.Apply(&b)
}

func (s *Store) markMoved(key string, r reference) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if current, _ := s.index.Get(key); current != r {
		return false
	}

	s.remove(key)
	r.isMoved = true
	s.add(key, r)
	return true
}

// MovedRange returns the backend's keys of the bodies that were moved for the keys in [lo, hi).
func MovedRange(lo, hi []byte) (from, to []byte) { return keyIn(movedSpace, lo), keyIn(movedSpace, hi) }
