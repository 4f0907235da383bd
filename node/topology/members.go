// Package topology defines how nodes, shards and raft members are identified, and which nodes are the members of a shard.
//
// It holds plain values and sits below the raft loop, storage and identity, which all use it. Package node re-exports its types.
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

// MemberID is raft's id of a member of a shard: its node, and how often that was removed from the shard before. A node that comes back is
// another member, so nothing binds it that it had promised as the one before. The id of a member that is the first of its node is the
// number of the node; format 1 knows no others.
type MemberID uint64

// removal is what each removal adds to the id of a node's next member.
const removal MemberID = 1 << 32

// Next is the member that the node is when it comes back.
func (id MemberID) Next() MemberID { return id + removal }

// Node is the node whose member it is.
func (id MemberID) Node() NodeID { return NodeID(id % removal) }

// IsFirst says that the node was never removed before.
func (id MemberID) IsFirst() bool { return id < removal }

// Members are the nodes that take part in a shard or did. They are part of the replicated state: entries of the log change them, one node
// at a time, and snapshots contain them. A value is never modified. Its lists are in rising order.
type Members struct {
	Voters   []NodeID
	Learners []NodeID // get the log and become voters when they have it
	// Removed has the latest former member of each node that was ever removed. The node may be a member again.
	Removed []MemberID
	Claims  []Claim // of learners
}

// Claim says for whom a learner was added. If a new node has had no answer and asks for an id again, it gets the same one. The
// claim ends when the learner becomes a voter or is removed.
type Claim struct {
	Node NodeID
	By   string
}

// FirstMembers are those of a shard that has never changed them.
func FirstMembers(voters []uint64) (m Members) {
	for _, id := range voters {
		m.Voters = append(m.Voters, MemberID(id).Node())
	}
	return m
}

// ID is raft's id of a node: of the member that it is, or of the one that it would be if it was added.
func (m Members) ID(node NodeID) MemberID {
	if i := slices.IndexFunc(m.Removed, isOf(node)); i >= 0 {
		return m.Removed[i].Next()
	}
	return MemberID(node)
}

// Has says that a member takes part, as a voter or learner.
func (m Members) Has(id MemberID) bool { return m.IsMember(id.Node()) && m.ID(id.Node()) == id }

// Known are all nodes that are or were members, in rising order.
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

// rawIDs are nodes as raft knows them.
func (m Members) rawIDs(nodes []NodeID) (raw []uint64) {
	for _, node := range nodes {
		raw = append(raw, uint64(m.ID(node)))
	}
	return raw
}

func (m Members) IsVoter(node NodeID) bool   { return slices.Contains(m.Voters, node) }
func (m Members) IsLearner(node NodeID) bool { return slices.Contains(m.Learners, node) }
func (m Members) IsMember(node NodeID) bool  { return m.IsVoter(node) || m.IsLearner(node) }

// WasRemoved says that a node was a member and is none now.
func (m Members) WasRemoved(node NodeID) bool {
	return !m.IsMember(node) && slices.ContainsFunc(m.Removed, isOf(node))
}

// IsEmpty says that no member is known. That is so on a node that joins the shard, until it has its first snapshot.
func (m Members) IsEmpty() bool { return len(m.Voters) == 0 }

// ConfState is the membership as raft knows it.
func (m Members) ConfState() *raftpb.ConfState {
	return &raftpb.ConfState{Voters: m.rawIDs(m.Voters), Learners: m.rawIDs(m.Learners)}
}

// Matches says whether raft has the same voters and learners.
func (m Members) Matches(conf *raftpb.ConfState) bool {
	same := func(nodes []NodeID, raw []uint64) bool {
		return slices.Equal(slices.Sorted(slices.Values(m.rawIDs(nodes))), slices.Sorted(slices.Values(raw)))
	}
	return same(m.Voters, conf.GetVoters()) && same(m.Learners, conf.GetLearners()) && len(conf.GetVotersOutgoing()) == 0
}

var errChange = errors.New("not a change of the shard's membership")

// After are the members after a change.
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
		m.Learners, m.Voters = without(m.Learners, node), with(m.Voters, node)
	case kind == raftpb.ConfChangeRemoveNode && m.IsMember(node) && !m.IsOnly(node):
		m.Learners, m.Voters = without(m.Learners, node), without(m.Voters, node)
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

// IsOnly says whether a node is the only voter.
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
