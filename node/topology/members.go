// Package topology defines how nodes, shards and raft members are identified, which nodes are the members of a shard, and what a quorum is.
//
// It holds plain values and sits below the raft loop, storage and identity, which all use it.
package topology

import (
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
)

// NodeID identifies a node of the cluster. 0 means no node.
type NodeID uint64

// ShardID identifies a shard. Shards are numbered consecutively from 0.
type ShardID uint32

// MemberID is raft's id for a member of a shard: the node id, plus the number of times that the node was removed from the shard in the
// upper 32 bits. A node that rejoins is a new member, so its earlier votes and acknowledgements do not bind it. A node's first member id
// equals its node id; format 1 has no others.
type MemberID uint64

// removal is what each removal adds to the id of a node's next member.
const removal MemberID = 1 << 32

// Next returns the id that the node gets when it rejoins.
func (id MemberID) Next() MemberID { return id + removal }

// Node returns the member's node.
func (id MemberID) Node() NodeID { return NodeID(id % removal) }

// IsFirst reports whether this is the node's first member id.
func (id MemberID) IsFirst() bool { return id < removal }

// Members is a shard's current and former membership. It is part of the replicated state: log entries change it one node at a time, and
// snapshots include it. Values are immutable, and the id lists are sorted.
type Members struct {
	Voters   []NodeID
	Learners []NodeID // get the log and become voters when they have it
	// Removed has the latest former member of each node that was ever removed. The node may be a member again.
	Removed []MemberID
	Claims  []Claim // of learners
}

// Claim records which joining node a learner was added for, so that a retried join gets the same id. It ends when the learner is promoted
// or removed.
type Claim struct {
	Node NodeID
	By   string
}

// FirstMembers returns the membership of a shard that still has its initial voters.
func FirstMembers(voters []uint64) (m Members) {
	for _, id := range voters {
		m.Voters = append(m.Voters, MemberID(id).Node())
	}
	return m
}

// ID returns a node's current member id, or the one that it would get if it were added.
func (m Members) ID(node NodeID) MemberID {
	if i := slices.IndexFunc(m.Removed, isOf(node)); i >= 0 {
		return m.Removed[i].Next()
	}
	return MemberID(node)
}

// Has reports whether a member is a voter or a learner.
func (m Members) Has(id MemberID) bool { return m.IsMember(id.Node()) && m.ID(id.Node()) == id }

// Known returns all current and former members' nodes, sorted.
func (m Members) Known() []NodeID {
	all := slices.Concat(m.Voters, m.Learners)
	for _, id := range m.Removed {
		all = append(all, id.Node())
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func isOf(node NodeID) func(MemberID) bool {
	return func(id MemberID) bool { return id.Node() == node }
}

// rawIDs returns the raft member IDs of some nodes.
func (m Members) rawIDs(nodes []NodeID) (raw []uint64) {
	for _, node := range nodes {
		raw = append(raw, uint64(m.ID(node)))
	}
	return raw
}

// IsVoter reports whether a node is a voter.
func (m Members) IsVoter(node NodeID) bool { return slices.Contains(m.Voters, node) }

// IsLearner reports whether a node is a learner.
func (m Members) IsLearner(node NodeID) bool { return slices.Contains(m.Learners, node) }

// IsMember reports whether a node is a voter or a learner.
func (m Members) IsMember(node NodeID) bool { return m.IsVoter(node) || m.IsLearner(node) }

// WasRemoved reports whether a node was a member and no longer is.
func (m Members) WasRemoved(node NodeID) bool {
	return slices.ContainsFunc(m.Removed, isOf(node)) && !m.IsMember(node)
}

// IsEmpty reports whether no voter is known, as on a joining node before its first snapshot.
func (m Members) IsEmpty() bool { return len(m.Voters) == 0 }

// ConfState returns the membership in raft's form.
func (m Members) ConfState() *raftpb.ConfState {
	return &raftpb.ConfState{Voters: m.rawIDs(m.Voters), Learners: m.rawIDs(m.Learners)}
}

// Matches reports whether conf has the same voters and learners.
func (m Members) Matches(conf *raftpb.ConfState) bool {
	same := func(nodes []NodeID, raw []uint64) bool {
		return slices.Equal(slices.Sorted(slices.Values(m.rawIDs(nodes))), slices.Sorted(slices.Values(raw)))
	}
	return same(m.Voters, conf.GetVoters()) && same(m.Learners, conf.GetLearners()) && len(conf.GetVotersOutgoing()) == 0
}

var errChange = errors.New("invalid membership change")

// After returns the membership that results from a change, or an error if the change does not apply to m.
func (m Members) After(change *raftpb.ConfChangeV2) (Members, error) {
	if len(change.GetChanges()) != 1 || change.GetTransition() != raftpb.ConfChangeTransitionAuto {
		return m, fmt.Errorf("%w: %v", errChange, change)
	}

	id := MemberID(change.GetChanges()[0].GetNodeId())
	node := id.Node()
	switch kind := change.GetChanges()[0].GetType(); {
	case id != m.ID(node):
		return m, fmt.Errorf("%w: %v of member %x, node %d is %x", errChange, kind, id, node, m.ID(node))
	case kind == raftpb.ConfChangeAddLearnerNode && !m.IsMember(node):
		m.Learners = with(m.Learners, node)
	case kind == raftpb.ConfChangeAddNode && m.IsLearner(node):
		m.Learners = without(m.Learners, node)
		m.Voters = with(m.Voters, node)
	case kind == raftpb.ConfChangeRemoveNode && m.IsMember(node) && !m.IsOnly(node):
		m.Learners = without(m.Learners, node)
		m.Voters = without(m.Voters, node)
		m.Removed = with(slices.DeleteFunc(slices.Clone(m.Removed), isOf(node)), id)
	default:
		return m, fmt.Errorf("%w: %v of node %d", errChange, kind, node)
	}

	m.Claims = slices.DeleteFunc(slices.Clone(m.Claims), func(c Claim) bool { return c.Node == node })
	if by := string(change.GetContext()); m.IsLearner(node) && by != "" {
		m.Claims = append(m.Claims, Claim{node, by})
	}
	return m, nil
}

// IsOnly reports whether a node is the only voter.
func (m Members) IsOnly(id NodeID) bool { return len(m.Voters) == 1 && m.Voters[0] == id }

func with[T NodeID | MemberID](ids []T, id T) []T {
	return slices.Sorted(slices.Values(append(slices.Clone(ids), id)))
}

func without(ids []NodeID, id NodeID) []NodeID {
	return slices.DeleteFunc(slices.Clone(ids), func(i NodeID) bool { return i == id })
}

// Code implements codec.Record.
func (m *Members) Code(c *codec.Coder) {
	c.Format(byte(codec.Format1))
	codec.List(c, &m.Voters, 1, codec.Unbounded, codec.ID[NodeID])
	codec.List(c, &m.Learners, 1, codec.Unbounded, codec.ID[NodeID])
	codec.List(c, &m.Removed, 1, codec.Unbounded, codec.ID[MemberID])
	codec.List(c, &m.Claims, 2, codec.Unbounded, func(c *codec.Coder, claim *Claim) {
		codec.ID(c, &claim.Node)
		c.String(&claim.By)
	})
}

// MaxAddress is how many bytes the address of a node may have: a host name, a colon and a port.
const MaxAddress = 253 + 1 + 5
