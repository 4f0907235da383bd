package world

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsd/model/lists"
	"sqsd/node/disk"
	"sqsd/node/identity"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/sim/internal/simdisk"
	"sqsd/wire"
)

// Fault model of disasters: in the recovery profile several nodes are lost at once, often while a survivor lags, so that shards lose their
// quorum and acknowledged writes. The operator runs sqsd recover until it has nothing left to do, while other faults continue and crashes
// aim at the recovery itself. A shard without a survivor gets the latest backup. One node's state may be corrupt instead, so
// that it quarantines what may be the last copy. One lost node may return at any time. The others return after the recovery, or are
// removed.
//
// Lost nodes that return together while they reach no survivor are not simulated: they can form a quorum, as
// docs/reference/recovery-rules.md says.
//
// Blind spots: no disaster strikes while a recovery or its import is unfinished, one bootstrap machine always survives intact, and no node
// has an old binary. If a rollback discards one side of a transfer or migration, or an import restores a queue or the deduplication IDs of
// its FIFO topic, only the specification checks that queue and those linked to it from then on.

var disasterWorkload = workload{
	setUp:   func(w *World) { w.disaster = newDisaster(w) },
	stopped: func(w *World) { w.disaster.finish() },
	probes:  aftermathProbes,
}

var faultDisaster = &faultKind{
	name: "disaster", about: "the node and some others are lost at once, and the operator recovers the shards that lose their quorum",
	fields: []string{"with", "corrupt", "lasting", "for"}, secondary: true, betweenNodes: true, disconnects: true,
	check: func(_ *FaultEvent, p *Plan) error {
		if p.Profile != Recovery {
			return errors.New("want the recovery profile")
		}
		return nil
	},
	inject: func(f *faults, e FaultEvent) {
		w := f.world
		if !w.disaster.isPossible(append([]topology.NodeID{e.Node}, e.Side...)) {
			return
		}
		f.happens(e)
		w.disaster.strike(e)
	},
}

// disaster is the loss of nodes in a run, and the operator's response.
type disaster struct {
	world      *World
	strikes    int           // the number of disasters so far
	struckAt   time.Duration // the time of the latest disaster
	lost       []*process
	ids        []topology.NodeID // the lost nodes
	lasting    bool              // the lost nodes do not return after the faults
	backup     []byte            // the latest backup before the loss
	restorable restorable
	declared   []topology.NodeID  // nodes declared lost by a command that may have failed
	confirmed  []topology.NodeID  // nodes confirmed as lost by the latest command
	running    bool               // the operator has not finished
	importing  []topology.ShardID // the shards of the import that the operator retries until it succeeds
	waits      []*cause           // the periods in which shards waited for an import

	chosen map[topology.ShardID]topology.NodeID // the survivor from which each group was last recovered
}

func newDisaster(w *World) *disaster {
	d := &disaster{world: w, restorable: restorable{}, chosen: map[topology.ShardID]topology.NodeID{}}
	w.on.Recovering.Subscribe(func(r event.Replica) {
		d.chosen[r.Shard] = w.machine(r.Machine).metadata.Node
		for _, p := range w.processes {
			if slices.Contains(d.confirmed, p.metadata.Node) {
				d.condemn(p)
			}
		}
	})

	w.on.RolledBack.Subscribe(func(e event.Rollback) {
		w.causes.add(cause{what: recoveryCause, shard: int(e.Shard), from: w.Now(), to: w.Now()})
	})
	w.on.Committed.Subscribe(d.noteWait)
	countAftermath(w)
	return d
}

// noteWait adds the time in which an empty shard waits for its import to the fault record.
func (d *disaster) noteWait(e event.Command) {
	if e.Shard == topology.ControlShard || e.Result.Err != nil {
		return
	}

	w := d.world
	shard := int(e.Shard)
	switch cmd := e.Request.(type) {
	case *queue.RecoverCommand:
		if cmd.Empty {
			wait := cause{what: importWaitCause, shard: shard, from: w.Now(), to: engine.Forever}
			d.waits = append(d.waits, w.causes.add(wait))
		}
	case *queue.ResumeCommand:
		for _, wait := range d.waits {
			if wait.shard == shard {
				wait.to = min(wait.to, w.Now())
			}
		}
	}
}

// isPossible reports whether some machines can be lost now. A voter must survive whose address all nodes know.
func (d *disaster) isPossible(victims []topology.NodeID) bool {
	w := d.world
	isIntact := func(p *process) bool { return w.isCurrent(p.metadata.Node) && (p.loss == nil || p.loss.rejoined) }
	survives := func(p *process) bool {
		return isIntact(p) && !w.plan.joins(p.id) && !slices.Contains(victims, p.id) &&
			(d.strikes == 0 || slices.Contains(w.voters(), p.metadata.Node))
	}

	return d.strikes < 2 && !d.running && w.allAdmitted() && slices.ContainsFunc(w.operator.staying(), survives) &&
		!slices.ContainsFunc(victims, func(machine topology.NodeID) bool { return !isIntact(w.machine(machine)) })
}

func (d *disaster) strike(e FaultEvent) {
	w := d.world
	d.strikes++
	d.struckAt = w.Now()
	d.lasting = e.Persistent
	d.backup = w.backups.latest
	d.restorable.add(d.backup)

	if w.seen.Log.WasRecovered() {
		w.probe(probeSecondDisaster)
		if slices.ContainsFunc(w.seen.Members.Of[:w.shards()], func(m topology.Members) bool { return len(m.Voters) < 3 }) {
			w.probe(probeUnrepairedDisaster)
		}
	}

	for i, machine := range append([]topology.NodeID{e.Node}, e.Side...) {
		p := w.machine(machine)
		d.ids = append(d.ids, p.metadata.Node)
		d.lost = lists.AppendNew(d.lost, p)
		if i > 0 || !e.State || !p.open || !p.corruptState() {
			p.retire("lost in a disaster")
		} else {
			w.probe(probeCorruptInDisaster)
		}
	}

	if e.Duration > 0 && d.strikes == 1 {
		w.After(e.Duration, func() { faultComeBack.inject(w.faults, FaultEvent{Kind: faultComeBack, Node: e.Node}) })
	}
	d.respond()
}

// corruptState makes the whole state store unreadable, and reports whether it has any content. A running node stops.
func (p *process) corruptState() bool {
	corruption := simdisk.NewCorruption(p.disk.State.Visible, 0, 1000)
	if corruption == nil {
		return false
	}

	corruption.Lasting = true
	p.disk.State.Corruption = corruption
	p.loss = &dataLoss{expected: disk.ErrCorrupt, abandoned: true}
	if p.open {
		p.takeOut()
	}
	return true
}

func (p *process) comeBack() {
	if p.retired && !slices.Contains(p.world.seen.Members.Removed, p.metadata.Node) {
		p.retired = false
		p.start()
		p.world.operator.resumeUndrain(p)
	}
}

// recoveryContinues may crash a node that takes part in a recovery.
func (f *faults) recoveryContinues(p *process) {
	const crashPercent = 15
	if r := f.triggers.random; f.world.plan.Script == nil && !f.stopped && r.Chance(crashPercent) {
		f.injectAfter(r.Duration(0, 4*f.world.plan.disk.latency), FaultEvent{Kind: faultCrash, Node: p.id, Duration: r.Spread(f.plan.lasts)})
	}
}

// isDeclared reports whether survivors may have fenced a node.
func (d *disaster) isDeclared(id topology.NodeID) bool { return slices.Contains(d.declared, id) }

// isRecovery reports whether a change makes the chosen survivor the only voter, under a new member ID. The change has former voters only
// if the survivor has applied a part of its old log in an earlier step.
func (d *disaster) isRecovery(e event.Members) bool {
	id := d.chosen[e.Shard]
	return e.After.IsOnly(id) && !e.Before.Has(e.After.ID(id))
}

// condemn notes that a declared node must stop and rejoin, if it has not yet.
func (d *disaster) condemn(p *process) {
	if (p.loss == nil || p.loss.rejoined) && d.isDeclared(p.metadata.Node) {
		p.loss = &dataLoss{expected: identity.ErrDeclaredLost}
	}
}

// isFenced reports whether a machine runs on data that the cluster has abandoned.
func (p *process) isFenced() bool {
	return p.hasLostData() && p.loss.expected == identity.ErrDeclaredLost
}

// isFencedSoleVoter reports whether a fenced machine has served its abandoned copy of a shard, and was allowed to.
func (p *process) isFencedSoleVoter(shard topology.ShardID) bool {
	return p.isFenced() && isExcused(p.world, fencedResponse{p, int(shard)})
}

// fencedResponse is a response of a fenced machine.
type fencedResponse struct {
	at    *process
	shard int
}

// isFromSoleVoter trusts the machine's own voter set only if the record has one that is at most one removal away.
func (r fencedResponse) isFromSoleVoter() bool {
	p := r.at
	w := r.at.world
	id := r.at.metadata.Node
	confirms := func(v voters) bool { return len(v.ids) <= 2 && slices.Contains(v.ids, id) }
	hasTold := func(q *process) bool {
		hinders := func(f *cause) bool {
			return f.to > w.Now()-recoveryTime && (f.involves(q) || (f.involves(p) && f.what != lostDataCause))
		}
		c := p.transport.to(q.metadata.Node)
		return c != nil && slices.Contains(c.addresses, q.address()) && !w.disaster.running && !slices.ContainsFunc(w.causes.all, hinders)
	}

	return slices.Equal(p.status(r.shard).Members.Voters, []topology.NodeID{id}) &&
		slices.ContainsFunc(w.causes.shards[r.shard].voters, confirms) && !slices.ContainsFunc(w.sound(), hasTold)
}

// isAbandoned reports whether a machine's data will never serve again, because it is fenced, gone or corrupt.
func (p *process) isAbandoned() bool { return p.hasLostData() || p.isRejoining() || p.staged != nil }

// finish runs once the faults have ended. It waits for the recovery, and then for the lost nodes to be removed or to rejoin.
func (d *disaster) finish() {
	w := d.world
	o := w.operator
	if d.strikes == 0 {
		return
	}

	awaitRecovery := func() { o.awaitEnd(func() string { return unless(!d.running, "sqsd recover has not finished") }) }

	awaitRecovery()
	d.respond() // a delayed request may have fenced a node that had returned
	awaitRecovery()

	for _, p := range d.lost {
		if p.retired && d.lasting {
			o.remove(p.id, 0)
		} else {
			p.comeBack()
		}
	}

	o.awaitEnd(func() string {
		isMissing := func(p *process) bool { return p.hasLostData() || (!p.open && slices.Contains(d.lost, p)) }
		if p := lists.Find(w.cluster(), isMissing); p != nil {
			return fmt.Sprintf("node %d has not rejoined since it was declared lost", p.id)
		}
		return ""
	})
}

// A run continues after its recovery. Clients, faults, backups and key changes never stop. The operator also brings lost machines back, and
// adds, drains and removes nodes and adds shards. In a long run a second disaster follows, often before the first one is repaired.

var faultComeBack = &faultKind{
	name: "come back", about: "the node returns after a disaster, with its old disk or rebuilt with an empty one",
	fields: []string{"rebuilt"}, secondary: true, betweenNodes: true,
	inject: func(f *faults, e FaultEvent) {
		// Two fenced nodes could form a quorum of their own.
		w := f.world
		p := f.victim(e)
		if p.retired && w.disaster.strikes == 1 && slices.Contains(w.disaster.lost, p) && !slices.ContainsFunc(w.cluster(), (*process).isFenced) {
			f.happens(e)
			if e.State && p.isFenced() {
				w.probe(probeRebuiltAfterDisaster)
				p.rebuild()
			}
			p.comeBack()
		}
	},
}

// drawAftermath schedules what follows a recovery.
func (f *faults) drawAftermath() {
	const comeBackPercent, rebuiltPercent = 70, 40
	w := f.world
	r := f.triggers.random
	if f.stopped {
		return
	}

	for i, p := range w.disaster.lost {
		if !w.disaster.lasting && r.Chance(comeBackPercent) {
			delay := time.Duration(i)*time.Second + r.Spread(200*time.Millisecond)
			f.injectAfter(delay, FaultEvent{Kind: faultComeBack, Node: p.id, State: r.Chance(rebuiltPercent)})
		}
	}

	for _, kind := range []*faultKind{faultJoin, faultJoin, faultRemove, faultRejoin, faultDrain, faultAddShards, faultBackup} {
		f.at(w.Now()+r.Duration(0, 4*time.Second), func() {
			e := f.decide(kind)
			e.Side = nil
			if kind == faultAddShards {
				e.Count = w.plan.cluster.shards
			}
			switch {
			case e.Node == 0: // no node fits
			case kind == faultAddShards && e.Count <= w.splits.wanted: // all shards have been requested
			case kind == faultAddShards, r.Chance(50):
				f.injectAfter(0, e)
			}
		})
	}

	if w.disaster.strikes == 1 && w.plan.Chaos >= twoDisasters {
		f.at(w.Now()+oneOf(r, r.Spread(200*time.Millisecond), r.Duration(time.Second, 5*time.Second)), f.aimSecondDisaster)
	}

	f.corruptSoleReplica()
	w.on.MembersChanged.Subscribe(func(event.Members) { f.corruptSoleReplica() })
}

// corruptSoleReplica strikes the only voter of a recovered shard, if no other group needs it. Its node can then rejoin unfenced,
// and no survivor remembers the shard's recovery.
func (f *faults) corruptSoleReplica() {
	w := f.world
	for _, p := range w.cluster() {
		others := slices.DeleteFunc(w.sound(), func(q *process) bool { return q == p })
		hasOnly := func(m topology.Members) bool { return slices.Equal(m.Voters, []topology.NodeID{p.metadata.Node}) }
		needs := func(m topology.Members) bool {
			return !hasOnly(m) && countVoters(m, others) < check.Quorum(len(m.Voters))
		}
		if shards := w.seen.Members.Of[:w.shards()]; slices.ContainsFunc(shards, hasOnly) && !slices.ContainsFunc(shards, needs) &&
			registryHasQuorum(w, others) && w.disaster.isPossible([]topology.NodeID{p.id}) {
			f.injectAfter(0, FaultEvent{Kind: faultDisaster, Node: p.id, State: true})
			return
		}
	}
}

// aimSecondDisaster keeps trying until the cluster has a node that would survive.
func (f *faults) aimSecondDisaster() {
	w := f.world
	r := f.triggers.random
	if w.disaster.strikes == 1 {
		const lagPercent = 50
		f.aimDisaster(w.busyShard(r), r.Chance(lagPercent))
		f.at(w.Now()+2*time.Second, f.aimSecondDisaster)
	}
}

const (
	probeSecondDisaster       replica.Probe = "after a recovery: second disaster"
	probeUnrepairedDisaster   replica.Probe = "after a recovery: second disaster before the repair"
	probeRebuiltAfterDisaster replica.Probe = "after a recovery: machine rebuilt"
	probeCorruptInDisaster    replica.Probe = "recovery: a replica was quarantined"
)

var aftermathProbes = rarities{
	probeSecondDisaster: {Recovery: 20}, probeUnrepairedDisaster: {Recovery: 40}, probeCorruptInDisaster: {Recovery: 60},
	probeRebuiltAfterDisaster: {Recovery: 20}, afterRecovery("PurgeQueue"): {Recovery: 20}, afterRecovery("DeleteQueue"): {Recovery: 20},
	afterRecovery("expiry"): {Recovery: 100}, afterRecovery("migration"): {Recovery: 40}, afterRecovery("sqsd backup"): {Recovery: 10},
	afterRecovery("sqsd key create"): {Recovery: 20}, afterRecovery("sqsd shards"): {Recovery: 20},
	afterRecovery("the join"): {Recovery: 20}, afterRecovery("sqsd members remove"): {Recovery: 20},
	afterRecovery("sqsd members drain"): {Recovery: 40}, afterRecovery("sqsd members undrain"): {Recovery: 40},
}

func afterRecovery(what string) replica.Probe { return replica.Probe("after a recovery: " + what) }

func countAftermath(w *World) {
	count := func(what string) {
		if w.seen.Log.WasRecovered() && aftermathProbes[afterRecovery(what)] != nil {
			w.probe(afterRecovery(what))
		}
	}
	w.on.acknowledged.Subscribe(count)
	w.on.Committed.Subscribe(func(e event.Command) {
		if _, isRequest := e.Request.(wire.QueueRequest); isRequest && e.Result.Err == nil {
			count(e.Request.Action())
		}
	})
	w.on.Probed.Subscribe(func(e event.Probe) {
		if e.Name == queue.ProbeMigrated {
			count("migration")
		}
	})
	w.on.GroupAdvanced.Subscribe(func(e event.Progress) {
		if w.seen.Log.WasRecovered() && w.Now() > retention && w.probes[afterRecovery("expiry")] == 0 {
			if sum, _ := e.State.Total(); sum.Expired > 0 {
				count("expiry")
			}
		}
	})
}
