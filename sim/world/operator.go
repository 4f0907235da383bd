package world

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/codec"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

var operatorWorkload = workload{
	stream: "has drills",
	draw: func(p *Plan, r engine.Random) {
		p.adminScenarios = p.Profile != Lite && p.solo.until == 0 && r.Chance(60)
	},
	setUp:  func(w *World) { w.operator = newOperator(w) },
	finish: func(w *World) { w.operator.finish() },
	probes: rarities{probeChangeImpossible: common, probeCommandInShutdown: common, probeQueryFailed: common},
}

const probeChangeImpossible replica.Probe = "operator: change not possible"

// The operator runs admin commands as a person does with the CLI: at any node, and again at another one if that fails. Where every node has
// every shard it changes one node at a time. With a replication factor its changes overlap.
type operator struct {
	world       *World
	random      engine.Random
	scenarios   engine.Random
	waiting     []memberTask
	deferred    *memberTask   // a wipe that was impossible during other faults and changes; it runs last
	running     int           // the number of running tasks and other commands
	leaving     []*process    // the nodes being removed, emptied or restarted
	leftEmptied []*process    // the machines that were lost before their emptying could be undone
	tooFewUntil time.Duration // see keepsTooFew
	retrying    string        // the latest failure of a command that is still being retried

	// unsettled has, for each group, the last entry that may be a change that an abandoned emptying has proposed.
	unsettled [groupIDs]uint64

	began        event.Feed[*process] // a command has reached this machine
	failingQuery map[*process]int     // which of a machine's next queries of its replicas times out; 0 if none does

	undrains    map[*process]int           // the commands in progress that undrain a machine
	undrainedAt map[*process]time.Duration // when the latest undrain ended
}

// memberTask is a membership change. It names nodes by machine number, and any of them may be 0.
type memberTask struct {
	add, remove topology.NodeID
	lost        topology.NodeID // is lost permanently first, and removed last, as if the operator did not know yet
	returns     bool            // the machine of the lost node joins again with an empty disk
	back        topology.NodeID // is emptied, and gets its replicas back
	restart     topology.NodeID // is restarted gracefully, with the newest binary
	fault       *FaultEvent     // an accompanying fault, or nil
}

func newOperator(w *World) *operator {
	return &operator{
		world: w, random: w.stream("operator"), scenarios: w.stream("drills"),
		undrains: map[*process]int{}, undrainedAt: map[*process]time.Duration{}, failingQuery: map[*process]int{},
	}
}

// staying returns the nodes that are not being removed, emptied or restarted.
func (o *operator) staying() []*process {
	return slices.DeleteFunc(o.world.cluster(), func(p *process) bool { return slices.Contains(o.leaving, p) })
}

// keepsTooFew reports whether the operator has asked for fewer nodes than the replication factor. A removal that the controller has
// already requested may follow an undrain.
func (o *operator) keepsTooFew() bool {
	return len(slices.DeleteFunc(o.staying(), (*process).hasLostData)) < o.world.plan.cluster.placement.replicas ||
		o.world.Now() < o.tooFewUntil
}

// spare returns a node that can still be added, or 0.
func (o *operator) spare() topology.NodeID {
	for _, p := range o.world.processes {
		if !p.joined && !slices.ContainsFunc(o.waiting, func(t memberTask) bool { return t.add == p.id }) {
			return p.id
		}
	}
	return 0
}

func (o *operator) add(t memberTask) {
	o.waiting = append(o.waiting, t)
	o.next()
}

func (o *operator) isIdle() bool { return o.running == 0 && len(o.waiting) == 0 }

// next starts the waiting tasks that are due, and skips those that are impossible.
func (o *operator) next() {
	for len(o.waiting) > 0 {
		t := o.waiting[0]
		overlaps := o.world.plan.cluster.placement.replicas > 0 && t.restart == 0 && !o.world.plan.faultFree
		if o.running > 0 && !overlaps {
			return
		}
		o.waiting = o.waiting[1:]
		if o.isPossible(t) {
			o.begin(t)
		} else {
			o.world.probe(probeChangeImpossible)
		}
	}
}

// isPossible reports whether enough nodes stay, and whether the shards tolerate the loss of a node.
func (o *operator) isPossible(t memberTask) bool {
	w := o.world
	c := &w.plan.cluster
	if t.add != 0 && w.machine(t.add).joined {
		return false
	}

	staying := slices.DeleteFunc(o.staying(), func(p *process) bool { return !p.admitted || p.hasLostData() })
	fewest := max(cmp.Or(c.fewest, min(3, c.nodes)), c.placement.replicas)
	for _, id := range []topology.NodeID{t.remove, t.lost, t.back, t.restart} {
		if id == 0 {
			continue
		}
		if !slices.Contains(staying, w.machine(id)) || !w.allAdmitted() || o.undrains[w.machine(id)] > 0 {
			return false
		}
		staying = slices.DeleteFunc(staying, func(p *process) bool { return p.id == id })
	}

	switch left := len(staying) + min(int(t.add), 1); {
	case t.restart != 0:
		return o.isRedundant()
	case t.back != 0:
		return left >= max(1, c.placement.replicas)
	case t.lost != 0 && !o.isRedundant(), t.returns && !w.seen.Registry.HasStarted(w.machine(t.lost).metadata.Node):
		return false
	default:
		return (t.remove == 0 && t.lost == 0) || (left >= fewest && w.allCanFind(staying))
	}
}

// isRedundant reports whether every shard keeps a quorum without any one node, and no node is about to give up its replicas for lack of
// space.
func (o *operator) isRedundant() bool {
	w := o.world
	for group, m := range w.seen.Members.Of[:] {
		if w.seen.Members.Applied[group] < o.unsettled[group] {
			return false
		}

		gone := func(id topology.NodeID) bool {
			return !w.isCurrent(id) || w.byNode(id).isRejoining() || w.byNode(id).disk.Space() == replica.SpaceFull
		}
		if !m.IsEmpty() && (len(m.Voters) < 3 || slices.ContainsFunc(m.Voters, gone)) {
			return false
		}
	}
	return w.splits.areOpen() && (w.faults.divergence == nil || w.faults.divergence.over)
}

// job counts as running until the returned function is called.
func (o *operator) job(leaves topology.NodeID) (done func()) {
	var p *process
	o.running++
	if leaves != 0 {
		p = o.world.machine(leaves)
		o.leaving = append(o.leaving, p)
	}
	return func() {
		o.running--
		if len(o.staying()) < o.world.plan.cluster.placement.replicas {
			o.tooFewUntil = o.world.Now() + commandTimeout
		}
		o.leaving = slices.DeleteFunc(o.leaving, func(q *process) bool { return q == p })
		o.next()
	}
}

func (o *operator) begin(t memberTask) {
	w := o.world
	if t.fault != nil {
		w.faults.happens(*t.fault)
	}
	w.on.taskBegan.Publish(t)

	var notice time.Duration // until then no leader can know that a node is lost
	if t.returns {
		o.wipe(w.machine(t.lost))
	} else if t.lost != 0 {
		w.machine(t.lost).retire("permanently lost")
		notice = w.noticeTime()
		o.remove(t.lost, o.random.Spread(min(w.plan.cluster.placement.replaceAfter, 10*time.Second)))
	}

	if t.add != 0 {
		o.join(w.machine(t.add))
	}
	if t.remove != 0 {
		o.remove(t.remove, notice)
	}
	if t.back != 0 {
		o.empty(w.machine(t.back))
	}
	if t.restart != 0 {
		o.restart(w.machine(t.restart))
	}
}

// join starts a new node, and waits until it is ready.
func (o *operator) join(p *process) {
	done := o.job(0)
	p.joined = true
	p.start()
	o.await(func() bool { return p.retired || (p.wasReady && o.world.balancer.isUp(p)) }, func() {
		if !p.retired {
			p.acknowledge("the join", unlessJoined)
		}
		done()
	})
}

// wipe starts a node on an empty disk. The operator removes its old ID only after the cluster has replaced its replicas, unless it has
// moved to another address since, or too shortly before.
func (o *operator) wipe(p *process) {
	w := o.world
	done := o.job(p.id)
	old := p.metadata.Node
	address := p.address()
	announced := p.hasAnnouncedAddress()
	p.crash("disk lost")
	p.restore(emptyDisk())
	p.wiped()
	p.admitted = false
	p.learnAddresses()
	p.start()

	o.await(func() bool {
		has := func(m topology.Members) bool { return m.IsMember(old) }
		return p.admitted && (!announced || p.address() != address || !slices.ContainsFunc(w.seen.Members.Of[:], has))
	}, func() {
		o.insist("remove", func(ctx context.Context, at *process) error {
			return o.change(ctx, at, "remove", old)
		}, done)
	})
}

// remove removes a node after a delay. A node that still runs is stopped a little later.
func (o *operator) remove(machine topology.NodeID, delay time.Duration) {
	w := o.world
	p := w.machine(machine)
	done := o.job(machine)
	var id topology.NodeID
	var remove func()

	stop := func() {
		if id != p.ids[len(p.ids)-1] && !p.retired { // it has rejoined meanwhile
			remove()
			return
		}
		o.retire(p, done)
	}

	remove = func() {
		o.insist("remove", func(ctx context.Context, at *process) error {
			id = p.ids[len(p.ids)-1]
			return o.change(ctx, at, "remove", id)
		}, func() {
			w.on.NodeRemoved.Publish(id)
			o.linger(func() { w.After(o.random.Duration(0, time.Second), stop) })
		})
	}

	w.After(delay, remove)
}

// retire stops a removed node permanently, gracefully in a fault-free run.
func (o *operator) retire(p *process, then func()) {
	retire := func() {
		p.retire("removed from the cluster")
		then()
	}
	if o.world.plan.faultFree {
		p.stop(retire)
		return
	}
	retire()
}

// empty asks for a node to be emptied, and undoes that when it is done or after a while.
func (o *operator) empty(p *process) {
	done := o.job(p.id)
	o.try("empty", o.random.Spread(5*time.Second), o.command("empty", p), func(err error) {
		if err == nil {
			o.linger(func() { o.undrain(p, done) })
			return
		}

		o.undrain(p, func() {
			for group := range o.unsettled {
				o.unsettled[group] = o.world.lastEntry(group)
			}
			done()
		})
	})
}

// drain drains a node for a while.
func (o *operator) drain(p *process, lasts time.Duration) {
	boot := p.boot
	o.try("drain", lasts, o.command("drain", p), func(error) {})

	reset := func() {
		if p.open && p.boot == boot {
			p.setDrained(false)
		}
	}

	o.world.After(lasts, func() {
		if !o.world.plan.adminScenarios || o.world.faults.stopped || !slices.Contains(o.staying(), p) { // the command would also undo an emptying
			reset()
			return
		}
		o.try("undrain", time.Second, o.command("undrain", p), func(err error) {
			if err != nil {
				reset()
			}
		})
	})
}

// setDrained drains or undrains a running node without a command.
func (p *process) setDrained(drained bool) {
	c := memberCommand{name: "drain", machine: p, id: p.metadata.Node}
	if !drained {
		c.name = "end drain"
		p.world.operator.undrainedAt[p] = p.world.Now()
	}
	_ = c.observe(func() error {
		p.daemon.Host.Drain(drained)
		return nil
	})
}

func (o *operator) undrain(p *process, then func()) {
	o.insist("undrain", func(ctx context.Context, at *process) error {
		if p.retired {
			o.leftEmptied = append(o.leftEmptied, p)
			return nil
		}
		return o.change(ctx, at, "undrain", p.metadata.Node)
	}, then)
}

// resumeUndrain undoes the emptying of a lost machine that has come back.
func (o *operator) resumeUndrain(p *process) {
	if i := slices.Index(o.leftEmptied, p); i >= 0 {
		o.leftEmptied = slices.Delete(o.leftEmptied, i, i+1)
		o.undrain(p, o.job(p.id))
	}
}

// restart is one step of a rolling upgrade. It begins when all nodes are ready, and ends when the node is ready again.
func (o *operator) restart(p *process) {
	w := o.world
	done := o.job(p.id)
	o.await(w.balancer.allReady, func() {
		boot := p.boot
		p.stop(func() {
			p.settings.format = codec.NewestFormat
			w.faults.restart(p, o.random.Duration(0, time.Second))
		})
		o.await(func() bool { return p.retired || (p.boot > boot && p.wasReady) }, done)
	})
}

// await calls then once a condition holds.
func (o *operator) await(holds func() bool, then func()) {
	o.world.After(100*time.Millisecond, func() {
		if holds() {
			then()
		} else {
			o.await(holds, then)
		}
	})
}

// adminCommand is an admin command. It runs as a task of the node that it was sent to.
type adminCommand func(ctx context.Context, at *process) error

// postcondition describes what an acknowledged command has failed to achieve, or returns "". It reads the simulator's own record.
type postcondition func(at *process) (unmet string)

// ensure returns a command that checks a postcondition at the instant at which run reports success.
func ensure(name string, run adminCommand, holds postcondition) adminCommand {
	return func(ctx context.Context, at *process) error {
		err := run(ctx, at)
		if err == nil {
			at.acknowledge(name, holds)
		}
		return err
	}
}

// acknowledge checks the postcondition of a command that the node reports as complete.
func (p *process) acknowledge(name string, holds postcondition) {
	if unmet := holds(p); unmet != "" {
		engine.Violate(model.Durable, "", "node %d reports that %s has succeeded, but %s", p.id, name, unmet)
	}
	p.world.on.acknowledged.Publish(name)
}

// commandTimeout is how long the operator lets a command run before trying it at another node.
const commandTimeout = 15 * time.Second

// try runs a command at any node.
func (o *operator) try(name string, timeout time.Duration, run adminCommand, then func(error)) {
	o.runAt(oneOf(o.random, o.world.cluster()...), name, timeout, run, then)
}

// insist retries a command until it succeeds.
func (o *operator) insist(name string, run adminCommand, then func()) {
	o.try(name, commandTimeout, run, func(err error) {
		o.retrying = ""
		if err == nil {
			then()
			return
		}
		o.retrying = " (" + name + ": " + err.Error() + ")"
		o.world.After(o.random.Duration(time.Millisecond, 500*time.Millisecond), func() { o.insist(name, run, then) })
	})
}

// runAt runs a command at a node, and passes its outcome to then in a later event.
func (o *operator) runAt(p *process, name string, timeout time.Duration, run adminCommand, then func(error)) {
	w := o.world
	finish := func(err error) {
		w.After(0, func() {
			if w.Trace.Writing() {
				p.printf("admin command %s ends: %v", name, err)
			}
			if err != nil {
				w.record(Event{Kind: EventCommand, Node: p.id, Text: name + " failed: " + err.Error()})
			}
			then(err)
		})
	}

	if !p.open || p.paused { // the admin endpoint serves until the end of a shutdown
		finish(errRefused)
		return
	}

	p.printf("admin command %s", name)
	o.began.Publish(p)
	if p.stopping {
		w.probe(probeCommandInShutdown)
	}

	p.tasks.begin(func() {
		err := errReset // the result if the process exits
		defer func() { finish(err) }()
		ctx, cancel := p.tasks.WithTimeout(context.Background(), timeout, nil)
		defer cancel()
		err = run(ctx, p)
	})
}

// finish waits until the changes in progress are complete and all replicas are placed. No further change starts.
func (o *operator) finish() {
	o.waiting = nil
	o.awaitIdle()
	o.finishUpgrade()
	o.awaitPlacement()
	if o.deferred != nil {
		o.add(*o.deferred)
		o.deferred = nil
		o.awaitIdle()
		o.awaitPlacement()
	}
}

func (o *operator) awaitPlacement() { o.awaitEnd(func() string { return misplacement(o.world) }) }

func (o *operator) awaitIdle() {
	o.awaitEnd(func() string { return unless(o.isIdle(), "an admin command has not finished%s", o.retrying) })
}

// unless returns "" if a condition holds, and otherwise the description of what is wrong.
func unless(holds bool, format string, args ...any) string {
	if holds {
		return ""
	}
	return fmt.Sprintf(format, args...)
}

// awaitEnd waits until wrong returns "", and reports a liveness violation on timeout.
func (o *operator) awaitEnd(wrong func() string) { o.awaitEndOfWork(0, wrong) }

// awaitEndOfWork is like awaitEnd, for a job that needs some time even in a healthy cluster.
func (o *operator) awaitEndOfWork(work time.Duration, wrong func() string) {
	w := o.world
	within := work + recoveryTime + time.Duration(w.plan.cluster.shards*len(w.processes))*catchingUp/8
	for end := w.Now() + within; wrong() != ""; w.Until(w.Now()+200*time.Millisecond, nil) {
		if w.Now() > end {
			w.faults.divergence.checkNoticed()
			engine.Violate(model.Live, "", "%v, %v after all faults ended", phraseOf(wrong()), within)
		}
	}
}
