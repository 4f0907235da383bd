package sim

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/backup"
	"sqsd/node/queue"
)

// A backup must contain everything that the queues held at its barrier, and exactly one copy of each message in transfer between shards.
// The specification checks that at the end of the run.

var faultBackup = &faultKind{
	name: "backup", about: "the operator makes a backup at the node",
	secondary: true, admin: true,
	inject: func(f *faults, e FaultEvent) {
		if p := f.victim(e); p.open && f.world.backups < 2 {
			f.happens(e)
			f.world.makeBackup(p)
		}
	},
}

// backupSteps draws when backups are made.
func (p *Plan) backupSteps() (steps []FaultEvent) {
	r := newRandom(p.environment(), "backups")
	for at := time.Second; p.backups > 0; {
		if at += r.spread(p.backups) + time.Millisecond; at >= p.idle.from && at < p.idle.until {
			at += p.idle.until - p.idle.from
		}
		if at >= p.Chaos {
			break
		}
		steps = append(steps, FaultEvent{At: at, Kind: faultBackup, Node: node.NodeID(r.between(1, p.cluster.nodes+p.cluster.spares))})
	}
	return steps
}

func (w *World) makeBackup(p *process) {
	var file bytes.Buffer
	var barrier uint64
	since, lost := w.now, w.nodesWithLoss()
	w.backups++
	w.operator.runAt(p, "backup", time.Minute, func(ctx context.Context, at *process) (err error) {
		barrier, err = at.daemon.Backup(ctx, &file, backup.Options{})
		if w.nodesWithLoss() == 0 {
			w.checkCommand(at, "sqsd backup", since, err, 0)
		}
		return err
	}, func(err error) {
		w.backups--
		if err == nil && (lost == 0 || !slices.ContainsFunc(w.processes, (*process).hasLostData)) {
			w.checkBackup(barrier, file.Bytes(), since)
		}
	})
}

// viewOf names the state of a shard at a barrier.
type viewOf struct {
	shard   node.ShardID
	barrier uint64
}

// Viewed implements node.Observer.
func (o *replicaObserver) Viewed(at node.Position, barrier uint64) {
	o.world.observer.views[viewOf{at.Shard, barrier}] = model.Position{Shard: uint32(at.Shard), Index: at.Index, Read: true, Time: at.Time}
}

// checkBackup reads a complete backup for the specification. It must include every shard whose split was complete when it began.
func (w *World) checkBackup(barrier uint64, file []byte, began time.Duration) {
	w.probe("backup: complete")
	w.trace.hash(kindBackup, 0, barrier)
	a, err := readBackup(file)
	a.Name = fmt.Sprintf("backup %d", barrier)
	if err != nil {
		w.violate(model.NoSilentCorruption, "", "cannot read %s: %v", a.Name, err)
	}
	for shard := range node.ShardID(w.shards()) {
		at, included := w.observer.views[viewOf{shard, barrier}]
		if !included && w.splits.settled[shard] <= began {
			w.violate(model.Durable, "", "%s is reported as complete, but lacks %v", a.Name, model.Shard(shard))
		}
		a.Barrier = append(a.Barrier, at)
	}
	a.Barrier = w.withAllShards(a.Barrier)
	w.checkImported(&a)
	w.archives, w.lastBackup = append(w.archives, a), file
}

// withAllShards adds the shards that did not exist yet to the positions of a barrier.
func (w *World) withAllShards(barrier []model.Position) []model.Position {
	barrier = append(barrier, make([]model.Position, w.plan.cluster.shards-len(barrier))...)
	for shard := range barrier {
		barrier[shard].Shard, barrier[shard].Read = uint32(shard), true
	}
	return barrier
}

// readBackup reads a backup file.
func readBackup(file []byte) (a model.Backup, err error) {
	_, err = backup.Read(bytes.NewReader(file), backup.Visitor{
		Queue: func(q *queue.BackupQueue) error {
			a.Queues = append(a.Queues, model.BackupQueue{Name: q.Name, Attributes: q.Attributes, Tags: q.Tags})
			return nil
		},
		Message: func(m *queue.BackupMessage) error {
			a.Messages = append(a.Messages, model.BackupMessage{BackupState: model.BackupState{
				Queue: m.Queue, ID: m.ID, Sent: m.Sent, FirstSent: m.FirstSent, Due: m.Due, FirstReceived: m.FirstReceived,
				Receives: int(m.Receives), Group: m.Group, DeduplicationID: m.DeduplicationID, Sender: cmp.Or(m.Sender, account),
				DeadLetterOf: m.DeadLetterOf, Body: m.Body,
			}, Attributes: m.Attributes, System: m.System})
			return nil
		},
	})
	return a, err
}

// readMachines reads what an export of the state machines of all shards holds.
func readMachines(all []*queue.Machine) (model.Backup, error) {
	var file bytes.Buffer
	if _, err := backup.Write(&file, backup.Header{Format: 1}, []backup.Part{backup.Local(all, nil)}, backup.Options{}); err != nil {
		return model.Backup{}, err
	}
	return readBackup(file.Bytes())
}
