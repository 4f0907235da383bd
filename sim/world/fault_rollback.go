package world

import (
	"slices"
	"time"

	"sqsd/node/daemon"
	"sqsd/node/disk/memdisk"
	"sqsd/node/identity"
)

// Fault model of rollbacks: a node restarts with an older copy of its stores, from its current incarnation or an earlier one. If
// the copy lacks a vote or an entry that the node had acknowledged, a peer tells it. Otherwise the node may continue.
//
// Undetectable rollbacks are never drawn:
//
//   - The nodes that could detect it are down or unreachable, so a quorum continues without the missing data. Therefore all other
//     nodes must be up and must have met the forgotten incarnation, and no other fault starts until the rollback is detected.
//   - The copy is of the same incarnation, and since then a node that received an acknowledgement has restarted, or the rolled-back
//     node has led. A leader tells no peer that it counts its own log.
//   - The copy is of the same incarnation, and the leader is slow to report it or about to lose leadership. Nodes that lack the
//     missing entries could then elect one of themselves with the rolled-back node's vote. Therefore all nodes must follow one
//     leader, none may be slow, and links must neither lose nor delay frames.

var faultRollback = &faultKind{
	name: "rolled back", about: "the disk is replaced with an older copy",
	fields: []string{"older", "for"}, betweenNodes: true, disconnects: true, rare: true,
	draw:  func(f *faults, e *FaultEvent) { e.Age = f.random.Spread(oneOf(f.random, time.Second, 5*time.Second)) },
	check: checkLoss,
	inject: func(f *faults, e FaultEvent) {
		w := f.world
		p := f.victim(e)
		if !w.allAdmitted() || !p.open {
			return
		}

		copied := &diskCopy{
			boot: p.boot, at: w.Now(), metadata: p.metadata, log: p.disk.Log.Durable().Clone(), state: p.disk.State.Durable().Clone(),
		}
		const tries = 100
		f.at(w.Now()+e.Age, func() { f.rollBack(e, copied, tries) })
	},
}

// diskCopy is a point-in-time copy of a node's stores.
type diskCopy struct {
	boot       uint64
	at         time.Duration
	metadata   daemon.Metadata
	log, state *memdisk.Content
}

// rollbackNotice is how long other faults are suppressed after a rollback that may have lost nothing.
const rollbackNotice = 3 * time.Second

// rollBack crashes the victim and restarts it on an older copy, as soon as its peers could detect that. It gives up after the given tries.
func (f *faults) rollBack(e FaultEvent, c *diskCopy, tries int) {
	w := f.world
	p := f.victim(e)
	e.Duration = min(e.Duration, time.Second)
	lasts := e.Duration
	if f.rolledBack != nil || !f.othersKnowBetter(p, c) || (c.boot == p.boot && !w.network.SuspendFaults(lasts+rollbackNotice)) ||
		!f.lose(p, identity.ErrRolledBack) {
		if tries > 1 {
			f.at(w.Now()+100*time.Millisecond, func() { f.rollBack(e, c, tries-1) })
		}
		return
	}

	f.happens(e)
	w.probeBesideOld(probeRollbackInUpgrade)
	p.loss.mustBeNoticed = c.boot != p.boot
	if p.loss.mustBeNoticed {
		w.probe(probeRollbackEarlier)
	} else {
		w.probe(probeRollbackWithin)
	}

	p.crash("disk rolled back")
	p.restore(c)
	f.rolledBack = p
	f.restart(p, lasts)
	if p.loss.mustBeNoticed {
		f.startTwice(p, lasts)
	}

	w.After(lasts+rollbackNotice, func() {
		if f.rolledBack == p {
			f.rolledBack = nil
		}
	})
}

// startTwice restarts the node once more, often before its first handshake, so that it has as many incarnations as before the rollback.
func (f *faults) startTwice(p *process, soon time.Duration) {
	f.at(f.world.Now()+soon+20*time.Millisecond, func() {
		if p.alive && p.failure == nil {
			p.crashFor(10*time.Millisecond, "stopped before its first handshake")
		}
	})
}

// othersKnowBetter reports whether all peers are up and connected, and have seen the node's progress since the copy.
func (f *faults) othersKnowBetter(p *process, c *diskCopy) bool {
	w := f.world
	if !p.isHealthy() || f.wrongClock != nil || !w.network.IsHealthy() {
		return false
	}

	sameLife := c.boot == p.boot
	others := 0
	if sameLife && (p.ledAt >= c.at || !f.allFollow()) {
		return false
	}

	for _, q := range w.cluster() {
		switch {
		case q == p || (q.isRejoining() && !sameLife):
			continue
		case !q.isHealthy() || q.disk.IsCorrupt() || q.transport.accepted[bootOf{p.id, p.boot}] == 0:
			return false
		case sameLife && (q.startedAt > c.at || q.slowUntil > w.Now() || q.disk.StalledUntil > w.Now()):
			return false
		}
		others++
	}

	return others > 0
}

func (p *process) isHealthy() bool {
	return p.open && !p.paused && !p.stopping && p.disk.Failing == nil && p.disk.FullUntil <= p.world.Now()
}

// allFollow reports whether, in every shard, all running nodes follow the same leader.
func (f *faults) allFollow() bool {
	w := f.world
	for g := range w.shards() {
		leader := w.leaderOf(g)
		if leader == nil {
			return false
		}
		term := leader.status(g).Term
		if slices.ContainsFunc(w.cluster(), func(p *process) bool { return p.open && p.status(g).Term != term }) {
			return false
		}
	}
	return true
}
