package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"sqsd/node/codec"
	"sqsd/node/control/controller"
	"sqsd/node/control/survey"
	"sqsd/node/host"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
	"sqsd/wire"
)

// candidate describes one node's candidate of a shard or of the control group. A node outside the group has one too, without data.
type candidate struct {
	Shard        topology.ShardID
	Member       topology.MemberID
	Members      topology.Members
	Term         uint64
	End          replica.LogEnd
	Leading      bool
	Removed      bool
	Diverged     bool
	Forked       bool `json:",omitzero"`
	AwaitsImport bool

	// The remaining fields describe the applied state, which may lag behind the log.
	Format                         codec.Format
	Namespace                      queue.Namespace
	Time                           wire.Time
	SplitDone                      int
	Messages, InFlight, InTransfer int
}

func describe(r *replica.Replica) candidate {
	s := r.BasicStatus()
	sum, _ := r.Total()
	return candidate{
		Shard: s.Shard, Member: s.Member, Members: s.Members, Term: s.Term, End: r.LogEnd(), Leading: s.Leading, Removed: !host.IsMember(s),
		Diverged: s.Diverged, Forked: s.Forked, AwaitsImport: s.AwaitsImport, Format: s.Format, Namespace: s.Namespace, Time: s.Time,
		SplitDone: r.SplitDone(), Messages: sum.Visible + sum.InFlight + sum.Delayed, InFlight: sum.InFlight, InTransfer: r.Transfers(),
	}
}

func (r candidate) node() topology.NodeID { return r.Member.Node() }

// inventory is the state of the cluster as its surviving nodes report it.
type inventory struct {
	registry  *controller.Registry
	survivors []topology.NodeID // the nodes that responded and are not fenced
	fenced    []topology.NodeID // by any survivor
	absent    []topology.NodeID // the other nodes of the cluster
	admitted  []topology.NodeID // fenced nodes that some survivor has not fenced, or is still connected to
	groups    []group           // in order of their IDs
	users     queue.Users       // the newest version
	namespace queue.Namespace

	quarantined []Quarantine // on the survivors
}

// survey asks all nodes for their reports. It fails if a node neither responds nor is down, because its replicas may be the best ones.
func (c *Coordinator) survey(ctx context.Context) (*inventory, error) {
	if c.cfg.Cluster == (cluster.ID{}) {
		return nil, errors.New("this node is a single-node server, not part of a cluster")
	}

	for {
		sent := c.cfg.Members.Registry()
		view, reports, err := c.collect(ctx)
		if err != nil {
			return nil, fmt.Errorf("all reachable nodes must respond, and run this version: %w", err)
		}
		if c.cfg.Members.Registry() == sent { // else some nodes may not have opened the newest shards yet
			return c.combine(view, reports)
		}
	}
}

// collect runs the node's collector with the request of a recovery, whose reports also have the ends of the logs and the users.
func (c *Coordinator) collect(ctx context.Context) (view *survey.View, reports map[topology.NodeID]*report, failed error) {
	var mu sync.Mutex
	reports = map[topology.NodeID]*report{}
	collector := c.cfg.Members.Collector(survey.Brief)

	collector.Query = func(ctx context.Context, id topology.NodeID) *survey.Report {
		a, err := c.ask(ctx, id, reportTimeout, request{})
		r := cmp.Or(a.Report, &report{})
		c.cfg.Members.Adopt(r.Registry)

		mu.Lock()
		defer mu.Unlock()
		reports[id] = r
		failed = errors.Join(failed, err)
		return &survey.Report{Reaches: r.Reaches}
	}

	view = collector.Collect(ctx, nil)
	return view, reports, failed
}

// reachable returns this node and the peers that it is connected to, in order.
func (c *Coordinator) reachable() []topology.NodeID {
	return slices.DeleteFunc(c.cfg.Peers.Known().IDs(), func(id topology.NodeID) bool {
		return id != c.cfg.Self && !c.cfg.Network.Reaches(id)
	})
}

// combine adds the responders' reports to a view.
func (c *Coordinator) combine(view *survey.View, reports map[topology.NodeID]*report) (*inventory, error) {
	s := &inventory{registry: view.Registry}
	for _, id := range view.Responders {
		s.fenced = survey.Union(s.fenced, reports[id].Fenced)
	}

	nodes := view.Members
	for _, id := range without(view.Responders, s.fenced) {
		if reports[id].Format < codec.ServedFormat { // it could not read the recovered shards
			return nil, fmt.Errorf("node %d supports only format %d, and a recovery needs format %d: start it with this version", id,
				reports[id].Format, codec.ServedFormat)
		}
		s.add(id, reports[id])
		nodes = survey.Union(nodes, survey.Filter(reports[id].Knows, func(id topology.NodeID) bool {
			return !s.registry.Is(id, controller.Removed)
		}))
	}
	if !slices.Contains(s.survivors, c.cfg.Self) {
		return nil, fmt.Errorf("node %d was declared lost: run the command at another node", c.cfg.Self)
	}

	s.preferActiveNodes()
	for _, g := range s.groups { // the membership that a recovery would continue from
		nodes = survey.Union(nodes, g.best().Members.Voters, g.best().Members.Learners)
	}

	s.absent = without(nodes, survey.Union(s.survivors, s.fenced))
	for _, id := range s.absent {
		if !view.IsDown(id) {
			return nil, fmt.Errorf("node %d did not respond, but it has not been unreachable for all nodes for %v yet: try again", id,
				survey.DownAfter)
		}
	}
	return s, nil
}

func (s *inventory) add(id topology.NodeID, r *report) {
	s.survivors = append(s.survivors, id)
	s.admitted = survey.Union(s.admitted, without(s.fenced, without(r.Fenced, r.Reaches)))
	if r.Users.Version > s.users.Version {
		s.users = r.Users
	}
	for _, path := range r.Quarantined {
		s.quarantined = append(s.quarantined, Quarantine{id, path})
	}

	for _, has := range r.Replicas {
		s.namespace = cmp.Or(s.namespace, has.Namespace)
		i, found := slices.BinarySearchFunc(s.groups, has.Shard, func(g group, id topology.ShardID) int { return cmp.Compare(g.id(), id) })
		if !found {
			s.groups = slices.Insert(s.groups, i, nil)
		}
		s.groups[i] = append(s.groups[i], has)
	}
}

// preferActiveNodes keeps a group without data from restarting on a node that is leaving or removed. Its operator may stop that node at
// any time, and a later survey would not miss it.
func (s *inventory) preferActiveNodes() {
	isActive := func(r candidate) bool {
		n := s.registry.Node(r.node())
		return n == nil || n.State == controller.Active
	}

	for _, g := range s.groups {
		if i := slices.IndexFunc(g, isActive); i > 0 && g.isEmpty() {
			g[0], g[i] = g[i], g[0]
		}
	}
}

// shards returns the groups other than the control group, indexed by shard.
func (s *inventory) shards() []group {
	return slices.DeleteFunc(slices.Clone(s.groups), func(g group) bool { return g.id() == topology.ControlShard })
}

func without(ids, these []topology.NodeID) []topology.NodeID {
	return slices.DeleteFunc(slices.Clone(ids), func(id topology.NodeID) bool { return slices.Contains(these, id) })
}
