package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/wire"
)

// backup consists of a view of every shard at one barrier. It must contain everything the queues held at the barrier, and exactly
// one copy of each message in transfer between shards.
type backup struct {
	world  *World
	number uint64
	parts  []backupPart // by shard
	left   int          // that are missing
	over   bool
}

// backupPart is what a node gives of one shard.
type backupPart struct {
	process *process
	boot    uint64
	view    *node.View // nil until it is there
	applied uint64     // the last entry before the barrier
}

func (p *backupPart) isThere() bool { return p.process.alive && p.process.boot == p.boot }

// backupTimeout is when a backup is given up: a shard may have no leader.
const backupTimeout = 5 * time.Second

// imported is how many percent of backups are tried out.
const imported = 20

// makeBackups makes a backup now and then, as long as clients work.
func (w *World) makeBackups() {
	if w.plan.backups == 0 || w.clients.stopped {
		return
	}
	w.after(w.random.backups.spread(w.plan.backups), func() {
		if p := oneOf(w.random.backups, w.cluster()...); p.alive && !p.paused && p.admitted && !w.clients.stopped {
			w.makeBackup(p)
		}
		w.makeBackups()
	})
}

func (w *World) makeBackup(p *process) {
	b := &backup{world: w, left: len(p.members)}
	for shard := range p.members {
		from := w.memberNear(p, shard)
		b.parts = append(b.parts, backupPart{process: from, boot: from.boot})
		b.number = max(b.number, from.members[shard].replica.Barrier()+1)
	}
	w.trace.hash(kindBackup, uint64(p.id), b.number)
	apart := oneOf(w.random.backups, 0, 0, 10*time.Millisecond, time.Second) // between the barriers of two shards
	for shard := range b.parts {
		from := b.parts[shard].process
		from.event(shard, func() {
			if b.isOpen() {
				from.members[shard].replica.ViewAt(b.number, func(v *node.View, err error) { b.addView(shard, v, err) })
			}
		})
		w.after(time.Duration(shard)*apart, func() { b.proposeBarrier(shard) })
	}
	w.after(backupTimeout, b.end)
}

// memberNear is a node that has a replica of a shard: one itself, if it has.
func (w *World) memberNear(p *process, shard int) *process {
	has := func(q *process) bool {
		s := q.members[shard].replica.Status()
		return s.Members.Has(s.Member) && !s.Removed
	}
	if w.operator.rebalancer == nil || has(p) {
		return p
	}
	for _, q := range w.cluster() {
		if q.isRunning() && has(q) {
			return q
		}
	}
	return p
}

func (b *backup) isOpen() bool {
	return !b.over && !slices.ContainsFunc(b.parts, func(p backupPart) bool { return !p.isThere() })
}

func (b *backup) proposeBarrier(shard int) {
	p := b.parts[shard].process
	p.event(shard, func() {
		if !b.isOpen() {
			return
		}
		p.members[shard].replica.Submit(&node.Call{Request: &queue.BarrierCommand{Number: b.number}, Done: func(r node.Result) {
			if r.Err != nil && r.Err.Code == wire.ServiceUnavailable {
				p.after(100*time.Millisecond, func() { b.proposeBarrier(shard) })
			}
		}})
	})
}

func (b *backup) addView(shard int, v *node.View, err error) {
	if err != nil {
		b.end()
		return
	}
	if b.over {
		v.Close()
		return
	}
	p := &b.parts[shard]
	p.view, p.applied = v, p.process.members[shard].replica.Status().Applied
	if b.left--; b.left == 0 {
		if b.isOpen() { // and no other node has crashed with its part
			b.world.checkBackup(b)
		}
		b.end()
	}
}

func (b *backup) end() {
	if b.over {
		return
	}
	b.over = true
	for _, p := range b.parts {
		if p.view != nil && p.isThere() {
			p.view.Close()
		}
	}
}

// isCorrupt stops the node, because its backup has found damaged data.
func (b *backup) isCorrupt(shard int, err error) {
	p := b.parts[shard]
	host{p.process, p.boot}.Fail(node.ShardID(shard), err)
	p.process.after(0, func() { p.process.afterEvent(shard) })
}

func (w *World) checkBackup(b *backup) {
	defer func(before work) { w.work = before }(w.work) // nodes read backups on other threads
	var all []*queue.Machine
	for shard, p := range b.parts {
		m, err := p.view.Machine()
		if errors.Is(err, disk.ErrCorrupt) {
			b.isCorrupt(shard, err)
			return
		}
		if err != nil {
			w.violate(model.NoSilentCorruption, "", "cannot read a backup from node %d: %v", p.process.id, err)
		}
		all = append(all, m)
	}
	w.probe("backup: complete")
	a, err := readArchive(all)
	for range a.Moving {
		w.probe("backup: message in transfer between shards")
	}
	for shard, m := range all {
		if errors.Is(m.Err(), disk.ErrCorrupt) {
			b.isCorrupt(shard, m.Err())
			return
		}
	}
	if err != nil {
		w.violate(model.AtomicMoves, "", "backup %d has duplicate or missing messages: %v", b.number, err)
	}
	if slices.ContainsFunc(b.parts, func(p backupPart) bool { return p.process.hasLostData() }) {
		return
	}
	for shard, m := range all {
		a.Barrier = append(a.Barrier, model.Position{Shard: uint32(shard), Index: b.parts[shard].applied, Read: true, Time: m.Now()})
	}
	a.Name = fmt.Sprintf("backup %d", b.number)
	if w.random.backups.chance(imported) {
		w.checkImport(&a, all)
	}
	w.archives = append(w.archives, a)
}
