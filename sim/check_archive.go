package sim

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
	"sqsd/node/queue"
	"sqsd/wire"
)

// readArchive reads what an archive of the machines of all shards holds. Each has a part of its own, as if they were at different nodes.
func readArchive(all []*queue.Machine) (a model.Backup, err error) {
	var arrivals []queue.ShardSummary
	for _, m := range all {
		arrivals = append(arrivals, m.Summary())
	}
	var parts []*queue.Backup
	for i, m := range all {
		archive, bad := queue.NewBackup([]*queue.Machine{m}, slices.Delete(slices.Clone(arrivals), i, i+1)...)
		parts, err = append(parts, archive), errors.Join(err, bad)
		from := len(a.Queues)
		m.BackupQueues(func(q queue.BackupQueue) {
			a.Queues = append(a.Queues, model.BackupQueue{Name: q.Name, Attributes: q.Attributes, Tags: q.Tags})
		})
		for _, q := range a.Queues[from:] {
			archive.Queue(m, q.Name, func(got *queue.BackupMessage) bool {
				a.Stored = append(a.Stored, archivedMessage(got))
				return true
			})
		}
	}
	for _, archive := range parts {
		archive.InTransfer(func(got *queue.BackupMessage) { a.Moving = append(a.Moving, archivedMessage(got)) })
	}
	return a, err
}

func archivedMessage(a *queue.BackupMessage) model.BackupMessage {
	return model.BackupMessage{BackupState: model.BackupState{
		Queue: a.Queue, ID: a.ID, Sent: a.Sent, FirstSent: a.FirstSent, Due: a.Due, FirstReceived: a.FirstReceived, Receives: int(a.Receives),
		Group: a.Group, DeduplicationID: a.DeduplicationID, Sender: cmp.Or(a.Sender, account), DeadLetterOf: a.DeadLetterOf, Body: a.Body,
	}, Attributes: a.Attributes, System: a.System}
}

// checkImport checks that an archive brings everything into an empty cluster.
func (w *World) checkImport(a *model.Backup, all []*queue.Machine) {
	now := all[0].Now()
	for _, m := range all {
		now = max(now, m.Now())
	}
	imported, err := importArchive(all, w.random.backups.between(1, 3), now)
	if err != nil {
		w.violate(model.NoSilentCorruption, "", "cannot import %s: %v", a.Name, err)
	}
	got, want := byQueue(&imported, now), byQueue(a, now)
	for i := range max(len(got), len(want)) {
		if i == len(got) || i == len(want) || fmt.Sprint(got[i]) != fmt.Sprint(want[i]) {
			w.violate(model.AtomicMoves, "", "%s has %d messages, but importing it restores %d; first difference: got %+v, want %+v", a.Name,
				len(want), len(got), got[min(i, len(got)):min(i+1, len(got))], want[min(i, len(want)):min(i+1, len(want))])
		}
	}
}

// byQueue are the messages that an archive brings at a time, in order of the queues' names.
func byQueue(a *model.Backup, now wire.Time) (all []model.BackupMessage) {
	retention := map[string]wire.Time{}
	for _, q := range a.Queues {
		seconds, _ := strconv.Atoi(attribute(q.Attributes, wire.AttrMessageRetentionPeriod))
		retention[q.Name] = wire.Time(seconds) * 1000
	}
	for _, m := range slices.Concat(a.Stored, a.Moving) {
		if m.Due <= now {
			m.Due = 0
		}
		if m.Sent+retention[m.Queue] > now {
			all = append(all, m)
		}
	}
	slices.SortStableFunc(all, func(a, b model.BackupMessage) int { return cmp.Compare(a.Queue, b.Queue) })
	return all
}

// importArchive brings an archive into an empty cluster of another size, and returns what that holds then. All happens at one time.
func importArchive(all []*queue.Machine, shards int, at wire.Time) (model.Backup, error) {
	var empty []*queue.Machine
	commands := make([][]wire.Request, shards)
	shardOf := func(name string) uint32 { return uint32(node.ShardOf(name, shards)) }
	for shard := range shards {
		config := queue.Config{Account: account, Region: region, Shard: uint32(shard), ShardOf: shardOf}
		m, err := queue.Open(scratch{memdisk.New()}, config)
		if err != nil {
			return model.Backup{}, err
		}
		empty = append(empty, m)
	}
	for _, m := range all {
		m.BackupQueues(func(q queue.BackupQueue) {
			create := &wire.CreateQueueRequest{QueueName: q.Name, Attributes: q.Attributes, Tags: q.Tags}
			commands[shardOf(q.Name)] = append(commands[shardOf(q.Name)], create)
		})
	}
	archive, bad := queue.NewBackup(all)
	numbers := make([]uint64, shards)
	add := func(a *queue.BackupMessage) bool {
		move, err := a.Transfer()
		bad = errors.Join(bad, err)
		to := shardOf(a.Queue)
		commands[to] = append(commands[to], &queue.AcceptCommand{From: 1 << 31, To: to, First: numbers[to], Transfers: []queue.Transfer{move}})
		numbers[to]++
		return true
	}
	for _, m := range all {
		m.BackupQueues(func(q queue.BackupQueue) { archive.Queue(m, q.Name, add) })
	}
	archive.InTransfer(func(a *queue.BackupMessage) { add(a) })
	for shard, m := range empty {
		m.Begin(queue.Stamp{Time: at, Limits: queue.DefaultLimits(), Format: byte(node.NextFormat)})
		for _, cmd := range commands[shard] {
			if r := m.Apply(cmd, true); r.Err != nil {
				bad = errors.Join(bad, fmt.Errorf("%s: %w", cmd.Action(), r.Err))
			}
		}
		m.Flush()
		bad = errors.Join(bad, m.Err())
	}
	if bad != nil {
		return model.Backup{}, bad
	}
	return readArchive(empty)
}

// scratch is a store of a machine that belongs to no node.
type scratch struct{ *memdisk.Content }

func (s scratch) write(f func(*disk.Batch)) {
	var b disk.Batch
	f(&b)
	_ = s.Write(&b) // how a machine deletes is checked in the nodes
}

// Scan lets the machine write meanwhile.
func (s scratch) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	return s.Clone().Scan(lo, hi, f)
}

func (s scratch) Set(key, value []byte)     { s.write(func(b *disk.Batch) { b.Set(key, value) }) }
func (s scratch) Delete(key []byte)         { s.write(func(b *disk.Batch) { b.Delete(key) }) }
func (s scratch) SingleDelete(key []byte)   { s.write(func(b *disk.Batch) { b.SingleDelete(key) }) }
func (s scratch) DeleteRange(lo, hi []byte) { s.write(func(b *disk.Batch) { b.DeleteRange(lo, hi) }) }
