package sim

import (
	"slices"
	"time"

	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/wire"
)

// Many bugs need two features at once. The simulator therefore observes which activities are in progress in each shard that has a leader,
// and counts a coverage probe whenever two of them overlap there. See fault_coincide.go for how runs make them overlap.

// Activity is work of the cluster that takes a while, or a state that lasts.
type Activity uint8

const (
	splitCopy      Activity = iota // a queue is copied from or to the shard
	rebalance                      // a new replica catches up
	snapshot                       // the leader sends one
	moveTask                       // one is running
	bulkExpiry                     // the leader expires many messages at once
	purging                        // replicas apply one
	backingUp                      // the command is running
	importing                      // the command is running
	formatUpgrade                  // all nodes have been upgraded, but the shard has not
	fullDisk                       // a member is low on disk space
	leaderTransfer                 // the leader has begun one
	sleep                          // the leader sends no heartbeats
	fanOut                         // copies of messages from its topics are pending

	// Activities is the number of activities, which are numbered from 0.
	Activities
)

func (a Activity) String() string {
	return [...]string{
		"split copy", "rebalance", "snapshot", "move task", "bulk expiry", "purge", "backup", "import", "format upgrade", "full disk",
		"leader transfer", "sleep", "fan-out",
	}[a]
}

// activitySet has a bit for each activity.
type activitySet uint16

func (s activitySet) has(a Activity) bool { return s&(1<<a) != 0 }

func (s *activitySet) set(a Activity, is bool) {
	if *s &^= 1 << a; is {
		*s |= 1 << a
	}
}

// activityProbes are the probes of node that show an activity.
var activityProbes = map[string]Activity{
	snapshotSent:                                     snapshot,
	"queue: many messages expired at once":           bulkExpiry,
	"queue: changed attributes take effect in steps": bulkExpiry,
	"leadership transferred to the preferred node":   leaderTransfer,
	"leadership transferred before shutdown":         leaderTransfer,
	"leader steps down because of its clock or disk": leaderTransfer,
}

// expiredByAge is the probe of each restored or moved message that expires. manyExpired of them in one round of work are a bulk expiry.
const expiredByAge, manyExpired = "queue: moved message expired by its original send time", 10

// shardActivities is what is in progress in one shard.
type shardActivities struct {
	current  activitySet
	reported activitySet               // by the leader's latest status
	until    [Activities]time.Duration // of those that are seen only when they begin
	expired  int                       // messages in the leader's current round of work
	mayMove  bool                      // a move task may be running
}

// noteActivity records an activity whose end is not observed. It counts for a tick, in which the other replicas follow the leader.
func (w *World) noteActivity(shard int, a Activity) {
	w.activities[shard].until[a] = w.Now() + w.plan.cluster.tick
}

// noteActivityProbe is called for every probe that a replica reports.
func (w *World) noteActivityProbe(p *process, name string) {
	shard := w.advancing.shard
	if w.advancing.node != p.id || shard == controlGroup || w.lastLeader[shard] != p.id {
		return
	}
	if a, ok := activityProbes[name]; ok {
		w.noteActivity(shard, a)
	} else if s := &w.activities[shard]; name == expiredByAge {
		if s.expired++; s.expired == manyExpired {
			w.noteActivity(shard, bulkExpiry)
		}
	}
}

// noteActivityCommand is called when the first replica applies a command.
func (w *World) noteActivityCommand(shard node.ShardID, cmd wire.Request, result queue.Result) {
	switch cmd := cmd.(type) {
	case *wire.PurgeQueueRequest:
		if _, redirected := result.Response.(*queue.Redirect); result.Err == nil && !redirected {
			w.noteActivity(int(shard), purging)
		}
	case *wire.StartMessageMoveTaskRequest, *queue.IngestCommand:
		w.activities[shard].mayMove = true
	case *queue.SplitCommand: // a copy is about to begin, and is too short for most activities to start meanwhile
		if cmd.Migrate && int(cmd.Shards) == w.shards() && w.splits.isNext(shard) {
			w.disturber.seeActivity(splitCopy, int(shard))
		}
	}
}

// noteActivityStatus is called when a leader has advanced.
func (w *World) noteActivityStatus(p *process, status *node.Status) {
	if status.Shard == node.ControlShard || w.lastLeader[status.Shard] != p.id {
		return // it has no queues, or has been deposed
	}
	s, leader := &w.activities[status.Shard], p.members[status.Shard].replica
	s.expired = 0
	isRunning := func(t wire.MoveTaskResult) bool { return t.Status == wire.MoveTaskRunning }
	s.mayMove = s.mayMove && slices.ContainsFunc(leader.MoveTasks(), isRunning)
	s.reported.set(moveTask, s.mayMove)
	s.reported.set(fanOut, status.PendingDeliveries > 0)
	s.reported.set(rebalance, len(status.Members.Learners) > 0)
	s.reported.set(snapshot, slices.ContainsFunc(status.Lags, func(l node.Lag) bool { return l.Copied > 0 && l.Copied < 1 }))
	s.reported.set(sleep, status.Asleep && len(status.Members.Voters) > 1) // without followers, work does not wake it
	w.observeShard(int(status.Shard))
}

// observeActivities is called after a fault or an admin command has begun, which a sleeping leader may never notice.
func (w *World) observeActivities() {
	for shard, leader := range w.lastLeader[:w.plan.cluster.shards] {
		if leader != 0 && w.leads(w.processes[leader-1], shard) {
			w.observeShard(shard)
		}
	}
}

// observeShard counts the overlaps of the activities that have begun in a shard.
func (w *World) observeShard(shard int) {
	s := &w.activities[shard]
	now := w.activitiesIn(shard)
	begun := now &^ s.current
	if s.current = now; begun == 0 {
		return
	}
	for a := range Activities {
		for b := range a {
			if now.has(a) && now.has(b) && (begun.has(a) || begun.has(b)) {
				w.probe(Pair{b, a}.Probe())
			}
		}
		if begun.has(a) {
			w.disturber.seeActivity(a, shard)
		}
	}
}

func (w *World) activitiesIn(shard int) activitySet {
	s, o := &w.activities[shard], w.observer
	now := s.reported
	now.set(splitCopy, w.copiedQueue(shard) != "")
	now.set(backingUp, w.backups > 0)
	now.set(importing, slices.ContainsFunc(w.imports, func(i *importJob) bool { return i.running }))
	now.set(formatUpgrade, o.upgradedAt[shard] == forever && len(w.plan.cluster.old) > 0 &&
		!slices.ContainsFunc(w.processes, func(p *process) bool { return p.isOld() && p.inCluster() }))
	now.set(fullDisk, slices.ContainsFunc(w.processes, func(p *process) bool {
		return p.disk.Space() != node.SpaceOK && p.open && o.members[shard].IsMember(p.marker.Node)
	}))
	for a, until := range s.until {
		if w.Now() < until {
			now.set(Activity(a), true)
		}
	}
	return now
}

// copiedQueue returns the queue that a split is copying from or to a shard, or "".
func (w *World) copiedQueue(shard int) string {
	for from, name := range w.observer.cutovers.copying {
		if name != "" && (from == shard || int(w.plan.sharding().Next(name, uint32(from))) == shard) {
			return name
		}
	}
	return ""
}
