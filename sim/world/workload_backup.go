package world

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/node/backup"
	"sqsd/node/backup/repository"
	"sqsd/node/daemon"
	"sqsd/node/disk/memdisk"
	"sqsd/node/queue"
	"sqsd/node/replica"
	shardstore "sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// A backup must contain everything that the queues held at its barrier, and exactly one copy of each message in transfer between shards.
// The specification checks that at the end of the run.
//
// Blind spots: only a unit test requires the timeout of a barrier.

var backupWorkload = workload{
	setUp:  func(w *World) { w.backups = newBackups(w) },
	probes: rarities{probeBackupComplete: common, probeBackupReuses: common, probePartialBackup: {Placement: 30}},
}

const probeBackupComplete replica.Probe = "backup: complete"

var faultBackup = &faultKind{
	name: "backup", about: "the operator makes a backup at the node",
	secondary: true, admin: true,
	inject: func(f *faults, e FaultEvent) {
		if p := f.victim(e); p.open && f.world.backups.running < 2 {
			f.happens(e)
			f.world.backups.start(p)
		}
	},
}

// backupSteps draws the times of backups.
func (p *Plan) backupSteps() (steps []FaultEvent) {
	r := engine.NewRandom(p.environment(), "backups")
	for at := time.Second; p.backups > 0; {
		at += r.Spread(p.backups) + time.Millisecond
		if at >= p.idle.from && at < p.idle.until {
			at += p.idle.until - p.idle.from
		}
		if at >= p.Chaos {
			break
		}

		steps = append(steps, FaultEvent{At: at, Kind: faultBackup, Node: topology.NodeID(r.Between(1, p.cluster.nodes+p.cluster.spares))})
	}
	return steps
}

// backups makes the backups of a run.
type backups struct {
	world     *World
	running   int
	latest    []byte                    // the latest complete file
	views     map[viewOf]model.Position // where replicas have opened their views
	submitted []model.Backup

	repositories repositories
}

func newBackups(w *World) *backups {
	b := &backups{world: w, views: map[viewOf]model.Position{}, repositories: newRepositories()}
	w.on.Viewed.Subscribe(func(e event.View) {
		b.views[viewOf{e.At.Shard, e.Barrier}] = w.seen.Log.Position(e.At)
	})
	w.on.reporting.Subscribe(func(r *Report) { r.History.Backups = b.submitted })
	return b
}

// submit passes a backup to the specification.
func (b *backups) submit(a model.Backup) { b.submitted = append(b.submitted, a) }

// backupKind is how a backup is written.
type backupKind int

const (
	usualBackup   backupKind = iota // incremental, or sometimes plain
	plainBackup                     // a file, without a repository
	partialBackup                   // a plain one that may omit shards
)

func (b *backups) start(p *process) { b.run(p, usualBackup, func(error) {}) }

// repeatUntil makes backups until a condition holds or the run ends.
func (b *backups) repeatUntil(holds func() bool, then func()) {
	w := b.world
	switch {
	case holds():
		then()
	case !w.clients.stopped:
		if b.running == 0 {
			b.start(oneOf(w.operator.random, w.cluster()...))
		}
		w.After(importRetryPause, func() { b.repeatUntil(holds, then) })
	}
}

// run makes a backup and checks it. A partial one needs only its node, but may omit only shards that have a cause.
func (b *backups) run(p *process, kind backupKind, then func(error)) {
	w := b.world
	var file bytes.Buffer
	var barrier uint64
	since := w.Now()
	lost := w.faults.nodesWithLoss()
	before := b.committed()

	b.running++
	w.operator.runAt(p, "backup", time.Minute, func(ctx context.Context, at *process) (err error) {
		barrier, err = b.write(ctx, at, &file, kind)
		if kind == partialBackup {
			b.checkPartialFailure(at, since, err)
		} else if w.faults.nodesWithLoss() == 0 {
			w.on.commandEnded.Publish(commandOutcome{name: "sqsd backup", at: at, since: since, err: err})
		}
		return err
	}, func(err error) {
		b.running--
		if err == nil && (lost == 0 || !slices.ContainsFunc(w.processes, (*process).hasLostData)) {
			b.check(p, barrier, file.Bytes(), since, before)
		}
		then(err)
	})
}

// committedState is what the shards have committed when a backup begins.
type committedState struct {
	ends      []model.Position // by shard
	rollbacks int
}

func (b *backups) committed() committedState {
	log := b.world.seen.Log
	c := committedState{rollbacks: log.Rollbacks}
	for shard := range topology.ShardID(b.world.plan.cluster.shards) {
		c.ends = append(c.ends, log.Position(replica.Position{Shard: shard, Index: uint64(max(1, len(log.Terms[shard])) - 1)}))
	}
	return c
}

// viewOf names the state of a shard at a barrier.
type viewOf struct {
	shard   topology.ShardID
	barrier uint64
}

// check reads a complete backup for the specification. It must include every shard whose split was complete when it began, and all that
// they had committed before.
func (b *backups) check(by *process, barrier uint64, file []byte, began time.Duration, before committedState) {
	w := b.world
	w.probe(probeBackupComplete)
	w.on.acknowledged.Publish("sqsd backup")
	w.Trace.Hash(engine.KindBackup, 0, barrier)

	a, err := readBackup(file)
	a.Name = fmt.Sprintf("backup %d", barrier)
	a.IsOnline = true
	engine.NoError(err, model.NoSilentCorruption, "cannot read %s", a.Name)

	for shard := range topology.ShardID(w.shards()) {
		at, included := b.views[viewOf{shard, barrier}]
		if slices.Contains(a.Missing, uint32(shard)) {
			b.checkMissing(by, &a, int(shard), began)
			if b.committed().ends[shard] != before.ends[shard] { // the end of its log may depend on what followed the barrier
				return
			}
			w.probe(probePartialBackup)
			at = before.ends[shard]
			included = true
		} else if included && w.seen.Log.Rollbacks == before.rollbacks && at.Index < before.ends[shard].Index {
			// The other checks take the backup's position from the product.
			engine.Violate(model.Durable, "", "%s has %v at index %d, but index %d was committed before it began",
				a.Name, model.Shard(shard), at.Index, before.ends[shard].Index)
		}
		if !included && w.splits.settled[shard] <= began {
			engine.Violate(model.Durable, "", "%s is reported as complete, but lacks %v", a.Name, model.Shard(shard))
		}
		a.Barrier = append(a.Barrier, at)
	}

	a.Barrier = w.plan.withAllShards(a.Barrier)
	if len(a.Missing) == 0 {
		w.imports.checkBackup(&a)
		b.latest = file
	}
	b.submit(a)
}

// probePartialBackup is the probe at which the specification gets a backup that omits a shard.
const probePartialBackup replica.Probe = "backup: partial"

// checkMissing checks that a fault explains why a backup omits a shard.
func (b *backups) checkMissing(by *process, a *model.Backup, shard int, began time.Duration) {
	if b.world.causes.find(shard, inquiry{from: began, to: b.world.Now(), entry: by}) == "" {
		engine.Violate(model.Live, "", "%s leaves out %v, which had a healthy quorum and no fault", a.Name, model.Shard(shard))
	}
}

// checkPartialFailure checks that a partial backup fails only if no shard is available throughout.
func (b *backups) checkPartialFailure(at *process, since time.Duration, err error) {
	w := b.world
	for shard := range w.shards() {
		if err != nil && w.causes.find(shard, inquiry{from: since, to: w.Now(), entry: at}) == "" {
			engine.Violate(model.Live, "", "sqsd backup --partial failed at node %d, although %v was available: %v", at.id, model.Shard(shard), err)
		}
	}
}

// withAllShards adds the shards that did not exist yet to the positions of a barrier.
func (p *Plan) withAllShards(barrier []model.Position) []model.Position {
	barrier = append(barrier, make([]model.Position, p.cluster.shards-len(barrier))...)
	for shard := range barrier {
		barrier[shard].Shard = uint32(shard)
		barrier[shard].Read = true
	}
	return barrier
}

// readBackup reads a backup file.
func readBackup(file []byte) (a model.Backup, err error) {
	_, err = backup.Read(bytes.NewReader(file), backup.Visitor{
		Missing: func(m backup.MissingShard) { a.Missing = append(a.Missing, uint32(m.Shard)) },
		Send: func(s *queue.BackupSend) error {
			a.Sends = append(a.Sends, inspect.ModelSend(s))
			return nil
		},
		Queue: func(q *queue.BackupQueue) error {
			a.Queues = append(a.Queues, model.BackupQueue{Name: q.Name, Attributes: q.Attributes, Tags: q.Tags})
			return nil
		},
		Topic: func(t *queue.BackupTopic) error {
			a.Topics = append(a.Topics, model.BackupTopic{Name: t.Name, Attributes: t.Attributes, Tags: t.Tags})
			if t.Published > 0 {
				a.Sends = append(a.Sends, inspect.ModelSend(&queue.BackupSend{Queue: wire.Topic(t.Name).Key(), Ordinal: t.Published}))
			}
			return nil
		},
		Subscription: func(s *queue.BackupSubscription) error {
			t := &a.Topics[slices.IndexFunc(a.Topics, func(t model.BackupTopic) bool { return t.Name == s.Topic })]
			t.Subscriptions = append(t.Subscriptions, model.BackupSubscription{ID: s.ID, Endpoint: s.Endpoint, Attributes: s.Attributes})
			return nil
		},
		Message: func(m *queue.BackupMessage) error {
			a.Messages = append(a.Messages, model.BackupMessage{BackupState: model.BackupState{
				Queue: m.Queue, ID: m.ID, Sent: m.Sent, FirstSent: m.FirstSent, Due: m.Due, FirstReceived: m.FirstReceived,
				Receives: int(m.Receives), Group: m.Group, DeduplicationID: m.DeduplicationID, Sender: cmp.Or(m.Sender, account),
				DeadLetterOf: m.DeadLetterOf, Body: m.Body + string(m.Sealed),
			}, Attributes: m.Attributes, System: m.System})
			return nil
		},
	})
	return a, err
}

// readExport writes a backup of some state, and returns its content.
func readExport(part backup.Part) (model.Backup, error) {
	var file bytes.Buffer
	if _, err := backup.Write(&file, backup.Header{}, []backup.Part{part}, backup.Options{}); err != nil {
		return model.Backup{}, err
	}
	return readBackup(file.Bytes())
}

// Most backups are incremental. The specification checks the file that is extracted from the restore point, exactly like a full backup.

const probeBackupReuses replica.Probe = "backup: an increment reuses records"

// repositories holds the incremental backups of a run.
type repositories struct {
	byCluster map[cluster.ID]repository.Memory
	files     map[string][]byte // each point's first extraction, by backup ID
	locked    bool
	turn      int
}

func newRepositories() repositories {
	return repositories{byCluster: map[cluster.ID]repository.Memory{}, files: map[string][]byte{}}
}

// write makes a full or an incremental backup.
func (b *backups) write(ctx context.Context, at *process, file *bytes.Buffer, kind backupKind) (barrier uint64, err error) {
	const plainEvery = 4
	req := daemon.BackupRequest{Partial: kind == partialBackup}
	r := &b.repositories
	id := at.daemon.Peers.Cluster()
	r.turn++
	if kind != usualBackup || r.locked || r.turn%plainEvery == 0 {
		barrier, err = at.daemon.Backup(ctx, file, req)
		if err == nil && bytes.Contains(file.Bytes(), []byte(`,"from":`)) {
			b.world.probe(probeBackupOfTransfers)
		}
		return barrier, err
	}

	r.locked = true
	defer func() { r.locked = false }()
	if r.byCluster[id] == nil {
		r.byCluster[id] = r.used(b.world.plan.work.queues)
	}
	dir := r.byCluster[id]

	p, failed := repository.Add(dir, repository.Options{PackBytes: 16 << 10, Warn: checkRepository},
		func(base *backup.Base) (io.ReadCloser, error) {
			var increment bytes.Buffer
			req.Base = base
			if barrier, err = at.daemon.Backup(ctx, &increment, req); bytes.Contains(increment.Bytes(), []byte(`,"reused":`)) {
				b.world.probe(probeBackupReuses)
			}
			return io.NopCloser(&increment), nil // after a failure, the repository gets a truncated stream
		})

	if err == nil {
		checkRepository(failed)
		checkRepository(p.Extract(dir, file))
		r.files[p.Header.ID] = file.Bytes()
	}

	r.prune(dir)
	return barrier, err
}

var formerServer = cluster.ID{'l', 'o', 's', 't'}

// used returns a directory to which a single-node server has backed up other messages, under the same names and ordinals.
func (r *repositories) used(queues []string) repository.Memory {
	m, err := queue.Open(shardstore.NewReadOnlyState(memdisk.New(), 0, 1), queue.Config{})
	checkRepository(err)

	m.Begin(queue.Stamp{Time: 1, Limits: queue.DefaultLimits()})
	for _, name := range slices.DeleteFunc(slices.Clone(queues), wire.IsFIFO) {
		m.Apply(&wire.CreateQueueRequest{QueueName: name}, false)
		for range 100 {
			m.Apply(&wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: name}, NewMessage: wire.NewMessage{MessageBody: "other"}}, false)
		}
	}
	m.Flush()

	dir := repository.Memory{}
	h := backup.Header{ID: strings.Repeat("0", 32)}
	write := func(base *backup.Base) (file bytes.Buffer) {
		o := backup.Options{Base: base, Origin: backup.Origin{Cluster: formerServer}}
		_, err := backup.Write(&file, h, []backup.Part{backup.Local([]*queue.Machine{m}, nil)}, o)
		checkRepository(err)
		return file
	}

	_, err = repository.Add(dir, repository.Options{}, func(base *backup.Base) (io.ReadCloser, error) {
		return io.NopCloser(new(write(base))), nil
	})
	checkRepository(err)

	r.files[h.ID] = new(write(nil)).Bytes()
	return dir
}

// prune prunes a repository, and checks that the former server's point stays. The cluster's oldest point must not change, even if it is
// pinned and outlives its retention.
func (r *repositories) prune(dir repository.Memory) {
	_, err := repository.Prune(dir, repository.Retention{Last: 2})
	checkRepository(err)
	l, _ := repository.List(dir) // cannot fail
	if first, err := l.Point(l.Points[0]); err != nil || first.Header.Cluster != formerServer {
		engine.Violate(model.Durable, "", "the backups of a server have displaced the last restore point of its predecessor")
	}

	p, err := l.Point(l.Points[min(1, len(l.Points)-1)])
	checkRepository(err)

	pinned := maps.Clone(dir)
	pinned["good"] = dir[p.Name]
	delete(pinned, p.Name)
	_, err = repository.Prune(pinned, repository.Retention{Last: 1})
	checkRepository(err)

	var file bytes.Buffer
	checkRepository(p.Extract(pinned, &file))
	if !bytes.Equal(file.Bytes(), r.files[p.Header.ID]) {
		engine.Violate(model.NoSilentCorruption, "", "restore point %s has changed, or is from a failed backup", p.Name)
	}
}

func checkRepository(err error) {
	engine.NoError(err, model.NoSilentCorruption, "incremental backups are unusable")
}
