package disk

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

// contents reads a whole file.
func contents(f *file) []byte {
	b := make([]byte, f.size+10)
	return b[:f.read(b, 0)]
}

func TestFileReadsBackItsWrites(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	f := newFile(1, 0, false)
	var want []byte
	for range 2000 {
		if at := random.IntN(10 * pageSize); random.IntN(10) == 0 {
			f.truncate(int64(at))
			want = append(want, make([]byte, 10*pageSize)...)[:at]
		} else {
			part := bytes.Repeat([]byte{byte(random.Uint32())}, random.IntN(2*pageSize))
			f.write(part, int64(at))
			want = append(want, make([]byte, max(0, at+len(part)-len(want)))...)
			copy(want[at:], part)
		}
		if random.IntN(20) == 0 {
			f.sync()
		}
		if !bytes.Equal(contents(f), want) {
			t.Fatal("it has something else")
		}
	}
}

func TestPowerFailureKeepsSyncedData(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	f := newFile(1, 0, false)
	kept, lost := 0, 0
	for range 500 {
		f.write([]byte{byte(random.Uint32())}, int64(random.IntN(4*pageSize)))
		f.sync()
		synced := contents(f)
		for range random.IntN(4) {
			f.write(bytes.Repeat([]byte{byte(random.Uint32())}, 100), int64(random.IntN(5*pageSize)))
			f.truncate(f.size - f.size/4)
		}
		all := contents(f)
		f.crash(random, map[*file]bool{})
		switch now := contents(f); {
		case bytes.Equal(now, synced):
			lost++
		case bytes.Equal(now, all):
			kept++
		default:
			t.Fatal("it has neither what was synced nor all")
		}
	}
	if kept == 0 || lost == 0 {
		t.Errorf("kept all %d times, and only what was synced %d times", kept, lost)
	}
}

func TestPowerFailureKeepsSyncedDirectoryEntries(t *testing.T) {
	d := New(1 << 30)
	old, young := d.create(0, false), d.create(0, false)
	d.root.entries["old"] = old
	d.root.sync()
	delete(d.root.entries, "old")
	d.root.entries["young"] = young
	d.root.revert()
	if d.root.entries["old"] != old || len(d.root.entries) != 1 {
		t.Errorf("there is %v", sorted(d.root.entries))
	}
}

func TestDiskHasTheConfiguredFreeSpace(t *testing.T) {
	d := New(1 << 30)
	f := d.create(0, false)
	d.root.entries["f"] = f
	f.reserved = 1 << 20
	for _, want := range []struct{ leave, free int64 }{{-1, 1<<30 - 1<<20}, {4096, 4096}, {-1, 1<<30 - 1<<20}} {
		d.SetFree(want.leave)
		if got := d.free(); got != want.free {
			t.Errorf("after Leave(%d) %d bytes are free, want %d", want.leave, got, want.free)
		}
	}
}
