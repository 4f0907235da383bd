package pebbledisk

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/disk"
)

// The estimate must separate two key ranges that share one sstable and one blob file.
func TestStateSizeOfRange(t *testing.T) {
	d, err := OpenDisk(Settings{Dir: "disk", FS: vfs.NewMem(), CacheBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	var b disk.Batch
	random := rand.NewChaCha8([32]byte{})
	write := func(part string, values int) {
		value := make([]byte, 10_000)
		for i := range values {
			random.Read(value)
			b.Set(fmt.Appendf(nil, "%s%04d", part, i), value)
		}
	}
	write("a", 100)
	write("b", 300)
	if err := d.state.Commit(&b); err != nil {
		t.Fatal(err)
	}
	for part, want := range map[string]uint64{"a": 1_000_000, "b": 3_000_000, "c": 0} {
		if got := d.StateSizeOf([]byte(part), []byte(part+"~")); got > want*5/4 || got < want*3/4 {
			t.Errorf("range %s has %d bytes, want about %d", part, got, want)
		}
	}
}

func TestStateSizeAfterReopen(t *testing.T) {
	fs, value := vfs.NewMem(), make([]byte, 10_000)
	rand.NewChaCha8([32]byte{}).Read(value)
	for _, written := range []bool{true, false} {
		d, err := OpenDisk(Settings{Dir: "disk", FS: fs, CacheBytes: 1 << 20})
		ok(t, err)
		if written {
			var b disk.Batch
			for i := range 100 {
				b.Set(fmt.Appendf(nil, "k%02d", i), value)
			}
			ok(t, d.state.Commit(&b))
		}
		if size := d.StateSize(); size < 1_000_000 || size > 1_200_000 {
			t.Errorf("before reopen: %v; StateSize = %d, want about 1 MB", written, size)
		}
		ok(t, d.Close())
	}
}
