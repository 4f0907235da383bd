package sim

import (
	"bytes"
	"context"
	"io"
	"maps"
	"slices"
	"strings"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/backup"
	"sqsd/node/backup/repository"
	"sqsd/node/cluster"
	"sqsd/node/daemon"
	"sqsd/node/disk/memdisk"
	"sqsd/node/queue"
	shardstore "sqsd/node/store"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// Most backups are incremental. The specification checks the file that is extracted from the restore point, exactly like a full backup.

const probeBackupReuses node.Probe = "backup: an increment reuses records"

// repositories holds the incremental backups of a run.
type repositories struct {
	byCluster map[cluster.ID]repository.Memory
	files     map[string][]byte // what each point was extracted to at first, by backup ID
	locked    bool
	turn      int
}

func newRepositories() repositories {
	return repositories{byCluster: map[cluster.ID]repository.Memory{}, files: map[string][]byte{}}
}

// write makes a backup in one of the two ways.
func (b *backups) write(ctx context.Context, at *process, file *bytes.Buffer, req daemon.BackupRequest) (barrier uint64, err error) {
	r, id := &b.repositories, at.daemon.Peers.Cluster()
	if r.turn++; req.Partial || r.locked || r.turn%4 == 0 {
		return at.daemon.Backup(ctx, file, req)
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
	dir, h := repository.Memory{}, backup.Header{ID: strings.Repeat("0", 32)}
	write := func(base *backup.Base) (file bytes.Buffer) {
		_, err := backup.Write(&file, h, []backup.Part{backup.Local([]*queue.Machine{m}, nil)}, backup.Options{Base: base})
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

// prune prunes a repository, and checks that its oldest point has not changed, even if it is pinned and outlives its retention.
func (r *repositories) prune(dir repository.Memory) {
	_, err := repository.Prune(dir, repository.Retention{Last: 2})
	checkRepository(err)
	l, _ := repository.List(dir) // cannot fail
	if len(l.Points) == 0 {
		return
	}
	p, err := l.Point(l.Points[0])
	checkRepository(err)
	pinned := maps.Clone(dir)
	pinned["good"] = dir[p.Name]
	delete(pinned, p.Name)
	_, err = repository.Prune(pinned, repository.Retention{Last: 1})
	checkRepository(err)
	var file bytes.Buffer
	if checkRepository(p.Extract(pinned, &file)); !bytes.Equal(file.Bytes(), r.files[p.Header.ID]) {
		engine.Violate(model.NoSilentCorruption, "", "restore point %s has changed, or is from a failed backup", p.Name)
	}
}

func checkRepository(err error) {
	if err != nil {
		engine.Violate(model.NoSilentCorruption, "", "incremental backups are unusable: %v", err)
	}
}
