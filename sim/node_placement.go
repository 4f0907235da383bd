package sim

import (
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/controller"
)

// Fault model of placement: each shard is placed on a subset of the nodes. The leader of shard 0 is the controller: it maintains
// the node registry and requests one change at a time. The decisions come from package controller, as in sqsd; the loop that
// executes them here is a stand-in. The controller sees the state of the nodes it can reach. Meanwhile nodes go down and come back,
// join, leave, are lost, or are emptied for a while. A node that has given up a shard keeps running, forwards requests, and may get
// the shard back. A node is lost only while all shards are fully replicated.

// placementPlan is where the shards of a run live.
type placementPlan struct {
	replicas     int           // of each shard; 0 if every node has every shard
	zones        int           // 0 if nobody knows of any
	replaceAfter time.Duration // see controller.NextChange
}

// rebalancer holds the nodes as the operator wants them and as the controller sees them, in runs that place shards on a subset of
// the nodes.
type rebalancer struct {
	operator   *operator
	wanted     []controller.State   // by node; empty for one that has not joined
	applicants int                  // all nodes that have asked for a number
	joining    int                  // of these, those that have none yet
	record     *controller.Registry // the latest one in the log of shard 0
	applied    []uint64             // by shard, the most that any replica has
	fewest     int                  // nodes that were to stay at any time
	latest     controller.Change    // that was asked for
	ending     bool                 // no request comes late any more
	final      []node.Members       // by shard, in the end; nil before that
}

func newRebalancer(o *operator) *rebalancer {
	c := &o.world.plan.cluster
	if c.placement.replicas == 0 {
		return nil
	}
	p := &rebalancer{
		operator: o, wanted: make([]controller.State, c.nodes+c.spares), record: &controller.Registry{}, fewest: c.placement.replicas,
	}
	p.applied = make([]uint64, c.shards)
	for i := range c.nodes {
		p.wanted[i] = controller.Active
	}
	return p
}

func (p *rebalancer) start() {
	for i := range p.operator.world.plan.cluster.nodes {
		p.watchOver(node.NodeID(i + 1))
	}
	p.next()
}

// controllerNode returns a node that believes it leads shard 0, or nil.
func (p *rebalancer) controllerNode() *process {
	var lead []*process
	for _, q := range p.operator.world.cluster() {
		if q.isRunning() && q.members[0].replica.Status().Leading && controller.HasRegistry(q.members[0].replica.Status()) {
			lead = append(lead, q)
		}
	}
	if len(lead) == 0 {
		return nil
	}
	return oneOf(p.operator.random, lead...)
}

// away is for how long a node has not reached another one.
func (p *rebalancer) away(from *process) func(node.NodeID) time.Duration {
	w := p.operator.world
	return func(id node.NodeID) time.Duration { return w.now - w.lastContact(from, w.processes[id-1]) }
}

// clusterView collects the state of the nodes that by can reach, or of all running nodes if by is nil.
func (p *rebalancer) clusterView(by *process) *controller.ClusterView {
	w := p.operator.world
	s := controller.NewClusterView(w.plan.cluster.shards)
	for _, q := range w.cluster() {
		if !q.isRunning() || by != nil && p.away(by)(q.id) > 0 {
			continue
		}
		s.Nodes[q.id] = &controller.Self{Address: q.address(), Zone: p.zone(q.id), Replicas: w.plan.cluster.placement.replicas}
		for _, m := range q.members {
			if status := m.replica.Status(); status.Members.Has(status.Member) && !status.Removed {
				held, _ := m.replica.Total()
				s.Observe(controller.ShardViewOf(status, uint64(held.Visible+held.InFlight+held.Delayed)<<30, q.id)) // as if messages were large
			}
		}
	}
	return s
}

func (p *rebalancer) zone(id node.NodeID) string {
	if zones := p.operator.world.plan.cluster.placement.zones; zones > 0 {
		return string(rune('a' + int(id)%zones))
	}
	return ""
}

// next lets the controller look for the next change, and retries later if there is none.
func (p *rebalancer) next() {
	o := p.operator
	w := o.world
	if p.final != nil {
		return
	}
	later := func() { w.after(o.random.duration(10*time.Millisecond, 200*time.Millisecond), p.next) }
	at := p.controllerNode()
	if at == nil {
		later()
		return
	}
	now, claims := p.clusterView(at), at.members[0].replica.Status().Members.Claims
	controller.Update(p.ask(at), func(r *controller.Registry) bool { return r.Reconcile(now, claims) }, func(r *controller.Registry, err error) {
		if err != nil || p.final != nil {
			later()
			return
		}
		for _, c := range controller.Promotions(r, now) {
			p.promote(c)
		}
		change, ok := controller.NextChange(r, now, p.away(at), w.plan.cluster.placement.replaceAfter)
		last := p.latest
		if last.Kind == node.RemoveMember && p.stays(last.Member.Node()) && !p.ending && o.random.chance(20) { // the operator re-adds it at once
			last.Kind, last.Member = node.AddMember, last.Member.Next()
			change, ok = last, true
		}
		p.latest = change
		if !ok {
			later()
			return
		}
		p.change(change, now)
	})
}

// promote lets a learner vote, and waits for no answer.
func (p *rebalancer) promote(c controller.Change) {
	o := p.operator
	s := shardChange{c.Shard, c.MemberChange}
	o.world.after(o.hop(), func() { o.tell(c.Leader, s) })
	if o.random.chance(5) {
		o.repeatLate(s)
	}
}

// addLate delivers a late request to add a node to a shard. The controller may have sent it just before the node began to leave.
func (p *rebalancer) addLate(id node.NodeID, now *controller.ClusterView) {
	v := oneOf(p.operator.random, now.Shards...)
	p.operator.repeatLate(shardChange{v.Shard, node.MemberChange{Kind: node.AddMember, Member: v.Members().ID(id), By: claimOf(id)}})
}

// change asks for a change of a shard.
func (p *rebalancer) change(c controller.Change, now *controller.ClusterView) {
	o := p.operator
	id, voters := c.Member.Node(), now.Shards[c.Shard].Voters
	t := memberTask{add: id}
	if c.Kind == node.RemoveMember {
		t = memberTask{back: id}
	}
	o.observer.changeBegins(t, voters)
	c.By = claimOf(id)
	o.steps, o.leaders[c.Shard] = []shardChange{{c.Shard, c.MemberChange}}, c.Leader
	if o.random.chance(20) { // whatever comes of it: another controller may want the same, or remove another one
		other := o.steps[0]
		if c.Kind == node.RemoveMember && o.random.chance(50) {
			other.change.Member = now.Shards[c.Shard].Members().ID(oneOf(o.random, voters...))
		}
		o.repeatLate(other)
	}
	o.askNext()
}

// isPossible says whether enough nodes stay, and whether the shards can do without one that is lost.
func (p *rebalancer) isPossible(t memberTask) bool {
	w := p.operator.world
	if t.add != 0 && p.free() == p.joining {
		return false
	}
	staying := 0
	for _, q := range w.processes {
		if p.stays(q.id) {
			staying++
		}
	}
	for _, id := range append(t.removed(), t.back) {
		if id == 0 {
			continue
		}
		if staying--; !p.stays(id) {
			return false
		}
	}
	return staying >= w.plan.cluster.placement.replicas && p.operator.leavesAWay(t) &&
		(t.lost == 0 || t.lost != t.remove && p.areStrong(p.clusterView(nil)))
}

func (p *rebalancer) stays(id node.NodeID) bool {
	return p.operator.world.processes[id-1].inCluster() && p.wanted[id-1] == controller.Active && p.record.Is(id, controller.Active)
}

// areStrong says that all shards have a leader and as many voters as they should, and none that is lost.
func (p *rebalancer) areStrong(now *controller.ClusterView) bool {
	w := p.operator.world
	lost := func(id node.NodeID) bool { return w.processes[id-1].retired }
	return now.Complete() && !slices.ContainsFunc(now.Shards, func(v controller.ShardView) bool {
		return len(v.Voters) < w.plan.cluster.placement.replicas || slices.ContainsFunc(v.Voters, lost)
	})
}

// checkStrength checks that a shard keeps as many voters as it should have, or as there were nodes to stay, but for those that are gone.
func (p *rebalancer) checkStrength(s *node.Status) {
	w, n := p.operator.world, len(s.Members.Voters)
	for _, id := range s.Members.Removed {
		if p.record.Is(id.Node(), controller.Removed) {
			n++
		}
	}
	if s.Leading && n < p.fewest {
		w.violate(model.Live, "", "%v is left with voters %v, although no other node was lost", model.Shard(s.Shard), s.Members.Voters)
	}
}

// checkVoters checks that no shard depends on a node whose operator may stop it.
func (p *rebalancer) checkVoters(s *node.Status) {
	w := p.operator.world
	if s.Applied <= p.applied[s.Shard] {
		return
	}
	p.applied[s.Shard] = s.Applied
	for _, id := range s.Members.Voters {
		if p.record.Is(id, controller.Removed) && !w.processes[id-1].retired {
			w.violate(model.Live, "", "node %d is a voter of %v although it was decommissioned", id, model.Shard(s.Shard))
		}
	}
}

// begin changes the nodes. Shards follow.
func (p *rebalancer) begin(t memberTask) {
	o := p.operator
	w := o.world
	if t.fault != nil {
		w.faults.happens(*t.fault)
	}
	if t.add != 0 {
		p.joining++
		p.applicants++
		p.join(fmt.Sprintf("new%d:1", p.applicants))
	}
	if t.remove != 0 {
		p.wanted[t.remove-1] = controller.Removed
	}
	if t.lost != 0 {
		w.processes[t.lost-1].retire("permanently lost")
		w.after(o.random.spread(5*time.Second), func() { p.wanted[t.lost-1] = controller.Removed })
	}
	if t.back != 0 {
		p.wanted[t.back-1] = controller.Leaving
		w.after(o.random.spread(3*time.Second), func() { p.wanted[t.back-1] = controller.Active })
	}
	o.members = slices.DeleteFunc(o.members, func(id node.NodeID) bool { return slices.Contains(t.removed(), id) })
}

// areAsWanted says that the node registry has all that the operator wants, and that those who are gone are stopped.
func (p *rebalancer) areAsWanted() bool {
	for i, s := range p.wanted {
		n, gone := p.record.Node(node.NodeID(i+1)), s == controller.Removed
		if s == controller.Leaving || s != "" && (n == nil || n.State != s || !n.Started && !gone) || gone != p.operator.world.processes[i].retired {
			return false
		}
	}
	return true
}

// areSettled says that the nodes are as the operator wants them, and the shards where they belong.
func (p *rebalancer) areSettled() bool {
	if p.joining > 0 || len(p.operator.steps) > 0 || !p.areAsWanted() {
		return false
	}
	now, by := p.clusterView(nil), p.controllerNode()
	learns := func(v controller.ShardView) bool { return len(v.Learners) > 0 }
	if by == nil || !p.areStrong(now) || slices.ContainsFunc(now.Shards, learns) {
		return false
	}
	_, more := controller.NextChange(p.record, now, p.away(by), p.operator.world.plan.cluster.placement.replaceAfter)
	return !more
}

// settle waits until all is settled. That takes long to see, so it looks now and then.
func (p *rebalancer) settle(within time.Duration) bool {
	w := p.operator.world
	for end := w.now + within; !p.areSettled(); w.until(w.now+100*time.Millisecond, nil) {
		if w.now >= end {
			return false
		}
	}
	return true
}

// finish waits until all is settled, and ends all changes.
func (p *rebalancer) finish() {
	w := p.operator.world
	within := recovery + time.Duration(w.plan.cluster.shards*len(p.wanted))*catchingUp
	p.ending = true
	settled := p.settle(within)
	w.until(w.now+time.Second, nil) // what was asked for before may still come
	if !settled || !p.settle(within) {
		w.violate(model.Live, "", "rebalancing has not finished %v after all faults ended: %+v, %+v, want %v", within,
			p.clusterView(nil).Shards, *p.record, p.wanted)
	}
	for _, v := range p.clusterView(nil).Shards {
		p.final = append(p.final, v.Members())
	}
}
