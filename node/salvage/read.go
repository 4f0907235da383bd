package salvage

import (
	"cmp"
	"errors"
	"math"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/wire"
)

// Read recovers a shard's queues in memory, without writing to the disk. It applies the whole log, including entries that this node does
// not know to be committed, because another node may have acknowledged them. It uses cfg's Shard, Shards and Format, and its Account and
// Region for entries before format 4.
//
// It is [Export] for one shard of one node: affected lists the queues that have lost records, and an error that comes with a machine
// explains why changes may be missing.
func Read(cfg replica.Config, log, state disk.Reader) (m *queue.Machine, affected []queue.Corruption, err error) {
	s, err := readShard(cfg, []Copy{{Node: cfg.Node, Log: log, State: state}}, func(Copy) bool { return true })
	if err != nil {
		return nil, nil, err
	}
	e := Exported{Shards: []Shard{s}}
	return s.Machine, s.Affected, errors.Join(s.Err, e.salvage())
}

// Unreadable is a [CorruptStore] of which nothing can be read.
type Unreadable struct{}

// Gaps implements CorruptStore.
func (Unreadable) Gaps() int { return 0 }

// Get implements disk.Reader.
func (Unreadable) Get([]byte) ([]byte, error) { return nil, disk.ErrNotFound }

// Scan implements disk.Reader.
func (Unreadable) Scan(_, _ []byte, _ func(key, value []byte) bool) error { return nil }

// HasData reports whether the node may hold data of shard cfg.Shard, even if it has left the shard or lost its log.
func HasData(cfg replica.Config, log, state disk.Reader) (found bool) {
	meta, err := store.ReadLogMeta(log, cfg.Shard, cfg.Format)
	failed := store.ScanReadable(log, cfg.Shard, 0, math.MaxUint64, cfg.Format, func(*raftpb.Entry) bool { found = true; return false })
	if found || failed != nil {
		return true
	}

	if !errors.Is(err, disk.ErrNotFound) {
		return err != nil || meta.Index > 0
	}

	lo, hi := store.StateRange(cfg.Shard)
	err = state.Scan(lo, hi, func(_, _ []byte) bool { found = true; return false })
	return found || err != nil
}

// HasLeft reports whether the node never received a shard, or knew that it had been removed from it. Its copy is then stale. It uses cfg's
// Node, Shard and Format.
func HasLeft(cfg replica.Config, log, state disk.Reader) bool {
	meta, err := store.ReadLogMeta(log, cfg.Shard, cfg.Format)
	if err != nil {
		return false
	}
	if meta.Index == 0 {
		return true
	}

	members, err := store.NewReadOnlyState(state, cfg.Shard, meta.Generation).LoadMembers(meta.Voters, cfg.Format)
	// Only an older member ID proves a removal. A newer one comes from a recovery that no checkpoint includes yet.
	return err == nil && max(meta.Member, topology.MemberID(cfg.Node)) < members.ID(cfg.Node)
}

// CompareCopies orders two copies of a shard, the one to export last. A recovery supersedes what the lost nodes held, even if their clock
// ran on, unless it restarted the shard empty and no import has completed.
func CompareCopies(a, b *queue.Machine) int {
	rank := func(m *queue.Machine) int64 {
		if m.AwaitsImport() {
			return -1
		}
		return int64(m.Epoch())
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.Now(), b.Now()))
}

// logReader reads consecutive entries, as [store.Log] does.
type logReader interface {
	Last() uint64
	Read(lo, hi, maxSize uint64) ([]*raftpb.Entry, error)
}

// findSkipped records the indexes, greater than after, of entries that were skipped because too much work was due. A skipped entry is
// recognizable because its proposer reused its sequence numbers in a later entry.
func (r *redo) findSkipped(l logReader, after uint64, newest codec.Format) error {
	type proposal struct{ index, seq uint64 }
	skipped := map[uint64]bool{}
	latest := map[uint64][]proposal{} // latest is keyed by the proposer's boot nonce
	r.skipped = skipped
	r.unconfirmed = map[uint64]bool{}
	var term uint64
	var pipeline []uint64 // the entries that may have been skipped since the leader last had none in flight

	for next := after + 1; next <= l.Last(); {
		entries, err := l.Read(next, l.Last()+1, copyBytes)
		if err != nil {
			return err
		}
		for _, e := range entries {
			next++
			if e.GetTerm() != term {
				for _, index := range pipeline {
					r.unconfirmed[index] = true
				}
				term = e.GetTerm()
				pipeline = nil
			}

			if store.EntryFormat(e) == 0 {
				continue
			}
			h, _, err := store.ReadEntry(e.GetData(), newest)
			if err != nil {
				return store.Corrupt(err)
			}

			if h.After == 0 {
				pipeline = nil
			}
			if h.MayStopClock() || len(pipeline) > 0 {
				pipeline = append(pipeline, e.GetIndex())
			}

			ran := latest[h.Boot]
			for ; len(ran) > 0 && ran[len(ran)-1].seq >= h.Seq; ran = ran[:len(ran)-1] {
				skipped[ran[len(ran)-1].index] = true
			}
			latest[h.Boot] = append(ran, proposal{e.GetIndex(), h.Seq})
		}
	}
	return nil
}

// replay applies a log entry as a replica does.
//
// A repaired machine may have more or less work due than the original had. So it skips only the entries that findSkipped has found. If it
// would also skip an unconfirmed entry, the rest of that term is doubtful: it probably had no effect, but may have been acknowledged.
func (r *redo) replay(m *queue.Machine, e *raftpb.Entry, newest codec.Format) error {
	if store.EntryFormat(e) == 0 {
		return nil
	}

	h, commands, err := store.ReadEntry(e.GetData(), newest)
	if err != nil {
		return store.Corrupt(err)
	}

	if r.skipped[e.GetIndex()] {
		commands = nil
	}
	if r.skipped == nil || r.skipped[e.GetIndex()] {
		_, err = h.Run(m, commands, func(_ int, cmd wire.Request) { m.Apply(cmd, false) })
		return err
	}

	apply := func(i int, cmd wire.Request) {
		r.at.Index = e.GetIndex()
		r.at.Sub = uint32(i)
		if r.doubtfulTerm == e.GetTerm() && queue.RemovesMessages(cmd) {
			r.Note(m, h.Stamp, nil) // later commands keep their numbers
			return
		}
		r.apply(m, h.Stamp, cmd)
	}

	if r.unconfirmed[e.GetIndex()] && r.doubtfulTerm != e.GetTerm() {
		if ran, err := h.Run(m, commands, apply); ran || err != nil {
			return err
		}
		r.doubtfulTerm = e.GetTerm()
	}

	h.After = 0
	force := func() {
		for ran := false; !ran && err == nil; {
			ran, err = h.Run(m, commands, apply)
		}
	}

	if r.doubtfulTerm == e.GetTerm() {
		r.ApplyDoubtful(m, force)
	} else {
		force()
	}
	return err
}
