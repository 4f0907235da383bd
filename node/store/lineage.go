package store

import (
	"errors"
	"fmt"
	"math"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/topology"
)

// Lineage identifies the committed entries that one copy of a shard holds.
type Lineage struct {
	Epoch       uint32 // of the latest recovery; only a running replica reports it
	Term, Index uint64 // of the last entry
	History     History
}

// Code implements codec.Record.
func (l *Lineage) Code(c *codec.Coder) {
	c.Format(byte(codec.FormatTermHistory))
	c.Uint32(&l.Epoch)
	c.Uints(&l.Term, &l.Index)
	l.History.Code(c)
}

// Contradicts reports whether two copies cannot be from the same log. The history of l may have gaps, but that of intact must not.
func (l *Lineage) Contradicts(intact *Lineage) bool {
	endsInSkippedTerm := l.Term < intact.Term && intact.History.skips(l.Term)
	return intact.History.Excludes(l.Term, l.Index) || l.History.Excludes(intact.Term, intact.Index) ||
		intact.History.DisputedTerm(&l.History) != 0 || endsInSkippedTerm
}

// Remembers reports whether the history still has every term from the given one on. Otherwise Contradicts can miss a fork in that term.
func (l *Lineage) Remembers(term uint64) bool { return l.Term < term+rememberedTerms }

// ReadLineage returns the lineage of a stopped replica, from stores in which any record may be missing. The state lags behind the log by
// up to a checkpoint, so both count. The error wraps disk.ErrCorrupt if some state is left, but no position.
//
// withTail adds the commands after the stored commit index. That index lags, so they may have been acknowledged.
func ReadLineage(log, state disk.Reader, shard topology.ShardID, newest codec.Format, withTail bool) (l Lineage, err error) {
	meta, err := ReadLogMeta(log, shard, newest)
	hasMeta := err == nil
	if hasMeta {
		err = l.readState(NewReadOnlyState(state, shard, meta.Generation), newest)
	}

	if isLost(err) {
		var first uint64
		if hasMeta && meta.Index == 0 { // Log.Reset has discarded the earlier generations, but a crash can undo their deletion
			first = meta.Generation
		}
		if meta.Generation, err = oldestGenerationFrom(shard, state, first); err == nil {
			err = l.readState(NewReadOnlyState(state, shard, meta.Generation), newest)
		}
	}
	if err != nil && !isLost(err) {
		return l, err
	}

	if meta.Index > l.Index {
		l.Term, l.Index = meta.Term, meta.Index
	}

	if err = l.readLog(log, shard, newest, withTail); err == nil && l.Index == 0 && !hasMeta && meta.Generation != 0 {
		err = fmt.Errorf("%w: %s has lost its log and its applied index", disk.ErrCorrupt, shard.Name())
	}
	return l, err
}

func isLost(err error) bool {
	return errors.Is(err, disk.ErrNotFound) || errors.Is(err, disk.ErrCorrupt)
}

func (l *Lineage) readState(s *State, newest codec.Format) (err error) {
	if l.History, err = s.History(); err != nil {
		return err
	}

	applied, err := s.LoadApplied(newest)
	if err != nil {
		return Corrupt(err)
	}
	l.Term, l.Index = applied.Term, applied.Index
	return nil
}

// readLog continues l with the log's entries. If the commit index is lost, every entry may have been acknowledged. See [ReadLineage] for
// withTail.
func (l *Lineage) readLog(log disk.Reader, shard topology.ShardID, newest codec.Format, withTail bool) error {
	commit := uint64(math.MaxUint64)
	if b, err := log.Get(hardKey(shard)); err == nil {
		if hard, err := decodeHardState(b, newest); err == nil {
			commit = hard.GetCommit()
		}
	}

	return ScanReadable(log, shard, l.Index+1, math.MaxUint64, newest, func(e *raftpb.Entry) bool {
		term, index := e.GetTerm(), e.GetIndex()
		if index > commit && (!withTail || EntryFormat(e) < codec.FormatTermHistory) { // it has no command, or no history to compare with
			return withTail
		}

		if term > l.Term && index == l.Index+1 {
			l.History.starts[term%rememberedTerms] = termFact{term, index}
		}
		if EntryFormat(e) >= codec.FormatTermHistory {
			h, _, _ := ReadEntry(e.GetData(), newest) // ScanReadable has checked it
			l.History.leaders[term%rememberedTerms] = termFact{term, h.Boot}
		}
		l.Term, l.Index = term, index
		return true
	})
}
