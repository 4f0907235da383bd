package replica

import (
	"slices"

	"sqsd/node/codec"
	"sqsd/node/topology"
)

// Replicas compare the checksums of their state machines (queue.Machine.Checksum). Each replica sends the voters its checksum at a recent
// entry, and a voter responds only if its own differs there. A replica has diverged if a quorum of the voters agrees on another checksum.
// It then stops leading, but continues to store the log, which is not in doubt. Package daemon then replaces the replica.
//
// Without such a quorum no replica stops: a bug that makes all of them differ must not take the shard down.

const (
	// checksumTicks is how often a replica of a busy shard compares its checksum.
	checksumTicks = 2 * idleTickInterval
	// checksumRounds is how many times a replica sends the same checksum, since frames may be lost.
	checksumRounds = 3
	// checksumHistory is the number of recent entries whose checksums a replica retains.
	checksumHistory = 256
)

// checksumTable holds a replica's recent checksums and its current comparison.
type checksumTable struct {
	recent   [checksumHistory]checksumFrame // ring buffer, keyed by log index
	settled  uint64                         // the applied index at the previous tick, which the peers have probably reached too
	replaced uint64                         // the index of the latest snapshot: earlier checksums describe a state that is gone

	// The current comparison.
	sent   checksumFrame // the checksum that the voters were sent last
	rounds int           // how many times it has been sent
	dueAt  uint64        // the tick of the next round
	others []dissent     // the voters that reported a different checksum at its index, at most once each

	// The verdict. It stands until the replica is reopened.
	//
	// Invariant: saved implies forked, and forked implies diverged.
	diverged bool // the state is not the shard's, so the replica must not lead, respond to calls from it, or back it up
	forked   bool // it has diverged because the leader lacks entries that it has committed; see agreement_fork.go
	saved    bool // it has forked, and package daemon has saved it
	warned   bool // a disagreement without a quorum was logged
}

// dissent is a voter's checksum that differs from this replica's.
type dissent struct {
	voter topology.NodeID
	sum   uint64
}

// checksumFrame is the body of frameChecksum and frameOtherChecksum.
type checksumFrame struct{ index, sum uint64 }

// Code implements codec.Record.
func (f *checksumFrame) Code(c *codec.Coder) {
	c.Uint(&f.index)
	c.Word(&f.sum)
}

// recordChecksum records the state's checksum at the applied index.
func (r *Replica) recordChecksum() {
	r.checksums.recent[r.applied.Index%checksumHistory] = checksumFrame{r.applied.Index, r.machine.Checksum()}
}

// checksumAt returns the checksum after an entry, if it is known.
func (r *Replica) checksumAt(index uint64) (f checksumFrame, ok bool) {
	if index == r.applied.Index { // the state may have come from disk or a snapshot, bypassing apply
		r.recordChecksum()
	}
	f = r.checksums.recent[index%checksumHistory]
	return f, f.index == index && f.sum != 0
}

// compareChecksum sends a recent checksum to the voters if a comparison is due. It is called at every tick.
func (r *Replica) compareChecksum() {
	t := &r.checksums
	// The peers must have applied the entry and still retain its checksum, or they cannot respond.
	index := max(t.settled, r.applied.Index-min(r.applied.Index, checksumHistory/2))
	t.settled = r.applied.Index

	own, ok := r.checksumAt(index)
	switch {
	case !ok || t.diverged || r.isOutside(): // there is nothing to compare, or no use in it
		return
	case r.clock.ticks < t.dueAt:
		return
	case own == t.sent && t.rounds >= checksumRounds && len(t.others) == 0: // an idle shard stops once no voter has objected
		return
	}

	if own != t.sent {
		t.sent = own
		t.rounds = 0
		t.others = nil
	}
	t.rounds++
	t.dueAt = r.clock.ticks + checksumTicks

	for _, p := range r.members.Voters {
		if p != r.cfg.Node {
			r.send(p, newFrame(frameChecksum, &own))
		}
	}
}

func (r *Replica) receiveChecksumFrame(from topology.NodeID, kind frameKind, body []byte) error {
	var f checksumFrame
	if err := codec.Read(body, &f); err != nil {
		return err
	}

	if kind == frameChecksum {
		r.receiveChecksum(from, f)
	} else {
		r.receiveOtherChecksum(from, f)
	}
	return nil
}

// receiveChecksum responds to a peer whose checksum differs.
func (r *Replica) receiveChecksum(from topology.NodeID, f checksumFrame) {
	if own, ok := r.checksumAt(f.index); ok && own != f {
		r.send(from, newFrame(frameOtherChecksum, &own))
	}
}

// receiveOtherChecksum records a voter's differing checksum, and marks this replica as diverged if a quorum agrees on it.
func (r *Replica) receiveOtherChecksum(from topology.NodeID, f checksumFrame) {
	t := &r.checksums
	switch {
	case t.diverged:
		return
	case f.index != t.sent.index || f.index < t.replaced: // it responds to an earlier comparison, or concerns a state that is gone
		return
	case f.sum == t.sent.sum || !r.members.IsVoter(from):
		return
	}

	t.others = slices.DeleteFunc(t.others, func(d dissent) bool { return d.voter == from || !r.members.IsVoter(d.voter) })
	t.others = append(t.others, dissent{from, f.sum})
	agreeing := 0
	for _, d := range t.others {
		if d.sum == f.sum {
			agreeing++
		}
	}

	switch voters := len(r.members.Voters); {
	case agreeing >= topology.Quorum(voters):
		r.env.Host.Warnf(r.cfg.Shard, "this replica has diverged from the others by entry %d; it stops serving and will be rebuilt", f.index)
		r.markDiverged()
	case len(t.others) > topology.FaultTolerance(voters) && !t.warned:
		t.warned = true
		r.env.Host.Warnf(r.cfg.Shard, "the replicas differ at entry %d, and no quorum agrees: make a backup and report this bug", f.index)
	}
}

func (r *Replica) markDiverged() {
	r.probe(ProbeReplicaDiverged)
	r.checksums.diverged = true
	if r.cfg.OnDiverged != nil {
		r.cfg.OnDiverged()
	}
}
