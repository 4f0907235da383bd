package replica

import (
	"fmt"
	"sort"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/disk"
	"sqsd/node/store"
	"sqsd/node/task/hook"
)

// checkpointer schedules checkpoints. A checkpoint syncs the state store and then truncates the log, because a restart does not replay
// entries that the durable state covers.
type checkpointer struct {
	logBytes int  // total size of the entries applied since the last checkpoint
	entries  int  // number of those entries
	due      bool // a checkpoint is needed regardless of logBytes
	running  bool // a sync of the state store is in flight
	// truncatable is the index up to which only lagging members may need the log. The durable state covers it. It does not decrease
	// until the replica is reopened.
	truncatable uint64
}

// count records an applied entry.
func (c *checkpointer) count(e *raftpb.Entry) {
	c.logBytes += store.EntrySize(e)
	c.entries++
}

// request makes the next checkpoint due, however little has been applied.
func (c *checkpointer) request() { c.due = true }

// resume initializes the counters from a newly opened log. If they started at zero, a node that restarts often would never truncate it.
func (c *checkpointer) resume(l *store.Log, applied uint64) {
	c.entries = int(applied - l.Meta().Index)
	c.logBytes = int(l.Bytes(l.Meta().Index, applied))
}

// logLimits returns CheckpointBytes and KeepBytes for the node's current number of replicas.
func (c *Config) logLimits() (checkpoint, keep int) {
	return c.Budget.LogLimits(c.CheckpointBytes, c.KeepBytes)
}

// checkpoint syncs the state store once enough entries have been applied, and then truncates the log up to the index that the sync covers.
// Until the sync completes, the log is the only durable copy of those entries.
func (r *Replica) checkpoint() {
	c := &r.checkpoints
	checkpointBytes, keepBytes := r.cfg.logLimits()
	if !c.running && c.entries > 0 && r.env.Hooks.Fires(hook.EarlyCheckpoint) {
		checkpointBytes = 0
	}

	isDue := c.due || c.logBytes >= checkpointBytes
	if c.running || !isDue || !r.saveState() {
		return
	}

	keep := r.entriesToKeep(uint64(keepBytes))
	// A single-node server repairs its state from the log, so an early checkpoint leaves the log whole.
	trims := c.logBytes >= checkpointBytes || !r.members.IsOnly(r.cfg.Node)
	c.running = true
	c.due = false
	c.logBytes = 0
	c.entries = 0
	covered := r.applied.Index
	generation := r.state.Generation()

	r.syncState(&disk.Batch{}, func() {
		c.running = false
		// A snapshot that was installed meanwhile has restarted the log, and this sync says nothing about its state.
		if trims && generation == r.state.Generation() {
			r.trim(covered, keep)
		}
	})
}

// entriesToKeep returns how many of the latest applied entries fit into both Config.KeepEntries and the given size.
func (r *Replica) entriesToKeep(bytes uint64) uint64 {
	last := r.applied.Index
	exceeds := func(n int) bool { return r.log.Bytes(last-uint64(n)-1, last) > bytes }
	return uint64(sort.Search(int(min(r.cfg.KeepEntries, last)), exceeds))
}

// syncState writes and syncs a batch to the state store. The callback runs in an Advance, once the batch is durable.
func (r *Replica) syncState(b *disk.Batch, then func()) {
	r.env.Disk.State.Sync(b, func(err error) {
		if err != nil {
			r.fail(fmt.Errorf("sync the state: %w", err))
			return
		}
		r.schedule(then)
	})
}

// trim truncates the log, given that the state is durable up to index covered. It keeps the last keep of those entries in any case, and
// earlier ones for as long as members need them.
func (r *Replica) trim(covered, keep uint64) {
	limits := r.retentionLimits()
	isAlone := r.members.IsOnly(r.cfg.Node) && len(r.members.Learners) == 0
	isForcedByHook := !isAlone && keep > 0 && r.env.Hooks.Fires(hook.TruncateLog)
	if isAlone || isForcedByHook {
		keep = 0
		limits.Worthwhile.Entries = 0
	}

	r.checkpoints.truncatable = max(r.checkpoints.truncatable, covered-min(covered, keep))
	r.truncateLog(limits)
}
