package survey

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"sqsd/node/control/controller"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// DownAfter is how long a node must be unreachable to count as down. That is longer than a restart or an election takes.
const DownAfter = 5 * time.Second

// Local is what a node knows without asking its peers.
type Local struct {
	Self          topology.NodeID
	InitialShards int
	Registry      *controller.Registry
	Known         cluster.Peers     // the address book, which includes this node
	Missing       []topology.NodeID // the bootstrap members that it has yet to meet
	Reached       []topology.NodeID // this node and its connected peers, in order
	Recent        []topology.NodeID // the nodes that it has reached, or first heard of, within DownAfter
	JustStarted   bool              // within DownAfter
	Fenced        []topology.NodeID // by a recovery, which the registry may not record yet
}

// Succeeds reports whether a node has taken the address of an earlier one that is unreachable. Most likely, it has a new disk.
func (l Local) Succeeds(id, earlier topology.NodeID) bool {
	return id > earlier && !slices.Contains(l.Reached, earlier) && l.address(id) != "" && l.address(id) == l.address(earlier)
}

func (l Local) address(id topology.NodeID) string {
	return cmp.Or(l.Known[id], cmp.Or(l.Registry.Node(id), &controller.Node{}).Address)
}

// HasSuccessor reports whether any node succeeds this one.
func (l Local) HasSuccessor(id topology.NodeID) bool {
	for later := range l.Known { // order: any successor counts
		if l.Succeeds(later, id) {
			return true
		}
	}
	return false
}

// IsGone reports whether a node is removed, fenced or replaced, or has a successor. It counts toward no majority of the nodes, but still
// toward the quorum of each group in which it votes.
func (l Local) IsGone(id topology.NodeID) bool {
	return l.Registry.Is(id, controller.Removed) || slices.Contains(l.Fenced, id) || l.Registry.IsReplaced(id) || l.HasSuccessor(id)
}

// Electorate returns the nodes that are not gone, in order. A replaced node that returns is among them only once the registry says so,
// because its peers could otherwise count two majorities that do not overlap.
func (l Local) Electorate() []topology.NodeID {
	return slices.DeleteFunc(Union(l.Known.IDs(), l.Missing), l.IsGone)
}

// Expected returns the nodes that run or are expected to return, in order.
func (l Local) Expected() []topology.NodeID { return Union(l.Reached, l.Electorate()) }

// ReachesMajority reports whether this node is connected to a majority of the expected nodes.
func (l Local) ReachesMajority() bool { return len(l.Reached) >= topology.Quorum(len(l.Expected())) }

// View is the cluster as one node sees it. It must not be modified. Each member has responded, is down, or else is merely silent.
type View struct {
	Local
	Reports    map[topology.NodeID]*Report // of the nodes that were asked; nil if one has not responded
	Responders []topology.NodeID           // in order
	Members    []topology.NodeID           // the nodes that should respond, in order
	Groups     []*Group                    // the shards in order, and then the control group if there is one
	Shards     []*Group                    // a prefix of Groups
}

// NewView combines some reports, and takes ownership of them. targets may be nil.
func NewView(l Local, reports map[topology.NodeID]*Report, targets Targets) *View {
	v := &View{Local: l, Reports: reports}
	v.Responders = Filter(slices.Sorted(maps.Keys(reports)), v.Responds)
	if own := reports[l.Self]; own != nil && own.Reaches != nil { // a peer that has connected since was not asked
		v.Reached = own.Reaches
	}

	v.findGroups(targets)

	// The registry alone is not enough: there may be none, and a group may still have a node that it lists as removed.
	all := Filter(l.Known.IDs(), func(id topology.NodeID) bool { return !l.Registry.Is(id, controller.Removed) })
	for _, n := range l.Registry.Nodes {
		if n.Started && n.State != controller.Removed {
			all = append(all, n.ID)
		}
	}
	for _, g := range v.Groups {
		all = append(append(all, g.Voters...), g.Learners...)
	}
	v.Members = Union(all, []topology.NodeID{l.Self})
	return v
}

// Expected is [Local.Expected] with what the reports add: the members of all groups, and which nodes respond.
func (v *View) Expected() []topology.NodeID {
	return Filter(v.Members, func(id topology.NodeID) bool { return v.Responds(id) || !v.IsGone(id) })
}

// Responds reports whether a node has responded.
func (v *View) Responds(id topology.NodeID) bool { return v.Reports[id] != nil }

// IsVerified reports whether a node has responded with a complete report.
func (v *View) IsVerified(id topology.NodeID) bool {
	return v.Responds(id) && !v.Reports[id].Incomplete
}

// Absent returns those of some nodes that have not responded.
func (v *View) Absent(ids []topology.NodeID) []topology.NodeID {
	return slices.DeleteFunc(slices.Clone(ids), v.Responds)
}

// IsDown reports whether a node has been unreachable for DownAfter, and no responder reaches it. A restarted node may take long to
// connect to a peer that is up, for example because DNS is stale.
func (v *View) IsDown(id topology.NodeID) bool {
	return !v.JustStarted && !v.Responds(id) && !slices.Contains(v.Recent, id) &&
		!slices.ContainsFunc(v.Responders, func(peer topology.NodeID) bool { return slices.Contains(v.Reports[peer].Reaches, id) })
}

// IsLost reports whether so many of a group's voters are down that it cannot elect a leader.
func (v *View) IsLost(g controller.ShardView) bool {
	return g.IsLost(Filter(Union(v.Members, g.Voters), v.IsDown))
}

// AreConnected reports whether neither of two responders has lost its connection to the other.
func (v *View) AreConnected(a, b topology.NodeID) bool {
	reaches := func(r *Report, id topology.NodeID) bool { return r.Reaches == nil || slices.Contains(r.Reaches, id) }
	return reaches(v.Reports[a], b) && reaches(v.Reports[b], a)
}

// Placement returns the controller's input for a number of shards, and optionally the control group. The caller may modify it.
func (v *View) Placement(shards int, withControl bool) *controller.ClusterView {
	c := controller.NewClusterView(shards)
	for i, g := range v.Shards[:min(shards, len(v.Shards))] {
		c.Shards[i] = g.ShardView
	}
	if g := v.Group(topology.ControlShard); withControl && g != nil {
		c.Control = new(g.ShardView)
	}

	for _, id := range Filter(v.Responders, v.IsVerified) {
		c.Nodes[id] = v.Reports[id].Self
		c.Formats[id] = v.Reports[id].Format
	}
	c.LowDisk = Filter(v.Responders, func(id topology.NodeID) bool { return v.Reports[id].LowDisk })
	c.Down = Filter(v.Members, v.IsDown)
	c.Fenced = v.Fenced
	c.Addresses = v.Known
	return c
}

// Union returns the nodes of some lists, in order and without duplicates.
func Union(lists ...[]topology.NodeID) []topology.NodeID {
	all := slices.Concat(lists...)
	slices.Sort(all)
	return slices.Compact(all)
}

// Filter returns those of some nodes that satisfy keep.
func Filter(ids []topology.NodeID, keep func(topology.NodeID) bool) []topology.NodeID {
	return slices.DeleteFunc(slices.Clone(ids), func(id topology.NodeID) bool { return !keep(id) })
}
