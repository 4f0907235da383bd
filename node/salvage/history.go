package salvage

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"math"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/disk"
	"sqsd/node/replica"
	"sqsd/node/store"
	"sqsd/wire"
)

// entry describes a position in a shard's log.
type entry struct {
	index, term uint64
	// The other fields are zero if the entry itself is not readable, except that a checkpoint knows its leader.
	log  *remnant
	sum  uint32    // of the data, because nodes that have lost their votes can reuse a term
	time wire.Time // 0 for raft's own entries
	boot uint64    // of the leader that proposed it
}

// history is a sequence of positions by ascending index. It may have gaps.
type history []entry

// from returns the positions at or after an index.
func (h history) from(index uint64) history {
	i, _ := slices.BinarySearchFunc(h, index, func(e entry, index uint64) int { return cmp.Compare(e.index, index) })
	return h[i:]
}

func (h history) before(index uint64) history { return slices.Clip(h[:len(h)-len(h.from(index))]) }

func (h history) last() entry {
	if len(h) == 0 {
		return entry{}
	}
	return h[len(h)-1]
}

// contains reports whether e is provably part of the history. A term has one leader, so an entry implies the earlier ones of its term.
func (h history) contains(e entry) bool {
	h = h.from(e.index)
	switch {
	case len(h) == 0 || h[0].term != e.term:
		return false
	case h[0].index > e.index: // a later entry of the same term
		return true
	case h[0].log == nil || e.log == nil: // one of them has no checksum to compare
		return true
	}
	return h[0].sum == e.sum
}

// after returns the positions that follow the last one that other contains. By raft's log matching property, other has all earlier ones.
func (h history) after(other history) history {
	for i, e := range slices.Backward(h) {
		if other.contains(e) {
			return h[i+1:]
		}
	}
	return h
}

// endOfTime is later than every entry.
const endOfTime = wire.Time(math.MaxInt64)

// divergesAt returns a time before which other has provably applied all that h has.
func (h history) divergesAt(other history) wire.Time {
	own := h.after(other)
	since := endOfTime
	if len(own) == len(h) || h[len(h)-len(own)-1].index+uint64(len(own)) != h.last().index {
		return 0
	}

	for _, e := range own {
		if e.log == nil || e.time > 0 {
			since = min(since, e.time)
		}
	}
	return since
}

// Last implements logReader.
func (h history) Last() uint64 { return h.last().index }

// Read implements logReader. It reads one entry.
func (h history) Read(index, _, _ uint64) ([]*raftpb.Entry, error) {
	e, err := h.from(index)[0].read()
	if err != nil {
		return nil, err
	}
	return []*raftpb.Entry{e}, nil
}

func (e entry) read() (found *raftpb.Entry, err error) {
	err = store.ScanReadable(e.log.Log, e.log.cfg.Shard, e.index, e.index+1, e.log.cfg.Format, func(e *raftpb.Entry) bool {
		found = e
		return false
	})
	if err == nil && found == nil {
		err = fmt.Errorf("%w: entry %d has become unreadable", disk.ErrCorrupt, e.index)
	}
	return found, err
}

// remnant is what is left of one node's copy of a shard.
type remnant struct {
	Copy
	number  int    // of the copy
	copies  []Copy // of all nodes, which may have other shards
	cfg     replica.Config
	meta    store.LogMeta // zero if it is lost
	entries history       // the position before the log, if it is known, and all readable entries
	err     error         // why the log is incomplete
}

func openReplica(cfg replica.Config, copies []Copy, number int) (*remnant, error) {
	c := copies[number]
	cfg.Node = c.Node
	r := &remnant{Copy: c, number: number, copies: copies, cfg: cfg}

	_, found, err := store.OpenLog(cfg.Shard, c.Log, 0, cfg.Format)
	if isFatal(err) {
		return nil, err
	}
	if err == nil && !found {
		err = fmt.Errorf("%w: the log store has no meta record for the shard", disk.ErrCorrupt)
	}
	r.err = cmp.Or(c.LogErr, err)

	if meta, err := store.ReadLogMeta(c.Log, cfg.Shard, cfg.Format); err == nil {
		r.meta = meta
		r.entries = history{{index: meta.Index, term: meta.Term}}
	}

	err = store.ScanReadable(c.Log, cfg.Shard, r.meta.Index+1, math.MaxUint64, cfg.Format, func(e *raftpb.Entry) bool {
		next := entry{index: e.GetIndex(), term: e.GetTerm(), log: r, sum: crc32.ChecksumIEEE(e.GetData())}
		if store.EntryFormat(e) != 0 {
			h, _, _ := store.ReadEntry(e.GetData(), cfg.Format) // ScanReadable has checked it
			next.time = h.Stamp.Time
			next.boot = h.Boot
		}
		r.entries = append(r.entries, next)
		return true
	})
	if isFatal(err) {
		return nil, err
	}
	r.err = cmp.Or(r.err, err)
	return r, nil
}

// successor returns the entry that follows a position in this log. isOwn says that the position is known to be from this replica.
func (r *remnant) successor(at entry, isOwn bool) (next entry, ok bool) {
	rest := r.entries.from(at.index + 1)
	if len(rest) == 0 || rest[0].index != at.index+1 || rest[0].log == nil || rest[0].term < at.term {
		return next, false
	}

	next = rest[0]
	// A term begins with an empty entry. Otherwise at is obsolete, and the write that replaced it is lost.
	if r.err != nil && next.term > at.term && next.time > 0 {
		return next, false
	}
	hasOtherLeader := next.term == at.term && at.boot != 0 && next.boot != 0 && next.boot != at.boot
	return next, isOwn || (r.entries.contains(at) && !hasOtherLeader)
}

// extend continues the history of one of r's states as far as the logs of all replicas reach without a gap.
func (r *remnant) extend(h history, all []*remnant) history {
	for isOwn := true; ; isOwn = false {
		next, ok := r.successor(h.last(), isOwn)
		for _, other := range all {
			e, follows := other.successor(h.last(), false)
			supersedes := next.log != r && e.term > next.term
			if follows && (!ok || supersedes) {
				next, ok = e, true
			}
		}

		if !ok {
			return h
		}
		h = append(h, next)
	}
}
