package pebbledisk

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/disk"
)

// A compaction normally consolidates the blob files that its input references. On a disk that is over half full, the output would not fit.
func TestCompactionSkipsValuesOnLowDisk(t *testing.T) {
	skipIfShort(t)
	const size, messages, freeBytes = 10_000, 4000, 64 << 20
	fs := &smallFS{MemFS: vfs.NewMem()}
	fs.free.Store(freeBytes)
	db, err := Open(Options{Dir: "state", FS: fs, MemTableBytes: 1 << 20}, State)
	ok(t, err)
	random, value := rand.NewChaCha8([32]byte{}), make([]byte, size)
	for i := range messages {
		var b disk.Batch
		random.Read(value)
		b.Set(binary.BigEndian.AppendUint64(nil, random.Uint64()), value) // random keys make all sstables overlap
		ok(t, db.Apply(&b))
		if i%(messages/(2*maxBlobDepth)) == 0 {
			ok(t, db.Commit(&disk.Batch{}))
		}
	}
	ok(t, db.Close())
}

func TestCompactionDoesNotRewriteABacklog(t *testing.T) {
	skipIfShort(t)
	const size, messages = 10_000, 6000
	db, err := Open(Options{Dir: "state", FS: vfs.NewMem(), MemTableBytes: 1 << 20}, State)
	ok(t, err)
	random, value := rand.NewChaCha8([32]byte{}), make([]byte, size)
	for i := range uint64(messages) {
		var b disk.Batch
		random.Read(value)
		b.Set(binary.BigEndian.AppendUint64([]byte("m"), i), value)
		b.Set([]byte("counts"), value[:8]) // makes each flush overlap the whole backlog
		if ok(t, db.Apply(&b)); i%100 == 0 {
			ok(t, db.Commit(&disk.Batch{}))
			ok(t, db.db.Compact(t.Context(), []byte("a"), []byte("z"), false))
		}
	}
	m := db.db.Metrics()
	if got := m.Total().BlobBytesCompacted - m.Levels[0].BlobBytesCompacted; got > 0 { // level 0 counts flushes
		t.Errorf("compactions have rewritten %d of %d bytes", got, size*messages)
	}
	ok(t, db.Close())
}

// Small values are stored inline, so scattered deletions can cause most sstables to be rewritten. Each compaction must still fit.
func TestCompactionFitsSmallDisk(t *testing.T) {
	if testing.Short() {
		t.Skip("compacts a large store")
	}
	const size, total, memTable = 400, 64 << 20, 1 << 20
	fs := &smallFS{MemFS: vfs.NewMem()}
	fs.free.Store(total)
	db, err := Open(Options{Dir: "state", FS: fs, MemTableBytes: memTable}, State)
	ok(t, err)
	random, value := rand.NewChaCha8([32]byte{}), make([]byte, size)
	key := func(i int) []byte { return binary.BigEndian.AppendUint64(nil, uint64(i)) }
	commit := func(do func(b *disk.Batch)) {
		var b disk.Batch
		do(&b)
		ok(t, db.Commit(&b))
	}
	messages := 0
	for fs.free.Load() > total/4 {
		commit(func(b *disk.Batch) {
			for range 1000 {
				random.Read(value)
				b.Set(key(messages), value)
				messages++
			}
		})
	}
	for start := range 100 { // each batch spans the whole key range
		commit(func(b *disk.Batch) {
			for i := start; i < messages; i += 200 {
				b.SingleDelete(key(i))
			}
		})
	}
	ok(t, db.Close())
}
