package sim

import (
	"time"

	"sqsd/node/disk/memdisk"
	"sqsd/node/identity"
)

// Fault model of rollbacks: a node comes back with what its stores held some time ago, in this incarnation or an earlier one. If
// the copy lacks something that the node has promised, a peer tells it. Otherwise the node rightly goes on.
//
// Nobody could notice some rollbacks, so these are not drawn:
//
//   - The nodes that know better are down or cut off: a majority that does not know what is missing goes on without it. So no
//     other fault happens until the rollback is noticed, all others are up, and all have met the incarnation that is forgotten.
//   - The copy is of the same incarnation, and a node that got a promise has restarted since, or the rolled back node has led
//     since. A leader tells nobody that its own log counts.
//   - The copy is of the same incarnation, and the leader is slow to say so, or about to lose its leadership. Nodes that lack the
//     missing entries could elect one of them, with the vote of the rolled back node. So all nodes follow one leader, none is
//     slow, and links lose and delay nothing.

var faultRollback = &faultKind{
	name: "rolled back", about: "its disk is replaced by a copy that is older by some time",
	fields: []string{"older", "for"}, betweenNodes: true, cutsOff: true, rare: true,
	draw:  func(f *faults, e *FaultEvent) { e.Older = f.random.spread(oneOf(f.random, time.Second, 5*time.Second)) },
	check: checkLoss,
	inject: func(f *faults, e FaultEvent) {
		w, p := f.world, f.victim(e)
		if !w.allAdmitted() || !p.alive {
			return
		}
		copied := &diskCopy{boot: p.boot, at: w.now, log: p.log.durable.Clone(), state: p.state.durable.Clone()}
		f.at(w.now+e.Older, func() { f.rollBack(e, copied, 100) })
	},
}

// diskCopy is what the stores of a node held at an instant.
type diskCopy struct {
	boot       uint64
	at         time.Duration
	log, state *memdisk.Content
}

// rollbackNotice is how long no other fault happens after a rollback that may lack nothing.
const rollbackNotice = 3 * time.Second

// rollBack crashes the victim and starts it on an older copy, as soon as others would notice. It gives up after some tries.
func (f *faults) rollBack(e FaultEvent, c *diskCopy, tries int) {
	w, p := f.world, f.victim(e)
	e.Lasts = min(e.Lasts, time.Second)
	lasts := e.Lasts
	if f.rolledBack != nil || !f.othersKnowBetter(p, c) || c.boot == p.boot && !w.network.suspendFaults(lasts+rollbackNotice) ||
		!f.lose(p, identity.ErrRolledBack) {
		if tries > 1 {
			f.at(w.now+100*time.Millisecond, func() { f.rollBack(e, c, tries-1) })
		}
		return
	}
	f.happens(e)
	p.loss.mustBeNoticed = c.boot != p.boot
	if p.loss.mustBeNoticed {
		w.mark("data loss: rollback to an earlier incarnation")
	} else {
		w.mark("data loss: rollback within an incarnation")
	}
	p.crash("its disk is rolled back")
	p.restore(c)
	f.rolledBack = p
	f.restart(p, lasts)
	if p.loss.mustBeNoticed {
		f.startTwice(p, lasts)
	}
	w.after(lasts+rollbackNotice, func() {
		if f.rolledBack == p {
			f.rolledBack = nil
		}
	})
}

// startTwice restarts the node once more, often before it has met anybody. So it has as many incarnations as before the rollback.
func (f *faults) startTwice(p *process, soon time.Duration) {
	f.at(f.world.now+soon+20*time.Millisecond, func() {
		if p.alive && p.failure == nil {
			p.crash("ends before it is judged")
			f.restart(p, 10*time.Millisecond)
		}
	})
}

// othersKnowBetter says that all others are up and connected, and know what the node has done since the copy.
func (f *faults) othersKnowBetter(p *process, c *diskCopy) bool {
	w := f.world
	if !p.isHealthy() || f.wrongClock != nil || !w.network.isWhole() {
		return false
	}
	sameLife, others := c.boot == p.boot, 0
	if sameLife && (p.ledAt >= c.at || !w.allFollow()) {
		return false
	}
	for _, q := range w.cluster() {
		switch {
		case q == p || q.stoppedFor != nil && !sameLife:
			continue
		case !q.isHealthy() || q.damaged() || !q.sessions[p.id-1].accepted[p.boot]:
			return false
		case sameLife && (q.startedAt > c.at || q.slowUntil > w.now || q.device.stalledUntil > w.now):
			return false
		}
		others++
	}
	return others > 0
}

func (p *process) isHealthy() bool {
	return p.alive && !p.paused && p.device.failing == nil && p.device.fullUntil <= p.world.now
}

// allFollow says that in every shard all nodes that run follow one leader.
func (w *World) allFollow() bool {
	for g := range w.plan.cluster.shards {
		id := w.lastLeader[g]
		if id == 0 || !w.leads(w.processes[id-1], g) {
			return false
		}
		term := w.processes[id-1].members[g].replica.Status().Term
		for _, p := range w.cluster() {
			if p.alive && p.members[g].replica.Status().Term != term {
				return false
			}
		}
	}
	return true
}
