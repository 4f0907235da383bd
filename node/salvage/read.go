package salvage

import (
	"errors"
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node"
	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/store"
	"sqsd/wire"
)

// Read reads what a node that does not run holds of a shard, and changes nothing on its disk. The whole log is applied to the
// state, also entries that the node does not know to be committed: clients may have been told so by others. Of cfg it needs Shard,
// Shards, Account, Region and Format.
//
// What cannot be read is left out: hit are the queues that this has hit. If the log is damaged, the machine has what comes before
// that, and the error is the damage. Without a log it has what the state has.
func Read(cfg node.Config, log, state disk.Reader) (m *queue.Machine, hit []queue.Damage, err error) {
	l, found, damage := store.OpenLog(cfg.Shard, log, 0, cfg.Format)
	meta := store.LogMeta{}
	if found {
		meta = l.Meta()
	} else {
		damage = errors.Join(damage, fmt.Errorf("%w: the log does not say where the shard begins", disk.ErrCorrupt))
		l = &store.Log{}
		meta.Generation, err = store.OldestGeneration(cfg.Shard, state)
	}
	if err != nil {
		return nil, nil, err
	}
	s := store.NewReadOnlyState(state, cfg.Shard, meta.Generation)
	applied, err := s.LoadApplied(cfg.Format)
	if errors.Is(err, disk.ErrNotFound) {
		applied, err = meta.FirstApplied(), nil
	}
	repair := func() (hit []queue.Damage, err error) {
		if hit, err = queue.Repair(s, cfg.Machine(nil), func() {}); err == nil {
			m, err = queue.Open(s, cfg.Machine(nil))
		}
		return hit, err
	}
	if err == nil {
		hit, err = repair()
	}
	isDamaged, again := len(hit) > 0, redo{queue.Replay{Hit: hit}}
	apply := func(_ queue.Stamp, cmd wire.Request) { m.Apply(cmd, false) }
	var passed map[uint64]bool
	if err == nil && isDamaged {
		apply = func(at queue.Stamp, cmd wire.Request) { again.apply(m, at, cmd) }
		passed, err = passedOver(l, applied.Index, cfg.Format)
	}
	for next := applied.Index + 1; err == nil && next <= l.Last(); {
		var entries []*raftpb.Entry
		entries, err = l.Read(next, l.Last()+1, copyBytes)
		for _, e := range entries {
			if err == nil {
				err = replay(m, e, cfg.Format, passed, apply)
			}
		}
		if m.Flush(); err == nil {
			err = m.Err()
		}
		next += uint64(len(entries))
	}
	if err == nil && isDamaged {
		if found, failed := again.Remove(s); found && failed == nil {
			_, err = repair()
		} else {
			err = failed
		}
	}
	return m, again.Hit, errors.Join(damage, err)
}

// HasLeft says that a node that does not run had nothing of a shard, or had been removed from it, as far as it knew. What it has is old
// then. Of cfg it needs Node, Shard and Format.
func HasLeft(cfg node.Config, log, state disk.Reader) bool {
	meta, err := store.ReadLogMeta(log, cfg.Shard, cfg.Format)
	if err != nil {
		return false
	}
	if meta.Index == 0 {
		return true
	}
	members, err := store.NewReadOnlyState(state, cfg.Shard, meta.Generation).LoadMembers(meta.Voters, cfg.Format)
	return err == nil && !members.IsEmpty() && !members.Has(max(meta.Member, node.MemberID(cfg.Node)))
}

// passedOver finds the entries behind one that had no effect, because too much was due. The process that had proposed them used their numbers
// again.
func passedOver(l *store.Log, after uint64, newest codec.Format) (map[uint64]bool, error) {
	type proposal struct{ index, seq uint64 }
	passed, latest := map[uint64]bool{}, map[uint64]proposal{} // by process
	for next := after + 1; next <= l.Last(); {
		entries, err := l.Read(next, l.Last()+1, copyBytes)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			next++
			if store.EntryFormat(e) == 0 {
				continue
			}
			h, _, err := store.ReadEntry(e.GetData(), newest)
			if err != nil {
				return nil, store.Corrupt(err)
			}
			if before := latest[h.Boot]; before.seq == h.Seq {
				passed[before.index] = true
			}
			latest[h.Boot] = proposal{e.GetIndex(), h.Seq}
		}
	}
	return passed, nil
}

// replay applies an entry of the log as applyEntry does. apply applies a command.
//
// More or less may be due in a repaired machine than there was. So it gets the entries that were passed over at first, and passes over no
// others. For a machine that was not repaired, passed is nil.
func replay(m *queue.Machine, e *raftpb.Entry, newest codec.Format, passed map[uint64]bool, apply func(queue.Stamp, wire.Request)) error {
	if store.EntryFormat(e) == 0 {
		return nil
	}
	h, commands, err := store.ReadEntry(e.GetData(), newest)
	if err != nil {
		return store.Corrupt(err)
	}
	if passed[e.GetIndex()] {
		commands = nil
	}
	for ran := false; !ran && err == nil; ran = ran || passed == nil {
		ran, err = h.Run(m, commands, func(_ int, cmd wire.Request) { apply(h.Stamp, cmd) })
	}
	return err
}
