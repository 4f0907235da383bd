package replica

import (
	"slices"

	"sqsd/node/topology"
)

// Space classifies a node's free disk space.
type Space uint8

// The levels of free disk space.
const (
	// SpaceOK means that there is space for new messages.
	SpaceOK Space = iota
	// SpaceLow means that the node should not lead, and does not count toward the quorum that accepts new messages. Peers learn of it from
	// pings.
	SpaceLow
	// SpaceFull means that only the small writes of receives and deletes still fit.
	SpaceFull
)

// A node that runs out of disk space cannot persist votes or entries, so it degrades before that point. When its space is low, it transfers
// leadership away but keeps replicating. When its disk is full, it stops storing entries and appears to be down. If no quorum has space,
// new messages are rejected and all nodes take part again, because receives and deletes free space. Small queues have not filled the disks,
// so they accept messages until one is full (request_admit.go).

// SetSpace updates this node's free disk space. It may be called between Advances.
func (r *Replica) SetSpace(s Space) { r.space = s }

// isLowOnDisk reports whether a voter is known to be low on space.
func (r *Replica) isLowOnDisk(p topology.NodeID) bool {
	if p == r.cfg.Node {
		return r.space != SpaceOK
	}
	return r.env.Clocks.Clock(p).LowOnDisk && r.respondsToPings(p)
}

// quorumHasSpace reports whether a quorum of voters is reachable and not low on disk space.
func (r *Replica) quorumHasSpace() bool { return topology.HasQuorum(r.members.Voters, r.hasSpace) }

func (r *Replica) hasSpace(p topology.NodeID) bool {
	return !r.isLowOnDisk(p) && (p == r.cfg.Node || r.respondsToPings(p))
}

// needsFullVoters reports whether a leader cannot commit without the voters that lack space. A voter that is receiving a snapshot
// acknowledges no entries, which can last for minutes.
func (r *Replica) needsFullVoters() bool {
	return !topology.HasQuorum(r.members.Voters, func(p topology.NodeID) bool { return r.hasSpace(p) && r.outgoingTo(p) == nil })
}

// nodeWithoutSpace returns a node whose lack of disk space forces new messages to be rejected, or 0. A leader always needs space itself.
func (r *Replica) nodeWithoutSpace() topology.NodeID {
	if r.space == SpaceFull {
		return r.cfg.Node
	}
	return r.lowVoter()
}

// lowVoter returns a voter that is low on disk space if no quorum has space or a full voter is needed, and otherwise 0.
func (r *Replica) lowVoter() topology.NodeID {
	i := slices.IndexFunc(r.members.Voters, r.isLowOnDisk)
	if i >= 0 && (!r.quorumHasSpace() || (r.anyVoterIsFull() && r.needsFullVoters())) {
		return r.members.Voters[i]
	}
	return 0
}

// awaitsSpaceReport reports whether a learner's promotion must wait for its pong. Until then it would enlarge the quorum without counting
// as having space, so that one low disk could stop sends.
func (r *Replica) awaitsSpaceReport(learner topology.NodeID) bool {
	return !r.respondsToPings(learner) && slices.ContainsFunc(r.members.Voters, r.mayBeLowOnDisk) && r.quorumHasSpace()
}

// mayBeLowOnDisk is like isLowOnDisk, but includes an active voter that has not reported its space, such as one that was just promoted.
func (r *Replica) mayBeLowOnDisk(p topology.NodeID) bool {
	hasNotReported := p != r.cfg.Node && r.isActive(p) && !r.respondsToPings(p)
	return r.isLowOnDisk(p) || hasNotReported
}

// anyVoterIsFull reports whether this node or a reachable voter has a full disk. Only the leader knows.
func (r *Replica) anyVoterIsFull() bool {
	return r.space == SpaceFull || slices.ContainsFunc(r.members.Voters, func(p topology.NodeID) bool {
		return r.isLowOnDisk(p) && r.peer(p).full
	})
}

// ignoresLeader reports whether this node ignores its leader, because its disk is full and the other voters form a quorum without it. The
// leader must agree: this node may reach two voters that cannot reach each other.
func (r *Replica) ignoresLeader() bool {
	return r.space == SpaceFull && !r.lead.leading && !r.lead.asFollower.needed && r.quorumHasSpace()
}
