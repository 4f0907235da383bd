package store

import (
	"errors"
	"math"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/disk/pebbledisk"
)

// readCountingFS counts the bytes that are read from the files that it opens read-only.
type readCountingFS struct {
	vfs.FS
	bytes *int
}

type readCountingFile struct {
	vfs.File
	bytes *int
}

func (fs readCountingFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.Open(name, options...)
	return readCountingFile{f, fs.bytes}, err
}

func (f readCountingFile) ReadAt(p []byte, at int64) (int, error) {
	*f.bytes += len(p)
	return f.File.ReadAt(p, at)
}

func TestStartReadsLogOnce(t *testing.T) {
	o := pebbledisk.Options{Dir: "log", FS: vfs.NewMem(), MemTableBytes: 1 << 20}
	db, err := pebbledisk.OpenLog(o)
	if err != nil {
		t.Fatalf("cannot create segments: %v", err)
	}
	before, _, _ := OpenLog(0, db, 0, anyFormat)
	var b disk.Batch
	before.Create(&b, []uint64{1})
	for i := range uint64(200) {
		entries := entriesOf(1+i, 2+i, 2+i)
		entries[0].Data = make([]byte, i*i)
		before.Append(&b, entries)
		before.Appended(entries)
		err = errors.Join(err, db.Apply(&b))
		b.Reset()
	}
	if err = errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}

	read := 0
	o.FS, o.ReadOnly = readCountingFS{o.FS, &read}, true
	if db, err = pebbledisk.OpenLog(o); err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	after, _, err := OpenLog(0, db, 1<<20, anyFormat)
	if size := int(db.Size()); err != nil || read < size || read > size*21/20 {
		t.Fatalf("read %d bytes of a log of %d: %v", read, size, err)
	}
	for i := range before.Last() {
		if got, want := after.Bytes(i, i+1), before.Bytes(i, i+1); got != want {
			t.Errorf("entry %d has %d bytes, want %d", i+1, got, want)
		}
	}
}

func TestStartFindsNewerFormatBehindLongestHeader(t *testing.T) {
	store := openTestStore(t, pebbledisk.Log)
	l, _, _ := OpenLog(0, store, 0, anyFormat)
	var b disk.Batch
	l.Create(&b, []uint64{1})
	entries := entriesOf(math.MaxUint64, 2, 3)
	entries[0].Data[0], entries[1].Data[0] = byte(codec.Format1+1), byte(codec.Format1)
	l.Append(&b, entries)
	sync(t, store, &b)
	if _, _, err := OpenLog(0, store, 0, codec.Format1); !errors.Is(err, codec.ErrNewerFormat) {
		t.Errorf("got %v, want %v", err, codec.ErrNewerFormat)
	}
}
