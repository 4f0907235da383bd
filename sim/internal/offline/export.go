package offline

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"reflect"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/salvage"
	"sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// CheckLostStores checks that the offline tools report the loss of a log entry, of the log or of the state, and still find the rest.
func CheckLostStores(config replica.Config, log, state *memdisk.Content) {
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

// Repaired is the result of a repair of all shards.
type Repaired struct {
	Shards      []*queue.Machine
	Affected    []queue.Corruption
	Quarantined []model.BackupMessage
}

// CheckCorruptExport checks that an export of a corrupt state has the same content as its repair, if both report the same losses. They need
// not, because only a repair knows where keys are unreadable. commits are the commands of the run, by shard.
func CheckCorruptExport(config replica.Config, log, state disk.Reader, repaired Repaired, commits [][]model.Commit) {
	var all []*queue.Machine
	var affected []queue.Corruption
	for shard := range repaired.Shards {
		config.Shard = topology.ShardID(shard)
		m, some, err := salvage.Read(config, log, state)
		if err != nil {
			return
		}
		all = append(all, m)
		affected = append(affected, some...)
	}

	for shard, m := range all {
		isHit := func(d queue.Corruption) bool { _, found := m.Lookup(d.Queue); return found }
		if slices.Equal(affected, repaired.Affected) && slices.ContainsFunc(affected, isHit) {
			compareExport(config.Shards, shard, all, repaired, commits)
		}
	}
}

// compareExport compares one shard of an export with its repair.
func compareExport(initialShards, shard int, exported []*queue.Machine, repaired Repaired, commits [][]model.Commit) {
	got, want := contentOf(exported[shard]).messages, contentOf(repaired.Shards[shard]).messages
	for later := max(shard+1, initialShards); later < len(exported); later++ {
		isOwner := func(name string) bool { return int(topology.OwnerOf(name, initialShards, later+1)) == later }
		for _, name := range exported[later].Summary().Queues {
			if isOwner(name) { // an export omits a queue that a split has moved
				delete(got, name)
			}
		}

		// A corrupt shard may keep or recreate a queue that the later shard has deleted. A repair that finds the deletion quarantines this stale
		// copy, and an export includes what a repair quarantines.
		for _, c := range commits[later] {
			if req, ok := c.Request.(*wire.DeleteQueueRequest); ok && c.Err == nil && isOwner(req.Name) && want[req.Name] == nil {
				dropQuarantined(got, req.Name, repaired.Quarantined)
			}
		}
	}

	if !reflect.DeepEqual(got, want) {
		engine.Violate(model.Durable, "", "the export and the repair of a corrupt state have different messages in %v: %v", model.Shard(shard),
			model.Compare("the export", got, want))
	}
}

// dropQuarantined removes the messages of a queue that the repair has quarantined.
func dropQuarantined(messages map[string][]wire.PeekedMessage, name string, quarantined []model.BackupMessage) {
	messages[name] = slices.DeleteFunc(messages[name], func(m wire.PeekedMessage) bool {
		return slices.ContainsFunc(quarantined, func(a model.BackupMessage) bool { return a.Queue == name && a.ID == m.Message.MessageID })
	})
	if len(messages[name]) == 0 {
		delete(messages, name)
	}
}

// exportCopies derives damaged copies from one intact replica, and compares their export with that of the replica.
type exportCopies struct {
	config     replica.Config
	r          engine.Random
	log, state *memdisk.Content // only the shard's keys
	raft       *store.Log
	applied    uint64
	want       exported
}

// exported is the content of an export of one shard.
type exported struct {
	stored, inTransfer []queue.BackupMessage
	now                wire.Time
	ingested           uint64 // the latest migration into the shard that has ended
}

func (e exported) has(body string) bool {
	is := func(m queue.BackupMessage) bool { return m.Body == body }
	return slices.ContainsFunc(e.stored, is) || slices.ContainsFunc(e.inTransfer, is)
}

// CheckExportOfCopies damages copies of a replica, and checks their export. It needs a log that is well ahead of the state.
func CheckExportOfCopies(config replica.Config, log, state *memdisk.Content, r engine.Random) {
	shard := config.Shard
	lo, hi := store.StateRange(shard)
	c := exportCopies{config: config, r: r, log: copyRange(log, logPrefix(shard), logPrefix(shard+1)), state: copyRange(state, lo, hi)}
	l, found, err := store.OpenLog(shard, c.log, 0, c.config.Format)
	if err != nil || !found {
		return
	}

	applied, _ := store.NewReadOnlyState(c.state, shard, l.Meta().Generation).LoadApplied(c.config.Format) // zero before a checkpoint
	c.raft = l
	c.applied = max(applied.Index, 1)
	if c.applied < l.Meta().Index || c.applied+3 > l.Last() {
		return
	}

	c.want = c.export(c.without())
	engine.OneOf(c.r, c.checkRedundantGaps, c.checkGap, c.checkFork, c.checkCorruptStates)()
}

// logPrefix and entryKey follow node/store/records.go.
func logPrefix(shard topology.ShardID) []byte {
	return binary.BigEndian.AppendUint32([]byte{'l'}, uint32(shard))
}

func entryKey(shard topology.ShardID, index uint64) []byte {
	return binary.BigEndian.AppendUint64(append(logPrefix(shard), 'e'), index)
}

func copyRange(from *memdisk.Content, lo, hi []byte) *memdisk.Content {
	to := memdisk.New()
	_ = from.Scan(lo, hi, func(key, value []byte) bool { // memory cannot fail
		to.Tree.Set(memdisk.Record{Key: slices.Clone(key), Value: slices.Clone(value)})
		return true
	})
	return to
}

// without returns a copy that has lost the given entries.
func (c *exportCopies) without(indexes ...uint64) salvage.Copy {
	log := c.log.Clone()
	damaged := salvage.Copy{Node: c.config.Node, Log: log, State: c.state}
	for _, index := range indexes {
		log.Tree.Delete(memdisk.Record{Key: entryKey(c.config.Shard, index)})
		damaged.LogErr = disk.ErrCorrupt
	}
	return damaged
}

func (c *exportCopies) index(first, last uint64) uint64 {
	return first + uint64(c.r.IntN(int(last-first+1)))
}

func (c *exportCopies) export(copies ...salvage.Copy) (got exported) {
	if c.r.Chance(50) {
		slices.Reverse(copies)
	}
	e, err := salvage.Export(c.config, copies)
	engine.NoError(err, model.Durable, "cannot export %v", model.Shard(c.config.Shard))

	m := e.Shards[c.config.Shard].Machine
	b, _ := queue.NewBackup(e.Machines()) // the other shards are missing
	for _, name := range m.Summary().Queues {
		b.Queue(m, name, func(next *queue.BackupMessage) bool { got.stored = append(got.stored, *next); return true })
	}
	b.InTransfer(func(next *queue.BackupMessage) { got.inTransfer = append(got.inTransfer, *next) })

	got.now = m.Now()
	got.ingested = m.Summary().Ingested
	engine.NoError(m.Err(), model.Durable, "cannot write the export of %v", model.Shard(c.config.Shard))
	return got
}

func (c *exportCopies) requireAll(got exported, what string, mayLack func(body string) bool) {
	for _, m := range c.want.stored {
		if !got.has(m.Body) && !mayLack(m.Body) {
			engine.Violate(model.Durable, m.Queue, "the export of %s omits the readable message %.20q", what, m.Body)
		}
	}
}

// checkRedundantGaps loses only entries that the checkpoint covers or that the other copy has, so nothing may change.
func (c *exportCopies) checkRedundantGaps() {
	covered := c.index(c.raft.Meta().Index, c.applied)
	first := c.index(c.applied+1, c.raft.Last()-2)
	a, b := c.without(covered, first), c.without(c.index(first+2, c.raft.Last()))
	if got := c.withoutIncomingQueue(c.export(a, b)); !reflect.DeepEqual(got, c.want) {
		engine.Violate(model.Durable, "", "two copies of %v that lack different entries export %d messages, which differ from its %d: %v",
			model.Shard(c.config.Shard), len(got.stored), len(c.want.stored), model.Compare("", got, c.want))
	}
}

// withoutIncomingQueue removes the messages of a queue that a split is still copying into the intact replica. A damaged log may have lost
// the end of that split, so its export has them, under a placeholder name.
func (c *exportCopies) withoutIncomingQueue(e exported) exported {
	e.stored = lists.Filter(e.stored, func(m queue.BackupMessage) bool {
		var shard topology.ShardID
		var migration uint64
		_, err := fmt.Sscanf(m.Queue, "recovered-split-%d-%d", &shard, &migration)
		return err != nil || shard != c.config.Shard || migration <= c.want.ingested
	})
	return e
}

func (c *exportCopies) checkGap() {
	index := c.index(c.applied+1, c.raft.Last())
	lost, _ := c.log.Get(entryKey(c.config.Shard, index))
	wasAddedThere := func(body string) bool { // an undelete has only the message's ID
		isNamed := func(m queue.BackupMessage) bool { return m.Body == body && bytes.Contains(lost, []byte(m.ID)) }
		return bytes.Contains(lost, []byte(body)) || slices.ContainsFunc(c.want.stored, isNamed)
	}
	c.requireAll(c.export(c.without(index)), "a log with a gap", wasAddedThere)
}

// checkFork adds a copy whose log was truncated and then continued by a later leader.
func (c *exportCopies) checkFork() {
	index := c.index(c.applied+1, c.raft.Last())
	term, _ := c.raft.Term(c.raft.Last())
	fork := func(entries ...*raftpb.Entry) salvage.Copy {
		var b disk.Batch
		log := c.log.Clone()
		l, _, _ := store.OpenLog(c.config.Shard, log, 0, c.config.Format)
		l.Append(&b, entries)
		_ = log.Write(&b) // memory cannot fail
		return salvage.Copy{Node: c.config.Node, Log: log, State: c.state}
	}

	election := &raftpb.Entry{Index: &index, Term: new(term + 1)}
	tick := store.EntryHeader{Format: codec.NewestFormat, Stamp: queue.Stamp{Time: c.want.now + 1, Limits: queue.DefaultLimits()}}
	later := fork(election, &raftpb.Entry{Index: new(index + 1), Term: election.Term, Data: codec.Append(nil, &tick)})

	common := c.export(fork(election))
	alone := c.export(later)
	hasExpired := func(body string) bool { return common.has(body) && !alone.has(body) }
	c.requireAll(c.export(c.without(), later), "forked logs", hasExpired)
}

// checkCorruptStates makes each message unreadable in one of two copies.
func (c *exportCopies) checkCorruptStates() {
	prefix := store.GenerationPrefix(c.config.Shard, c.raft.Meta().Generation)
	first, second := c.state.Clone(), c.state.Clone()
	c.state.Tree.Scan(func(record memdisk.Record) bool {
		if key, ok := bytes.CutPrefix(record.Key, prefix); ok && store.IsMessageKey(key) {
			engine.OneOf(c.r, first, second).Tree.Delete(record)
		}
		return true
	})

	a, b := c.without(), c.without()
	a.State, b.State = first, second
	c.requireAll(c.export(a, b), "two corrupt states", func(string) bool { return false })
}
