package topology

import (
	"errors"
	"fmt"
	"reflect"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
)

func change(kind raftpb.ConfChangeType, id MemberID, by string) *raftpb.ConfChangeV2 {
	return &raftpb.ConfChangeV2{Changes: []*raftpb.ConfChangeSingle{{Type: kind.Enum(), NodeId: new(uint64(id))}}, Context: []byte(by)}
}

func TestNodeJoinsLeavesAndRejoinsAsANewMember(t *testing.T) {
	m := FirstMembers([]uint64{1, 3})
	for _, step := range []struct {
		change *raftpb.ConfChangeV2
		want   string // voters, learners, removed, claims
	}{
		{change(raftpb.ConfChangeAddLearnerNode, 2, "b:1"), "{[1 3] [2] [] [{2 b:1}]}"},
		{change(raftpb.ConfChangeAddNode, 2, ""), "{[1 2 3] [] [] []}"},
		{change(raftpb.ConfChangeRemoveNode, 2, ""), "{[1 3] [] [2] []}"},
		{change(raftpb.ConfChangeAddLearnerNode, MemberID(2).Next(), ""), "{[1 3] [2] [2] []}"},
	} {
		before := fmt.Sprint(m)
		next, err := m.After(step.change)
		if got := fmt.Sprint(next); err != nil || got != step.want {
			t.Fatalf("%v: got %s, %v; want %s", step.change, got, err, step.want)
		}
		if fmt.Sprint(m) != before {
			t.Errorf("%v modified its receiver", step.change)
		}
		if !next.Matches(next.ConfState()) || next.Matches(m.ConfState()) {
			t.Errorf("%v: Matches does not tell %v from %v", step.change, next, m)
		}
		m = next
	}
	if id := m.ID(2); m.Has(2) || !m.Has(id) || id.Node() != 2 || id.IsFirst() || m.WasRemoved(2) {
		t.Errorf("node 2 is member %x of %v, want its second member", id, m)
	}
}

const (
	addLearner = raftpb.ConfChangeAddLearnerNode
	promote    = raftpb.ConfChangeAddNode
	remove     = raftpb.ConfChangeRemoveNode
)

func TestMembershipChanges(t *testing.T) {
	three := Members{Voters: []NodeID{1, 2, 3}}
	lone := Members{Voters: []NodeID{2}, Learners: []NodeID{1}, Claims: []Claim{{1, "a:1"}}}
	for _, c := range []struct {
		name   string
		before Members
		kind   raftpb.ConfChangeType
		node   uint64
		after  Members
		err    error
	}{
		{"a node comes as a learner", three, addLearner, 4, Members{Voters: []NodeID{1, 2, 3}, Learners: []NodeID{4}}, nil},
		{"a learner becomes a voter", lone, promote, 1, Members{Voters: []NodeID{1, 2}}, nil},
		{"a voter is removed permanently", three, remove, 2, Members{Voters: []NodeID{1, 3}, Removed: []MemberID{2}}, nil},
		{"a learner is removed permanently", lone, remove, 1, Members{Voters: []NodeID{2}, Removed: []MemberID{1}}, nil},
		{"a voter does not become a learner", three, addLearner, 3, three, errChange},
		{"a non-member does not become a voter", three, promote, 4, three, errChange},
		{"a non-member is not removed", three, remove, 4, three, errChange},
		{"the last voter stays", lone, remove, 2, lone, errChange},
		{"a node comes back as another member", Members{Voters: []NodeID{1}, Removed: []MemberID{2}}, addLearner, uint64(MemberID(2).Next()),
			Members{Voters: []NodeID{1}, Learners: []NodeID{2}, Removed: []MemberID{2}}, nil},
		{"who has come back is removed", Members{Voters: []NodeID{1, 2}, Removed: []MemberID{2, 3}}, remove, uint64(MemberID(2).Next()),
			Members{Voters: []NodeID{1}, Removed: []MemberID{3, MemberID(2).Next()}}, nil},
		{"who was removed is not removed as the next member", Members{Voters: []NodeID{1, 2}, Removed: []MemberID{2}}, remove, 2,
			Members{Voters: []NodeID{1, 2}, Removed: []MemberID{2}}, errChange},
		{"who was removed does not come back as the same member", Members{Voters: []NodeID{1}, Removed: []MemberID{2}}, addLearner, 2,
			Members{Voters: []NodeID{1}, Removed: []MemberID{2}}, errChange},
	} {
		t.Run(c.name, func(t *testing.T) {
			before := codec.Append(nil, &c.before)
			got, err := c.before.After(&raftpb.ConfChangeV2{
				Changes: []*raftpb.ConfChangeSingle{{Type: c.kind.Enum(), NodeId: &c.node}},
			})
			same := reflect.DeepEqual(codec.Append(nil, &got), codec.Append(nil, &c.after))
			if !errors.Is(err, c.err) || !same {
				t.Errorf("got %v, %v; want %v, %v", got, err, c.after, c.err)
			}
			if !reflect.DeepEqual(codec.Append(nil, &c.before), before) {
				t.Errorf("the membership before has become %v", c.before)
			}
		})
	}
	two := &raftpb.ConfChangeV2{Changes: []*raftpb.ConfChangeSingle{{}, {}}}
	if _, err := three.After(two); !errors.Is(err, errChange) {
		t.Errorf("two changes at once: %v", err)
	}
}
