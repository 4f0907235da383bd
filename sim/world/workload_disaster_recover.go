package world

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/codec"
	"sqsd/node/control/recovery"
	shardstore "sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// respond runs sqsd recover at any node until it finds nothing to do.
func (d *disaster) respond() {
	w := d.world
	d.running = true
	w.operator.try("recover", time.Minute, d.recover, func(err error) {
		d.running = err != nil || w.Now() < d.struckAt+2*w.noticeTime()
		if d.running {
			w.After(w.operator.random.Duration(100*time.Millisecond, time.Second), d.respond)
			return
		}

		if w.splits.wanted > w.plan.cluster.first() && w.seen.Log.WasRecovered() {
			w.splits.request(oneOf(w.operator.random, w.cluster()...)) // the recovery may have undone the request
		}
		w.on.recovered.Publish(struct{}{})
	})
}

var errAgain = errors.New("the operator looks at the plan again")

// recover follows the plan, unless that names a node which the operator knows is not lost.
func (d *disaster) recover(ctx context.Context, at *process) error {
	plan, err := at.daemon.Recovery.Plan(ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(plan.Lost, func(id topology.NodeID) bool { return !slices.Contains(d.ids, id) && d.world.isInUse(id) }) {
		return fmt.Errorf("the plan declares nodes %v lost", plan.Lost)
	}

	if !plan.IsNeeded() && len(plan.Import) == 0 && len(d.importing) == 0 {
		return nil
	}
	if plan.IsNeeded() {
		d.tryLosingSurvivor(ctx, at, plan)
		err = d.confirm(plan)(ctx, at)
	}

	d.importing = lists.AppendNew(d.importing, plan.Import...)

	if err == nil && len(d.importing) > 0 {
		d.tryReading(ctx, at)
		if d.delaysImport() {
			return errAgain
		}
		err = d.restore(ctx, at)
	}
	return cmp.Or(err, errAgain)
}

// confirm returns the command that executes a plan.
func (d *disaster) confirm(plan *recovery.Plan) adminCommand {
	w := d.world
	voters := w.voters()
	d.declared = append(d.declared, plan.Lost...)
	d.confirmed = plan.Lost
	w.on.RecoveryConfirmed.Publish(plan)

	return ensure("sqsd recover", func(ctx context.Context, at *process) error {
		progress := func(string) { w.on.recoveryStep.Publish(at) }
		return at.daemon.Recovery.Recover(ctx, recovery.Confirmation{Lost: plan.Lost, Shards: plan.ShardIDs(), Empty: true}, progress)
	}, func(*process) string {
		survivors := slices.DeleteFunc(w.sound(), func(p *process) bool {
			return !slices.Contains(voters, p.metadata.Node) || slices.Contains(plan.Lost, p.metadata.Node)
		})
		w.on.fenced.Publish(fencing{plan.Lost, survivors})
		return w.unlessRecovered(plan, survivors)
	})
}

// fencing is what a successful recovery has acknowledged: the running survivors reject the lost nodes.
type fencing struct {
	lost      []topology.NodeID
	survivors []*process
}

// isInUse reports whether a machine of the cluster has a node ID, or is about to start with it.
func (w *World) isInUse(id topology.NodeID) bool {
	p := w.byNode(id)
	return p != nil && p.inCluster() && id == p.ids[len(p.ids)-1] && (p.staged != nil || !p.isRejoining())
}

// unlessRecovered is the postcondition of sqsd recover: the lost nodes are fenced and recorded, and no group of the plan needs them.
func (w *World) unlessRecovered(plan *recovery.Plan, survivors []*process) string {
	groups := plan.ShardIDs()
	if plan.ControlGroup {
		groups = append(groups, topology.ControlShard)
	}

	for _, group := range groups {
		voters := w.seen.Members.Of[group].Voters
		left := slices.DeleteFunc(slices.Clone(voters), func(id topology.NodeID) bool { return slices.Contains(plan.Lost, id) })
		if len(left) < check.Quorum(len(voters)) {
			return fmt.Sprintf("%v has the voters %v, of which only %v are not lost", model.Shard(group), voters, left)
		}
	}

	for _, id := range plan.Lost {
		if !slices.Contains(w.seen.Registry.Latest.Lost(), id) {
			return fmt.Sprintf("the node registry does not list node %d as lost", id)
		}
		for _, p := range survivors {
			if !slices.Contains(p.daemon.Peers.Lost(), id) {
				return fmt.Sprintf("node %d has not fenced node %d", p.id, id)
			}
		}
	}
	return ""
}

// voters returns the voters of all groups.
func (w *World) voters() (all []topology.NodeID) {
	for _, group := range w.groups() {
		all = append(all, w.seen.Members.Of[group].Voters...)
	}
	return all
}

// A recovery may discard the end of a shard's log, but only if the shard has lost its quorum, only what no survivor has in a more
// up-to-date log, and only what its plan has announced. The lost nodes must never lead again. The history records each rollback,
// and package model checks what follows it.

func checkRecoveries(w *World) {
	w.on.Recovering.Subscribe(func(r event.Replica) { checkRecovery(w, w.machine(r.Machine), r.Shard) })

	wasSoleVoter := map[event.Replica]bool{} // it is a quorum by itself, and leads before it meets a survivor
	w.on.MembersChanged.Subscribe(func(e event.Members) {
		if len(e.After.Voters) == 1 {
			wasSoleVoter[w.machineOf(e.After.Voters[0]).replica(int(e.Shard))] = true
		}
	})

	w.on.LeaderChanged.Subscribe(func(e event.Progress) {
		if e.Status.Leading && w.machine(e.Machine).isFenced() && !wasSoleVoter[e.Replica] {
			engine.Violate(model.Linearizable, "", "node %d leads %v, although a recovery has declared it lost", e.Machine, model.Shard(e.Shard))
		}
	})
}

// checkRecovery compares the logs on the simulated disks, and publishes which committed entries the recovery discards.
func checkRecovery(w *World, survivor *process, shard topology.ShardID) {
	checkQuorumIsLost(w, survivor, shard)
	forgetUnknownGroups(w)

	log := survivor.durableLog(shard)
	for _, p := range w.cluster() {
		if !p.isAbandoned() && compareLogs(p.durableLog(shard), log) > 0 {
			engine.Violate(model.Durable, "",
				"%v was recovered from node %d, whose log ends at entry %d, although node %d has a later one up to entry %d",
				model.Shard(shard), survivor.id, log.Last(), p.id, p.durableLog(shard).Last())
		}
	}

	kept := log.Last()
	committed := w.seen.Log.Terms[shard]
	for i := log.Meta().Index + 1; i <= kept && i < uint64(len(committed)); i++ {
		if term, _ := log.Term(i); term != committed[i] {
			kept = i - 1
		}
	}
	w.on.RolledBack.Publish(event.Rollback{Shard: shard, Kept: kept})
}

// forgetUnknownGroups discards the groups that no survivor has heard of. The recovery undoes their creation, and may repeat it.
func forgetUnknownGroups(w *World) {
	for _, group := range w.plan.groups() {
		shard := topology.ShardID(group)
		isKnown := func(p *process) bool {
			return !p.isAbandoned() && (p.member(group) != nil || shardstore.HasShard(p.disk.Log.Durable(), shard))
		}
		if w.seen.Members.Applied[shard] > 0 && !slices.ContainsFunc(w.cluster(), isKnown) {
			w.on.RolledBack.Publish(event.Rollback{Shard: shard, Kept: 1, Forgotten: true})
		}
	}
}

// checkQuorumIsLost checks that the voters of a shard cannot have a quorum.
func checkQuorumIsLost(w *World, survivor *process, shard topology.ShardID) {
	voters := w.seen.Members.Of[shard].Voters
	if known := survivor.status(int(shard)).Members.Voters; len(known) > len(voters) {
		voters = known // it does not know that a removal is committed, and needs the larger quorum to find out
	}

	hasLeft := func(id topology.NodeID) bool { // a removed voter can vote only until it deletes its replica
		return !w.seen.Members.Of[shard].IsVoter(id) && w.byNode(id).durableLog(shard).Last() == 0
	}
	isLost := func(id topology.NodeID) bool { return !w.isCurrent(id) || w.byNode(id).isAbandoned() || hasLeft(id) }
	committed := w.seen.Members.Of[shard].Voters // an election by the former voters would only reveal these
	if len(slices.DeleteFunc(slices.Clone(committed), isLost)) < check.Quorum(len(committed)) {
		return
	}

	if left := slices.DeleteFunc(slices.Clone(voters), isLost); len(left) >= check.Quorum(len(voters)) {
		engine.Violate(model.Durable, "", "%v was recovered, although its voters %v of %v are not lost", model.Shard(shard), left, voters)
	}
}

func (p *process) durableLog(shard topology.ShardID) *shardstore.Log {
	log, _, err := shardstore.OpenLog(shard, p.disk.Log.Durable(), 0, codec.NewestFormat)
	engine.NoError(err, model.NoSilentCorruption, "cannot read the log of node %d, %v", p.id, model.Shard(shard))
	return log
}

func compareLogs(a, b *shardstore.Log) int {
	aTerm, _ := a.Term(a.Last())
	bTerm, _ := b.Term(b.Last())
	return cmp.Or(cmp.Compare(aTerm, bTerm), cmp.Compare(a.Last(), b.Last()))
}

// peerWait is how long a restarted sole voter waits for peers that could fence it (docs/reference/recovery-rules.md).
const peerWait = 2 * time.Second

// checkSoleVoters checks that a fenced node serves its abandoned copy of a shard only if no survivor could tell it. Few runs have such a
// node, but a node cannot know whether it is one, so every restarted sole voter must wait for the peers that it knows.
func checkSoleVoters(w *World) {
	w.on.LeaderChanged.Subscribe(func(e event.Progress) {
		p := w.machine(e.Machine)
		if !e.Status.Leading || len(e.Status.Members.Voters) != 1 {
			return
		}

		for _, q := range w.sound() {
			c := p.transport.to(q.metadata.Node)
			if c == nil || c.peer != nil || !slices.Contains(c.addresses, q.address()) || w.disaster.isDeclared(c.to) {
				continue
			}
			isEarly := w.Now() < p.openedAt+peerWait*3/4 // its clock may run fast
			if isEarly || (p.isFenced() && w.causes.couldMeet(p, q)) {
				engine.Violate(model.Durable, "", "node %d serves %v alone, before node %d could tell it whether it was declared lost", p.id,
					model.Shard(e.Shard), q.id)
			}
		}
	})
}

// couldMeet reports whether nothing has hindered a handshake between two machines since the first one opened.
func (c *causes) couldMeet(p, q *process) bool {
	return !slices.ContainsFunc(c.all, func(f *cause) bool {
		return f.to > p.openedAt && (f.at == q || f.peer == q || (f.at == p && f.what != lostDataCause))
	})
}

// awaitsPeers reports whether a machine has just opened as the sole voter of a group, and lacks a connection to some peer.
func (p *process) awaitsPeers() bool {
	w := p.world
	isOwn := func(m topology.Members) bool { return len(m.Voters) == 1 && m.Voters[0] == p.metadata.Node }
	return w.Now() < p.openedAt+peerWait && slices.ContainsFunc(p.transport.outgoing, func(c *connection) bool { return c.peer == nil }) &&
		slices.ContainsFunc(w.seen.Members.Of[:], isOwn)
}
