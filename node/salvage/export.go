package salvage

import (
	"cmp"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
	"sqsd/wire"
)

// Copy is what is left of the stores of a stopped node. Unreadable keys are absent.
type Copy struct {
	Node       topology.NodeID
	Log, State disk.Reader
	// LogErr is corruption of the log store's files. Any shard may then lack entries, even if its log has no gap.
	LogErr error
}

// hasData does not trust a corrupt log that says that the shard's first snapshot is incomplete.
func (c Copy) hasData(cfg replica.Config) bool {
	if HasData(cfg, c.Log, c.State) {
		return true
	}
	return c.LogErr != nil && HasData(cfg, Unreadable{}, c.State)
}

// Exported is the result of [Export]. A backup of its machines has all salvaged messages.
type Exported struct {
	Shards []Shard
	// Salvaged counts, by the index of their copy, the messages that the newest states lack. They may have been deleted since.
	Salvaged map[int]int
	// Recreated are the queues of which only messages were found. They have default attributes.
	Recreated []string
	// Format is the newest format of any shard.
	Format codec.Format
}

// Shard is the newest state of a shard in an export.
type Shard struct {
	// Machine is nil if no copy has the shard.
	Machine *queue.Machine
	// Affected are the queues that have lost records in this state.
	Affected []queue.Corruption
	// Err explains why changes may be missing.
	Err error
	// IsStale means that the state is from a node that had been removed from the shard.
	IsStale bool

	newest   *view
	views    []*view
	replicas []*remnant
}

// Machines returns the machines of all shards that were found.
func (e *Exported) Machines() (all []*queue.Machine) {
	for _, s := range e.Shards {
		if s.Machine != nil {
			all = append(all, s.Machine)
		}
	}
	return all
}

// Export reads all shards from the copies of one cluster, without writing to them. It uses cfg as [Read] does.
//
// It omits a readable message only if an intact history proves that the message was removed. The newest state of each shard is therefore
// completed from the other states, where they may have forked from it or where it is corrupt, and from the entries that none has applied.
func Export(cfg replica.Config, copies []Copy) (*Exported, error) {
	e := &Exported{}
	shards := countShards(cfg, copies)
	for cfg.Shard = 0; cfg.Shard < shards; cfg.Shard++ {
		s, err := readShard(cfg, copies, func(c Copy) bool { return c.hasData(cfg) })
		if err != nil {
			return nil, fmt.Errorf("shard %d: %w", cfg.Shard, err)
		}

		e.Shards = append(e.Shards, s)
		for _, v := range s.views {
			shards = max(shards, topology.ShardID(v.machine.Summary().Shards)) // the copies may hold none of the shards that splits have added
			_, saved, _ := v.remnant.checkpoint()                              // zero if it is unreadable
			e.Format = max(e.Format, saved.Format)
		}
	}

	return e, e.salvage()
}

// countShards returns the number of shards, including those added by splits. A corrupt node may have no trace of some of them.
func countShards(cfg replica.Config, copies []Copy) topology.ShardID {
	exists := func(c Copy) bool { return store.HasShard(c.Log, cfg.Shard) || HasData(cfg, c.Log, c.State) }
	cfg.Shard = cluster.MaxShards - 1
	for int(cfg.Shard) >= cfg.Shards && !slices.ContainsFunc(copies, exists) {
		cfg.Shard--
	}
	return cfg.Shard + 1
}

func readShard(cfg replica.Config, copies []Copy, hasShard func(Copy) bool) (s Shard, err error) {
	for i, c := range copies {
		if hasShard(c) {
			r, err := openReplica(cfg, copies, i)
			if err != nil {
				return s, err
			}
			s.replicas = append(s.replicas, r)
		}
	}

	for _, r := range s.replicas {
		views, err := r.views(s.replicas)
		if err != nil {
			return s, err
		}
		s.views = append(s.views, views...)
	}

	if len(s.views) > 0 {
		v := slices.MaxFunc(s.views, compareViews)
		s.newest = v
		s.Machine = v.machine
		s.Affected = v.Corrupt
		s.Err = v.err
		s.IsStale = v.isStale()
	}
	for _, v := range s.views {
		if v.remnant.entries.Last() > s.newest.history.Last() {
			s.Err = cmp.Or(s.Err, v.err)
		}
	}
	return s, nil
}

func (v *view) isStale() bool { return HasLeft(v.remnant.cfg, v.remnant.Log, v.remnant.State) }

// compareViews orders views by age and then by quality, the best last.
func compareViews(a, b *view) int {
	flaws := func(v *view) (n int) {
		for _, has := range []bool{v.isLossy(), v.err != nil, v.isStale()} {
			n *= 2
			if has {
				n++
			}
		}
		return n
	}

	x, y := a.history.last(), b.history.last()
	return cmp.Or(CompareCopies(a.machine, b.machine), cmp.Compare(x.term, y.term), cmp.Compare(x.index, y.index), flaws(b)-flaws(a))
}

func (e *Exported) salvage() (err error) {
	r := queue.NewSalvage(e.Machines())
	for _, s := range e.Shards {
		if s.Machine != nil {
			lost := s.newest.losses(s.Machine)
			err = cmp.Or(err, s.salvageStates(r, lost))
			from := queue.Source{Number: s.newest.remnant.number, Shard: s.Machine, Lost: lost}
			s.newest.EachUnproven(s.Machine, e.Machines(), func(orphan queue.Orphan) { r.AddOrphan(from, orphan) })
			err = cmp.Or(err, s.salvageEntries(r, lost))
		}
	}

	e.Salvaged, e.Recreated = r.Finish()
	for _, m := range e.Machines() {
		e.Format = max(e.Format, m.Format())
		err = cmp.Or(err, m.Err())
	}
	return err
}

func (s *Shard) salvageStates(r *queue.Salvage, lost func(string) bool) (err error) {
	for _, v := range s.views {
		from := queue.Source{Number: v.remnant.number, Shard: s.Machine, Lost: lost}
		if v != s.newest {
			undisputed := s.newest.undisputedBy(v)
			from.Since = v.history.divergesAt(undisputed)
			if from.Since > 0 {
				if from.Undeleted, err = undeletedIn(v.history.after(undisputed)); err != nil {
					return err
				}
			}
			r.AddCopy(from, v.machine)
		} else if s.Err != nil {
			r.AddArrival(from)
		}

		for _, orphan := range v.quarantined {
			r.AddOrphan(from, orphan)
		}
	}
	return nil
}

// undeletedIn returns the IDs of the messages that some readable entries undelete.
func undeletedIn(entries history) (map[string]bool, error) {
	ids := map[string]bool{}
	for _, e := range entries {
		stored, err := e.read()
		if err != nil {
			return nil, err
		}

		_, commands := decode(stored, e.log.cfg.Format)
		for _, cmd := range commands {
			if undelete, ok := cmd.(*wire.UndeleteRequest); ok {
				for _, ref := range undelete.Messages {
					ids[ref.ID] = true
				}
			}
		}
	}
	return ids, nil
}

// salvageEntries salvages the entries that no state has applied, and from the others what the states have lost since.
func (s *Shard) salvageEntries(r *queue.Salvage, lost func(string) bool) error {
	var all history
	since := map[entry]wire.Time{}

	for _, remnant := range s.replicas {
		unapplied := remnant.entries
		uncertain := remnant.entries
		for _, v := range s.views {
			if v == s.newest || !v.isLossy() {
				unapplied = unapplied.after(v.history)
			}
			if !v.isLossy() {
				uncertain = uncertain.after(v.history)
			}
		}

		all = append(all, uncertain...)
		for _, e := range uncertain[:len(uncertain)-len(unapplied)] {
			since[e] = endOfTime
		}
	}

	slices.SortStableFunc(all, func(a, b entry) int { return cmp.Or(cmp.Compare(a.term, b.term), cmp.Compare(a.index, b.index)) })
	for _, e := range slices.CompactFunc(all, func(a, b entry) bool { return a.index == b.index && a.sum == b.sum }) {
		if e.time == 0 {
			continue
		}
		stored, err := e.read()
		if err != nil {
			return err
		}

		at, commands := decode(stored, e.log.cfg.Format)
		r.AddEntry(queue.Source{Number: e.log.number, Shard: s.Machine, Since: since[e], Lost: lost}, at, commands)
	}
	return nil
}

// decode returns the valid commands of an entry from [store.ScanReadable].
func decode(e *raftpb.Entry, newest codec.Format) (at queue.Stamp, commands []wire.Request) {
	if store.EntryFormat(e) == 0 {
		return at, nil
	}

	h, encoded, _ := store.ReadEntry(e.GetData(), newest)
	for _, data := range encoded {
		if cmd, err := queue.DecodeCommand(data); err == nil {
			commands = append(commands, cmd)
		}
	}

	h.Stamp.Format = byte(h.Format)
	return h.Stamp, commands
}
