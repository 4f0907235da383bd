package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
	"sqsd/node/identity"
)

// Fault model of data loss: a part of a store cannot be read, once or for good; or a node comes back with empty stores, or with
// an older copy of them (fault_rollback.go). In a run that happens to a minority of the nodes. They must not serve wrong data:
// they stop, because they notice it or because a peer tells them. They refuse to start again, unless the data can be read after a
// restart. In the profile ruin all nodes but one lose data; then the cluster may stop.
//
// A plan with data loss is refused where promises could be broken without a bug: in a cluster of one or two nodes, which has no
// minority (in ruin one of two may lose data); with spare nodes, because the members that are just then in office would decide
// who may lose data; and with a core, which has to serve.
//
// Nobody could notice some losses, so these are not drawn: a loss before all nodes have met, when there is nothing yet to be
// lost; the loss of all disks, which is a new cluster; and some older copies.

// dataLoss is what the disk of a node has done.
type dataLoss struct {
	expected      error // with which the node has to stop
	mustBeNoticed bool  // a peer that is up must notice it
	starts        int   // of the node since then
}

var faultCorrupt = &faultKind{
	name: "corrupt", about: "a part of its disk cannot be read",
	fields: []string{"state", "lasting", "first", "last", "for"}, betweenNodes: true, cutsOff: true, rare: true,
	draw: func(f *faults, e *FaultEvent) {
		r := f.random
		e.State, e.Lasting = r.chance(50), r.chance(50)
		e.First = r.between(0, 999)
		e.Last = min(1000, e.First+oneOf(r, 1, 30, 1000))
	},
	check: func(e *FaultEvent, p *Plan) error {
		if e.First < 0 || e.Last > 1000 || e.First >= e.Last {
			return fmt.Errorf("the part from %d to %d of 1000 is none", e.First, e.Last)
		}
		return checkLoss(e, p)
	},
	inject: func(f *faults, e FaultEvent) {
		p := f.victim(e)
		if !f.lose(p, disk.ErrCorrupt) {
			return
		}
		v := p.log
		if e.State {
			v = p.state
		}
		p.device.repairTime = e.Lasts
		v.damage = part(v.visible, e.First, e.Last)
		if v.damage == nil {
			return
		}
		v.damage.lasting = e.Lasting
		if p.alive || e.Lasting {
			f.happens(e)
		}
	},
}

var faultLost = &faultKind{
	name: "lost", about: "its disk is replaced by an empty one",
	fields: []string{"for"}, betweenNodes: true, cutsOff: true, rare: true,
	check: checkLoss,
	inject: func(f *faults, e FaultEvent) {
		p := f.victim(e)
		if !f.lose(p, identity.ErrForgotten) {
			return
		}
		f.happens(e)
		p.crash("its disk is lost")
		p.restore(&diskCopy{log: memdisk.New(), state: memdisk.New()})
		p.loss.mustBeNoticed = slices.ContainsFunc(f.world.cluster(), func(q *process) bool { return q.loss == nil })
		f.restart(p, e.Lasts)
	},
}

// restore replaces what the stores of a node hold, which must be down.
func (p *process) restore(c *diskCopy) {
	p.log.restore(c.log)
	p.state.restore(c.state)
}

func (v *volume) restore(c *memdisk.Content) {
	v.visible, v.durable, v.pending, v.lastVisible, v.damage = c.Clone(), c.Clone(), nil, v.lastWrite, nil
	if v.mirror != nil {
		v.mirror.restart(v.visible, true)
	}
}

// minority is the most nodes that a cluster can lose.
func (w *World) minority() int { return minority(len(w.cluster())) }

func minority(nodes int) int { return (nodes - 1) / 2 }

// maxLosses is how many nodes may lose data.
func (p Profile) maxLosses(nodes int) int {
	if p == Ruin {
		return nodes - 1
	}
	return minority(nodes)
}

// checkLoss refuses data loss in a plan in which promises could be broken without a bug.
func checkLoss(_ *FaultEvent, p *Plan) error {
	switch {
	case p.Profile.maxLosses(p.cluster.nodes) == 0:
		return fmt.Errorf("a cluster of %d has too few nodes that could notice data loss", p.cluster.nodes)
	case p.cluster.spares > 0:
		return fmt.Errorf("no node loses data in a plan with spares: which ones may would depend on who the members are")
	case p.cluster.moving > 0:
		return fmt.Errorf("no node loses data in a plan in which nodes move: it could forget where the others are")
	case len(p.core) > 0:
		return fmt.Errorf("no node loses data in a plan with a core, which must serve")
	}
	return nil
}

func (w *World) nodesWithLoss() (n int) {
	for _, p := range w.processes {
		if p.loss != nil && p.inCluster() {
			n++
		}
	}
	return n
}

// hasLostMajority says that so many nodes have lost data that the cluster may stop.
func (w *World) hasLostMajority() bool {
	lost := w.nodesWithLoss()
	return lost > 0 && lost > w.minority() // it is asked after each event, and the first is quicker
}

// shouldEndEarly ends the chaos phase soon after most nodes have lost data: checks cannot say much of many calls without an
// answer.
func (w *World) shouldEndEarly() bool {
	return w.hasLostMajority() && w.now > w.faults.majorityLostAt+3*time.Second
}

// allAdmitted says that every node has met all others.
func (w *World) allAdmitted() bool {
	return !slices.ContainsFunc(w.cluster(), func(p *process) bool { return !p.admitted })
}

func (w *World) noteFormed() {
	if w.formedAt == 0 && w.allAdmitted() {
		w.formedAt = w.now
	}
}

// lose notes that a node loses data. It returns false if that is not possible now.
func (f *faults) lose(p *process, ends error) bool {
	most := f.world.plan.Profile.maxLosses(len(f.world.cluster()))
	if p.loss != nil || f.world.nodesWithLoss() >= most || !f.world.allAdmitted() {
		return false
	}
	p.loss = &dataLoss{expected: ends}
	if f.world.hasLostMajority() && f.majorityLostAt == 0 {
		f.majorityLostAt = f.world.now
	}
	return true
}

// hasLostData says that the node has forgotten something, so that it may break promises until its peers refuse it.
func (p *process) hasLostData() bool {
	return p.loss != nil && p.loss.expected != disk.ErrCorrupt
}

// damaged says that a part of its disk cannot be read.
func (p *process) damaged() bool { return p.log.damage != nil || p.state.damage != nil }

// isExpectedLoss says that a node stops with the error that belongs to its data loss.
func (p *process) isExpectedLoss(err error) bool {
	return p.loss != nil && errors.Is(err, p.loss.expected) && (p.hasLostData() || p.readDamage)
}

// stopForLoss stops a node that has noticed its data loss. It starts again only if the data can be read then.
func (p *process) stopForLoss(err error) {
	p.crash(err.Error())
	lasting := p.hasLostData() || p.log.damage.isLasting() || p.state.damage.isLasting()
	if !lasting {
		p.world.faults.restart(p, p.device.repairTime)
		return
	}
	p.stoppedFor = err
	p.world.mark("data loss: " + p.loss.expected.Error())
	if f := p.world.faults; f.rolledBack == p {
		f.rolledBack = nil
	}
	if p.hasLostData() {
		p.restartAfterLoss(err)
	}
}

// restartAfterLoss starts a stopped node again, as a supervisor does. The node must refuse each time.
func (p *process) restartAfterLoss(err error) {
	if p.loss.starts == 3 {
		return
	}
	p.loss.starts++
	p.world.after(time.Second, func() {
		p.stoppedFor = nil
		p.start()
		if p.alive {
			p.world.violate(model.NothingSilent, "", "node %d starts again, but had found out: %v", p.id, err)
		}
		p.stoppedFor = err
	})
}

// takeOut stops a node whose disk cannot be read, though it has not noticed that yet.
func (p *process) takeOut() { p.stopForLoss(fmt.Errorf("%w: taken out", disk.ErrCorrupt)) }

// checkLossesNoticed waits until all nodes have stopped whose data loss their peers must notice.
func (w *World) checkLossesNoticed() {
	serving := func(p *process) bool { return p.loss != nil && p.loss.mustBeNoticed && p.stoppedFor == nil }
	if w.until(w.now+recovery, func() bool { return !slices.ContainsFunc(w.processes, serving) }) {
		return
	}
	p := w.processes[slices.IndexFunc(w.processes, serving)]
	w.violate(model.NothingSilent, "", "node %d goes on, but should have found out: %v", p.id, p.loss.expected)
}

// remaining are the nodes of the cluster that have not stopped for good.
func (w *World) remaining() (some []*process) {
	for _, p := range w.cluster() {
		if p.stoppedFor == nil {
			some = append(some, p)
		}
	}
	return some
}
