package workaround

import "github.com/cockroachdb/pebble/v2/vfs"

// logFile is a WAL that is extended with zeros ahead of the write offset. Syncing a file that has grown also writes its size, which
// accounts for a third of a single client's latency. Pebble recycles WALs for the same reason, but only full ones, and a store has none
// until it has written a few hundred megabytes.
//
// The padding is safe because readers already tolerate arbitrary bytes after the last record, as in a recycled WAL.
type logFile struct {
	vfs.File
	at, size int64 // write offset and file size; at <= size
	unsynced int
}

// maxPaddedSync is the largest sync, in bytes, for which the WAL is padded. Above it, writing the range twice costs more than updating the
// file size.
const maxPaddedSync = 4 << 10

var zeroPadding [64 << 10]byte

func newLogFile(f vfs.File) (vfs.File, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	return &logFile{File: f, size: info.Size()}, nil
}

func (f *logFile) Write(p []byte) (int, error) {
	f.unsynced += len(p)
	if f.at+int64(len(p)) > f.size && f.unsynced <= maxPaddedSync {
		// Ignore errors: the record may fit on the disk even if the padding does not.
		if n, err := f.WriteAt(zeroPadding[:], f.size); err == nil {
			f.size += int64(n)
		}
	}

	n, err := f.File.Write(p)
	f.at += int64(n)
	f.size = max(f.size, f.at)
	return n, err
}

// Preallocate does nothing. Pebble would reserve more than a memtable's size for each WAL, even in a nearly empty store.
func (f *logFile) Preallocate(int64, int64) error { return nil }

func (f *logFile) SyncData() error {
	f.unsynced = 0
	return f.File.SyncData()
}
