package pebbledisk

import (
	"bytes"
	"errors"
	"math/big"

	"github.com/cockroachdb/pebble/v2"

	"sqsd/node/disk"
)

// Readable reads a damaged store as if what cannot be read were not there. It asks the store
// where it can be read, and needs to know nothing of tables and blocks. Damage in one of them costs the keys that it has, as
// far as the store has them there: also those that are whole in another table, because what cannot be read may be their
// deletion. So nothing that was deleted comes back.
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
			lo, more = behind(key), f(key, value)
			return more
		})
		if !more || !isUnreadable(err) {
			return err
		}
		r.gaps++
		if key, err := r.db.firstKey(lo, hi); err == nil {
			lo = behind(key) // it is only the value that cannot be read
		} else if lo, err = r.db.resume(lo, hi); err != nil {
			return err
		}
	}
}

// isUnreadable says that a part of the disk is damaged, or cannot be read at all.
func isUnreadable(err error) bool {
	return errors.Is(err, disk.ErrCorrupt) || errors.Is(err, disk.ErrIO)
}

// behind is the first key that may come behind another.
func behind(key []byte) []byte { return append(bytes.Clone(key), 0) }

// firstKey is the first key of a range, or its end if there is none. No value is read.
func (db *DB) firstKey(lo, hi []byte) (first []byte, err error) {
	err = guard(db.fail, func() (err error) {
		it, err := db.db.NewIter(&pebble.IterOptions{LowerBound: lo, UpperBound: hi})
		if err != nil {
			return mapError(err)
		}
		defer closeIter(it, &err)
		first = hi
		if it.First() {
			first = bytes.Clone(it.Key())
		}
		return mapError(it.Error())
	})
	return first, err
}

// minDigits is how many bytes of a key count when readable ones are looked for, or as many as the keys around have.
const minDigits = 32

// resume finds where behind lo keys can be read again, before hi. It looks farther and farther away, and then back in halves. So
// it passes over keys that can be read only if damage is on both sides of them, and is wider than they are.
func (db *DB) resume(lo, hi []byte) ([]byte, error) {
	width := max(len(lo), len(hi), minDigits)
	end := toNumber(hi, width)
	bad, good := toNumber(lo, width), end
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
	for one := big.NewInt(1); new(big.Int).Sub(good, bad).Cmp(one) > 0; {
		middle := new(big.Int).Add(bad, good)
		middle.Rsh(middle, 1)
		if _, err := db.firstKey(toKey(middle, width), hi); err == nil {
			good = middle
		} else if bad = middle; !isUnreadable(err) {
			return nil, err
		}
	}
	if good.Cmp(end) == 0 {
		return hi, nil
	}
	return toKey(good, width), nil
}

// toNumber takes the bytes of a key for the digits of a number, so many of them. Keys are in the order of their numbers.
func toNumber(key []byte, digits int) *big.Int {
	return new(big.Int).SetBytes(append(bytes.Clone(key), make([]byte, digits-len(key))...))
}

func toKey(n *big.Int, digits int) []byte {
	return bytes.TrimRight(n.FillBytes(make([]byte, digits)), "\x00")
}
