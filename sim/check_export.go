package sim

import (
	"errors"
	"fmt"
	"reflect"
	"slices"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
	"sqsd/node/queue"
	"sqsd/node/salvage"
	"sqsd/node/store"
	"sqsd/sim/internal/engine"
)

// checkExport reads each shard from the disk of one of its voters, as sqsd check and sqsd export do. They must find no corruption, and
// exactly the specification's state.
func checkExport(w *World, r engine.Random) {
	var all []*queue.Machine
	var barrier []model.Position
	for shard := range w.shards() {
		voters := slices.DeleteFunc(w.sound(), func(p *process) bool {
			s := p.status(shard)
			return s.Applied == 0 || s.Applied+1 < uint64(len(w.seen.Log.Terms[shard])) || !slices.Contains(s.Members.Voters, p.marker.Node) ||
				!slices.Equal(s.Members.Voters, w.seen.Members.Of[shard].Voters) || w.faults.divergence.excuses(p, shard)
		})
		if len(voters) == 0 {
			return
		}
		p := oneOf(r, voters...)
		config, log, state := p.repairConfig(), p.disk.Log.Visible, p.disk.State.Visible
		config.Shard = node.ShardID(shard)
		checkpoint := state
		if !membersChanged(w) && !w.seen.Log.WasRecovered() { // an idle node has saved everything, so only a crash leaves entries to replay
			checkpoint = p.disk.State.Durable()
		}
		m, affected, err := salvage.Read(config, log, checkpoint)
		corrupt, stateErr := salvage.CheckState(config, log, state)
		if err = errors.Join(err, stateErr, salvage.CheckLog(config, log)); err != nil || len(affected)+len(corrupt) > 0 {
			engine.Violate(model.NoSilentCorruption, "", "the intact disk of node %d counts as corrupt in %v: queues %s, error %v", p.id,
				model.Shard(shard), fmt.Sprint(affected, corrupt), err)
		}
		at, isCurrent := p.positionOf(shard, m)
		if !isCurrent {
			return
		}
		if m.Now() > 0 && (!salvage.HasData(config, log, state) || salvage.HasLeft(config, log, state)) {
			engine.Violate(model.Durable, "", "an export of node %d takes its replica of %v for absent or stale", p.id, model.Shard(shard))
		}
		checkLostStores(config, log, state)
		all, barrier = append(all, m), append(barrier, at)
	}
	if slices.ContainsFunc(all, func(m *queue.Machine) bool { return int(m.Summary().Shards) > len(all) }) {
		return // a split has just begun
	}
	export, err := readMachines(all)
	if err != nil {
		engine.Violate(model.AtomicMoves, "", "cannot export the intact disks: %v", err)
	}
	export.Name, export.Barrier = "the export", w.plan.withAllShards(barrier)
	w.backups.submit(export)
}

// checkLostStores checks that the offline tools report the loss of a log entry, of the log or of the state, and still find the rest.
func checkLostStores(config node.Config, log, state *memdisk.Content) {
	require := func(holds bool, what string) {
		if !holds {
			engine.Violate(model.NoSilentCorruption, "", "sqsd check or export mishandles the loss of %s in %v", what, model.Shard(config.Shard))
		}
	}
	l, _, _ := store.OpenLog(config.Shard, log, 0, config.Format) // it has been checked
	meta := l.Meta()
	if meta.Index > meta.FirstApplied().Index {
		_, err := salvage.CheckState(config, log, salvage.Unreadable{})
		require(err != nil, "the state")
		m, _, err := salvage.Read(config, salvage.Unreadable{}, state)
		require(err != nil && m != nil && salvage.HasData(config, salvage.Unreadable{}, state), "the log")
	}
	if l.Last() > meta.Index+1 {
		log = log.Clone()
		log.Tree.Delete(memdisk.Record{Key: entryKey(config.Shard, meta.Index+1)})
		m, _, err := salvage.Read(config, log, state)
		require(err != nil && m != nil && salvage.CheckLog(config, log) != nil, "a log entry")
	}
}

// checkCorruptExport checks that an export of a corrupt state has the same content as its repair, if both report the same losses. They need
// not, because only a repair knows where keys are unreadable.
func checkCorruptExport(config node.Config, log, state disk.Reader, repaired []*queue.Machine, reported []queue.Corruption) {
	var all []*queue.Machine
	var affected []queue.Corruption
	for shard := range repaired {
		config.Shard = node.ShardID(shard)
		m, some, err := salvage.Read(config, log, state)
		if err != nil {
			return
		}
		all, affected = append(all, m), append(affected, some...)
	}
	for shard, m := range all {
		isHit := func(d queue.Corruption) bool { _, found := m.Lookup(d.Queue); return found }
		if slices.Equal(affected, reported) && slices.ContainsFunc(reported, isHit) &&
			!reflect.DeepEqual(contentOf(m).messages, contentOf(repaired[shard]).messages) {
			engine.Violate(model.Durable, "", "the export and the repair of a corrupt state have different messages in %v", model.Shard(shard))
		}
	}
}
