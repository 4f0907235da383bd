// Package divergence detects a replica whose state differs from its shard's.
//
// Each replica sends the voters the checksum of its state machine at a recent entry, and a voter responds only if its own checksum differs
// there. A replica has diverged if a quorum of the voters agrees on another checksum. Without such a quorum no replica stops: a bug that
// makes all replicas differ must not take the shard down.
package divergence

import (
	"slices"

	"sqsd/node/codec"
	"sqsd/node/topology"
)

const (
	// maxSends is how many times a replica sends the same checksum, since frames may be lost.
	maxSends = 3
	// history is the number of recent entries whose checksums a replica retains.
	history = 256
)

// Checksum is that of the state after a log entry. A Sum of 0 means that the shard's format has no checksums.
type Checksum struct{ Index, Sum uint64 }

// Code implements codec.Record.
func (c *Checksum) Code(coder *codec.Coder) {
	coder.Uint(&c.Index)
	coder.Word(&c.Sum)
}

// Detector holds a replica's recent checksums, its current comparison and the verdict. The zero value is ready.
type Detector struct {
	recent   [history]Checksum // ring buffer, keyed by log index
	settled  uint64            // the applied index at the previous tick, which the peers have probably reached too
	replaced uint64            // the index of the latest snapshot: earlier checksums describe a state that is gone

	// The current comparison.
	sent   Checksum  // the checksum that the voters were sent last
	sends  int       // how many times it has been sent
	dueAt  uint64    // the earliest tick for the next send
	others []dissent // the voters that reported a different checksum at its index, at most once each

	// The verdict, which never changes back.
	//
	// Invariant: saved implies forked, and forked implies diverged.
	diverged, forked, saved bool
	disputed                bool // NoQuorum was returned
}

// dissent is a voter's checksum that differs from this replica's.
type dissent struct {
	voter topology.NodeID
	sum   uint64
}

// Record retains the checksum after an applied entry.
func (d *Detector) Record(c Checksum) { d.recent[c.Index%history] = c }

// NoteSnapshot ends any comparison of the state that a snapshot at the given index has replaced.
func (d *Detector) NoteSnapshot(index uint64) { d.replaced = index }

// at returns the checksum after an entry, if it is known.
func (d *Detector) at(index uint64, current Checksum) (c Checksum, ok bool) {
	if index == current.Index { // the state may have come from the disk or a snapshot, bypassing Record
		d.Record(current)
	}
	c = d.recent[index%history]
	return c, c.Index == index && c.Sum != 0
}

// Tick returns the checksum to send to the voters, if one is due. current is the checksum of the applied state, and interval the number
// of ticks between two sends.
func (d *Detector) Tick(current Checksum, isMember bool, tick, interval uint64) (own Checksum, isDue bool) {
	// The peers must have applied the entry and still retain its checksum, or they cannot respond.
	index := max(d.settled, current.Index-min(current.Index, history/2))
	d.settled = current.Index

	own, ok := d.at(index, current)
	switch {
	case !ok || d.diverged || !isMember || tick < d.dueAt:
		return own, false
	case own != d.sent:
		d.sent = own
		d.sends = 0
		d.others = nil
	case d.sends >= maxSends && len(d.others) == 0: // an idle shard stops once no voter has objected
		return own, false
	}

	d.sends++
	d.dueAt = tick + interval
	return own, true
}

// Differs compares a peer's checksum with this replica's at the same entry.
func (d *Detector) Differs(theirs, current Checksum) (own Checksum, differs bool) {
	own, ok := d.at(theirs.Index, current)
	return own, ok && own != theirs
}

// Verdict is what follows from a voter's dissent. A Detector returns Outvoted and NoQuorum at most once each.
type Verdict uint8

// The verdicts.
const (
	Undecided Verdict = iota
	Outvoted          // a quorum agrees on another checksum, so this replica has diverged
	NoQuorum          // too many voters differ for this replica's checksum to have a quorum, and no other has one yet
)

// Dissent records a voter's response to the checksum from Tick.
func (d *Detector) Dissent(from topology.NodeID, theirs Checksum, members topology.Members) Verdict {
	isOutdated := theirs.Index != d.sent.Index || theirs.Index < d.replaced
	if d.diverged || isOutdated || theirs.Sum == d.sent.Sum || !members.IsVoter(from) {
		return Undecided
	}

	d.others = slices.DeleteFunc(d.others, func(o dissent) bool { return o.voter == from || !members.IsVoter(o.voter) })
	d.others = append(d.others, dissent{from, theirs.Sum})
	agreeing := 0
	for _, o := range d.others {
		if o.sum == theirs.Sum {
			agreeing++
		}
	}

	switch voters := len(members.Voters); {
	case agreeing >= topology.Quorum(voters):
		d.diverged = true
		return Outvoted
	case len(d.others) > topology.FaultTolerance(voters) && !d.disputed:
		d.disputed = true
		return NoQuorum
	}
	return Undecided
}

// MarkForked records that the leader lacks entries that this replica has committed.
func (d *Detector) MarkForked() { d.diverged, d.forked = true, true }

// MarkSaved records that a forked replica's state has been saved. It does nothing for any other replica.
func (d *Detector) MarkSaved() { d.saved = d.forked }

// Diverged reports whether the state is not the shard's. The replica must then not lead, respond from the state, or back it up.
func (d *Detector) Diverged() bool { return d.diverged }

// Forked reports whether the replica has diverged through a fork of the log.
func (d *Detector) Forked() bool { return d.forked }

// Saved reports whether the replica has forked and has been saved, so that it may be deleted.
func (d *Detector) Saved() bool { return d.saved }
