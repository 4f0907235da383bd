package seglog

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"pgregory.net/rapid"

	"sqsd/node/disk"
)

const testSegment = 4 << 10

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func testOptions(fs vfs.FS) Options { return Options{FS: fs, Dir: "/", SegmentBytes: testSegment} }

func commitBatch(l *Log, fill func(*disk.Batch)) error {
	var b disk.Batch
	fill(&b)
	done := make(chan error, 1)
	l.Sync(&b, func(err error) { done <- err })
	return <-done
}

func set(l *Log, key, value string) {
	check(commitBatch(l, func(b *disk.Batch) { b.Set([]byte(key), []byte(value)) }))
}

func contentOf(r disk.Reader) map[string]string {
	all := map[string]string{}
	check(r.Scan(nil, []byte{0xff}, func(key, value []byte) bool {
		all[string(key)] = string(value)
		return true
	}))
	return all
}

// fileNames lists the segments.
func fileNames(fs vfs.FS) []string {
	return slices.DeleteFunc(slices.Sorted(slices.Values(must(fs.List("/")))), func(name string) bool { return !IsSegment(name) })
}

func TestLogMatchesMap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		o := testOptions(vfs.NewMem())
		o.SegmentBytes = 1 << 10
		l, want := must(Create(o)), map[string]string{}
		view, viewed := l.Snapshot(), map[string]string{}
		key := rapid.StringMatching("[a-e]{1,2}")
		t.Repeat(map[string]func(*rapid.T){
			"set": func(t *rapid.T) {
				for i, k := range rapid.SliceOf(key).Draw(t, "keys") {
					var b disk.Batch
					want[k] = strings.Repeat(fmt.Sprint(i), rapid.IntRange(0, 2000).Draw(t, "size"))
					b.Set([]byte(k), []byte(want[k]))
					check(l.Apply(&b))
				}
			},
			"delete range": func(t *rapid.T) {
				lo, hi := key.Draw(t, "lo"), key.Draw(t, "hi")
				check(commitBatch(l, func(b *disk.Batch) { b.DeleteRange([]byte(lo), []byte(hi)) }))
				maps.DeleteFunc(want, func(k, _ string) bool { return lo <= k && k < hi })
			},
			"reopen": func(*rapid.T) {
				check(errors.Join(view.Close(), l.Close()))
				l = must(Open(o))
				view, viewed = l.Snapshot(), maps.Clone(want)
			},
			"scan previews": func(t *rapid.T) {
				rest := maps.Clone(want)
				check(l.ScanPreviews(nil, []byte{0xff}, func(key, preview []byte, size int) bool {
					if value, ok := rest[string(key)]; !ok || size != len(value) || string(preview) != value[:min(size, disk.PreviewBytes)] {
						t.Fatalf("%s has the preview %q and size %d, but the value %q", key, preview, size, value)
					}
					delete(rest, string(key))
					return true
				}))
				if len(rest) > 0 {
					t.Fatalf("%d values have no preview", len(rest))
				}
			},
			"": func(t *rapid.T) {
				if !maps.Equal(contentOf(l), want) || !maps.Equal(contentOf(view), viewed) {
					t.Fatal("the log or its snapshot differs from the model")
				}
			},
		})
		check(errors.Join(view.Close(), l.Close()))
	})
}

func TestSlowWriterPinsBoundedSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := must(Create(testOptions(vfs.NewMem())))
		defer l.Close()
		for n := range 1000 {
			set(l, fmt.Sprint("slow", n), "x")
			set(l, "busy", strings.Repeat("x", testSegment/4))
		}
		synctest.Wait()
		if segments := l.Size() / testSegment; segments > 30 || len(contentOf(l)) != 1001 {
			t.Errorf("%d keys occupy %d segments of the 250 that were written", len(contentOf(l)), segments)
		}
	})
}

func TestTruncationFreesSpaceWithoutFurtherWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		l := must(Create(testOptions(fs)))
		defer l.Close()
		for n := range 100 {
			set(l, fmt.Sprint("entry", n), strings.Repeat("x", testSegment/2))
		}
		check(commitBatch(l, func(b *disk.Batch) { b.DeleteRange([]byte("e"), []byte("f")) }))
		synctest.Wait()
		size := uint64(0)
		for _, name := range fileNames(fs) {
			size += uint64(must(fs.Stat(name)).Size())
		}
		if n := len(fileNames(fs)); n > maxSpares+1 || size != l.Size() {
			t.Errorf("%d files with %d bytes remain; Size = %d", n, size, l.Size())
		}
	})
}

func TestIdleDataIsNotRewritten(t *testing.T) {
	fs := vfs.NewMem()
	l := must(Create(testOptions(fs)))
	for n := range 20 {
		set(l, fmt.Sprint("idle", n), strings.Repeat("x", testSegment))
	}
	idle := fileNames(fs)[:20]
	for range 200 {
		set(l, "busy", strings.Repeat("x", testSegment))
	}
	check(l.Close())
	if names := fileNames(fs); !slices.Equal(names[:20], idle) || len(names) > 24 {
		t.Errorf("files: %v", names)
	}
}

func TestLargeManifestsCauseNoRelocation(t *testing.T) {
	l := must(Create(Options{FS: vfs.NewMem(), Dir: "/", SegmentBytes: 200, Stepped: rand.NewPCG(1, 2)}))
	for n := range 100 {
		var b disk.Batch
		b.Set(fmt.Append(nil, n), make([]byte, 100))
		check(l.Apply(&b))
	}
	if l.nextReclaim() != nil {
		t.Error("the log relocates values although all are live")
	}
}

func TestFailedSyncIsPermanent(t *testing.T) {
	var failsOnce atomic.Bool
	o := testOptions(errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileSyncData && failsOnce.Swap(false) {
			return errorfs.ErrInjected
		}
		return nil
	})))
	var reported []error
	o.OnFail = func(err error) { reported = append(reported, err) }
	l := must(Create(o))
	failsOnce.Store(true)
	write := func(b *disk.Batch) { b.Set([]byte("k"), nil) }
	first, second := commitBatch(l, write), commitBatch(l, write)
	_, read := l.Get([]byte("k"))
	for i, err := range []error{first, second, read, l.Close()} {
		if !errors.Is(err, disk.ErrIO) || len(reported) != 1 {
			t.Errorf("call %d = %v; reported: %v", i, err, reported)
		}
	}
}

func TestReadDetectsCorruptionAfterOpen(t *testing.T) {
	fs := vfs.NewMem()
	l := must(Create(testOptions(fs)))
	defer l.Close()
	set(l, "k", "precious")
	data := must(fs.UnsafeGetFileDataBuffer(fileNames(fs)[0]))
	data[bytes.Index(data, []byte("precious"))] ^= 1
	if _, err := l.Get([]byte("k")); !errors.Is(err, disk.ErrCorrupt) {
		t.Errorf("Get = %v", err)
	}
}

func TestOnlyStalledWriteIsLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stall, warnings atomic.Int64
		o := testOptions(beforeEachWrite(vfs.NewMem(), func() { <-time.After(time.Duration(stall.Swap(0))) }))
		o.Logf = func(string, ...any) { warnings.Add(1) }
		l := must(Create(o))
		defer l.Close()
		for want, d := range []time.Duration{slowWrite / 2, 2 * slowWrite} {
			stall.Store(int64(d))
			set(l, "k", "v")
			if <-time.After(time.Minute); warnings.Load() != int64(want) {
				t.Errorf("%d warnings after a write of %v", warnings.Load(), d)
			}
		}
	})
}
