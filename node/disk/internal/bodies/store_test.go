package bodies

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/codec"
	"sqsd/node/codec/codectest"
	"sqsd/node/disk"
	"sqsd/node/disk/internal/seglog"
	"sqsd/node/disk/memdisk"
)

func examples() []codectest.Example {
	empty := func() codec.Record { return new(record) }
	r := reference{salt: 0x1122334455667788, offset: 70_000, length: 40_000, checksum: 0x11223344}
	moved := r
	moved.isMoved = true
	return []codectest.Example{
		codectest.Record("reference", &record{r, "head"}, empty),
		codectest.Record("moved", &record{reference: moved}, empty),
		{Name: "names", Data: []byte(marker + indexSpace + movedSpace + string(movedPrefix) + fileName(300))},
	}
}

func TestFormats(t *testing.T) { codectest.Check(t, examples()) }

func FuzzFormats(f *testing.F) { codectest.Fuzz(f, examples()) }

const (
	segmentBytes = 16 << 10
	bodyBytes    = 1 << 10
)

// node is a log and a state in memory.
type node struct {
	t       *testing.T
	fs      vfs.FS
	log     *seglog.Log
	backend backend
	hasWork bool
	free    int // bytes of the disk
	*Store
}

type backend struct{ *memdisk.Content }

func (b backend) Snapshot() disk.Snapshot { return b.Clone() }

func (b backend) Apply(batch *disk.Batch) error {
	copied := new(disk.Batch)
	copied.Append(batch)
	return b.Write(copied)
}

func newNode(t *testing.T, fs vfs.FS, maxReferences int) *node {
	n := &node{t: t, fs: fs, free: 1 << 30, backend: backend{memdisk.New()}}
	n.must(errors.Join(fs.MkdirAll("log", 0o755), fs.MkdirAll("state", 0o755)))
	n.open(seglog.Create, maxReferences)
	n.log.RequestLinks() // so that even the first body is linked
	return n
}

func (n *node) open(openLog func(seglog.Options) (*seglog.Log, error), maxReferences int) {
	var err error
	n.log, err = openLog(seglog.Options{FS: n.fs, Dir: "log", SegmentBytes: segmentBytes, Stepped: rand.NewPCG(1, 2)})
	n.must(err)

	n.Store, err = Open(Options{Directory{n.fs, "state"}, n.backend, n.log, maxReferences, 0, func() { n.hasWork = true }})
	n.must(err)
}

func (n *node) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func keyOf(i int) []byte  { return fmt.Appendf(nil, "s%06d", i) }
func bodyOf(i int) []byte { return []byte(strings.Repeat(fmt.Sprintf("%08d", i), bodyBytes/8)) }

// send logs and applies the messages in [from, to), and truncates the log behind each.
func (n *node) send(from, to int) {
	for i := from; i < to; i++ {
		var entry, state disk.Batch
		entry.DeleteRange(keyOf(0), keyOf(i))
		entry.Set(keyOf(i), []byte("header"), bodyOf(i), []byte("trailer"))
		n.must(errors.Join(n.log.Apply(&entry), n.log.Step()))

		state.Set(keyOf(i), []byte("head"), bodyOf(i))
		state.SetOrigin(0, disk.Origin{LogKey: keyOf(i), Bytes: bodyBytes, Following: len("trailer")})
		n.must(n.Apply(&state))
	}
}

func (n *node) remove(from, to int) {
	var b disk.Batch
	b.DeleteRange(keyOf(from), keyOf(to))
	n.must(n.Apply(&b))
}

// settle reclaims all that it can, and returns the number of files that only the state has.
func (n *node) settle() int {
	for n.Collect()(); n.hasWork; {
		n.hasWork = false
		needsSync, err := n.Reclaim(n.free)
		n.must(err)
		if needsSync {
			n.Collect()()
		}
	}

	names, err := n.fs.List("state")
	n.must(err)
	for _, salt := range n.log.Salts() {
		names = slices.DeleteFunc(names, func(name string) bool { return name == fileName(salt) })
	}
	return len(names)
}

func (n *node) expect(r disk.Reader, from, to, step int) {
	n.t.Helper()
	for i := from; i < to; i += step {
		if value, err := r.Get(keyOf(i)); string(value) != "head"+string(bodyOf(i)) {
			n.t.Fatalf("message %d is %.20q, %v", i, value, err)
		}
	}
}

// inline counts the bodies that the backend has.
func (n *node) inline() int {
	return len(slices.DeleteFunc(n.backend.Tree.Items(), func(r memdisk.Record) bool { return len(r.Value) < bodyBytes }))
}

func TestBodiesOutliveTheLogWithoutCopies(t *testing.T) {
	n := newNode(t, vfs.NewMem(), 1000)
	n.send(0, 500)
	n.settle()
	n.expect(n, 0, 500, 1)
	if got := n.inline(); got > 0 {
		t.Errorf("%d bodies were copied", got)
	}
}

func TestSparseFilesAreFreed(t *testing.T) {
	n := newNode(t, vfs.NewMem(), 1000)
	n.send(0, 1000)
	for i := 0; i < 1000; i += 100 {
		n.remove(i+1, i+100)
	}

	if files := n.settle(); files > 0 {
		t.Errorf("%d files remain for 10 bodies", files)
	}
	n.expect(n, 0, 1000, 100)
}

func TestSnapshotKeepsOnlyItsOwnFiles(t *testing.T) {
	n := newNode(t, vfs.NewMem(), 1000)
	n.send(0, 100)
	view := n.Snapshot()
	before := n.settle() + len(n.log.Salts())

	n.send(100, 500)
	n.remove(0, 500)
	if files := n.settle(); files > before {
		t.Errorf("%d files remain, want at most the snapshot's %d", files, before)
	}
	n.expect(view, 0, 100, 1)

	n.must(view.Close())
	if files := n.settle(); files > 0 {
		t.Errorf("%d files remain after the snapshot", files)
	}
}

func TestFilesGiveWayAsTheDiskFills(t *testing.T) {
	n := newNode(t, vfs.NewMem(), 1000)
	n.send(0, 500)
	n.free = 4 * segmentBytes
	if files := n.settle(); files > 1 {
		t.Errorf("%d files remain", files)
	}
	n.expect(n, 0, 500, 1)
}

// Shards share the files, so dropping a replica leaves a little garbage in each.
func TestLittleGarbageIsFreedOnATightDisk(t *testing.T) {
	n := newNode(t, vfs.NewMem(), 1000)
	n.send(0, 600)
	for i := 0; i < 600; i += 3 {
		n.remove(i, i+1)
	}

	n.free = 2000 * bodyBytes
	n.settle()
	if garbage := int(n.Size()) - int(n.SizeOf(keyOf(0), keyOf(600))); garbage > n.free/garbagePart {
		t.Errorf("%d bytes of garbage remain", garbage)
	}
	n.expect(n, 1, 600, 3)
}

func TestBodiesBeyondTheLimitStayInline(t *testing.T) {
	n := newNode(t, vfs.NewMem(), 30)
	n.send(0, 100)
	n.expect(n, 0, 100, 1)
	if got := n.inline(); got != 70 {
		t.Errorf("%d bodies are inline, want 70", got)
	}
}

type withoutLinks struct{ vfs.FS }

func (withoutLinks) Link(_, _ string) error { return errors.ErrUnsupported }

func TestBodiesStayInlineWithoutLinks(t *testing.T) {
	n := newNode(t, withoutLinks{vfs.NewMem()}, 1000)
	n.send(0, 100)
	n.expect(n, 0, 100, 1)
	if got := n.inline(); got != 100 {
		t.Errorf("%d bodies are inline, want all 100", got)
	}
}

func TestCopiedDirectoryTakesMoreBodies(t *testing.T) {
	n := newNode(t, vfs.NewMem(), 1000)
	n.send(0, 20)

	copied := vfs.NewMem()
	_, err := vfs.Clone(n.fs, copied, "/", "/")
	n.must(err)
	n.fs = copied
	n.open(seglog.Open, 1000)

	n.send(20, 500)
	n.settle()
	n.expect(n, 0, 500, 1)
}

func TestDroppingAnInheritedFileWakesTheReclaimer(t *testing.T) {
	n := newNode(t, vfs.NewMem(), 1000)
	n.send(0, 1)
	n.open(seglog.Open, 1000)
	n.hasWork = true
	n.settle()

	for range 2 * segmentBytes / bodyBytes { // these entries are not applied, and request no links
		var entry disk.Batch
		entry.Set(keyOf(0), bodyOf(1))
		n.must(errors.Join(n.log.Apply(&entry), n.log.Step()))
	}
	if !n.hasWork {
		t.Error("the log has dropped a linked file without a call to the reclaimer")
	}
}

func TestBodiesDoNotMoveWhileASnapshotKeepsTheirFiles(t *testing.T) {
	n := newNode(t, vfs.NewMem(), 1000)
	n.send(0, 500)
	view := n.Snapshot()
	n.free = 4 * segmentBytes
	n.settle()
	if got := n.inline(); got > 0 {
		t.Errorf("%d bodies are stored twice, on a disk with space for %d", got, n.free/bodyBytes)
	}

	n.must(view.Close())
	if files := n.settle(); files > 1 {
		t.Errorf("%d files remain after the snapshot", files)
	}
}
