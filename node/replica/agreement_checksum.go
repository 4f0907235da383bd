package replica

import (
	"sqsd/node/replica/internal/divergence"
	"sqsd/node/topology"
)

// Replicas compare the checksums of their state machines, and package divergence decides. A diverged replica stops leading, but continues
// to store the log, which is not in doubt. Package daemon then replaces the replica.

// checksumTicks is how often a replica of a busy shard compares its checksum.
const checksumTicks = 2 * idleTickInterval

func (r *Replica) checksum() divergence.Checksum {
	return divergence.Checksum{Index: r.applied.Index, Sum: r.machine.Checksum()}
}

// compareChecksum sends a recent checksum to the voters if a comparison is due. It is called at every tick.
func (r *Replica) compareChecksum() {
	own, isDue := r.divergence.Tick(r.checksum(), !r.isOutside(), r.clock.ticks, checksumTicks)
	for _, p := range r.members.Voters {
		if isDue && p != r.cfg.Node {
			r.send(p, newFrame(frameChecksum, new(own)))
		}
	}
}

// receiveChecksum responds to a peer whose checksum differs.
func (r *Replica) receiveChecksum(from topology.NodeID, theirs divergence.Checksum) {
	if own, differs := r.divergence.Differs(theirs, r.checksum()); differs {
		r.send(from, newFrame(frameOtherChecksum, &own))
	}
}

// receiveOtherChecksum handles that response.
func (r *Replica) receiveOtherChecksum(from topology.NodeID, theirs divergence.Checksum) {
	switch r.divergence.Dissent(from, theirs, r.members) {
	case divergence.Outvoted:
		r.env.Host.Warnf(r.cfg.Shard, "this replica has diverged from the others by entry %d; it stops serving and will be rebuilt", theirs.Index)
		r.reportDiverged()
	case divergence.NoQuorum:
		r.env.Host.Warnf(r.cfg.Shard, "the replicas differ at entry %d, and no quorum agrees: make a backup and report this bug", theirs.Index)
	}
}

func (r *Replica) reportDiverged() {
	r.probe(ProbeReplicaDiverged)
	if r.cfg.OnDiverged != nil {
		r.cfg.OnDiverged()
	}
}
