package store

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/codec"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/queue"
	"sqsd/wire"
)

// Logs from before format 7 have skipped entries, whose commands their leader proposed again.
func TestEntryBehindSkippedEntryIsSkipped(t *testing.T) {
	db, err := pebbledisk.Open(pebbledisk.Options{Dir: "s", FS: vfs.NewMem(), MemTableBytes: 1 << 20}, pebbledisk.State)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	m, err := queue.Open(NewState(testStore{db}, 0, 1), queue.Config{})
	if err != nil {
		t.Fatal(err)
	}

	h := EntryHeader{Format: codec.Format6, After: 1000, Stamp: queue.Stamp{Time: 1001, Limits: queue.DefaultLimits()}}
	ran, err := h.RunDecoded(m, []wire.Request{&queue.TickCommand{}}, func(int, wire.Request) { t.Error("the command ran") })
	if ran || err != nil || m.Now() >= h.After {
		t.Errorf("ran: %t, error %v, and the clock is at %d", ran, err, m.Now())
	}
}

// A repair must look for skipped entries in exactly these formats.
func TestOnlyEntriesBeforeFormat7MayStopTheClock(t *testing.T) {
	for format := codec.OldestFormat; format <= codec.NewestFormat; format++ {
		if h := (EntryHeader{Format: format}); h.MayStopClock() != (format <= codec.Format6) {
			t.Errorf("format %d: got %t", format, h.MayStopClock())
		}
	}
}
