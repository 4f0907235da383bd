package sim

import (
	"bytes"
	"fmt"

	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
)

// corruption is a range of a store's keys that cannot be read.
type corruption struct {
	lo, hi  []byte
	lasting bool // beyond the next start
}

// part is the range of keys between two thousandths; nil if there are no keys.
func part(c *memdisk.Content, first, last int) *corruption {
	n := c.Tree.Len()
	if n == 0 {
		return nil
	}
	from, _ := c.Tree.GetAt(n * first / 1000)
	to, _ := c.Tree.GetAt(max(n*first/1000, n*last/1000-1))
	return &corruption{lo: bytes.Clone(from.Key), hi: append(bytes.Clone(to.Key), 0)}
}

func (d *corruption) isLasting() bool { return d != nil && d.lasting }

func (d *corruption) error() error { return fmt.Errorf("%w: injected", disk.ErrCorrupt) }

// corruptReader returns an error for reads that touch the damage.
type corruptReader struct {
	disk.Reader
	corruption *corruption
	seen       func() // called when a read was refused
}

// Get implements disk.Reader.
func (r corruptReader) Get(key []byte) ([]byte, error) {
	if bytes.Compare(key, r.corruption.lo) >= 0 && bytes.Compare(key, r.corruption.hi) < 0 {
		r.seen()
		return nil, r.corruption.error()
	}
	return r.Reader.Get(key)
}

// Scan implements disk.Reader: what comes before the damage is read.
func (r corruptReader) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	if bytes.Compare(hi, r.corruption.lo) <= 0 || bytes.Compare(lo, r.corruption.hi) >= 0 {
		return r.Reader.Scan(lo, hi, f)
	}
	more := true
	if bytes.Compare(lo, r.corruption.lo) < 0 {
		err := r.Reader.Scan(lo, r.corruption.lo, func(key, value []byte) bool {
			more = f(key, value)
			return more
		})
		if err != nil || !more {
			return err
		}
	}
	r.seen()
	return r.corruption.error()
}

// corruptSnapshot is a snapshot of a damaged store.
type corruptSnapshot struct {
	disk.Snapshot
	store *store
}

func (s corruptSnapshot) Get(key []byte) ([]byte, error) {
	return s.store.withCorruption(s.Snapshot).Get(key)
}

func (s corruptSnapshot) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	return s.store.withCorruption(s.Snapshot).Scan(lo, hi, f)
}

// withCorruption reads with the damage that there is now. What it reads counts as work.
func (s *store) withCorruption(r disk.Reader) disk.Reader {
	r = countedReader{r, &s.volume.world.work}
	d := s.volume.corruption
	if d == nil {
		return r
	}
	return corruptReader{r, d, func() {
		s.process.readCorrupt = true
		s.process.noteDiskError(s.shard)
	}}
}
