package store

import (
	"errors"
	"testing"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
)

// lineageOf returns the lineage of a log whose entries have the given terms.
func lineageOf(terms ...uint64) *Lineage {
	var l Lineage
	for _, term := range terms {
		if l.Index++; term != l.Term {
			l.Term, l.History.starts[term%rememberedTerms] = term, termFact{term, l.Index}
		}
	}
	return &l
}

func TestLineagesContradictUnlessOneIsAPrefix(t *testing.T) {
	own := lineageOf(2, 2, 4, 4)
	for name, c := range map[string]struct {
		other *Lineage
		want  bool
	}{
		"equal":                {own, false},
		"behind":               {lineageOf(2, 2), false},
		"ahead":                {lineageOf(2, 2, 4, 4, 5), false},
		"term's record reused": {lineageOf(2, 2, 4, 4, 4+rememberedTerms), false},
		"later term":           {lineageOf(2, 2, 4, 5), true},
		"earlier term":         {lineageOf(2, 2, 3), true},
		"repeated term":        {lineageOf(2, 4, 4, 4), true},
		"skipped term":         {lineageOf(2, 2, 3, 3, 5), true},
	} {
		if got := own.Contradicts(c.other); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestStateWithoutPositionHasNoLineage(t *testing.T) {
	var b disk.Batch
	b.Set(append(GenerationPrefix(0, 1), queueKind), []byte("a message"))
	state := memdisk.New()
	if err := state.Write(&b); err != nil {
		t.Fatal(err)
	}
	if _, err := ReadLineage(memdisk.New(), state, 0, codec.NextFormat, true); !errors.Is(err, disk.ErrCorrupt) {
		t.Errorf("got error %v", err)
	}
}

func TestLineageOmitsOnlyStateThatAResetHasDiscarded(t *testing.T) {
	for name, c := range map[string]struct {
		meta        *LogMeta
		generations []uint64 // generation g has applied entry 10*g
		want        uint64
	}{
		"reset":                          {&LogMeta{Generation: 2}, []uint64{1}, 0},
		"log has lost a later snapshot":  {&LogMeta{Generation: 2}, []uint64{3}, 30},
		"state before and after a reset": {&LogMeta{Generation: 2}, []uint64{1, 3}, 30},
		"new generation is lost":         {&LogMeta{Generation: 2, Index: 1, Term: 1}, []uint64{1}, 10},
		"log is lost":                    {nil, []uint64{1}, 10},
	} {
		var logged, saved disk.Batch
		if c.meta != nil {
			logged.Set(metaKey(0), codec.Append(nil, c.meta))
		}
		for _, g := range c.generations {
			saved.Set(appliedKey(0, g), codec.Append(nil, &Applied{Index: 10 * g, Term: 2, Format: codec.FormatTermHistory}))
		}
		log, state := memdisk.New(), memdisk.New()
		if err := errors.Join(log.Write(&logged), state.Write(&saved)); err != nil {
			t.Fatal(err)
		}
		if l, err := ReadLineage(log, state, 0, codec.NextFormat, true); err != nil || l.Index != c.want {
			t.Errorf("%s: got entry %d and error %v, want entry %d", name, l.Index, err, c.want)
		}
	}
}

// A state from before FormatTermHistory has no history, so nothing could show that it belongs to the same log as a tail.
func TestLineageHasNoLeadersOrTailBeforeTermHistory(t *testing.T) {
	const term, boot = 2, 77
	for format, want := range map[codec.Format]struct{ index, leader uint64 }{
		codec.FormatTermHistory - 1: {1, 0},
		codec.FormatTermHistory:     {2, boot},
	} {
		var b disk.Batch
		b.Set(hardKey(0), codec.Append(nil, &hardState{term: term, commit: 1}))
		for _, e := range entriesOf(term, 1, 2) {
			e.Data = codec.Append(nil, &EntryHeader{Format: format, Boot: boot})
			b.Set(entryKey(0, e.GetIndex()), encodeLogEntry(e))
		}
		log := memdisk.New()
		if err := log.Write(&b); err != nil {
			t.Fatal(err)
		}

		l, err := ReadLineage(log, memdisk.New(), 0, codec.NextFormat, true)
		if leader := l.History.leaders[term].value; err != nil || l.Index != want.index || leader != want.leader {
			t.Errorf("format %d: got entry %d, leader %d and error %v, want %+v", format, l.Index, leader, err, want)
		}
	}
}
