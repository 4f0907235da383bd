package controller

import (
	"slices"

	"sqsd/node"
)

// View is what a node knows of a shard that it has.
type View struct {
	Shard    node.ShardID    `json:"shard"`
	Leader   node.NodeID     `json:"leader,omitzero"`
	Applied  uint64          `json:"applied"`
	Voters   []node.NodeID   `json:"voters"`
	Learners []node.NodeID   `json:"learners,omitempty"`
	Removed  []node.MemberID `json:"removed,omitempty"`
	Moves    []node.Move     `json:"moves,omitempty"`
	Size     uint64          `json:"size,omitzero"` // about, in bytes

	By node.NodeID `json:"-"` // who says so; 0 for nobody
}

// ViewOf is that of one of a node's replicas, which has so many bytes there.
func ViewOf(s node.Status, size uint64, by node.NodeID) View {
	return View{s.Shard, s.Leader, s.Applied, s.Members.Voters, s.Members.Learners, s.Members.Removed, s.Moves(), size, by}
}

// Members are those that the view has.
func (v View) Members() node.Members {
	return node.Members{Voters: v.Voters, Learners: v.Learners, Removed: v.Removed}
}

// byLeader says that it is that of the shard's leader.
func (v View) byLeader() bool { return v.By != 0 && v.By == v.Leader }

// isBetter says that it is to be believed rather than another one.
func (v View) isBetter(o View) bool {
	return v.byLeader() && !o.byLeader() || v.byLeader() == o.byLeader() && v.Applied > o.Applied
}

// Survey is what the nodes that can be reached know together.
type Survey struct {
	Shards []View                // the best view of each; one that no node has told of has no voters there
	Nodes  map[node.NodeID]*Self // what they say of themselves
}

// NewSurvey is one in which nobody has said anything yet.
func NewSurvey(shards int) *Survey {
	return &Survey{make([]View, shards), map[node.NodeID]*Self{}}
}

// Hear takes a view if there is no better one.
func (s *Survey) Hear(v View) {
	if int(v.Shard) < len(s.Shards) && v.isBetter(s.Shards[v.Shard]) {
		s.Shards[v.Shard] = v
	}
}

// Begin notes that a change is being made, so that the next one can be found beside it.
func (s *Survey) Begin(c Change) {
	v, id := &s.Shards[c.Shard], c.Member.Node()
	v.By = 0 // nothing else changes there
	if c.Kind == node.AddMember {
		v.Learners = append(slices.Clone(v.Learners), id)
		return
	}
	v.Voters = slices.DeleteFunc(slices.Clone(v.Voters), func(voter node.NodeID) bool { return voter == id })
}

// Whole says that the leaders of all shards have answered.
func (s *Survey) Whole() bool {
	return !slices.ContainsFunc(s.Shards, func(v View) bool { return !v.byLeader() })
}

// Learns says that a node which has answered is a learner somewhere.
func (s *Survey) Learns() bool {
	return slices.ContainsFunc(s.Shards, func(v View) bool {
		return slices.ContainsFunc(v.Learners, func(id node.NodeID) bool { return s.Nodes[id] != nil })
	})
}

// Has counts the shards that a node has.
func (s *Survey) Has(id node.NodeID) (n int) {
	for _, v := range s.Shards {
		if slices.Contains(v.Voters, id) || slices.Contains(v.Learners, id) {
			n++
		}
	}
	return n
}
