package controller

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/go-json-experiment/json"

	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/wire"
)

// Record says which nodes the cluster has. It is part of the replicated state of shard 0, since format 3. Who leads that shard tells it to
// all others.
type Record struct {
	Version uint64 `json:"version"` // 0 if there is none yet
	Nodes   []Node `json:"nodes"`   // in rising order
	// Shards is how many the cluster is to have; 0 if nobody wants more than it began with. Later are the first members of those that have
	// come since.
	Shards int             `json:"shards,omitzero"`
	Later  [][]node.NodeID `json:"laterShards,omitempty"`
}

// Node is a node in the record.
type Node struct {
	ID    node.NodeID `json:"id"`
	State State       `json:"state"`
	// Met says that the node has begun. Until then whoever asks for a number for its address gets the same again.
	Met bool `json:"met,omitzero"`
	// Wanted is the version of the record in which somebody has given the node its state; 0 if nobody has.
	Wanted uint64 `json:"wanted,omitzero"`
	// Settled says that all shards have had their replicas since the node began. Until then the loss of another node may stop some.
	Settled bool `json:"settled,omitzero"`
	Self
}

// Self is what a node says of itself.
type Self struct {
	Address string `json:"address,omitempty"`
	Zone    string `json:"zone,omitempty"`
	// Replicas is on how many nodes it was told that each shard is to live; 0 if nobody has told it.
	Replicas int `json:"replicas,omitzero"`
}

// State is what is to become of a node.
type State string

// The states.
const (
	Stays  State = "stays"
	Leaves State = "leaves" // its shards are to live elsewhere
	Gone   State = "gone"   // it was removed, or has lost its data, and never comes back under its number
)

// HasRecord says that a shard may have the record, as it has the format for it.
func HasRecord(s node.Status) bool { return byte(s.Format) >= queue.Since(&queue.GetNodesCommand{}) }

// Ask has shard 0 carry out a request, and hands over the answer.
type Ask func(req wire.Request, then func(wire.Response, error))

// ErrOvertaken is what happens to a change of the record if another one was faster.
var ErrOvertaken = errors.New("another node has changed the record of nodes")

// Update makes a change of the record, unless change finds that there is nothing to do. done gets the record as it is then.
func Update(ask Ask, change func(*Record) bool, done func(*Record, error)) {
	ask(&queue.GetNodesCommand{}, func(got wire.Response, err error) {
		if err != nil {
			done(nil, err)
			return
		}
		rec, err := Read(got.(*queue.Nodes))
		if err != nil || !change(rec) {
			done(rec, err)
			return
		}
		rec.Version++
		text, err := json.Marshal(rec)
		if err != nil {
			done(nil, err)
			return
		}
		next := queue.Nodes{Version: rec.Version, Document: string(text)}
		ask(&queue.PutNodesCommand{Nodes: next}, func(has wire.Response, err error) {
			if err == nil && *has.(*queue.Nodes) != next {
				err = ErrOvertaken
			}
			done(rec, err)
		})
	})
}

// Read reads what shard 0 has.
func Read(has *queue.Nodes) (*Record, error) {
	r := &Record{}
	if has.Version == 0 {
		return r, nil
	}
	return r, json.Unmarshal([]byte(has.Document), r)
}

// Node is an entry, nil if there is none.
func (r *Record) Node(id node.NodeID) *Node {
	if i := slices.IndexFunc(r.Nodes, func(n Node) bool { return n.ID == id }); i >= 0 {
		return &r.Nodes[i]
	}
	return nil
}

// Is says that a node is there and has a state.
func (r *Record) Is(id node.NodeID, s State) bool {
	n := r.Node(id)
	return n != nil && n.State == s
}

// hasSuccessor says that a later node has begun at the address of one. Most likely that is the same machine with an empty disk.
func (r *Record) hasSuccessor(n Node) bool {
	return n.Address != "" && slices.ContainsFunc(r.Nodes, func(later Node) bool {
		return later.ID > n.ID && later.Met && later.State != Gone && later.Address == n.Address
	})
}

// Replicas is on how many nodes each shard is to live: on all, unless some were told a number. If they were told different ones it is the
// largest, so that nothing moves to and fro while they are restarted with another one.
func (r *Record) Replicas() (wanted int) {
	for _, n := range r.Nodes {
		if n.State == Stays {
			wanted = max(wanted, n.Replicas)
		}
	}
	return cmp.Or(wanted, math.MaxInt)
}

// Staying counts the nodes that are to stay.
func (r *Record) Staying() (n int) {
	for _, other := range r.Nodes {
		if other.State == Stays && other.Met {
			n++
		}
	}
	return n
}

// Want gives a node a state, and says whether the record is to be written. One that is gone stays so. since is the version that the record had
// when somebody began to want it.
//
// Whoever gives up may not know what becomes of it: a request or a change of the record may come late. So what was wanted since counts more.
// And who wants a node to stay has the record written even if it says so: a change that was made of the one before comes too late then.
func (r *Record) Want(id node.NodeID, s State, since uint64) (changed bool, err error) {
	n := r.Node(id)
	switch {
	case n == nil:
		return false, fmt.Errorf("there is no node %d in this cluster", id)
	case n.State == Gone && s == Stays:
		return false, fmt.Errorf("node %d was removed", id)
	case n.State == Gone, n.State == s && s != Stays:
		return false, nil
	case n.State != s && n.Wanted > since:
		return false, fmt.Errorf("somebody else has wanted something of node %d since", id)
	case s == Leaves && r.Staying() == 1:
		return false, node.ErrLastVoter
	}
	n.State, n.Wanted = s, r.Version+1
	return true, nil
}

// Dismiss makes a node gone that has no shard any more, and says whether it does. before is the record from before the survey: if it has
// changed since, the node may have got a shard again.
func (r *Record) Dismiss(id node.NodeID, before *Record, now *Survey) bool {
	if r.Version != before.Version || !now.Whole() || now.Has(id) > 0 {
		return false
	}
	changed, _ := r.Want(id, Gone, r.Version)
	return changed
}

// Application is what a new node asks for a number with.
type Application struct {
	Address string
	Was     []node.NodeID // numbers that it had, with data that it has no more
}

// Enter gives a new node its number: the next one that nobody ever had, or the same again if the answer was lost. known are members of
// shard 0 from before there was a record. If the cluster has its most nodes already, the number is 0.
func (r *Record) Enter(a Application, known []node.NodeID, most int) (number node.NodeID, changed bool) {
	highest, others := slices.Max(known), 0
	for _, n := range r.Nodes {
		highest = max(highest, n.ID)
		switch {
		case n.State == Gone:
		case n.Address != a.Address:
			others++
		case !n.Met && !slices.Contains(a.Was, n.ID):
			number = n.ID
		}
	}
	if number != 0 || others >= most {
		return number, false
	}
	r.add(Node{ID: highest + 1, State: Stays, Self: Self{Address: a.Address}})
	return highest + 1, true
}

func (r *Record) add(n Node) {
	r.Nodes = append(r.Nodes, n)
	slices.SortFunc(r.Nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
}

// Note enters what is new, and says whether anything is. claims are those of new nodes that got their number before there was a record.
func (r *Record) Note(now *Survey, claims []node.Claim) (changed bool) {
	enter := func(id node.NodeID, s State) {
		if r.Node(id) != nil {
			return
		}
		n := Node{ID: id, State: s, Met: true}
		if i := slices.IndexFunc(claims, func(c node.Claim) bool { return c.Node == id }); i >= 0 {
			n.Met, n.Address = false, claims[i].By
		}
		r.add(n)
		changed = true
	}
	for _, v := range now.Shards { // members from before there was a record
		for _, id := range slices.Concat(v.Voters, v.Learners) {
			enter(id, Stays)
		}
	}
	if now.Whole() {
		for _, v := range now.Shards {
			for _, m := range v.Removed {
				enter(m.Node(), Gone)
			}
		}
	}
	for i := range r.Nodes {
		n := &r.Nodes[i]
		if says := now.Nodes[n.ID]; says != nil && n.State != Gone && (!n.Met || n.Self != *says) {
			n.Met, n.Self, changed = true, *says, true
		}
	}
	complete := r.isComplete(now)
	for i := range r.Nodes {
		if n := &r.Nodes[i]; complete && n.Met && !n.Settled {
			n.Settled, changed = true, true
		}
	}
	return changed
}

// isComplete says that as many of the nodes that are there vote in each shard as can be.
func (r *Record) isComplete(now *Survey) bool {
	there := func(id node.NodeID) bool { return now.Nodes[id] != nil && r.Is(id, Stays) }
	most := 0
	for _, n := range r.Nodes {
		if there(n.ID) {
			most++
		}
	}
	return now.Whole() && !slices.ContainsFunc(now.Shards, func(v View) bool {
		votes := 0
		for _, id := range v.Voters {
			if there(id) {
				votes++
			}
		}
		return votes < min(most, r.Replicas())
	})
}
