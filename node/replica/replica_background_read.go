package replica

import (
	"fmt"
	"slices"
	"time"

	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/store"
)

// An event loop that waited for cold messages would send no heartbeats meanwhile, for any of its shards. The replica therefore passes such
// reads to the disk, which runs them on a snapshot of the state.

// backgroundReads tracks the reads that run off the event loop.
type backgroundReads struct {
	disk disk.Background // nil if the state is in memory
	// awaited has the start times of the reads that entries and receives wait for, oldest first.
	awaited []time.Duration
}

// openMachine loads the state machine from r.state.
func (r *Replica) openMachine() (err error) {
	config := r.cfg.Machine(r.env.Host.Probe)
	config.NoteBody = r.noteBody
	if r.background.disk != nil {
		config.IsBuffered = r.state.IsBuffered
	}
	r.machine, err = queue.Open(r.state, config)
	return err
}

// readSnapshot runs reads in the background, and closes their snapshot. An error fails the replica. done runs between Advances, unless the
// replica has failed. waited tells it whether any read seems to have waited for the device.
func (r *Replica) readSnapshot(snapshot disk.Snapshot, priority disk.Priority, reads []queue.Read, done func(waited bool)) {
	shard := r.cfg.Shard
	generation := r.state.Generation()
	jobs := make([]func() error, len(reads))
	for i, read := range reads {
		jobs[i] = func() error { return read(store.NewReadOnlyState(snapshot, shard, generation)) }
	}

	r.background.disk.Go(priority, jobs, func(waited bool, err error) {
		_ = snapshot.Close()
		if err != nil {
			r.fail(fmt.Errorf("read the state: %w", err))
		}
		if r.failed == nil {
			done(waited)
		}
	})
}

// awaitReads is readSnapshot for reads without which the shard cannot serve its clients.
func (r *Replica) awaitReads(snapshot disk.Snapshot, priority disk.Priority, reads []queue.Read, done func(waited bool)) {
	b := &r.background
	began := r.elapsed()
	b.awaited = append(b.awaited, began)
	r.readSnapshot(snapshot, priority, reads, func(waited bool) {
		i := slices.Index(b.awaited, began)
		b.awaited = slices.Delete(b.awaited, i, i+1)
		done(waited)
	})
}

// readsAwaitedFor returns how long the oldest awaited reads have taken so far.
func (r *Replica) readsAwaitedFor() time.Duration {
	if len(r.background.awaited) == 0 {
		return 0
	}
	return r.elapsed() - r.background.awaited[0]
}

// probeSlowDisk tells a busy disk from one that hangs. Reads can queue for a while on either, but only the latter also stalls a write,
// which diskStalled then notices.
func (r *Replica) probeSlowDisk() {
	if r.readsAwaitedFor() > 2*r.cfg.Tick && len(r.unsynced.writes) == 0 && !r.rejoining {
		r.writeLog(&disk.Batch{}, func() {})
	}
}

// maxQueryReads limits the reads that one query has in the disk's line. A scrape of many cold queues would otherwise delay the receives of
// all shards, for so long that the disk would count as stalled.
const maxQueryReads = 16

// prefetch runs reads that warm the caches for a query, and then calls done: at once if there is nothing to read, or else between Advances.
func (r *Replica) prefetch(reads []queue.Read, done func()) {
	if r.needsPrefetch(reads) {
		n := min(len(reads), maxQueryReads)
		r.readSnapshot(r.env.Disk.State.Snapshot(), disk.Ordinary, reads[:n], func(bool) { r.prefetch(reads[n:], done) })
	} else {
		done()
	}
}

func (r *Replica) needsPrefetch(reads []queue.Read) bool {
	return r.background.disk != nil && len(reads) > 0
}

// afterPrefetch is like prefetch, but resumes in an Advance. Any state may have changed by then.
func (r *Replica) afterPrefetch(reads []queue.Read, then func()) {
	if r.needsPrefetch(reads) {
		r.prefetch(reads, func() { r.schedule(then) })
	} else {
		then()
	}
}

// PrefetchOldest caches what [Replica.Oldest] reads for some queues, and then calls done, unless the replica fails. Like the method below,
// it may be called between Advances.
func (r *Replica) PrefetchOldest(queueNames []string, done func()) {
	var reads []queue.Read
	for _, name := range queueNames {
		reads = append(reads, r.machine.PrefetchOldest(name, r.env.Clock.Now())...)
	}
	r.prefetch(reads, done)
}

// StartKeyScan is like [Replica.ScanKeys], but reads in the background. It calls done afterwards, unless the replica fails.
func (r *Replica) StartKeyScan(s *queue.KeyScan, done func()) {
	if r.background.disk == nil {
		r.ScanKeys(s)
		done()
		return
	}

	r.Save()
	r.readSnapshot(r.env.Disk.State.Snapshot(), disk.Ordinary, []queue.Read{r.machine.KeyScanStep(s)}, func(bool) { done() })
}
