package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsd/node"
	"sqsd/node/identity"
	"sqsd/node/queue"
	"sqsd/node/recovery"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// Fault model of disasters: in the recovery profile several nodes are lost at once, often while a survivor lags, so that shards lose their
// quorum and acknowledged writes. The operator runs sqsd recover until it has nothing left to do, while other faults continue and crashes
// aim at the recovery itself. A shard without a survivor gets the latest backup. One lost node may return at any time. The others return
// once the cluster has healed, or are removed.
//
// Lost nodes that return together while they reach no survivor are not simulated: they can form a quorum, as docs/guarantees.md says.

var faultDisaster = &faultKind{
	name: "disaster", about: "the node and some others are lost at once, and the operator recovers the shards that lose their quorum",
	fields: []string{"with", "lasting", "for"}, secondary: true, betweenNodes: true, disconnects: true,
	check: func(e *FaultEvent, p *Plan) error {
		if p.Profile != Recovery || len(e.Side)+1 >= p.cluster.nodes || slices.ContainsFunc(append(e.Side, e.Node), p.joins) {
			return errors.New("want the recovery profile, and the loss of some but not all bootstrap members")
		}
		return nil
	},
	inject: func(f *faults, e FaultEvent) {
		w := f.world
		if len(w.disaster.lost) > 0 || !w.allAdmitted() {
			return
		}
		f.happens(e)
		w.disaster.strike(e)
	},
}

// disaster is the loss of nodes in a run, and the operator's response.
type disaster struct {
	world      *World
	lost       []*process
	ids        []node.NodeID // of the lost nodes
	lasting    bool          // they do not return after the faults
	backup     []byte        // the latest one before the loss
	restorable restorable
	declared   []node.NodeID  // lost, by a command that may have failed
	confirmed  []node.NodeID  // as lost, by the latest command
	running    bool           // the operator has not finished
	importing  []node.ShardID // the operator repeats an import until it succeeds, with the same shards
	waits      []*cause       // the periods in which shards waited for an import
}

func newDisaster(w *World) *disaster {
	d := &disaster{world: w, restorable: restorable{}}
	w.on.Recovering.Subscribe(func(event.Replica) {
		for _, p := range d.lost {
			if slices.Contains(d.confirmed, p.marker.Node) {
				d.condemn(p)
			}
		}
	})
	w.on.RolledBack.Subscribe(func(e event.Rollback) {
		w.causes.add(cause{what: "a recovery", kind: ofShard, shard: int(e.Shard), from: w.Now(), to: w.Now()})
	})
	w.on.Committed.Subscribe(d.noteWait)
	return d
}

// noteWait adds the time in which an empty shard waits for its import to the fault record.
func (d *disaster) noteWait(e event.Command) {
	if e.Shard == node.ControlShard || e.Result.Err != nil {
		return
	}
	w, shard := d.world, int(e.Shard)
	switch cmd := e.Request.(type) {
	case *queue.RecoverCommand:
		if cmd.Empty {
			wait := cause{what: "the wait for an import", kind: ofShard, shard: shard, from: w.Now(), to: engine.Forever}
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

func (d *disaster) strike(e FaultEvent) {
	w := d.world
	d.lasting, d.backup = e.Persistent, w.backups.latest
	d.restorable.add(d.backup)
	for _, machine := range append([]node.NodeID{e.Node}, e.Side...) {
		p := w.machine(machine)
		d.lost, d.ids = append(d.lost, p), append(d.ids, p.marker.Node)
		p.retire("lost in a disaster")
	}
	if e.Duration > 0 {
		w.After(e.Duration, d.lost[0].comeBack)
	}
	d.respond()
}

func (p *process) comeBack() {
	if p.retired && !slices.Contains(p.world.seen.Members.Removed, p.marker.Node) {
		p.retired = false
		p.start()
	}
}

// respond runs sqsd recover at any node until it finds nothing to do.
func (d *disaster) respond() {
	w := d.world
	d.running = true
	w.operator.try("recover", time.Minute, d.recover, func(err error) {
		if d.running = err != nil; d.running {
			w.After(w.operator.random.Duration(100*time.Millisecond, time.Second), d.respond)
		} else if w.splits.wanted > w.plan.cluster.first() && w.seen.Log.WasRecovered() {
			w.splits.request(oneOf(w.operator.random, w.cluster()...)) // the recovery may have undone the request
		}
	})
}

var errAgain = errors.New("the operator looks at the plan again")

// recover follows the plan, unless that names a node which the operator knows is not lost.
func (d *disaster) recover(ctx context.Context, at *process) error {
	plan, err := at.daemon.Recovery.Plan(ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(plan.Lost, func(id node.NodeID) bool { return !slices.Contains(d.ids, id) }) {
		return fmt.Errorf("the plan declares nodes %v lost", plan.Lost)
	}
	if !plan.IsNeeded() && len(plan.Import) == 0 && len(d.importing) == 0 {
		return nil
	}
	if plan.IsNeeded() {
		d.declared, d.confirmed = append(d.declared, plan.Lost...), plan.Lost
		d.world.on.RecoveryConfirmed.Publish(plan)
		progress := func(string) { d.world.on.recoveryStep.Publish(at) }
		err = at.daemon.Recovery.Recover(ctx, recovery.Confirmation{Lost: plan.Lost, Shards: plan.ShardIDs(), Empty: true}, progress)
	}
	for _, shard := range plan.Import {
		if !slices.Contains(d.importing, shard) {
			d.importing = append(d.importing, shard)
		}
	}
	if err == nil && len(d.importing) > 0 {
		err = d.restore(ctx, at)
	}
	return cmp.Or(err, errAgain)
}

// recoveryContinues may crash a node that takes part in a recovery.
func (f *faults) recoveryContinues(p *process) {
	if r := f.triggers.random; f.world.plan.Script == nil && !f.stopped && r.Chance(15) {
		f.injectAfter(r.Duration(0, 4*f.world.plan.disk.latency), FaultEvent{Kind: faultCrash, Node: p.id, Duration: r.Spread(f.plan.lasts)})
	}
}

// isDeclared reports whether survivors may have fenced a node.
func (d *disaster) isDeclared(id node.NodeID) bool { return slices.Contains(d.declared, id) }

// condemn notes that a declared node must stop and rejoin, if it has not yet.
func (d *disaster) condemn(p *process) {
	if p.loss == nil && d.isDeclared(p.marker.Node) {
		p.loss = &dataLoss{expected: identity.ErrDeclaredLost}
	}
}

// isFenced reports whether a machine runs on data that the cluster has abandoned.
func (p *process) isFenced() bool {
	return p.hasLostData() && p.loss.expected == identity.ErrDeclaredLost
}

// finish runs once the faults have ended. It waits for the recovery, and then for the lost nodes to be removed or to rejoin.
func (d *disaster) finish() {
	w, o := d.world, d.world.operator
	if len(d.lost) == 0 {
		return
	}
	awaitRecovery := func() {
		o.awaitEnd(func() string {
			if d.running {
				return "sqsd recover has not finished"
			}
			return ""
		})
	}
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
		if i := slices.IndexFunc(w.cluster(), func(p *process) bool { return p.isFenced() || !p.open }); i >= 0 {
			return fmt.Sprintf("node %d has not rejoined since it was declared lost", w.cluster()[i].id)
		}
		return ""
	})
}
