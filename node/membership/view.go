package membership

import (
	"context"
	"maps"
	"slices"
	"time"

	"sqsd/node"
	"sqsd/node/controller"
	"sqsd/node/host"
	"sqsd/node/task"
)

// lookTimeout is how long nodes have to respond to a look.
const lookTimeout = time.Second

// collectView collects the state of all reachable nodes and groups. The same request distributes the node registry.
func (r *Reconciler) collectView(ctx context.Context) *controller.ClusterView {
	view := controller.NewClusterView(r.shards())
	looking := task.NewGroup(r.rt)
	looking.Go(func() { r.observeNodes(ctx, view) })
	shards := r.cfg.Members(ctx)
	looking.Wait()
	for _, v := range shards {
		view.Observe(v)
	}
	var members []node.NodeID
	for _, n := range r.known().Nodes {
		if n.Started && (n.State != controller.Removed || view.ReplicaCount(n.ID) > 0) {
			members = append(members, n.ID)
		}
	}
	view.Down = r.down(members)
	view.Fenced = r.cfg.Lost()
	view.Addresses = r.cfg.Network.Known()
	return view
}

// observeNodes adds the reachable nodes to a view, and what they know of the control group.
func (r *Reconciler) observeNodes(ctx context.Context, view *controller.ClusterView) {
	if r.resolve(home) == node.ControlShard {
		view.Control = &controller.ShardView{Shard: node.ControlShard}
	}
	looks := r.lookAround(ctx)
	for _, id := range slices.Sorted(maps.Keys(looks)) {
		a := looks[id]
		if a.LowDisk {
			view.LowDisk = append(view.LowDisk, id)
		}
		if view.Nodes[id], view.Formats[id] = a.Self, a.Format; a.Control != nil {
			a.Control.Reporter = id
			view.Observe(*a.Control)
		}
	}
}

// lookAround sends a look to all reachable nodes, including this one, and returns the responses. Each side adopts the newer registry.
func (r *Reconciler) lookAround(ctx context.Context) map[node.NodeID]response {
	q := r.lookRequest()
	ctx, cancel := r.rt.WithTimeout(ctx, lookTimeout, nil)
	defer cancel()
	ids, asking := r.reached().IDs(), task.NewGroup(r.rt)
	responses := make([]response, len(ids))
	for i, id := range ids {
		asking.Go(func() {
			responses[i] = r.ask(ctx, id, q)
			r.hear(responses[i].Record)
		})
	}
	asking.Wait()
	all := map[node.NodeID]response{}
	var alive, leaders []node.NodeID
	for i, a := range responses {
		if a.Self != nil {
			all[ids[i]], alive = a, append(alive, a.Reaches...)
		}
		if len(a.Leads) > 0 {
			leaders = append(leaders, ids[i])
		}
	}
	r.gossip.alive.Store(&alive)
	r.gossip.leaders.Store(&leaders)
	return all
}

func (r *Reconciler) lookRequest() request {
	q := request{Desired: look}
	if rec := r.known(); rec.Version > 0 {
		q.Record = rec
	}
	return q
}

// Look exchanges the registry with one node. It returns that node's newest format, the nodes that it reaches, and its view of the control
// group if it is a member.
func (r *Reconciler) Look(ctx context.Context, id node.NodeID) (f node.Format, reaches []node.NodeID, c *controller.ShardView, ok bool) {
	a := r.ask(ctx, id, r.lookRequest())
	if r.hear(a.Record); a.Control != nil {
		a.Control.Reporter = id
	}
	return a.Format, a.Reaches, a.Control, a.Self != nil
}

// lookHere responds with this node's registry entry, its connections and its view of the control group. all are the local replicas.
func (r *Reconciler) lookHere(q request, all []node.Status) response {
	r.hear(q.Record)
	a := response{
		State: done, Self: &controller.Self{Address: r.cfg.Address, Zone: r.cfg.Zone, Replicas: r.cfg.ReplicationFactor},
		Reaches: r.reached().IDs(), Format: r.cfg.Format, LowDisk: r.cfg.LowDisk != nil && r.cfg.LowDisk(),
		Unready: r.cfg.Ready != nil && r.cfg.Ready(all) != nil,
	}
	for _, s := range all {
		if s.Leading && s.Shard != node.ControlShard {
			a.Leads = append(a.Leads, s.Shard)
		}
	}
	if rec := r.known(); rec.Version > 0 && (q.Record == nil || rec.Supersedes(q.Record)) {
		a.Record = rec
	}
	if s, _ := statusOf(all, node.ControlShard); host.IsMember(s) {
		a.Control = new(controller.ShardViewOf(s, 0, r.cfg.Self))
	}
	return a
}
