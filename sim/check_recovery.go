package sim

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	shardstore "sqsd/node/store"
	"sqsd/sim/internal/engine"
)

// A recovery may discard the end of a shard's log, but only if the shard has lost its quorum, only what no survivor has in a more
// up-to-date log, and only what its plan has announced. The lost nodes must never lead again. The specification checks the history up to
// the first recovery, and the ledger (check_ledger.go) all of it.

// Recovering implements node.Observer. It reads the logs from the simulated disks.
func (o *replicaObserver) Recovering(shard node.ShardID) {
	w, d := o.world, o.world.disaster
	for _, p := range d.lost {
		if slices.Contains(d.confirmed, p.marker.Node) {
			d.condemn(p)
		}
	}
	w.checkQuorumIsLost(shard)
	w.forgetUnknownGroups()
	log := o.process.durableLog(shard)
	for _, p := range w.cluster() {
		if other := p.durableLog(shard); !p.isFenced() && compareLogs(other, log) > 0 {
			engine.Violate(model.Durable, "", "%v was recovered from node %d, whose log ends at entry %d, although node %d has a later one up to entry %d",
				model.Shard(shard), o.process.id, log.Last(), p.id, other.Last())
		}
	}
	kept, committed := log.Last(), w.observer.entries[shard]
	for i := log.Meta().Index + 1; i <= kept && i < uint64(len(committed)); i++ {
		if term, _ := log.Term(i); term != committed[i] {
			kept = i - 1
		}
	}
	d.ledger.recover(shard, kept)
	w.observer.rollBack(shard, kept)
	o.started, o.process.restored[shard] = false, w.Now()
	w.disturber.recoveryContinues(o.process)
}

// forgetUnknownGroups discards the groups that no survivor has heard of. The recovery undoes their creation, and may repeat it.
func (w *World) forgetUnknownGroups() {
	for _, group := range w.plan.groups() {
		shard := node.ShardID(group)
		isKnown := func(p *process) bool {
			return !p.isFenced() && (p.member(group) != nil || shardstore.HasShard(p.disk.Log.Durable, shard))
		}
		if w.observer.applied[shard] > 0 && !slices.ContainsFunc(w.cluster(), isKnown) {
			w.disaster.ledger.discard(shard, 1, 0)
			w.observer.rollBack(shard, 1)
			maps.DeleteFunc(w.observer.terms, func(t term, _ node.NodeID) bool { return t.shard == group })
		}
	}
}

// checkQuorumIsLost checks that the voters of a shard cannot have a quorum.
func (w *World) checkQuorumIsLost(shard node.ShardID) {
	voters := w.observer.members[shard].Voters
	isLost := func(id node.NodeID) bool { return !w.isCurrent(id) || w.byNode(id).isFenced() }
	if left := slices.DeleteFunc(slices.Clone(voters), isLost); len(left) > len(voters)/2 {
		engine.Violate(model.Durable, "", "%v was recovered, although its voters %v of %v are not lost", model.Shard(shard), left, voters)
	}
}

func (p *process) durableLog(shard node.ShardID) *shardstore.Log {
	log, _, err := shardstore.OpenLog(shard, p.disk.Log.Durable, 0, node.NewestFormat)
	if err != nil {
		engine.Violate(model.NoSilentCorruption, "", "cannot read the log of node %d, %v: %v", p.id, model.Shard(shard), err)
	}
	return log
}

func compareLogs(a, b *shardstore.Log) int {
	aTerm, _ := a.Term(a.Last())
	bTerm, _ := b.Term(b.Last())
	return cmp.Or(cmp.Compare(aTerm, bTerm), cmp.Compare(a.Last(), b.Last()))
}

// rollBack forgets the entries of a shard after an index.
func (o *observer) rollBack(shard node.ShardID, kept uint64) {
	w := o.world
	if o.cut == nil {
		o.cut = &historyCut{w.Now(), len(o.all), len(w.readings), len(w.archives)}
	}
	o.entries[shard] = o.entries[shard][:min(kept+1, uint64(len(o.entries[shard])))]
	o.shards[shard] = slices.DeleteFunc(o.shards[shard], func(c model.Commit) bool { return c.At.Index > kept })
	o.applied[shard], o.registryRecords[shard], o.members[shard] = min(o.applied[shard], kept), 0, node.Members{}
	w.causes.add(cause{what: "a recovery", kind: ofShard, shard: int(shard), from: w.Now(), to: w.Now()})
}

// historyCut is the end of the part of a history that precedes all recoveries.
type historyCut struct {
	at                         time.Duration
	commits, readings, backups int
}

// before returns the history as it was at the cut.
func (c *historyCut) before(h model.History) model.History {
	h.Commits, h.Readings, h.Repairs, h.DrainedAt = h.Commits[:c.commits], h.Readings[:c.readings], nil, 0
	h.Backups = h.Backups[:c.backups]
	h.Operations = slices.DeleteFunc(h.Operations, func(o model.Operation) bool { return o.Call > int64(c.at) })
	for i, o := range h.Operations {
		if o.Return > int64(c.at) {
			h.Operations[i] = model.Operation{Client: o.Client, ID: o.ID, Call: o.Call, Return: model.Never, Request: o.Request, Unknown: true}
		}
	}
	return h
}
