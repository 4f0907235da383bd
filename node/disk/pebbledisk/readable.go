package pebbledisk

import (
	"bytes"
	"errors"
	"math/big"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/disk"
	"sqsd/node/disk/pebbledisk/internal/workaround"
)

// Versions returns read-only file systems that show the store in dir at its latest version and then at successively earlier ones. A corrupt
// WAL is truncated at the corruption.
func Versions(fs vfs.FS, dir string) (all []vfs.FS, err error) { return workaround.Versions(fs, dir) }

// Readable reads a corrupt store, treating unreadable keys as absent. It finds the readable ranges by probing with iterators, so it does
// not depend on the sstable format.
//
// A corrupt block or sstable hides its whole key range, including keys that are intact in other sstables, because it may have held their
// tombstones. Deleted keys are therefore never resurrected.
type Readable struct {
	db   *DB
	gaps int
}

// Readable returns a reader that skips corrupt key ranges.
func (db *DB) Readable() *Readable { return &Readable{db: db} }

// Gaps returns how many key ranges have been skipped so far.
func (r *Readable) Gaps() int { return r.gaps }

// Get implements disk.Reader.
func (r *Readable) Get(key []byte) ([]byte, error) {
	value, err := r.db.Get(key)
	if isUnreadable(err) {
		r.gaps++
		err = disk.ErrNotFound
	}
	return value, err
}

// Scan implements disk.Reader.
func (r *Readable) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	for more := true; ; {
		err := r.db.Scan(lo, hi, func(key, value []byte) bool {
			lo = successor(key)
			more = f(key, value)
			return more
		})
		if !more || !isUnreadable(err) {
			return err
		}

		r.gaps++
		if key, err := r.db.firstKey(lo, hi); err == nil {
			lo = successor(key) // only the value is unreadable
		} else if lo, err = r.db.resume(lo, hi); err != nil {
			return err
		}
	}
}

// isUnreadable reports whether err is corruption or an I/O error.
func isUnreadable(err error) bool {
	return errors.Is(err, disk.ErrCorrupt) || errors.Is(err, disk.ErrIO)
}

// successor returns the smallest key that is greater than key.
func successor(key []byte) []byte { return append(bytes.Clone(key), 0) }

// firstKey returns the first key in [lo, hi), or hi if the range is empty. It reads no values.
func (db *DB) firstKey(lo, hi []byte) (first []byte, err error) {
	err = db.fail.Guard(func() (err error) {
		it, err := db.db.NewIter(&pebble.IterOptions{LowerBound: lo, UpperBound: hi})
		if err != nil {
			return workaround.MapError(err)
		}
		defer closeIter(it, &err)

		first = hi
		if it.First() {
			first = bytes.Clone(it.Key())
		}
		return workaround.MapError(it.Error())
	})
	return first, err
}

// minDigits is the minimum key length, in bytes, at which resume searches. Longer bounds increase it.
const minDigits = 32

// resume returns the key in (lo, hi] from which the store is readable again, using an exponential and then a binary search. It skips a
// readable range only if that lies between two corrupt ranges and is narrower than the corruption.
func (db *DB) resume(lo, hi []byte) ([]byte, error) {
	width := max(len(lo), len(hi), minDigits)
	end := toNumber(hi, width)
	bad, good := toNumber(lo, width), end

	// Double the distance from lo until a key is readable.
	for step, begin := big.NewInt(1), bad; ; step.Lsh(step, 1) {
		next := new(big.Int).Add(begin, step)
		if next.Cmp(good) >= 0 {
			break
		}

		_, err := db.firstKey(toKey(next, width), hi)
		if err == nil {
			good = next
			break
		}
		if !isUnreadable(err) {
			return nil, err
		}
		bad = next
	}

	// Bisect between the last unreadable key and the first readable one.
	for one := big.NewInt(1); new(big.Int).Sub(good, bad).Cmp(one) > 0; {
		middle := new(big.Int).Add(bad, good)
		middle.Rsh(middle, 1)
		if _, err := db.firstKey(toKey(middle, width), hi); err == nil {
			good = middle
		} else if isUnreadable(err) {
			bad = middle
		} else {
			return nil, err
		}
	}

	if good.Cmp(end) == 0 {
		return hi, nil
	}
	return toKey(good, width), nil
}

// toNumber pads key with zeros to digits bytes and interprets it as a big-endian integer. The mapping preserves key order.
func toNumber(key []byte, digits int) *big.Int {
	return new(big.Int).SetBytes(append(bytes.Clone(key), make([]byte, digits-len(key))...))
}

func toKey(n *big.Int, digits int) []byte {
	return bytes.TrimRight(n.FillBytes(make([]byte, digits)), "\x00")
}
