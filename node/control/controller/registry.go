package controller

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"sqsd/node/codec"
	"sqsd/node/replica"
	"sqsd/node/topology"
)

// Registry lists the cluster's nodes. It is part of the replicated state of its [Registry.Home], whose leader distributes it to all nodes.
type Registry struct {
	Version uint64 `json:"version"` // 0 if there is none yet
	Nodes   []Node `json:"nodes"`   // sorted by id
	// Shards is the target shard count, or 0 if none was set. The next field lists the initial voters of each shard added since the
	// bootstrap.
	Shards      int                 `json:"shards,omitzero"`
	AddedShards [][]topology.NodeID `json:"laterShards,omitempty"`
	// Settled is the number of shards that hold all their queues, because the splits that added them are complete. It may lag, or be 0.
	Settled int `json:"settledShards,omitzero"`
	// Settlements are the latest increases of Settled, oldest first.
	Settlements []Settlement `json:"settlements,omitempty"`
	// Format is the newest format that all nodes have supported at one time, or 0. It never decreases, and shards may upgrade to it.
	Format codec.Format `json:"format,omitzero"`
	// Control lists the initial voters of the control group, if the cluster has one. Only a recovery changes it once it is set.
	Control []topology.NodeID `json:"control,omitempty"`
}

// Node is an entry of the registry.
type Node struct {
	ID    topology.NodeID `json:"id"`
	State State           `json:"state"`
	// Started is set once the node has started. Until then, a retried join from its address gets the same id.
	Started bool `json:"met,omitzero"`
	// StateVersion is the registry version that last set State explicitly, or 0.
	StateVersion uint64 `json:"wanted,omitzero"`
	// Replicated is set once all shards have been fully replicated since the node started. Until then, losing another node may stop a shard.
	// A recovery sets it for all survivors.
	Replicated bool `json:"settled,omitzero"`
	// Lost is set if a recovery has declared the node permanently lost. All nodes then reject it.
	Lost bool `json:"lost,omitzero"`
	// Replaced is set while the node is down and others have taken all its replicas.
	Replaced bool `json:"replaced,omitzero"`
	Self
}

// isInService reports whether a node is active, has started, and has not been replaced.
func (n Node) isInService() bool { return n.State == Active && n.Started && !n.Replaced }

// Self is what a node reports about itself.
type Self struct {
	Address string `json:"address,omitempty"`
	Zone    string `json:"zone,omitempty"`
	// Replicas is the replication factor that the node is configured with, or 0.
	Replicas int `json:"replicas,omitzero"`
}

// State is a node's lifecycle state.
type State string

// The values are stored and appear in the admin API.
const (
	Active  State = "stays"
	Leaving State = "leaves" // its replicas are moving to other nodes
	Removed State = "gone"   // it was removed or has lost its data; its id is never reused
)

// HasRegistry reports whether a replica's state can hold the registry. A new replica's cannot, nor can that of release 0.1.0.
func HasRegistry(s replica.Status) bool { return s.Format >= codec.FormatRegistry }

// Node returns a node's entry, or nil.
func (r *Registry) Node(id topology.NodeID) *Node {
	if i := slices.IndexFunc(r.Nodes, func(n Node) bool { return n.ID == id }); i >= 0 {
		return &r.Nodes[i]
	}
	return nil
}

// Is reports whether a node is registered in the given state.
func (r *Registry) Is(id topology.NodeID, s State) bool {
	n := r.Node(id)
	return n != nil && n.State == s
}

// hasSuccessor reports whether a later node has started at n's address. Most likely that is the same machine with an empty disk.
func (r *Registry) hasSuccessor(n Node) bool {
	return n.Address != "" && slices.ContainsFunc(r.Nodes, func(later Node) bool {
		return later.ID > n.ID && later.Started && later.State != Removed && later.Address == n.Address
	})
}

// predecessor returns the absent voter of a group whose place a new node at its address is to take, or 0. An older node that has merely
// moved to that address replaces nobody.
func (r *Registry) predecessor(id topology.NodeID, v ShardView, now *ClusterView) topology.NodeID {
	later := r.Node(id)
	others := len(v.Voters)
	if v.Members().IsVoter(id) {
		others--
	}

	if later == nil || later.Replicated || others < faultTolerantNodes {
		return 0
	}

	for _, n := range r.Nodes {
		if n.ID < id && n.Address == later.Address && now.Nodes[n.ID] == nil && v.Members().IsVoter(n.ID) {
			return n.ID
		}
	}
	return 0
}

// replacedVoter returns a voter of a group whose successor is up and has a copy of the data, or 0. It only enlarges the quorum.
func (r *Registry) replacedVoter(v ShardView, now *ClusterView) topology.NodeID {
	for _, id := range slices.Concat(v.Voters, v.Learners) {
		if former := r.predecessor(id, v, now); former != 0 && now.Nodes[id] != nil && (v.Members().IsVoter(id) || !v.isCopyingTo(id)) {
			return former
		}
	}
	return 0
}

// ReplicationFactor returns the cluster's replication factor: the largest that an active node is configured with, so that replicas do not
// move back and forth during a rolling restart with a new value. If no node sets one, every node holds every shard. Only a
// majority of the nodes can give up fault tolerance.
func (r *Registry) ReplicationFactor() (wanted int) {
	const safeReplicas = 3
	for _, n := range r.Nodes {
		if n.State == Active && !n.Replaced {
			wanted = max(wanted, n.Replicas)
		}
	}

	if 0 < wanted && wanted < safeReplicas && !r.isFactorSetByMajority() {
		return safeReplicas
	}
	return cmp.Or(wanted, math.MaxInt)
}

// isFactorSetByMajority counts machines, so that a node that keeps losing its disk gains no votes from its former IDs.
func (r *Registry) isFactorSetByMajority() bool {
	machines := slices.DeleteFunc(slices.Clone(r.Nodes), func(n Node) bool { return !n.isInService() || r.hasSuccessor(n) })
	return topology.HasQuorum(machines, func(n Node) bool { return n.Replicas > 0 })
}

// ActiveNodes counts the active nodes that have started, and have not been replaced.
func (r *Registry) ActiveNodes() (n int) {
	for _, other := range r.Nodes {
		if other.isInService() {
			n++
		}
	}
	return n
}

// SetState sets a node's state and reports whether the registry must be written. A removed node stays removed. since is the registry
// version at which the caller's operation began.
//
// A request or registry write may arrive after its caller has given up, so a state set after since takes precedence. Keeping a node active
// always writes the registry, even if nothing changes: the new version makes delayed writes fail.
func (r *Registry) SetState(id topology.NodeID, s State, since uint64) (changed bool, err error) {
	n := r.Node(id)
	switch {
	case n == nil:
		return false, fmt.Errorf("there is no node %d in this cluster", id)
	case n.State == Removed && s == Active:
		return false, fmt.Errorf("node %d was removed", id)
	case n.State == Removed, n.State == s && s != Active:
		return false, nil
	case n.State != s && n.StateVersion > since:
		return false, fmt.Errorf("a later request has changed the state of node %d", id)
	case s == Leaving && !n.Replaced && r.ActiveNodes() == 1:
		return false, replica.ErrLastVoter
	}

	n.State = s
	n.StateVersion = r.Version + 1
	return true, nil
}

// Retire sets a node that holds no replicas to removed, and reports whether it did. before is the registry as it was before the view was
// gathered. If it has changed since, the node may have received a replica again.
func (r *Registry) Retire(id topology.NodeID, before *Registry, now *ClusterView) bool {
	if r.Version != before.Version || !now.Covers(id) || now.ReplicaCount(id) > 0 {
		return false
	}
	changed, _ := r.SetState(id, Removed, r.Version)
	return changed
}

// JoinRequest is a new node's request for an id.
type JoinRequest struct {
	Address   string
	FormerIDs []topology.NodeID // ids that the node had with data that it has since lost
	Wanted    topology.NodeID   // the only new id that it accepts
}

// Register assigns a new node an id that was never used, or the same id again if the request is a retry. known are ids that have been
// used, but that the registry may lack. The id is 0 if the cluster already has most nodes. A new id that the request
// does not accept is returned, but not registered.
func (r *Registry) Register(a JoinRequest, known []topology.NodeID, most int) (number topology.NodeID, changed bool) {
	highest := slices.Max(known)
	others := 0
	for _, n := range r.Nodes {
		highest = max(highest, n.ID)
		switch {
		case n.State == Removed:
		case n.Address != a.Address:
			others++
		case !n.Started && !slices.Contains(a.FormerIDs, n.ID):
			number = n.ID
		}
	}

	if number != 0 || others >= most {
		return number, false
	}
	if a.Wanted != highest+1 {
		return highest + 1, false
	}

	r.add(Node{ID: highest + 1, State: Active, Self: Self{Address: a.Address}})
	return highest + 1, true
}

func (r *Registry) add(n Node) {
	r.Nodes = append(r.Nodes, n)
	slices.SortFunc(r.Nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
}

// Reconcile updates the registry from a cluster view and reports whether anything changed. claims belong to nodes that were assigned an id
// before the registry existed.
func (r *Registry) Reconcile(now *ClusterView, claims []topology.Claim) (changed bool) {
	enter := func(id topology.NodeID, s State) {
		if r.Node(id) != nil {
			return
		}
		n := Node{ID: id, State: s, Started: true, Replicated: s == Active} // a bootstrap member is not new
		if i := slices.IndexFunc(claims, func(c topology.Claim) bool { return c.Node == id }); i >= 0 {
			n.Started = false
			n.Replicated = false
			n.Address = claims[i].By
		}
		r.add(n)
		changed = true
	}

	for _, v := range now.Shards { // members that predate the registry
		for _, id := range slices.Concat(v.Voters, v.Learners) {
			if v.byLeader() || !now.Shards[0].Members().WasRemoved(id) { // a lagging follower may have missed a removal
				enter(id, Active)
			}
		}
	}

	if now.Complete() {
		for _, v := range now.Shards {
			for _, m := range v.Removed {
				if len(now.Fenced) == 0 { // a recovery removes the survivors from a shard too, and enters all nodes itself
					enter(m.Node(), Removed)
				}
			}
		}
	}

	for i := range r.Nodes {
		n := &r.Nodes[i]
		if says := now.Nodes[n.ID]; says != nil && n.State != Removed && (!n.Started || n.Self != *says) {
			n.Started = true
			n.Self = *says
			changed = true
		}
	}

	changed = r.recordLastAddresses(now) || changed
	if f := max(r.commonFormat(now), now.Shards[0].Format); f > r.Format {
		r.Format = f
		changed = true
	}
	changed = r.addControlGroup(now) || changed

	complete := r.isComplete(now)
	for i := range r.Nodes {
		if n := &r.Nodes[i]; complete && n.Started && !n.Replicated && now.Nodes[n.ID] != nil { // else complete ignores it
			n.Replicated = true
			changed = true
		}
	}
	return changed
}

// recordLastAddresses updates the address of a node that moved, and was succeeded there before it could report the move. Other
// differences are ignored, because the address book may be older than the registry.
func (r *Registry) recordLastAddresses(now *ClusterView) (changed bool) {
	for i, n := range r.Nodes {
		moved := n
		moved.Address = now.Addresses[n.ID]
		if n.Started && n.State != Removed && now.Nodes[n.ID] == nil && !r.hasSuccessor(n) && r.hasSuccessor(moved) {
			r.Nodes[i] = moved
			changed = true
		}
	}
	return changed
}

// commonFormat returns the newest format that all nodes support now. A node that is down may return with an older binary.
func (r *Registry) commonFormat(now *ClusterView) codec.Format {
	all := codec.NewestFormat
	for _, n := range r.Nodes {
		if n.State != Removed && n.Started {
			all = min(all, now.Formats[n.ID])
		}
	}
	return all
}

// isComplete reports whether every group has as many reachable, active voters as it can have, and no replaced one. A lost shard
// cannot change.
func (r *Registry) isComplete(now *ClusterView) bool {
	there := func(id topology.NodeID) bool { return now.Nodes[id] != nil && r.Is(id, Active) }
	most := 0
	for _, n := range r.Nodes {
		if there(n.ID) {
			most++
		}
	}

	lacks := func(v ShardView, wanted int) bool {
		votes := len(slices.DeleteFunc(slices.Clone(v.Voters), func(id topology.NodeID) bool { return !there(id) }))
		return !v.IsLost(now.Down) && (!v.byLeader() || votes < min(most, wanted) || r.replacedVoter(v, now) != 0)
	}

	if r.Home() != 0 && (now.Control == nil || lacks(*now.Control, ControlVoters)) {
		return false
	}
	return !slices.ContainsFunc(now.Shards, func(v ShardView) bool { return lacks(v, r.ReplicationFactor()) })
}
