package world

import (
	"bytes"
	"io"
	"math"
	"slices"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/replica"
	nodestore "sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// Fault model of divergence: a node restarts with another checksum in one replica, as if it had once applied an entry differently. Its
// responses stay correct, so all other checks still apply. The replica must be saved and replaced, and must propose nothing once it knows.
// No other replica may be reported as diverged, unless a snapshot has spread the checksum before its sender knew. The replacement is a
// membership change, so the operator makes no other one meanwhile.
//
// Blind spots: a diverged replica differs only in its checksum, in empty entries, or in an entry's leader (scenario_fork.go).

var faultDiverge = &faultKind{
	name: "diverge", about: "the node restarts with a replica that differs from the others",
	fields: []string{"shard"}, ownDraw: true, disconnects: true, betweenNodes: true,
	draw: func(f *faults, e *FaultEvent) {
		e.Shard = topology.ShardID(oneOf(f.random, f.world.groups()...))
	},
	subscribe: func(f *faults, on *events) {
		on.Probed.Subscribe(f.followDivergence)
		on.SnapshotInstalled.Subscribe(func(e event.Snapshot) { f.divergence.noteState(e.Replica, e.Index) })
		on.ReplicaOpened.Subscribe(func(e event.Progress) { f.divergence.noteState(e.Replica, e.Status.Applied) }) // a crash may hide an install
	},
	inject: func(f *faults, e FaultEvent) {
		w := f.world
		p := f.victim(e)
		if f.divergence != nil || !w.operator.isIdle() || !w.operator.isRedundant() || !p.open ||
			!w.seen.Members.Of[e.Shard].IsVoter(p.metadata.Node) {
			return
		}

		f.happens(e)
		p.crash("restarts with a diverged replica")
		defer f.restart(p, 0)
		generation := p.generation(e.Shard)
		if !p.alterChecksum(e.Shard, generation) {
			return
		}

		d := &divergence{at: p, shard: e.Shard, generation: generation}
		f.divergence = d
		done := w.operator.job(0)
		w.operator.await(d.isOver, func() {
			d.over = true
			done()
		})
	},
}

// divergence is the run's diverged replica.
type divergence struct {
	at         *process
	shard      topology.ShardID
	generation uint64 // the generation of the replica's state

	noticedIn  uint64 // the node's boot when it last noticed
	last       uint64 // the replica's last index at that time
	firstTerm  uint64 // the first term in which it could still propose; a crash may have cut its log of an earlier one
	sent       uint64 // its applied index when it last sent a snapshot without having noticed
	spread     bool   // another replica has installed that snapshot, so the two can outvote a correct one
	forked     bool   // see forkLog
	forgedBoot uint64 // see forgeOtherLeader
	saved      bool
	over       bool

	outvoted []topology.MemberID // the replicas that were reported as diverged
}

// generation returns the generation of a replica's state on the disk, or math.MaxUint64 if there is none.
func (p *process) generation(shard topology.ShardID) uint64 {
	meta, err := nodestore.ReadLogMeta(p.disk.Log.Durable(), shard, codec.NextFormat)
	if err != nil {
		return math.MaxUint64
	}
	return meta.Generation
}

// alterChecksum changes the checksum on the disk of a stopped replica, and reports whether it has one.
func (p *process) alterChecksum(shard topology.ShardID, generation uint64) (found bool) {
	var b disk.Batch
	lo := nodestore.GenerationPrefix(shard, generation)
	_ = p.disk.State.Durable().Scan(lo, nodestore.GenerationPrefix(shard, generation+1), func(key, value []byte) bool {
		found = nodestore.IsChecksumKey(key[len(lo):]) && codec.Format(value[0]) != codec.OldestFormat // a new shard has none yet
		if found {
			value = slices.Clone(value)
			value[len(value)-1] ^= 1
			b.Set(key, value)
		}
		return !found
	})

	p.disk.State.Tamper(&b)
	return found
}

// isOver reports whether the replica has been replaced by a snapshot, or deleted.
func (d *divergence) isOver() bool {
	p := d.at
	w := d.at.world
	if d.spread {
		return true
	}
	if !p.open || p.member(int(d.shard)) == nil {
		return p.retired
	}

	s := p.status(int(d.shard))
	if s.Diverged && p.boot == d.noticedIn {
		if log := w.seen.Log.Commands[d.shard]; len(log) > 0 {
			at := log[len(log)-1].At
			if at.Proposer == uint64(p.metadata.Node) && at.Index > d.last+1 && w.seen.Log.Terms[d.shard][at.Index] >= d.firstTerm {
				engine.Violate(model.NoSilentCorruption, "", "node %d proposed %v after it knew that its replica had diverged", p.id, at.Location())
			}
		}
	}
	return p.generation(d.shard) != d.generation && !s.Diverged
}

// checkNoticed reports the root cause if the operator has timed out because a running replica has not detected its divergence.
func (d *divergence) checkNoticed() {
	if d != nil && !d.over && d.noticedIn == 0 && d.at.open {
		engine.Violate(model.NoSilentCorruption, "", "node %d has not noticed that its replica of %v has diverged", d.at.id, model.Shard(d.shard))
	}
}

// isAt reports whether a machine has the replica that the simulator has altered.
func (d *divergence) isAt(p *process, shard int) bool {
	return d != nil && int(d.shard) == shard && d.at == p && !d.over
}

// hasSpread reports whether the replicas of a shard may have either checksum. The rest of their states must still be equal.
func (d *divergence) hasSpread(shard int) bool { return d != nil && int(d.shard) == shard && d.spread }

// explains reports whether a node has removed its replica because that had diverged.
func (d *divergence) explains(l lostZone) bool {
	isOutvoted := d != nil && d.shard == l.Shard && slices.Contains(d.outvoted, l.Before.ID(l.dropped.metadata.Node))
	return isOutvoted || d.isAt(l.dropped, int(l.Shard))
}

// noteState notes the state with which a replica starts, or continues after a snapshot.
func (d *divergence) noteState(r event.Replica, index uint64) {
	if d != nil && r.Shard == d.shard && r.Machine != d.at.id && 0 < index && index <= d.sent {
		d.spread = true
	}
}

// outvotedReplica is a replica that considers itself diverged, although the simulator has not altered it.
type outvotedReplica struct {
	*divergence
	shard int
}

// followsSpread allows each machine two replacements, since the first may bring it the checksum that loses in the end.
func (r outvotedReplica) followsSpread() bool {
	return r.hasSpread(r.shard) && len(r.outvoted) < 2*len(r.at.world.processes)
}

// followDivergence notes when the diverged replica sends a snapshot or detects its state. No other replica may report divergence.
func (f *faults) followDivergence(e event.Probe) {
	d := f.divergence
	p := f.world.machine(e.Machine)
	shard := int(e.Shard)
	switch e.Name {
	case replica.ProbeSnapshotSent:
		if !d.isAt(p, shard) {
			return
		}
		s := p.member(shard).replica.BasicStatus()
		if s.Diverged {
			engine.Violate(model.NoSilentCorruption, "", "node %d sends a snapshot of %v after it knew that its replica had diverged", p.id,
				model.Shard(shard))
		}
		d.sent = s.Applied
	case replica.ProbeReplicaDiverged:
		if !d.isAt(p, shard) && !isExcused(f.world, outvotedReplica{d, shard}) {
			engine.Violate(model.NoSilentCorruption, "", "the checksum of node %d differs from the others in %v", p.id, model.Shard(shard))
		}
		s := p.member(shard).replica.BasicStatus()
		d.noticedIn = p.boot
		d.last = s.Last
		d.firstTerm = s.Term
		if s.Leader != s.Member.Node() {
			d.firstTerm++
		}
		d.outvoted = lists.AppendNew(d.outvoted, s.Member)
	}
}

// probeDivergedSaved is the probe at which a node has saved a diverged replica.
const probeDivergedSaved replica.Probe = "operator: diverged replica saved"

func (d directory) KeepDiverged(shard topology.ShardID, _ uint64, write func(io.Writer) error) error {
	var file bytes.Buffer
	if err := write(&file); err != nil {
		return err
	}
	_, err := readBackup(file.Bytes())
	engine.NoError(err, model.NoSilentCorruption, "cannot read the saved replica of %v", model.Shard(shard))
	d.world.faults.divergence.saved = true
	d.world.probe(probeDivergedSaved)
	return nil
}

// trueBoot undoes forgeOtherLeader, so that the entry can be compared with the canonical log.
func (d *divergence) trueBoot(boot uint64) uint64 {
	if d != nil && d.forgedBoot != 0 && boot == d.forgedBoot {
		return boot - 1
	}
	return boot
}

// hasForked reports whether a machine's replica is the one with the forgotten entries, which the canonical log lacks.
func (p *process) hasForked(shard topology.ShardID) bool {
	d := p.world.faults.divergence
	return d != nil && d.forked && d.at == p && d.shard == shard && p.generation(shard) == d.generation
}
