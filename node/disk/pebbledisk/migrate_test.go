package pebbledisk

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/disk"
	"sqsd/node/disk/internal/seglog"
)

// withPebbleLog creates an empty log store in dir, as an earlier release would.
func withPebbleLog(fs vfs.FS, dir string) vfs.FS {
	db, err := Open(Options{Dir: dir, FS: fs, MemTableBytes: 32 << 10}, Log)
	must(err)
	must(db.Close())
	return fs
}

// openPebbleLog returns a log store that has yet to be migrated.
func openPebbleLog(t *testing.T, fs vfs.FS, memTable uint64) *LogDB {
	t.Helper()
	l, err := OpenLog(Options{Dir: "log", FS: withPebbleLog(fs, "log"), MemTableBytes: memTable})
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func commitLog(l *LogDB, b *disk.Batch) {
	must(l.Apply(b))
	must(drain(l))
}

// raftStep returns batch n of a busy shard that keeps its last three entries, beside a slow one that keeps all.
func raftStep(n int) *disk.Batch {
	var b disk.Batch
	b.Set(fmt.Appendf(nil, "busy%04d", n), bytes.Repeat([]byte{byte(n)}, 3000))
	b.DeleteRange([]byte("busy"), fmt.Appendf(nil, "busy%04d", max(n-2, 0)))
	b.Set(fmt.Appendf(nil, "slow%04d", n), []byte{byte(n)})
	return &b
}

// countSteps returns how many batches of raftStep a store holds, or an error if its content is that of no prefix.
func countSteps(r disk.Reader) (steps int, err error) {
	var got, want []string
	err = r.Scan(nil, endOfKeys, func(key, value []byte) bool {
		if got = append(got, string(key)+string(value)); key[0] == 's' {
			steps++
		}
		return true
	})
	for n := range steps {
		raftStep(n).Each(func(kind disk.OpKind, key, value []byte) {
			if kind == disk.OpSet && (key[0] == 's' || n >= steps-3) {
				want = append(want, string(key)+string(value))
			}
		})
	}
	if slices.Sort(want); err == nil && !slices.Equal(got, want) {
		err = fmt.Errorf("the content differs from that after %d batches", steps)
	}
	return steps, err
}

// The run covers the migration, rotations, relocations and reused files.
func TestLogSurvivesCrashAtEveryOperation(t *testing.T) {
	skipIfShort(t)
	type crashPoint struct {
		name         string
		image        *crashFS
		acknowledged int
	}
	const memTable = 32 << 10
	fs, rng, acknowledged := newCrashFS(1), rand.New(rand.NewPCG(1, 2)), 0
	l := openPebbleLog(t, fs, memTable)
	var points []crashPoint
	fs.locked(func() {
		fs.at, fs.onFault = fs.done, func() {
			last, modes := fs.recent[len(fs.recent)-1], []crashMode{dropped, kept, torn, scattered, flipped, mixed}
			if strings.Contains(last, "create") { // few images keep a new file but lose the one before it
				modes = append(modes, slices.Repeat([]crashMode{scattered}, 30)...)
			}
			for _, mode := range modes {
				points = append(points, crashPoint{fmt.Sprint(mode, " after ", last), fs.crashed(mode, rng), acknowledged})
			}
			fs.at++
		}
	})
	for n := range 40 {
		if n == 4 {
			must(l.Migrate())
		}
		commitLog(l, raftStep(n))
		fs.locked(func() { acknowledged++ })
	}
	must(l.Close())
	for _, p := range points {
		// The second round checks that recovery leaves a store that is durable and accepts writes.
		for range 2 {
			l, err := OpenLog(Options{Dir: "log", FS: p.image, MemTableBytes: memTable})
			if err != nil {
				t.Fatalf("%s: %v", p.name, err)
			}
			steps, err := countSteps(l)
			if err != nil || steps < p.acknowledged {
				t.Fatalf("%s: %d of %d acknowledged batches survive: %v", p.name, steps, p.acknowledged, err)
			}
			if p.acknowledged = steps; rng.IntN(2) == 0 {
				commitLog(l, raftStep(steps))
				p.acknowledged++
			}
			p.image.locked(func() { p.image = p.image.crashed(scattered, rng) })
			must(l.Close())
		}
	}
}

func TestInterruptedCreationLeavesALogOfSegments(t *testing.T) {
	fs, rng := newCrashFS(1), rand.New(rand.NewPCG(1, 2))
	var images []*crashFS
	fs.onFault = func() {
		for _, mode := range []crashMode{dropped, kept, torn, scattered} {
			images = append(images, fs.crashed(mode, rng))
		}
		fs.at++
	}
	fs.at = 0
	created, err := OpenLog(Options{Dir: "log", FS: fs, MemTableBytes: 32 << 10})
	ok(t, err)
	ok(t, created.Close())
	if len(images) == 0 {
		t.Fatal("the creation was never interrupted")
	}

	for i, image := range images {
		l, err := OpenLog(Options{Dir: "log", FS: image, MemTableBytes: 32 << 10})
		ok(t, err)
		commitLog(l, raftStep(0))
		ok(t, l.Close())
		if found, err := HasSegments(image, "log"); !found {
			t.Errorf("crash image %d has no segments: %v", i, err)
		}
	}
}

func TestNewDiskDoesNotOpenUnlessOlderBinariesAreLockedOut(t *testing.T) {
	refused := errors.New("refused")
	if _, err := OpenDisk(Settings{Dir: "disk", FS: vfs.NewMem(), BeforeSegments: func() error { return refused }}); !errors.Is(err, refused) {
		t.Errorf("got %v, want %v", err, refused)
	}
}

func TestMigrationKeepsConcurrentWrites(t *testing.T) {
	l := openPebbleLog(t, vfs.NewMem(), 1<<20)
	defer l.Close()
	const keys = 80
	want := map[string][]byte{}
	write := func(n int) {
		var b disk.Batch
		key, deleted := fmt.Sprint(n*7%keys), fmt.Sprint((n+1)*7%keys)
		want[key], want[deleted] = bytes.Repeat([]byte{byte(n)}, 5*copyBytes/keys), nil
		b.Set([]byte(key), want[key])
		b.Delete([]byte(deleted))
		commitLog(l, &b)
	}
	for n := range keys {
		write(n)
	}
	var migration sync.WaitGroup
	migration.Go(func() { must(l.Migrate()) })
	for n := keys; n < keys*3/2; n++ {
		write(n)
	}
	migration.Wait()
	for key, value := range want {
		if got, err := l.Get([]byte(key)); !bytes.Equal(got, value) {
			t.Errorf("key %s is stale or lost: %v", key, err)
		}
	}
}

func TestMigrationLeavesOnlySegments(t *testing.T) {
	fs := vfs.NewMem()
	l := openPebbleLog(t, fs, 32<<10)
	defer l.Close()
	for n := range 40 {
		commitLog(l, raftStep(n))
	}
	must(l.Migrate())
	names, err := fs.List("log")
	slices.Sort(names)
	if names = slices.DeleteFunc(names, seglog.IsSegment); !slices.Equal(names, []string{lockName, seglog.WatermarkName}) {
		t.Errorf("other files: %v, %v", names, err)
	}
}

type nearlyFullFS struct{ vfs.FS }

func (nearlyFullFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: 1000, TotalBytes: 1 << 30}, nil
}

func TestMigrationNeedsSpace(t *testing.T) {
	fs := nearlyFullFS{vfs.NewMem()}
	l := openPebbleLog(t, fs, 0)
	defer l.Close()
	commitLog(l, raftStep(0))
	must(l.Migrate())
	if migrated, err := HasSegments(fs, "log"); migrated || err != nil {
		t.Errorf("HasSegments = %v, %v", migrated, err)
	}
}

func TestNoMigrationUnlessOlderBinariesAreLockedOut(t *testing.T) {
	fs, refused := vfs.NewMem(), errors.New("refused")
	d, err := OpenDisk(Settings{Dir: "disk", FS: withPebbleLog(fs, "disk/log"), BeforeSegments: func() error { return refused }})
	must(err)
	d.upgrade()
	migrated, _ := HasSegments(fs, "disk/log")
	if err := d.Close(); migrated || !errors.Is(err, refused) {
		t.Errorf("migrated: %v; Close = %v", migrated, err)
	}
}

func TestTruncatedLogIsCorruptInBothLayouts(t *testing.T) {
	for _, migrated := range []bool{false, true} {
		running := vfs.NewCrashableMem()
		l := openPebbleLog(t, running, 1<<20)
		if migrated {
			must(l.Migrate())
		}
		commitLog(l, raftStep(0))
		commitLog(l, raftStep(1))
		fs := running.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(1, 1))})
		must(l.Close())
		names, _ := fs.List("log")
		for _, name := range names {
			data, _ := fs.UnsafeGetFileDataBuffer("log/" + name)
			if at := bytes.Index(data, []byte("slow0001")); at >= 0 {
				clear(data[at:])
			}
		}
		if s, err := Salvage(fs, "log", Log); err != nil || s.Skipped == nil || s.Close() != nil {
			t.Errorf("migrated: %t; Salvage = %+v, %v", migrated, s, err)
		}
		for _, readOnly := range []bool{true, false, false} {
			if _, err := OpenLog(Options{Dir: "log", FS: fs, ReadOnly: readOnly}); !errors.Is(err, disk.ErrCorrupt) {
				t.Fatalf("migrated: %t, read-only: %t; OpenLog = %v", migrated, readOnly, err)
			}
		}
	}
}

func TestMigrationDoesNotWaitForBlockedCompletions(t *testing.T) {
	d, err := OpenDisk(Settings{Dir: "disk", FS: withPebbleLog(vfs.NewMem(), "disk/log"), CacheBytes: 1 << 20})
	must(err)
	defer d.Close()
	migrated, completed := make(chan struct{}), make(chan int)
	log := d.TaskLog(func(completion func()) {
		<-migrated
		completion()
	})
	const writes = 20
	for n := range writes {
		log.Sync(raftStep(n), func(error) { completed <- n })
	}
	must(d.log.Migrate())
	close(migrated)
	for want := range writes {
		if got := <-completed; got != want {
			t.Errorf("completion %d belongs to write %d", want, got)
		}
	}
}
