package world

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/model"
	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/replica"
	nodestore "sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// If a quorum forgets committed entries, no guarantee holds for them, but the replica that still has them must not acknowledge the new
// leader's entries in their place, and must be saved before it is rebuilt. If its node rejoins first, it must stay in quarantine. Some runs
// end with such a replica. The forgotten entries are empty, or differ only in their leader, so the checks of the history still apply.

const (
	probeForkSaved replica.Probe = "scenario: replica with forgotten entries saved"
	probeForkKept  replica.Probe = "scenario: node with forgotten entries rejoined"
)

// forkLog runs that scenario on the leader of a shard in some runs, and reports whether it has.
func (t *failoverScenario) forkLog(p *process, shard int) bool {
	w := p.world
	id := topology.ShardID(shard)
	r := w.stream("fork")
	const truncatePercent, returnPercent, rejoinPercent, oneLeaderPercent = 40, 10, 12, 50
	truncates := w.plan.cluster.checkpoint <= 1000 && w.plan.cluster.keep <= 3 && r.Chance(truncatePercent)
	returns := truncates || r.Chance(returnPercent)
	rejoins := !returns && r.Chance(rejoinPercent) && w.plan.cluster.moving == 0 && p.loss == nil && w.disaster.strikes == 0
	if !w.plan.scenarios || (!returns && !rejoins) || w.faults.divergence != nil || !w.operator.isRedundant() {
		return false
	}

	common := p.status(shard)
	p.crash("keeps entries that the others forget")
	replaced := func() bool {
		terms := w.seen.Log.Terms[shard]
		return terms[len(terms)-1] > common.Term
	}
	w.expectWithin(recoveryTime, replaced, "%v has no leader %v after the crash of node %d", model.Shard(shard), recoveryTime, p.id)

	end := uint64(len(w.seen.Log.Terms[shard]) + r.Between(20, 50))
	keepsLog := returns && w.plan.cluster.checkpoint >= 1<<20
	if truncates || keepsLog { // the leader passes the forgotten entries, and offers the replica a snapshot or its own entries
		end = uint64(len(w.seen.Log.Terms[shard]))
		for range 60 {
			t.write(t.waiting[0], func() {})
			w.clients.awaitResponses()
		}
	}

	var forgedBoot uint64
	if (truncates || keepsLog) && !r.Chance(oneLeaderPercent) {
		forgedBoot = p.forgeOtherLeader(common)
	}
	if forgedBoot == 0 {
		p.commitEmptyEntries(common, end)
	}
	if rejoins && p.rejoinForked(common, r.Chance(50)) {
		return true
	}

	d := &divergence{at: p, shard: id, generation: p.generation(id), forked: true, forgedBoot: forgedBoot}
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

// rejoinForked starts a machine with a corrupt state, so that it rejoins before any leader can reveal the fork. It returns false if there
// is no state to corrupt. With commitLags, its log shows the entries after common as uncommitted.
func (p *process) rejoinForked(common replica.Status, commitLags bool) bool {
	w := p.world
	if !p.corruptState() {
		return false
	}
	if commitLags {
		p.forgetCommit(common)
	}

	p.start()
	w.operator.awaitEnd(func() string {
		if p.loss.rejoined && p.quarantine == nil {
			engine.Violate(model.OneBadNode, "", "node %d has deleted its quarantined replica of %v, whose committed entries the leader lacks",
				p.id, model.Shard(common.Shard))
		}
		return unless(p.loss.rejoined && p.metadata.KeepQuarantine, "node %d has not rejoined and marked its forked data as kept", p.id)
	})

	awaitRejoined(w)
	w.probe(probeForkKept)
	return true
}

// commitEmptyEntries extends the applied log of a stopped replica up to end.
func (p *process) commitEmptyEntries(s replica.Status, end uint64) {
	log := p.durableLog(s.Shard)

	var b disk.Batch
	for index := s.Applied + 1; index <= end; index++ {
		log.Append(&b, []*raftpb.Entry{{Index: &index, Term: &s.Term}})
	}
	log.SetHardState(&b, &raftpb.HardState{Term: &s.Term, Vote: log.HardState().Vote, Commit: &end})
	p.disk.Log.Tamper(&b)
}

// forgeOtherLeader attributes the last entry of a stopped leader's term to another process, as if a forgotten vote had elected two leaders
// that wrote equally many entries. It returns that process's boot, or 0 unless the log alone has such an entry.
func (p *process) forgeOtherLeader(s replica.Status) (boot uint64) {
	all := commandsIn(p.disk.Log.Durable(), s.Shard)
	nextTerm := slices.IndexFunc(p.world.seen.Log.Terms[s.Shard], func(term uint64) bool { return term > s.Term })
	stored, _ := nodestore.NewReadOnlyState(p.disk.State.Durable(), s.Shard, p.generation(s.Shard)).LoadApplied(codec.NextFormat)
	if len(all) == 0 || all[len(all)-1].GetIndex() != uint64(nextTerm-1) || stored.Index >= uint64(nextTerm-1) {
		return 0
	}

	last := all[len(all)-1]
	header, _, _ := nodestore.ReadEntry(last.Data, codec.NextFormat) // the scan has checked it
	commands := last.Data[len(codec.Append(nil, &header)):]
	header.Boot++

	var b disk.Batch
	forged := &raftpb.Entry{Index: last.Index, Term: last.Term, Data: append(codec.Append(nil, &header), commands...)}
	p.durableLog(s.Shard).Append(&b, []*raftpb.Entry{forged})
	p.disk.Log.Tamper(&b)
	return header.Boot
}

// forgetCommit makes a stopped replica's forgotten entries look uncommitted, and ends them with a copy of an earlier command, if the log
// has one. The replica must not run again.
func (p *process) forgetCommit(s replica.Status) {
	log := p.durableLog(s.Shard)
	if all := commandsIn(p.disk.Log.Durable(), s.Shard); len(all) > 0 {
		var b disk.Batch
		log.Append(&b, []*raftpb.Entry{{Index: new(log.Last() + 1), Term: &s.Term, Data: all[len(all)-1].Data}})
		log.SetHardState(&b, &raftpb.HardState{Term: &s.Term, Vote: log.HardState().Vote, Commit: &s.Applied})
		p.disk.Log.Tamper(&b)
	}
}
