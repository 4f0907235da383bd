package sim

import (
	"bytes"
	"errors"
	"slices"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
	"sqsd/node/salvage"
	"sqsd/node/store"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/sim/internal/simdisk"
)

// checkBusyRepairs repairs copies of states that were saved during the chaos, above all those with several messages in transfer. The repair
// phase rarely sees one.
func checkBusyRepairs(w *World) {
	r, left, saved := engine.NewRandom(w.plan.environment(), "busy repairs"), 2*repairs, false
	next := r.Duration(0, w.plan.Chaos)
	w.on.StateSaved.Subscribe(func(event.StateWrite) { saved = true })
	w.on.Advanced.Subscribe(func(e event.Progress) {
		p := w.machine(e.Machine)
		if saved && left > 0 && e.Status.Failed == nil && e.Shard != node.ControlShard &&
			(e.State.Transfers() > 1 && r.Chance(10) || w.Now() > next && next < w.plan.Chaos) && slices.Contains(w.sound(), p) {
			left, next = left-1, w.Now()+r.Duration(0, w.plan.Chaos)
			checkBusyRepair(p, e.Shard, r)
			checkExportOfCopies(p, e.Shard)
		}
		saved = false
	})
}

// checkBusyRepair checks that unreadable messages in a shard's queues cost no message in transfer, and that the log still applies.
func checkBusyRepair(p *process, shard node.ShardID, r engine.Random) {
	old := &holed{Content: p.disk.State.Visible.Clone()}
	meta, err := store.ReadLogMeta(p.disk.Log.Visible, shard, node.NextFormat)
	isMissing := func(err error) bool {
		if err != nil && !errors.Is(err, disk.ErrNotFound) {
			engine.Violate(model.NoSilentCorruption, "", "a repair cannot read %v on the intact disk of node %d: %v", model.Shard(shard), p.id, err)
		}
		return err != nil
	}
	if isMissing(err) {
		return
	}
	config := p.repairConfig()
	config.Shard = shard
	open := func() *store.State { return store.NewReadOnlyState(old.Content, shard, meta.Generation) }
	if applied, err := open().LoadApplied(config.Format); isMissing(err) || applied.Index < meta.Index {
		return // it is installing a snapshot
	}
	checkCheckpointRepairs(p.world, config, open, r)
	if meta.Index == meta.FirstApplied().Index {
		return // a repair ignores the state if it has the whole log
	}
	prefix, n, i := store.GenerationPrefix(shard, meta.Generation), old.Tree.Len(), 0
	old.Tree.Scan(func(record memdisk.Record) bool {
		if key, ok := bytes.CutPrefix(record.Key, prefix); ok && store.IsMessageKey(key) && len(old.holes) < 3 && r.Chance(50) {
			at := min(999, (i*1000+n-1)/n)
			if hole := simdisk.NewCorruption(old.Content, at, at); hole.Contains(record.Key) {
				old.holes = append(old.holes, hole)
			}
		}
		i++
		return true
	})
	m, affected, err := salvage.Read(config, p.disk.Log.Visible, old)
	if err == nil {
		err = m.Check()
	}
	if err != nil {
		engine.Violate(model.NoSilentCorruption, "", "unreadable messages keep node %d from salvaging %v: %v", p.id, model.Shard(shard), err)
	}
	for _, d := range affected {
		if d.Queue == "" && d.Lost > 0 {
			engine.Violate(model.Durable, "", "a repair of node %d drops %d readable messages in transfer", p.id, d.Lost)
		}
	}
}
