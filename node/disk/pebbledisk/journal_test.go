package pebbledisk

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/disk"
)

// writeCommits writes n synced batches, the i-th of which sets key i, and returns the file system after a crash.
func writeCommits(t *testing.T, role Role, n, valueBytes int) *vfs.MemFS {
	t.Helper()
	fs := vfs.NewCrashableMem()
	db, err := Open(Options{Dir: "db", FS: fs}, role)
	if err != nil {
		t.Fatal(err)
	}
	rng := rand.New(rand.NewPCG(1, 1))
	for i := range n {
		value := make([]byte, valueBytes)
		for j := range value {
			value[j] = byte(rng.Uint32())
		}
		var b disk.Batch
		b.Set(fmt.Appendf(nil, "k%04d", i), value)
		if err := db.Commit(&b); err != nil {
			t.Fatal(err)
		}
	}
	crashed := fs.CrashClone(vfs.CrashCloneCfg{})
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	return crashed
}

// countKeys opens the store and counts the keys, which must be k0000, k0001 and so on.
func countKeys(t *testing.T, fs vfs.FS, role Role) (n int, err error) {
	t.Helper()
	db, err := Open(Options{Dir: "db", FS: fs}, role)
	if err != nil {
		return 0, err
	}
	err = db.Scan([]byte("a"), []byte("z"), func(key, _ []byte) bool {
		if string(key) != fmt.Sprintf("k%04d", n) {
			t.Fatalf("key %d is %q: not a prefix", n, key)
		}
		n++
		return true
	})
	return n, errors.Join(err, db.Close())
}

func TestWALCorruptionDetected(t *testing.T) {
	skipIfShort(t)
	const commits = 60
	for _, valueBytes := range []int{10, 1000, 9000, 70_000} {
		t.Run(fmt.Sprintf("values=%d", valueBytes), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(2, 2))
			crashed := writeCommits(t, Log, commits, valueBytes)
			end, found := int64(len(bytes.TrimRight(readLog(t, crashed), "\x00"))), 0
			for range 40 {
				fs := crashed.CrashClone(vfs.CrashCloneCfg{})
				var at int64
				flipIn(t, fs, "db", newest(t, fs), func(int64) int64 {
					at = rng.Int64N(end - int64(valueBytes) - 100) // before the last record
					return at
				})
				n, err := countKeys(t, fs, Log)
				switch {
				case errors.Is(err, disk.ErrCorrupt):
					found++
				case err != nil:
					t.Fatalf("a flipped bit at %d: %v", at, err)
				case n != commits:
					t.Fatalf("a flipped bit at %d silently dropped %d of %d synced batches", at, commits-n, commits)
				}
			}
			if found == 0 {
				t.Error("no corruption was detected")
			}
		})
	}
}

func TestWALFalseTrailerDetected(t *testing.T) {
	const commits = 20
	for _, corrupted := range []bool{false, true} {
		fs := writeCommits(t, Log, commits, 10)
		older, data := newest(t, fs), bytes.TrimRight(readLog(t, fs), "\x00")
		number := logNumber(older)
		if corrupted {
			const headerBytes, numberOffset = 11, 7 // of a chunk in a store's first WAL
			second := headerBytes + int(binary.LittleEndian.Uint16(data[4:]))
			binary.LittleEndian.PutUint32(data[second+numberOffset:], uint32(number)+1)
		}
		writeFile(t, fs, "db/"+older, data)
		writeFile(t, fs, fmt.Sprintf("db/%06d.log", number+1), nil)
		n, err := countKeys(t, fs, Log)
		if found := errors.Is(err, disk.ErrCorrupt); found != corrupted || (!corrupted && n != commits) {
			t.Errorf("corrupted: %v; the store opens with %d of %d keys, %v", corrupted, n, commits, err)
		}
	}
}

func newest(t *testing.T, fs vfs.FS) string {
	t.Helper()
	names, err := fs.List("db")
	if err != nil {
		t.Fatal(err)
	}
	return slices.MaxFunc(names, func(a, b string) int { return cmp.Compare(logNumber(a), logNumber(b)) })
}

// logNumber returns the number of a WAL, or 0 for another file.
func logNumber(name string) int {
	number, _ := strconv.Atoi(strings.TrimSuffix(name, ".log"))
	return number
}

func readLog(t *testing.T, fs vfs.FS) []byte {
	t.Helper()
	return readFile(t, fs, "db/"+newest(t, fs))
}

func readFile(t *testing.T, fs vfs.FS, name string) []byte {
	t.Helper()
	f, err := fs.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	data, err := io.ReadAll(f)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestWALPadding(t *testing.T) {
	one, many := readLog(t, writeCommits(t, Log, 1, 1000)), readLog(t, writeCommits(t, Log, 30, 1000))
	if len(one) != len(many) {
		t.Errorf("a log of one commit has %d bytes, one of 30 has %d", len(one), len(many))
	}
}

func TestWALTornTailAccepted(t *testing.T) {
	crashed := writeCommits(t, Log, 20, 3000)
	for _, keep := range []int64{0, 1, 100, 20_000, 32 << 10, 33_000, 50_000} {
		fs := crashed.CrashClone(vfs.CrashCloneCfg{})
		truncateIn(t, fs, "db", ".log", keep)
		n, err := countKeys(t, fs, Log)
		if err != nil || int64(n) > keep/3000 {
			t.Errorf("a log truncated at %d opens with %d batches, %v", keep, n, err)
		}
	}
}

// truncateIn truncates the first file in dir whose name contains part to keep bytes.
func truncateIn(t *testing.T, fs vfs.FS, dir, part string, keep int64) {
	t.Helper()
	name := filesIn(t, fs, dir, part)[0]
	f, err := fs.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	data := make([]byte, keep)
	if _, err := f.ReadAt(data, 0); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	writeFile(t, fs, name, data)
}

func writeFile(t *testing.T, fs vfs.FS, name string, data []byte) {
	t.Helper()
	f, err := fs.Create(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.Write(bytes.Clone(data)); err != nil { // a vfs.File may modify its argument
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
}
