package sim

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
)

// operator changes the members of the cluster, one change after another. In every shard it asks until it is told that the change
// is made.
type operator struct {
	world      *World
	random     random
	tasks      []memberTask      // that are waiting
	members    []node.NodeID     // once the current change is complete
	steps      []shardChange     // that are left of it
	away       node.NodeID       // who leaves shards and comes back; 0 if nobody does
	ids        [][]node.MemberID // by shard and node: the member that it is when the steps are done, or would be
	toStop     *process          // the node that it stops in the end; nil if there is none
	busy       bool
	leaders    []node.NodeID // by shard: the node to ask next; 0 for any
	attempt    int           // number of the latest request
	rebalancer *rebalancer   // nil if every node has every shard
	observer   memberObserver
}

// memberObserver is told how changes go on, and may disturb them. It is [faults]; a direct call would be an initialization cycle.
type memberObserver interface {
	changeBegins(t memberTask, members []node.NodeID)
	changeAccepted(leader *process)
	changeConfirmed(p *process)
	removalKnown(p *process)
}

// memberTask is a change of the cluster. Any of the nodes may be 0.
type memberTask struct {
	add, remove node.NodeID
	lost        node.NodeID // is lost for ever first, and removed last, as if the operator did not know yet
	back        node.NodeID // is removed and added again
	fault       *FaultEvent // that happens with it; nil if none does
}

// shardChange is a change of one shard.
type shardChange struct {
	shard  node.ShardID
	change node.MemberChange
}

func newOperator(w *World) *operator {
	o := &operator{
		world: w, random: newRandom(w.plan.environment(), "operator"), leaders: make([]node.NodeID, w.plan.cluster.shards),
		observer: w.faults,
	}
	for i := range w.plan.cluster.nodes {
		o.members = append(o.members, node.NodeID(i+1))
	}
	for range w.plan.cluster.shards {
		var ids []node.MemberID
		for i := range w.plan.cluster.nodes + w.plan.cluster.spares {
			ids = append(ids, node.MemberID(i+1))
		}
		o.ids = append(o.ids, ids)
	}
	o.rebalancer = newRebalancer(o)
	return o
}

func (o *operator) start() {
	if o.rebalancer != nil {
		o.rebalancer.start()
	}
}

// fewest is how many voters a cluster keeps.
func (o *operator) fewest() int {
	c := &o.world.plan.cluster
	return cmp.Or(c.fewest, min(3, c.nodes))
}

// spare is a node that can still be added; 0 if there is none.
func (o *operator) spare() node.NodeID {
	for _, p := range o.world.processes {
		if !p.joined && !slices.ContainsFunc(o.tasks, func(t memberTask) bool { return t.add == p.id }) {
			return p.id
		}
	}
	return 0
}

func (o *operator) add(t memberTask) {
	if o.rebalancer != nil {
		if o.rebalancer.isPossible(t) {
			o.rebalancer.begin(t)
		}
		return
	}
	o.tasks = append(o.tasks, t)
	if !o.busy {
		o.next()
	}
}

// next begins the next change that is possible.
func (o *operator) next() {
	w := o.world
	o.busy = false
	for len(o.tasks) > 0 && !o.busy {
		t := o.tasks[0]
		o.tasks = o.tasks[1:]
		o.busy = o.isPossible(t)
		if o.busy {
			o.begin(t)
		} else {
			w.probe("operator: change not possible")
		}
	}
}

func (o *operator) isPossible(t memberTask) bool {
	if t.back != 0 {
		return slices.Contains(o.members, t.back) && len(o.members) > 1 && o.world.allAdmitted()
	}
	left := len(o.members)
	if t.add != 0 {
		if o.world.processes[t.add-1].joined {
			return false
		}
		left++
	}
	for _, id := range t.removed() {
		if !slices.Contains(o.members, id) || !o.world.allAdmitted() {
			return false
		}
		left--
	}
	return left >= o.fewest() && (t.lost == 0 || len(o.members) >= 3 && t.lost != t.remove) && o.leavesAWay(t)
}

// leavesAWay says that the other nodes will find each other.
func (o *operator) leavesAWay(t memberTask) bool {
	removed := func(id node.NodeID) bool { return slices.Contains(t.removed(), id) }
	return o.world.allCanFind(slices.DeleteFunc(slices.Clone(o.members), removed))
}

func (o *operator) begin(t memberTask) {
	w := o.world
	if t.fault != nil {
		w.faults.happens(*t.fault)
	}
	o.observer.changeBegins(t, o.members)
	o.toStop = nil
	if t.remove != 0 {
		o.toStop = w.processes[t.remove-1]
	}
	if t.lost != 0 {
		w.processes[t.lost-1].retire("permanently lost")
	}
	if t.add != 0 {
		p := w.processes[t.add-1]
		p.joined = true
		p.start()
		o.members = append(o.members, t.add)
		o.addSteps(node.AddMember, t.add)
	}
	for _, gone := range t.removed() {
		o.members = slices.DeleteFunc(o.members, func(id node.NodeID) bool { return id == gone })
		o.addSteps(node.RemoveMember, gone)
	}
	if o.away = t.back; t.back != 0 {
		o.addReturn(t.back)
	}
	if len(t.removed()) == 2 {
		w.after(w.noticeTime(), o.askNext) // until then no leader can know which node is lost
		return
	}
	o.askNext()
}

func (t *memberTask) removed() (ids []node.NodeID) {
	return slices.DeleteFunc([]node.NodeID{t.remove, t.lost}, func(id node.NodeID) bool { return id == 0 })
}

// addSteps adds a change of every shard to the steps.
func (o *operator) addSteps(kind node.MemberChangeKind, id node.NodeID) {
	for g := range o.world.plan.cluster.shards {
		o.addStep(g, kind, id)
	}
}

func (o *operator) addStep(shard int, kind node.MemberChangeKind, id node.NodeID) {
	member := &o.ids[shard][id-1]
	o.steps = append(o.steps, shardChange{node.ShardID(shard), node.MemberChange{Kind: kind, Member: *member, By: claimOf(id)}})
	switch kind {
	case node.AddMember:
		o.addStep(shard, node.PromoteMember, id)
	case node.RemoveMember:
		*member = member.Next()
	}
}

// addReturn removes a node from the shards and adds it again, from all at once or from one after the other. Some it leaves twice.
func (o *operator) addReturn(id node.NodeID) {
	if o.random.chance(30) {
		o.addSteps(node.RemoveMember, id)
		o.addSteps(node.AddMember, id)
		return
	}
	for g := range o.world.plan.cluster.shards {
		for range o.random.between(1, 2) {
			o.addStep(g, node.RemoveMember, id)
			o.addStep(g, node.AddMember, id)
		}
	}
}

// operatorTimeout is how long the operator waits for an answer.
const operatorTimeout = 3 * time.Second

// askNext asks some node for the next change of a shard.
func (o *operator) askNext() {
	w := o.world
	o.attempt++
	if len(o.steps) == 0 {
		o.complete()
		return
	}
	s, attempt := o.steps[0], o.attempt
	if s.change.Kind == node.PromoteMember && o.isVoter(s) {
		o.done()
		return
	}
	answered := func(err error) {
		if o.attempt == attempt {
			o.handleResponse(s, err)
		}
	}
	p := o.chooseNode(s.shard)
	w.after(o.hop(), func() {
		if !p.alive {
			answered(errNodeDown)
			return
		}
		p.event(int(s.shard), func() {
			p.askChange(s, func(err error) { w.after(o.hop(), func() { answered(err) }) })
		})
	})
	w.after(operatorTimeout, func() { answered(errNoResponse) })
}

var (
	errNodeDown   = errors.New("the node is down")
	errNoResponse = errors.New("the node does not respond")
)

func (o *operator) hop() time.Duration {
	return 50*time.Microsecond + o.random.spread(time.Millisecond)
}

func (o *operator) chooseNode(shard node.ShardID) *process {
	if id := o.leaders[shard]; id != 0 {
		return o.world.processes[id-1]
	}
	return oneOf(o.random, o.world.cluster()...)
}

// isVoter says whether a leader has the node of a step as a voter.
func (o *operator) isVoter(s shardChange) bool {
	return slices.ContainsFunc(o.world.cluster(), func(p *process) bool {
		if !p.alive {
			return false
		}
		status := p.members[s.shard].replica.Status()
		return status.Leading && isVoter(&status, s.change.Member)
	})
}

// isVoter says whether a replica knows a member as a voter.
func isVoter(s *node.Status, id node.MemberID) bool {
	return s.Members.Has(id) && slices.Contains(s.Members.Voters, id.Node())
}

func (o *operator) handleResponse(s shardChange, err error) {
	w := o.world
	o.attempt++ // no other answer counts
	if w.trace.writing() {
		w.trace.printf(0, "operator requests from shard %d change %d of node %d: %v", s.shard, s.change.Kind, s.change.Member.Node(), err)
	}
	var other node.NotLeaderError
	o.leaders[s.shard] = 0
	switch {
	case s.change.Kind == node.RemoveMember && (err == nil || errors.Is(err, node.ErrWasRemoved)),
		s.change.Kind == node.AddMember && (err == nil || errors.Is(err, node.ErrIsMember)):
		o.done()
		return
	case o.rebalancer != nil: // it looks again
		o.steps = nil
	case s.change.Kind == node.AddMember && errors.Is(err, node.ErrWasRemoved):
		w.violate(model.NoSilentCorruption, "", "%v reported node %d as removed before it was added", model.Shard(s.shard),
			s.change.Member.Node())
	case errors.As(err, &other):
		o.leaders[s.shard] = other.Leader
	case errors.Is(err, node.ErrWouldLoseQuorum) && o.away == 0: // another node may have to go first
		o.steps = append(o.steps[1:], s)
	}
	w.after(o.random.duration(time.Millisecond, oneOf(o.random, 10*time.Millisecond, 300*time.Millisecond)), o.askNext)
}

func (o *operator) done() {
	if o.random.chance(20) {
		o.repeatLate(o.steps[0])
	}
	o.steps = o.steps[1:]
	o.askNext()
}

// repeatLate has a request for a change that is made come once more, seconds later. It must not change the members again.
func (o *operator) repeatLate(s shardChange) {
	w := o.world
	w.after(o.random.duration(0, 5*time.Second), func() {
		if id := w.lastLeader[s.shard]; id != 0 && (o.rebalancer == nil || !o.rebalancer.ending) {
			w.probe("operator: request retried late")
			o.tell(id, s)
		}
	})
}

// tell asks a node for a change, if it is up, and waits for no answer.
func (o *operator) tell(id node.NodeID, s shardChange) {
	if p := o.world.processes[id-1]; p.alive {
		p.event(int(s.shard), func() { p.members[s.shard].replica.ChangeMembers(s.change, func(error) {}) })
	}
}

// complete ends a change. A removed node runs on for a while before it is stopped.
func (o *operator) complete() {
	w := o.world
	if o.rebalancer != nil {
		o.rebalancer.next()
		return
	}
	if o.toStop == nil {
		o.next()
		return
	}
	w.after(o.random.duration(0, time.Second), func() {
		o.toStop.retire("removed from the cluster")
		o.next()
	})
}

// voters are those that a shard should have in the end, in rising order.
func (o *operator) voters(shard int) []node.NodeID {
	if o.rebalancer != nil {
		return o.rebalancer.final[shard].Voters
	}
	return slices.Sorted(slices.Values(o.members))
}

func (o *operator) isIdle() bool { return !o.busy }

// finish waits until the change under way is made. No other one begins.
func (o *operator) finish() {
	w := o.world
	if o.rebalancer != nil {
		o.rebalancer.finish()
		return
	}
	o.tasks = nil
	within := recovery + time.Duration(len(o.steps))*catchingUp
	if !w.until(w.now+within, o.isIdle) {
		s := o.steps[0]
		w.violate(model.Live, "", "a membership change of %v, node %d, is still pending %v after all faults ended", model.Shard(s.shard),
			s.change.Member.Node(), within)
	}
}
