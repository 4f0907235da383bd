package sim

import (
	"go.etcd.io/raft/v3/raftpb"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/disk"
	nodestore "sqsd/node/store"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// If a quorum forgets committed entries, no guarantee holds for them, but the replica that still has them must not acknowledge the new
// leader's entries in their place, and must be saved before it is rebuilt. Some runs end with such a replica. The forgotten entries are
// empty, so the checks of the history still apply.

const probeForkSaved node.Probe = "trial: replica with forgotten entries saved"

// forkLog runs that trial on the leader of a shard in some runs, and reports whether it has.
func (t *failoverTrial) forkLog(p *process, shard int) bool {
	w, id := p.world, node.ShardID(shard)
	r := engine.NewRandom(w.plan.environment(), "fork")
	truncates := w.plan.cluster.checkpoint <= 1000 && w.plan.cluster.keep <= 3 && r.Chance(40)
	if !w.plan.trials || !truncates && !r.Chance(10) || w.faults.divergence != nil || !w.operator.isRedundant() {
		return false
	}
	common := p.status(shard)
	p.crash("keeps entries that the others forget")
	replaced := func() bool {
		terms := w.seen.Log.Terms[shard]
		return terms[len(terms)-1] > common.Term
	}
	if !w.Until(w.Now()+recoveryTime, replaced) {
		engine.Violate(model.Live, "", "%v has no leader %v after the crash of node %d", model.Shard(shard), recoveryTime, p.id)
	}
	end := uint64(len(w.seen.Log.Terms[shard]) + r.Between(20, 50))
	if truncates { // the replica will be offered a snapshot
		end = uint64(len(w.seen.Log.Terms[shard]))
		for range 60 {
			t.write(t.waiting[0], func() {})
			w.Until(w.Now()+recoveryTime, func() bool { return w.clients.open == 0 })
		}
	}
	p.commitEmptyEntries(id, common, end)
	d := &divergence{at: p, shard: id, generation: p.generation(id), forked: true}
	w.faults.divergence = d
	w.on.RaftSent.Subscribe(func(m event.RaftMessage) {
		if m.Shard == id && m.To == common.Member && m.Kind == raftpb.MsgHeartbeat && m.Commit > common.Last {
			engine.Violate(model.OneBadNode, "", "node %d counts node %d as a copy of entry %d of %v, which it does not have", m.Machine, p.id,
				m.Commit, model.Shard(shard))
		}
	})
	p.start()
	if !w.Until(w.Now()+catchingUp, d.isOver) || !d.saved {
		engine.Violate(model.OneBadNode, "", "node %d has not saved and replaced its replica of %v, whose committed entries the leader lacks",
			p.id, model.Shard(shard))
	}
	w.probe(probeForkSaved)
	return true
}

// commitEmptyEntries extends the applied log of a stopped replica up to end.
func (p *process) commitEmptyEntries(shard node.ShardID, s node.Status, end uint64) {
	log, _, err := nodestore.OpenLog(shard, p.disk.Log.Durable(), 0, node.NextFormat)
	if err != nil {
		engine.Violate(model.Durable, "", "cannot read the log of node %d: %v", p.id, err)
	}
	var b disk.Batch
	for index := s.Applied + 1; index <= end; index++ {
		log.Append(&b, []*raftpb.Entry{{Index: &index, Term: &s.Term}})
	}
	log.SetHardState(&b, &raftpb.HardState{Term: &s.Term, Vote: log.HardState().Vote, Commit: &end})
	p.disk.Log.Tamper(&b)
}

// hasForked reports whether a machine's replica is the one with the forgotten entries, which the canonical log lacks.
func (p *process) hasForked(shard node.ShardID) bool {
	d := p.world.faults.divergence
	return d != nil && d.forked && d.at == p && d.shard == shard && p.generation(shard) == d.generation
}
