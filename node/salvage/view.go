package salvage

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/store"
)

// view is a state of a shard in memory: one replica's checkpoint, and the entries that follow it without a gap.
type view struct {
	remnant *remnant
	state   *store.State
	machine *queue.Machine
	history history // what the machine has applied; empty if that is unknown
	redo
	quarantined []queue.Orphan
	err         error // why the view may lack changes
}

// origin is the position of a new shard's empty state.
var origin = entry{index: 1, term: 1}

// isFatal reports whether an error means that the data is intact, and needs another binary.
func isFatal(err error) bool { return errors.Is(err, codec.ErrNewerFormat) }

// views returns the states that a replica can reach with the logs of all replicas. There is at least one.
func (r *remnant) views(all []*remnant) ([]*view, error) {
	generation, applied, err := r.checkpoint()
	if isFatal(err) {
		return nil, err
	}

	var h history
	if err == nil {
		terms, _ := store.NewReadOnlyState(r.State, r.cfg.Shard, generation).History() // unreadable records prove nothing
		at := entry{index: applied.Index, term: applied.Term, boot: terms.Leader(applied.Term)}
		if same := r.entries.from(at.index); len(same) > 0 && same[0].index == at.index && same[0].term == at.term {
			at = same[0]
		}
		h = r.extend(append(r.entries.before(at.index), at), all)
	}

	saved, err := r.load(r.State, generation, h, applied.Index)
	if err != nil && !isFatal(err) { // keep the checkpoint; the entries are salvaged without being applied
		r.err = cmp.Or(r.err, err)
		saved, err = r.load(r.State, generation, h.before(applied.Index+1), applied.Index)
	}
	if isIntact := err == nil && !saved.isLossy(); isIntact || isFatal(err) {
		return []*view{saved}, err
	}

	// The checkpoint is lossy or unusable, so also replay the logs from the shard's empty state.
	whole := r.extend(history{origin}, all)
	rebuilt, failed := r.load(Unreadable{}, generation, whole, origin.index)
	if failed != nil && !isFatal(failed) {
		r.err = cmp.Or(r.err, failed)
		whole = whole[:1]
		rebuilt, failed = r.load(Unreadable{}, generation, whole, origin.index)
	}

	switch {
	case failed != nil, err != nil, whole.contains(h.last()), len(h) == 0 && rebuilt.err == nil:
		return []*view{rebuilt}, failed
	case len(whole) == 1:
		return []*view{saved}, nil
	case saved.isEmpty(): // it would outrank a shard that awaits an import
		return []*view{rebuilt}, nil
	}
	return []*view{saved, rebuilt}, nil
}

// checkpoint finds the replica's saved state. A corrupt log may name no generation, or one that a snapshot has replaced. r.err
// enables the search for another generation, and is never returned.
func (r *remnant) checkpoint() (generation uint64, applied store.Applied, err error) {
	load := func(generation uint64) (store.Applied, error) {
		return store.NewReadOnlyState(r.State, r.cfg.Shard, generation).LoadApplied(r.cfg.Format)
	}

	generation = r.meta.Generation
	if applied, err = load(generation); errors.Is(err, disk.ErrNotFound) && r.err != nil {
		oldest, failed := store.OldestGeneration(r.cfg.Shard, r.State)
		if failed != nil || oldest < generation { // the log has discarded that one
			return generation, applied, cmp.Or(failed, err)
		}
		generation = oldest
		applied, err = load(generation)
	}
	return generation, applied, err
}

// load repairs a checkpoint in memory, and applies the entries of h that follow it.
func (r *remnant) load(state disk.Reader, generation uint64, h history, applied uint64) (*view, error) {
	v, err := r.loadWithLosses(state, generation, h, applied)
	if errors.Is(err, queue.ErrCorruptIngest) {
		return r.loadWithLosses(state, generation, h, applied, queue.Corruption{Lost: queue.Unknown})
	}
	return v, err
}

// loadWithLosses is load for a checkpoint that has the known losses, besides those that its repair finds.
func (r *remnant) loadWithLosses(state disk.Reader, generation uint64, h history, applied uint64, known ...queue.Corruption) (
	v *view, err error,
) {
	v = &view{remnant: r, history: h, err: r.shortfall(h, applied)}
	v.Quarantine = func(s queue.Orphan) { v.quarantined = append(v.quarantined, s) }
	s := store.NewReadOnlyState(state, r.cfg.Shard, generation)
	v.state = s
	if last := h.last(); last.boot != 0 {
		s.NoteLeader(last.term, last.boot)
	}

	config := r.cfg.Machine(nil)
	config.VerifyIngests = true
	repair := func() (affected []queue.Corruption, err error) {
		if affected, err = queue.Repair(s, config, func() {}); err == nil {
			v.machine, err = queue.Open(s, config)
		}
		return affected, err
	}

	from, countsGaps := state.(CorruptStore)
	if !countsGaps {
		from = Unreadable{} // its count is always 0
	}
	gaps := from.Gaps()

	v.EachAccept = acceptsIn(r.copies, r.cfg.Format)
	v.NoteOutboxes(s, from.Gaps)
	if v.Corrupt, err = repair(); err != nil {
		return nil, err
	}
	v.Corrupt = append(v.Corrupt, known...)
	if from.Gaps() > gaps {
		v.noteLostNames(from, r.cfg.Shard, generation)
	}

	isCorrupt := len(v.Corrupt) > 0 && applied < h.Last()
	if isCorrupt {
		v.Watch(v.machine)
		err = v.findSkipped(h, applied, r.cfg.Format)
	}
	if err == nil {
		err = v.applyAll(h.from(applied + 1))
	}
	if err != nil || !isCorrupt {
		return v, err
	}

	v.QuarantineTransfers(v.machine)
	found, err := v.ApplyMissedDeletes(s)
	if found && err == nil {
		_, err = repair()
	}
	return v, err
}

func (v *view) applyAll(entries history) error {
	for _, next := range entries {
		e, err := next.read()
		if err == nil {
			err = v.replay(v.machine, e, v.remnant.cfg.Format)
		}
		if err != nil {
			return err
		}
	}

	v.machine.Flush()
	return v.machine.Err()
}

// shortfall explains why a state with the given history may lack changes that the replica had.
func (r *remnant) shortfall(h history, applied uint64) error {
	rest := r.entries.from(h.Last() + 1)
	switch {
	case len(h) == 0:
		return fmt.Errorf("no saved state has a readable position: %w", cmp.Or(r.err, disk.ErrCorrupt))
	case len(rest) > 0:
		return fmt.Errorf("entry %d of %d is unreadable: %w", h.Last()+1, rest.Last(), cmp.Or(r.err, disk.ErrCorrupt))
	case r.err == nil && applied > origin.index:
		return checkLogReaches(r.entries, applied)
	}
	return r.err
}

// undisputedBy returns the view's history before the first term that had another leader in the other view. From there on, the position of
// an entry does not identify it.
func (v *view) undisputedBy(other *view) history {
	own, _ := v.state.History() // unreadable records prove nothing
	theirs, _ := other.state.History()
	term := own.DisputedTerm(&theirs)
	return slices.DeleteFunc(slices.Clone(v.history), func(e entry) bool { return term != 0 && e.term >= term })
}

// isEmpty reports whether the view has found no trace of a saved state.
func (v *view) isEmpty() bool {
	return v.machine.Now() == 0 && len(v.Corrupt) == 0 && len(v.machine.Summary().Queues) == 0
}

// isLossy reports whether the machine may lack something that its history has added.
func (v *view) isLossy() bool { return len(v.Corrupt) > 0 || len(v.history) == 0 }
