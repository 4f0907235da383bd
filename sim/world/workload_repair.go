package world

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/backup"
	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/salvage"
	"sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/sim/internal/offline"
	"sqsd/sim/internal/simdisk"
)

// A single-node server repairs a corrupt state store by rebuilding it from the readable remainder and its log. The simulator runs
// this repair on copies of the nodes' disks while no request is in flight. At the end of the run the specification checks the
// rebuilt state.
//
// Blind spots: the copies in an export derive from one replica of one shard, and lose records rather than files. A repaired state
// serves no sends or receives, and never meets the other shards.

var repairWorkload = workload{
	setUp: checkBusyRepairs, check: repairPhase,
	probes: rarities{probeRepaired: common, probeRepairImpossible: common},
}

func repairPhase(w *World) {
	w.Until(w.Now()+recoveryTime, func() bool { return w.backups.running == 0 }) // the barrier of one in progress would straddle this instant

	r := w.stream("repairs")
	for range offline.Repairs {
		if sound := w.sound(); len(sound) > 0 && !membersChanged(w) { // a repair rejects a log in which members change
			checkRepair(w, oneOf(r, sound...), r)
		}
	}

	checkExport(w, r)
	if w.backups.latest != nil {
		checkCorruptBackup(w.backups.latest, r)
	}
}

// positionOf returns the position of a state that was read from the node's disk, if that is the end of the committed log.
func (p *process) positionOf(shard int, m *queue.Machine) (at model.Position, isCurrent bool) {
	s := p.members[shard].replica.Status()
	log := p.world.seen.Log.Commands[shard]
	at = p.world.seen.Log.Position(replica.Position{Shard: topology.ShardID(shard), Index: s.Applied, Read: true, Time: s.Time})
	// The times differ if the node has not yet learned that one more entry is on its disk.
	return at, s.Last == s.Applied && at.Index >= lastPosition(log).Index && m.Now() == s.Time
}

func (p *process) repairConfig() replica.Config {
	w := p.world
	config := w.plan.config(p.id)
	config.Node = p.metadata.Node
	config.Shards = w.plan.cluster.first()
	config.Format = codec.NextFormat
	config.Account, config.Region = account, region
	return config
}

func checkRepair(w *World, p *process, r engine.Random) {
	// A single-node server has an added shard on its disk before any other shard hears of it.
	if len(p.members) < w.shards() || !store.HasShard(p.disk.Log.Durable(), topology.ShardID(w.shards()-1)) {
		return
	}

	config := p.repairConfig()
	log := p.disk.Log.Durable().Clone()
	made := offline.Store{Content: memdisk.New()}
	old := &holed{Content: p.disk.State.Durable().Clone()}
	for range r.Between(0, 2) {
		first := r.Between(0, 999)
		old.holes = append(old.holes, simdisk.NewCorruption(old.Content, first, min(1000, first+oneOf(r, 1, 10, 100))))
	}

	hit, quarantined, err := rebuildState(p, log, old, made)
	p.printf("repairs its state: %d unreadable ranges, affected %+v, error %v", len(old.holes), hit, err)
	if errors.Is(err, disk.ErrCorrupt) && old.gaps > 0 {
		w.probe(probeRepairImpossible)
		return
	}

	var all []*queue.Machine
	for shard := 0; shard < len(p.members) && err == nil; shard++ {
		var m *queue.Machine
		config.Shard = topology.ShardID(shard)
		if m, _, err = salvage.Read(config, log, made); err == nil {
			err = m.Check()
		}
		all = append(all, m)
	}
	engine.NoError(err, model.NoSilentCorruption, "cannot repair the state of node %d", p.id)

	repair := model.Repair{Quarantined: quarantined, Unreadable: old.bodies(), Checkpoints: old.checkpoints(log, len(all))}
	repair.Backup, err = readExport(backup.Local(all, nil))
	engine.NoError(err, model.AtomicMoves, "the repaired state of node %d has duplicate or missing messages", p.id)
	checkNothingDestroyed(config, log, old, &repair, len(all))
	checkReportedLosses(p, old, log, hit)

	for shard, m := range all {
		at, isCurrent := p.positionOf(shard, m)
		if !isCurrent {
			return
		}
		repair.Barrier = append(repair.Barrier, at)
	}

	if len(hit) > 0 {
		repaired := offline.Repaired{Shards: all, Affected: hit, Quarantined: quarantined}
		offline.CheckCorruptExport(config, log, old, repaired, w.seen.Log.Commands[:])
	}

	repair.Barrier = w.plan.withAllShards(repair.Barrier)
	for _, d := range hit {
		if d.Found || strings.HasPrefix(d.Queue, "#") {
			d.Queue = ""
		}
		repair.Affected = append(repair.Affected, model.AffectedQueue{Name: d.Queue, Ambiguous: d.IsAmbiguous()})
	}

	w.probe(probeRepaired)
	if old.gaps > 0 {
		w.on.reporting.Subscribe(func(r *Report) { r.History.Repairs = append(r.History.Repairs, repair) })
		return
	}
	repair.Name = fmt.Sprintf("the state that node %d rebuilt from its log", p.id) // the state is intact, so nothing may differ
	w.backups.submit(repair.Backup)
}

const (
	probeRepaired         replica.Probe = "repair: complete"
	probeRepairImpossible replica.Probe = "repair: applied index unreadable"
)

// holed is a store with unreadable ranges. It implements salvage.CorruptStore.
type holed struct {
	*memdisk.Content
	holes []*simdisk.Corruption
	gaps  int
}

func (h *holed) Gaps() int { return h.gaps }

func (h *holed) isLost(key []byte) bool {
	return slices.ContainsFunc(h.holes, func(c *simdisk.Corruption) bool { return c.Contains(key) })
}

// Get implements disk.Reader.
func (h *holed) Get(key []byte) ([]byte, error) {
	if h.isLost(key) {
		h.gaps++
		return nil, disk.ErrNotFound
	}
	return h.Content.Get(key)
}

// Scan implements disk.Reader.
func (h *holed) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	return h.Content.Scan(lo, hi, func(key, value []byte) bool {
		if h.isLost(key) {
			h.gaps++
			return true
		}
		return f(key, value)
	})
}

var bodyPattern = regexp.MustCompile(`(\{"id":")?m-\d+-\d+`)

// bodies returns the body prefixes of the messages in the unreadable ranges.
func (h *holed) bodies() (all []string) {
	for _, r := range h.lostRecords() {
		all = append(all, bodyPattern.FindAllString(string(r.Value), -1)...)
	}
	return all
}

func (h *holed) lostRecords() []memdisk.Record {
	return lists.Filter(h.Tree.Items(), func(r memdisk.Record) bool { return h.isLost(r.Key) })
}

// checkpoints reads the intact store to find where the replay of each shard starts, and which copies from topics are in the holes.
func (h *holed) checkpoints(log disk.Reader, shards int) map[uint32]model.Checkpoint {
	const outboxes, end = "\x00\x00\x00\x00\x00\x00\x00\x00o", "\x00\x00\x00\x00\x00\x00\x00\x00p" // see node/queue/internal/keys/keys.go
	all := map[uint32]model.Checkpoint{}
	for shard := range topology.ShardID(shards) {
		meta, err := store.ReadLogMeta(log, shard, codec.NextFormat)
		if err != nil || meta.Index <= meta.FirstApplied().Index {
			continue
		}

		intact := store.NewReadOnlyState(h.Content, shard, meta.Generation)
		corrupt := store.NewReadOnlyState(&holed{Content: h.Content, holes: h.holes}, shard, meta.Generation) // counts its own gaps
		applied, err := intact.LoadApplied(codec.NextFormat)
		c := model.Checkpoint{Index: applied.Index}
		err = errors.Join(err, intact.Scan([]byte(outboxes), []byte(end), func(key, _ []byte) bool {
			route := queue.Route(binary.BigEndian.Uint32(key[len(outboxes):]))
			number := binary.BigEndian.Uint64(key[len(key)-8:])
			if _, err := corrupt.Get(key); err != nil && route.CarriesCopies() {
				c.UnreadableCopies = append(c.UnreadableCopies, model.OutboxEntry{To: route.Shard(), Number: number})
			}
			return true
		}))

		engine.NoError(err, model.NoSilentCorruption, "cannot read the intact state of shard %d", shard)
		all[uint32(shard)] = c
	}
	return all
}

// membersChanged reports whether any shard has had other members.
func membersChanged(w *World) bool {
	return slices.ContainsFunc(w.processes, func(p *process) bool { return len(p.ids) > 0 && p.ids[len(p.ids)-1] != p.id }) ||
		w.plan.cluster.spares > 0 || slices.ContainsFunc(w.seen.Members.Of[:], func(m topology.Members) bool { return len(m.Removed) > 0 })
}

// rebuildState repairs a state, and reads back the file of the quarantined messages.
func rebuildState(p *process, log disk.Reader, old *holed, made offline.Store) ([]queue.Corruption, []model.BackupMessage, error) {
	var buffer bytes.Buffer
	spool := backup.NewSpool(&buffer, &buffer)
	affected, _, err := salvage.Rebuild(p.repairConfig(), log, old, made, followRepair(p, spool))
	if err != nil {
		return affected, nil, err
	}
	quarantined, err := readExport(spool)
	return affected, quarantined.Messages, err
}

// checkNothingDestroyed checks that each readable message of a corrupt checkpoint is in the repaired state or quarantined. Few replays
// remove a wrong message, but none can know that it has not.
func checkNothingDestroyed(config replica.Config, log disk.Reader, old *holed, repair *model.Repair, shards int) {
	kept := map[string]bool{}
	for _, m := range slices.Concat(repair.Messages, repair.Quarantined) {
		kept[m.Body] = true
	}

	for shard := range topology.ShardID(shards) {
		if _, ok := repair.Checkpoints[uint32(shard)]; !ok {
			continue
		}

		config.Shard = shard
		meta, _ := store.ReadLogMeta(log, shard, config.Format) // the repair has read it
		s := store.NewReadOnlyState(old, shard, meta.Generation)
		if affected, _ := queue.Repair(s, config.Machine(nil), func() {}); len(affected) == 0 {
			continue
		}

		m, _ := queue.Open(s, config.Machine(nil)) // the repair has opened it
		if m.Copying() != "" {                     // a backup lists a migrating queue only in its new shard
			continue
		}

		for _, name := range m.Summary().Queues {
			new(queue.Backup).Queue(m, name, func(saved *queue.BackupMessage) bool {
				if !kept[saved.Body] {
					engine.Violate(model.Durable, name, "the replay on a corrupt state destroyed the readable message %.20q", saved.Body)
				}
				return true
			})
		}
	}
}

// checkBusyRepairs repairs copies of states that were saved during the chaos, especially those with several messages in transfer. The
// repair phase rarely sees one.
func checkBusyRepairs(w *World) {
	r := w.stream("busy repairs")
	left := 2 * offline.Repairs
	saved := false
	next := r.Duration(0, w.plan.Chaos)
	w.on.StateSaved.Subscribe(func(event.StateWrite) { saved = true })

	isDue := func(e event.Progress) bool {
		const inTransferPercent = 10
		switch {
		case !saved || left <= 0:
			return false
		case e.Status.Failed != nil || e.Shard == topology.ControlShard: // there are no queues to repair
			return false
		case e.State.Transfers() > 1 && r.Chance(inTransferPercent):
			return true
		}
		return w.Now() > next && next < w.plan.Chaos
	}

	w.on.Advanced.Subscribe(func(e event.Progress) {
		if p := w.machine(e.Machine); isDue(e) && slices.Contains(w.sound(), p) {
			left--
			next = w.Now() + r.Duration(0, w.plan.Chaos)
			config := p.repairConfig()
			config.Shard = e.Shard
			checkBusyRepair(p, config, r)
			offline.CheckExportOfCopies(config, p.disk.Log.Visible, p.disk.State.Durable(), instantStream(w, "export of copies"))
		}
		saved = false
	})
}

// instantStream returns a random stream for the current instant. The event's number would differ between a seed and its plan.
func instantStream(w *World, name string) engine.Random {
	return engine.NewNumberedRandom(w.plan.environment(), name, int(w.Now()))
}

func offlineRun(w *World, shard topology.ShardID) offline.Run {
	first := w.plan.cluster.first()
	return offline.Run{
		Sharding: w.plan.sharding(), RemoteQueue: unusedName(w, (int(shard)+1)%first), IsImported: isImported, Findings: &w.findings,
	}
}

// checkBusyRepair checks that unreadable messages in a shard's queues cost no message in transfer, and that the log still applies.
func checkBusyRepair(p *process, config replica.Config, r engine.Random) {
	const holePercent = 50
	shard := config.Shard
	old := &holed{Content: p.disk.State.Visible.Clone()}
	meta, err := store.ReadLogMeta(p.disk.Log.Visible, shard, codec.NextFormat)
	isMissing := func(err error) bool {
		if err != nil && !errors.Is(err, disk.ErrNotFound) {
			engine.Violate(model.NoSilentCorruption, "", "a repair cannot read %v on the intact disk of node %d: %v", model.Shard(shard), p.id, err)
		}
		return err != nil
	}
	if isMissing(err) {
		return
	}

	open := func() *store.State { return store.NewReadOnlyState(old.Content, shard, meta.Generation) }
	if applied, err := open().LoadApplied(config.Format); isMissing(err) || applied.Index < meta.Index {
		return // it is installing a snapshot
	}

	offline.CheckCheckpoint(offlineRun(p.world, shard), config, open, r, instantStream(p.world, "interrupted moves"))
	if meta.Index == meta.FirstApplied().Index {
		return // a repair ignores the state if it has the whole log
	}

	prefix := store.GenerationPrefix(shard, meta.Generation)
	n := old.Tree.Len()
	for i, record := range old.Tree.Items() {
		if key, ok := bytes.CutPrefix(record.Key, prefix); ok && store.IsMessageKey(key) && len(old.holes) < 3 && r.Chance(holePercent) {
			at := min(999, (i*1000+n-1)/n)
			if hole := simdisk.NewCorruption(old.Content, at, at); hole.Contains(record.Key) {
				old.holes = append(old.holes, hole)
			}
		}
	}

	m, affected, err := salvage.Read(config, p.disk.Log.Visible, old)
	if err == nil {
		err = m.Check()
	}
	engine.NoError(err, model.NoSilentCorruption, "unreadable messages keep node %d from salvaging %v", p.id, model.Shard(shard))

	for _, d := range affected {
		if d.Queue == "" && d.Lost > 0 {
			engine.Violate(model.Durable, "", "a repair of node %d drops %d readable messages in transfer", p.id, d.Lost)
		}
	}
}

// checkExport reads each shard from the disk of one of its voters, as sqsd check and sqsd export do. They must find no corruption, and
// exactly the specification's state.
func checkExport(w *World, r engine.Random) {
	var all []*queue.Machine
	var barrier []model.Position
	for shard := range w.shards() {
		voters := slices.DeleteFunc(w.sound(), func(p *process) bool {
			s := p.status(shard)
			if s.Applied == 0 || (s.Applied == 1 && !store.HasShard(p.disk.Log.Visible, topology.ShardID(shard))) { // a new shard has yet to write
				return true
			}
			return s.Applied+1 < uint64(len(w.seen.Log.Terms[shard])) || !slices.Contains(s.Members.Voters, p.metadata.Node) ||
				!slices.Equal(s.Members.Voters, w.seen.Members.Of[shard].Voters) || w.faults.divergence.isAt(p, shard)
		})
		if len(voters) == 0 {
			return
		}

		p := oneOf(r, voters...)
		config := p.repairConfig()
		log := p.disk.Log.Visible
		state := p.disk.State.Visible
		config.Shard = topology.ShardID(shard)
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
		offline.CheckLostStores(config, log, state)
		all = append(all, m)
		barrier = append(barrier, at)
	}

	if slices.ContainsFunc(all, func(m *queue.Machine) bool { return int(m.Summary().Shards) > len(all) }) {
		return // a split has just begun
	}

	export, err := readExport(backup.Local(all, nil))
	engine.NoError(err, model.AtomicMoves, "cannot export the intact disks")
	export.Name = "the export"
	export.Barrier = w.plan.withAllShards(barrier)
	w.backups.submit(export)
}
