package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsd/node"
	"sqsd/node/cluster"
	"sqsd/node/codec"
	"sqsd/node/controller"
	"sqsd/node/host"
	"sqsd/node/queue"
	"sqsd/node/task"
	"sqsd/wire"
)

// replica describes one node's replica of a shard or of the control group. A node outside the group has one too, without data.
type replica struct {
	Shard        node.ShardID
	Member       node.MemberID
	Members      node.Members
	Term         uint64
	End          node.LogEnd
	Leading      bool
	Removed      bool
	Diverged     bool
	AwaitsImport bool

	// The remaining fields describe the applied state, which may lag behind the log.
	Format                         node.Format
	Namespace                      queue.Namespace
	Time                           wire.Time
	SplitDone                      int
	Messages, InFlight, InTransfer int
}

func describe(r *node.Replica) replica {
	s := r.BasicStatus()
	sum, _ := r.Total()
	return replica{
		Shard: s.Shard, Member: s.Member, Members: s.Members, Term: s.Term, End: r.LogEnd(), Leading: s.Leading, Removed: !host.IsMember(s),
		Diverged: s.Diverged, AwaitsImport: s.AwaitsImport, Format: s.Format, Namespace: s.Namespace, Time: s.Time, SplitDone: r.SplitDone(),
		Messages: sum.Visible + sum.InFlight + sum.Delayed, InFlight: sum.InFlight, InTransfer: r.Transfers(),
	}
}

func (r replica) node() node.NodeID { return r.Member.Node() }

// survey is the state of the cluster as its surviving nodes report it.
type survey struct {
	registry  *controller.Registry
	survivors []node.NodeID // the nodes that responded and are not fenced
	fenced    []node.NodeID // by any survivor
	absent    []node.NodeID // the other nodes of the cluster
	known     []node.NodeID // to any survivor, by address
	reached   []node.NodeID // by any survivor
	admitted  []node.NodeID // fenced nodes that some survivor has not fenced, or is still connected to
	groups    []group       // in order of their IDs
	users     queue.Users   // the newest version
	namespace queue.Namespace

	quarantined []Quarantine // on the survivors
}

// downFor is how long a node must have been unreachable before it can be declared lost. That is longer than a restart or an election takes.
const downFor = 5 * time.Second

// survey asks all nodes for their reports. It fails if a node neither responds nor is down, because its replicas may be the best ones.
func (c *Coordinator) survey(ctx context.Context) (*survey, error) {
	if c.cfg.Cluster == (cluster.ID{}) {
		return nil, errors.New("this node is a single-node server, not part of a cluster")
	}
	for {
		sent, ids := c.cfg.Members.Registry(), c.reachable()
		reports, errs := make([]*report, len(ids)), make([]error, len(ids))
		asking := task.NewGroup(c.cfg.Runtime)
		for i, id := range ids {
			asking.Go(func() {
				var a response
				if a, errs[i] = c.ask(ctx, id, reportTimeout, request{}); a.Report != nil {
					reports[i] = a.Report
					c.cfg.Members.Adopt(a.Report.Registry)
				}
			})
		}
		asking.Wait()
		if err := errors.Join(errs...); err != nil {
			return nil, fmt.Errorf("all reachable nodes must respond, and run this version: %w", err)
		}
		if c.cfg.Members.Registry() == sent { // else some nodes may not have opened the newest shards yet
			return c.combine(sent, ids, reports)
		}
	}
}

// reachable returns this node and the peers that it is connected to, in order.
func (c *Coordinator) reachable() []node.NodeID {
	return slices.DeleteFunc(c.cfg.Peers.Known().IDs(), func(id node.NodeID) bool { return id != c.cfg.Self && !c.cfg.Network.Reaches(id) })
}

// combine builds a survey from the reports of some nodes.
func (c *Coordinator) combine(registry *controller.Registry, ids []node.NodeID, reports []*report) (*survey, error) {
	s := &survey{registry: registry}
	for _, r := range reports {
		s.fenced = union(s.fenced, r.Fenced)
	}
	for i, r := range reports {
		if slices.Contains(s.fenced, ids[i]) {
			continue
		}
		if r.Format < codec.FormatRecovery {
			return nil, fmt.Errorf("a recovery needs format 4: restart node %d without --max-format", ids[i])
		}
		s.add(ids[i], r)
	}
	if !slices.Contains(s.survivors, c.cfg.Self) {
		return nil, fmt.Errorf("node %d was declared lost: run the command at another node", c.cfg.Self)
	}
	s.preferActiveNodes()
	s.absent = without(s.nodes(), union(s.survivors, s.fenced))
	for _, id := range s.absent {
		if down := c.cfg.Network.Downtime(id); slices.Contains(s.reached, id) || down > 0 && down < downFor {
			return nil, fmt.Errorf("node %d did not respond, but it has not been unreachable for all nodes for %v yet: try again", id, downFor)
		}
	}
	return s, nil
}

func (s *survey) add(id node.NodeID, r *report) {
	s.survivors, s.known, s.reached = append(s.survivors, id), union(s.known, r.Knows), union(s.reached, r.Reaches)
	s.admitted = union(s.admitted, without(s.fenced, without(r.Fenced, r.Reaches)))
	if r.Users.Version > s.users.Version {
		s.users = r.Users
	}
	for _, path := range r.Quarantined {
		s.quarantined = append(s.quarantined, Quarantine{id, path})
	}
	for _, has := range r.Replicas {
		s.namespace = cmp.Or(s.namespace, has.Namespace)
		i, found := slices.BinarySearchFunc(s.groups, has.Shard, func(g group, id node.ShardID) int { return cmp.Compare(g.id(), id) })
		if !found {
			s.groups = slices.Insert(s.groups, i, nil)
		}
		s.groups[i] = append(s.groups[i], has)
	}
}

// preferActiveNodes keeps a group without data from restarting on a node that is leaving or removed. Its operator may stop that node at
// any time, and a later survey would not miss it.
func (s *survey) preferActiveNodes() {
	isActive := func(r replica) bool {
		n := s.registry.Node(r.node())
		return n == nil || n.State == controller.Active
	}
	for _, g := range s.groups {
		if i := slices.IndexFunc(g, isActive); i > 0 && g.isEmpty() {
			g[0], g[i] = g[i], g[0]
		}
	}
}

// nodes returns the nodes that may have replicas. The registry alone is not enough: the survivors may have none, or an old one.
func (s *survey) nodes() []node.NodeID {
	all := s.known
	for _, n := range s.registry.Nodes {
		if n.State == controller.Removed {
			all = without(all, []node.NodeID{n.ID})
		} else if n.Started {
			all = union(all, []node.NodeID{n.ID})
		}
	}
	for _, g := range s.groups {
		all = union(all, g.best().Members.Voters, g.best().Members.Learners)
	}
	return all
}

// shards returns the groups other than the control group, indexed by shard.
func (s *survey) shards() []group {
	return slices.DeleteFunc(slices.Clone(s.groups), func(g group) bool { return g.id() == node.ControlShard })
}

func union(lists ...[]node.NodeID) []node.NodeID {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
}

func without(ids, these []node.NodeID) []node.NodeID {
	return slices.DeleteFunc(slices.Clone(ids), func(id node.NodeID) bool { return slices.Contains(these, id) })
}
