package seglog

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/disk"
)

// costs counts what the writes to segments would cost on a file system that caches only the blocks written through an open file.
type costs struct{ syncs, bytes, longestWrite, growths, blockReads int }

type costFS struct {
	vfs.FS
	*costs
}

type costFile struct {
	vfs.File
	*costs
	cached map[int]bool
	grown  bool // since the last sync
}

func (fs costFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, options ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.OpenReadWrite(name, c, options...)
	if err != nil || !IsSegment(fs.PathBase(name)) {
		return f, err
	}
	return &costFile{File: f, costs: fs.costs, cached: map[int]bool{}}, nil
}

func (f *costFile) SyncData() error {
	if f.syncs++; f.grown {
		f.growths, f.grown = f.growths+1, false
	}
	return f.File.SyncData()
}

func (f *costFile) WriteAt(p []byte, at int64) (int, error) {
	const block = 4096
	from, to, size := int(at), int(at)+len(p), int(must(f.Stat()).Size())
	f.bytes, f.longestWrite, f.grown = f.bytes+len(p), max(f.longestWrite, len(p)), f.grown || to > size
	for start := from - from%block; start < to; start += block {
		if isPartial := start < from || start+block > to; isPartial && start < size && !f.cached[start] {
			f.blockReads++
		}
		f.cached[start] = true
	}
	return f.File.WriteAt(p, at)
}

const costSegment = 2 << 20

// segmentCosts fills segments with synced values of one size. It returns the costs of a new and of a reused segment.
func segmentCosts(valueBytes int) (fresh, reused costs) {
	fs := costFS{vfs.NewMem(), new(costs)}
	l := must(Create(Options{FS: fs, Dir: "/", SegmentBytes: costSegment, Stepped: rand.NewPCG(1, 2)}))
	var b disk.Batch
	b.Set([]byte("k"), make([]byte, valueBytes))
	var all [4]costs
	for i := range all {
		for head := l.head(); l.head() == head; {
			check(errors.Join(l.Apply(&b), l.Step()))
		}
		all[i], *fs.costs = *fs.costs, costs{}
	}
	return all[0], all[3]
}

func TestSyncIsUsuallyOneDeviceWrite(t *testing.T) {
	for size, growthsPerSegment := range map[int]int{1000: 32, 5000: 13, 30_000: 3, 120_000: 2} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			const rotation = 3 // the seal and two manifests
			frames := costSegment/size + rotation
			fresh, reused := segmentCosts(size)
			if fresh.syncs > frames || fresh.growths > growthsPerSegment+rotation || fresh.blockReads > 0 {
				t.Errorf("%d frames in a new segment cost %+v", frames, fresh)
			}
			if reused.syncs > frames || reused.growths > 1 || reused.blockReads > 1 { // the seal may reach the end of the file
				t.Errorf("%d frames in a reused segment cost %+v", frames, reused)
			}
		})
	}
}

func TestLargeFramesAreWrittenOnce(t *testing.T) {
	fresh, reused := segmentCosts(costSegment / 8)
	if max(fresh.bytes, reused.bytes) > costSegment*11/10 {
		t.Errorf("%d bytes cost %+v in a new segment, and %+v in a reused one", costSegment, fresh, reused)
	}
}

func TestZerosCreateNoLargeFolios(t *testing.T) {
	if fresh, _ := segmentCosts(30_000); fresh.longestWrite >= 128<<10 {
		t.Errorf("a write has %d bytes", fresh.longestWrite)
	}
}
