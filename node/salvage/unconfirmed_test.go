package salvage

import (
	"maps"
	"slices"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/store"
	"sqsd/wire"
)

// entryList is a log that starts at index 1.
type entryList []*raftpb.Entry

func (l entryList) Last() uint64 { return uint64(len(l)) }

func (l entryList) Read(lo, hi, _ uint64) ([]*raftpb.Entry, error) { return l[lo-1 : hi-1], nil }

// A replay may ignore the deletes that follow an unconfirmed entry. A checkpoint that has lost its clock makes every pipelined entry look
// skipped, so an entry that cannot have been skipped must never count as unconfirmed.
func TestOnlyTrailingEntriesThatMayHaveBeenSkippedAreUnconfirmed(t *testing.T) {
	const old, current = codec.FormatDueSteps - 1, codec.NewestFormat
	terms := []uint64{1, 1, 1, 2}
	after := []wire.Time{0, 0, 1000, 0} // only the third entry is pipelined

	for _, c := range []struct {
		formats []codec.Format
		want    []uint64
	}{
		{[]codec.Format{old, old, old, old}, []uint64{2, 3}},
		{[]codec.Format{old, old, current, current}, []uint64{2, 3}},
		{[]codec.Format{old, current, current, current}, nil},
		{[]codec.Format{current, current, current, current}, nil},
	} {
		var log entryList
		for i, format := range c.formats {
			index := uint64(i + 1)
			h := store.EntryHeader{Format: format, Seq: index, After: after[i]}
			log = append(log, &raftpb.Entry{Index: &index, Term: &terms[i], Data: codec.Append(nil, &h)})
		}

		var r redo
		err := r.findSkipped(log, 0, codec.NewestFormat)
		if got := slices.Sorted(maps.Keys(r.unconfirmed)); err != nil || !slices.Equal(got, c.want) {
			t.Errorf("formats %d: got the entries %d, %v, want %d", c.formats, got, err, c.want)
		}
	}
}
