package seglog

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"sqsd/node/disk"
	"sqsd/node/disk/internal/fsutil"
)

// snapshot is a copy-on-write copy of the index. It keeps the files of its segments from being reused.
type snapshot struct {
	log      *Log
	index    index
	segments []*segment
	err      error // the log's, when the snapshot was taken
}

// Snapshot returns a point-in-time view of the log.
func (l *Log) Snapshot() disk.Snapshot { return l.snapshot() }

func (l *Log) snapshot() *snapshot {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.segments {
		s.readers++
	}
	return &snapshot{l, index{l.index.Copy()}, l.segments, l.err}
}

// Get implements disk.Reader.
func (l *Log) Get(key []byte) ([]byte, error) {
	view := l.snapshot()
	defer view.Close()
	return view.Get(key)
}

// Scan implements disk.Reader.
func (l *Log) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	view := l.snapshot()
	defer view.Close()
	return view.Scan(lo, hi, f)
}

func (v *snapshot) Get(key []byte) ([]byte, error) {
	if v.err != nil {
		return nil, v.err
	}

	at, ok := v.index.get(string(key))
	if !ok {
		return nil, disk.ErrNotFound
	}
	return v.log.read(at, []byte{})
}

func (v *snapshot) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	var value []byte
	err := v.err
	v.index.each(lo, hi, func(key string, at location) bool {
		value, err = v.log.read(at, value)
		return err == nil && f([]byte(key), value)
	})
	return err
}

func (v *snapshot) Close() error {
	v.log.mu.Lock()
	defer v.log.mu.Unlock()

	for _, s := range v.segments {
		s.readers--
		if s.readers == 0 && slices.Contains(v.log.spares, s) {
			v.log.wakeReclaimer()
		}
	}
	v.segments = nil
	return nil
}

// read reads a value of an open snapshot into buf, which it grows if necessary. It waits for a value that is not yet durable, which is
// rare: raft keeps such entries in memory.
func (l *Log) read(at location, buf []byte) ([]byte, error) {
	l.mu.Lock()
	l.awaitDurable(at.segment, int(at.offset+at.length))
	err := l.err
	l.mu.Unlock()
	if err != nil {
		return nil, err
	}

	buf = slices.Grow(buf[:0], int(at.length))[:at.length]
	n, err := l.readAt(at.segment, buf, int64(at.offset))
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, fsutil.Classify(err)
	}

	if n < len(buf) || checksum(buf) != at.checksum {
		return nil, fmt.Errorf("%w: %s: value at %d", disk.ErrCorrupt, l.path(at.segment), at.offset)
	}
	return buf, nil
}
