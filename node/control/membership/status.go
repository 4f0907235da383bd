package membership

import (
	"context"
	"slices"
	"time"

	"sqsd/node/control/controller"
	"sqsd/node/host"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// ClusterStatus is one node's view of the cluster's membership.
type ClusterStatus struct {
	Cluster cluster.ID      `json:"cluster,omitzero"` // absent for a single-node server
	Node    topology.NodeID `json:"node"`             // the reporting node
	Shards  int             `json:"shards"`
	// TargetShards is the number of shards that splits are to reach, while that is more than Shards.
	TargetShards int `json:"targetShards,omitzero"`
	// Replicas is how many voters each shard should have. It is 0 without a node registry.
	Replicas int `json:"replicas,omitzero"`
	Waiting  int `json:"waiting"` // shards that this node has not joined yet
	Removed  int `json:"removed"` // all shards once this node has left the cluster, and otherwise 0
	// MissingNodes is how many nodes must join before the shards can be fully replicated.
	MissingNodes int `json:"missingNodes,omitzero"`
	// Missing are the bootstrap members that this new node must connect to before it takes part in raft.
	Missing []topology.NodeID `json:"missing,omitempty"`
	// Moves are the replica moves in progress.
	Moves []replica.ReplicaMove `json:"moves,omitempty"`
	// ControlGroup is absent while shard 0 stores the node registry. The counts of the other fields do not include it.
	ControlGroup *ControlGroup `json:"controlGroup,omitzero"`
	// Nodes lists the members of any shard and the nodes with a known address, by ID.
	Nodes []MemberStatus `json:"nodes"`

	gone  []topology.NodeID // removed and unreachable nodes, which Nodes omits
	joins bool              // this node started without replicas and is not ready yet
}

// MemberStatus is one node's status. Voter, Learner and Leads count shards.
type MemberStatus struct {
	ID      topology.NodeID `json:"id"`
	Address string          `json:"address,omitempty"` // empty if unknown
	Zone    string          `json:"zone,omitempty"`
	Leaves  bool            `json:"leaves,omitzero"` // its replicas are moving to other nodes
	Gone    bool            `json:"gone,omitzero"`   // it was removed but is still running
	Voter   int             `json:"voter"`
	Learner int             `json:"learner"`
	Leads   int             `json:"leads"`
	// UnreachableSince is when the reporting node lost contact. It is absent if the node is reachable or has no address.
	UnreachableSince time.Time `json:"unreachableSince,omitzero"`
	Problem          string    `json:"problem,omitempty"` // why it is unreachable
	// FormerID is set if a later node has its address, as after a disk replacement.
	FormerID bool `json:"formerId,omitzero"`
	// Replaced is set while it is down and other nodes have taken all its replicas.
	Replaced bool `json:"replaced,omitzero"`
}

// Status returns the current membership status. With a node registry it queries the peers, which may hold other shards.
func (r *Reconciler) Status() (ClusterStatus, error) {
	all, err := r.cfg.Replicas.Status()
	if err != nil {
		return ClusterStatus{}, err
	}
	if !r.hasRegistry(all) {
		return r.LocalStatus(all), nil
	}

	v := r.survey(context.Background())
	now := r.buildStatus(all, v.Placement(len(all), false).Shards)
	now.ControlGroup, now.Replicas = controlGroupOf(v), min(now.Replicas, v.Shards[0].Wanted())
	return now, nil
}

// LocalStatus returns the membership status without querying peers; with a node registry it has no shard counts. all are the local
// replicas.
func (r *Reconciler) LocalStatus(all []replica.Status) ClusterStatus { return r.buildStatus(all, nil) }

func (r *Reconciler) mayBeControlMember() bool {
	groups, err := r.cfg.Replicas.GroupStatus()
	control, isOpen := statusOf(groups, topology.ControlShard)
	return err != nil || (isOpen && host.IsMember(control))
}

// buildStatus builds the status from the local replicas and from views of all shards, which may be nil.
func (r *Reconciler) buildStatus(all []replica.Status, views []controller.ShardView) ClusterStatus {
	now := ClusterStatus{Cluster: r.cfg.Cluster(), Node: r.cfg.Self, Shards: len(all), Missing: r.cfg.Missing()}
	l := r.localWith(r.known())
	addresses := l.Known
	rec := l.Registry
	recorded := r.hasRegistry(all)
	now.Replicas = min(rec.ReplicationFactor(), rec.ActiveNodes())
	now.MissingNodes = rec.MissingNodes()
	if rec.Shards > now.Shards {
		now.TargetShards = rec.Shards
	}

	at := func(id topology.NodeID) *MemberStatus {
		i, found := slices.BinarySearchFunc(now.Nodes, id, func(n MemberStatus, id topology.NodeID) int { return int(n.ID) - int(id) })
		if !found {
			n := MemberStatus{ID: id, Address: addresses[id], UnreachableSince: r.UnreachableSince(id), FormerID: l.HasSuccessor(id)}
			if is := rec.Node(id); is != nil {
				n.Zone = is.Zone
				n.Leaves = is.State == controller.Leaving
				n.Replaced = is.Replaced && !n.UnreachableSince.IsZero() // the registry lags, and never updates a removed node
			}
			if err := r.cfg.Network.Failure(id); err != nil && !n.UnreachableSince.IsZero() {
				n.Problem = err.Error()
			}
			now.Nodes = slices.Insert(now.Nodes, i, n)
		}
		return &now.Nodes[i]
	}

	for _, id := range addresses.IDs() {
		leftUnrecorded := !recorded && hasLeft(id, all)
		left := rec.Is(id, controller.Removed) || leftUnrecorded
		if left && id != r.cfg.Self && !r.cfg.Network.Reaches(id) {
			now.gone = append(now.gone, id)
			continue
		}
		at(id).Gone = left
	}

	// A group may still need a removed node: one that has returned with its old disk, or from which a shard was recovered.
	if r.HasLeft() && !slices.ContainsFunc(all, host.IsMember) && !r.mayBeControlMember() {
		now.Removed = len(all)
	}

	for _, status := range all {
		v := controller.ShardViewOf(status, 0, r.cfg.Self)
		switch {
		case recorded:
			continue
		case status.Removed:
			v.Leader = 0
		case len(v.Voters) == 0:
			now.Waiting++
		}
		views = append(views, v)
	}

	for _, v := range views {
		for _, id := range v.Voters {
			at(id).Voter++
		}
		for _, id := range v.Learners {
			at(id).Learner++
		}
		now.Moves = append(now.Moves, v.Moves...)
		if v.Leader != 0 {
			at(v.Leader).Leads++
		}
	}
	return now
}

// UnreachableSince returns since when a peer has been unreachable. It is zero if the peer is reachable, or if its address is not known yet.
func (r *Reconciler) UnreachableSince(id topology.NodeID) time.Time {
	down := r.cfg.Network.Downtime(id)
	if r.local().IsGone(id) { // this node may no longer dial it, but shards may still have it as a voter
		down = r.Downtime(id)
	}
	if down > 0 {
		return r.rt.Now().Add(-down).Round(time.Millisecond)
	}
	return time.Time{}
}

// hasRegistry reports whether the cluster has a node registry, even if this node has not seen it yet. If it does, only the registry
// determines which nodes have joined or left.
func (r *Reconciler) hasRegistry(all []replica.Status) bool {
	return r.known().Version > 0 || slices.ContainsFunc(all, controller.HasRegistry)
}

// HasLeft reports whether this node knows that it was removed from the cluster. Only the registry can tell: a rebalance also takes
// replicas away, and a node that lacks the registry does not know of all shards.
func (r *Reconciler) HasLeft() bool { return r.known().Is(r.cfg.Self, controller.Removed) }

// IsJoining reports whether this node is new and some shards still lack replicas. Until they have them, losing another node can stop them.
func (r *Reconciler) IsJoining(all []replica.Status) bool {
	if self := r.known().Node(r.cfg.Self); self != nil {
		return !self.Replicated
	}
	votes := func(s replica.Status) bool { return slices.Contains(s.Members.Voters, r.cfg.Self) }
	// A voter of shard 0 would have seen the registry's first version. Until that, a new node gets a replica of every shard.
	if r.hasRegistry(all) && (r.known().Version > 0 || !votes(all[0])) { // this node has not received it since it started
		return !slices.ContainsFunc(all, votes)
	}
	return slices.ContainsFunc(all, func(s replica.Status) bool { return !votes(s) })
}

// hasLeft reports whether the local replicas show that a node was removed from all shards. It applies to clusters without a registry.
func hasLeft(id topology.NodeID, all []replica.Status) (removed bool) {
	for _, s := range all {
		m := s.Members
		if len(m.Voters) == 0 || slices.Contains(m.Voters, id) || slices.Contains(m.Learners, id) {
			return false
		}
		removed = removed || m.WasRemoved(id)
	}
	return removed
}
