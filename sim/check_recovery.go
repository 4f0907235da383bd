package sim

import (
	"cmp"
	"slices"

	"sqsd/model"
	"sqsd/node"
	shardstore "sqsd/node/store"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// A recovery may discard the end of a shard's log, but only if the shard has lost its quorum, only what no survivor has in a more
// up-to-date log, and only what its plan has announced. The lost nodes must never lead again. The history records each rollback,
// and package model checks what follows it.

func checkRecoveries(w *World) {
	w.on.Recovering.Subscribe(func(r event.Replica) { checkRecovery(w, w.machine(r.Machine), r.Shard) })
	wasSoleVoter := map[event.Replica]bool{} // it is a quorum by itself, and leads before it meets a survivor
	w.on.MembersChanged.Subscribe(func(e event.Members) {
		if len(e.After.Voters) == 1 {
			wasSoleVoter[w.machineOf(e.After.Voters[0]).replica(int(e.Shard))] = true
		}
	})
	w.on.LeaderChanged.Subscribe(func(e event.Progress) {
		if e.Status.Leading && w.machine(e.Machine).isFenced() && !wasSoleVoter[e.Replica] {
			engine.Violate(model.Linearizable, "", "node %d leads %v, although a recovery has declared it lost", e.Machine, model.Shard(e.Shard))
		}
	})
}

// checkRecovery compares the logs on the simulated disks, and publishes which committed entries the recovery discards.
func checkRecovery(w *World, survivor *process, shard node.ShardID) {
	checkQuorumIsLost(w, survivor, shard)
	forgetUnknownGroups(w)
	log := survivor.durableLog(shard)
	for _, p := range w.cluster() {
		if !p.isAbandoned() && compareLogs(p.durableLog(shard), log) > 0 {
			engine.Violate(model.Durable, "",
				"%v was recovered from node %d, whose log ends at entry %d, although node %d has a later one up to entry %d",
				model.Shard(shard), survivor.id, log.Last(), p.id, p.durableLog(shard).Last())
		}
	}
	kept, committed := log.Last(), w.seen.Log.Terms[shard]
	for i := log.Meta().Index + 1; i <= kept && i < uint64(len(committed)); i++ {
		if term, _ := log.Term(i); term != committed[i] {
			kept = i - 1
		}
	}
	w.on.RolledBack.Publish(event.Rollback{Shard: shard, Kept: kept})
}

// forgetUnknownGroups discards the groups that no survivor has heard of. The recovery undoes their creation, and may repeat it.
func forgetUnknownGroups(w *World) {
	for _, group := range w.plan.groups() {
		shard := node.ShardID(group)
		isKnown := func(p *process) bool {
			return !p.isAbandoned() && (p.member(group) != nil || shardstore.HasShard(p.disk.Log.Durable(), shard))
		}
		if w.seen.Members.Applied[shard] > 0 && !slices.ContainsFunc(w.cluster(), isKnown) {
			w.on.RolledBack.Publish(event.Rollback{Shard: shard, Kept: 1, Forgotten: true})
		}
	}
}

// checkQuorumIsLost checks that the voters of a shard cannot have a quorum.
func checkQuorumIsLost(w *World, survivor *process, shard node.ShardID) {
	voters := w.seen.Members.Of[shard].Voters
	if known := survivor.status(int(shard)).Members.Voters; len(known) > len(voters) {
		voters = known // it does not know that a removal is committed, and needs the larger quorum to find out
	}
	hasLeft := func(id node.NodeID) bool { // a removed voter can vote only until it deletes its replica
		return !w.seen.Members.Of[shard].IsVoter(id) && w.byNode(id).durableLog(shard).Last() == 0
	}
	isLost := func(id node.NodeID) bool { return !w.isCurrent(id) || w.byNode(id).isAbandoned() || hasLeft(id) }
	if left := slices.DeleteFunc(slices.Clone(voters), isLost); len(left) >= check.Quorum(len(voters)) {
		engine.Violate(model.Durable, "", "%v was recovered, although its voters %v of %v are not lost", model.Shard(shard), left, voters)
	}
}

func (p *process) durableLog(shard node.ShardID) *shardstore.Log {
	log, _, err := shardstore.OpenLog(shard, p.disk.Log.Durable(), 0, node.NewestFormat)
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
