package world

import (
	"slices"
	"time"

	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// Many bugs need two features at once. The simulator therefore observes which activities are in progress in each shard that has a leader,
// and counts a coverage probe whenever two of them overlap there. See fault_coincide.go for how runs make them overlap.

var activityWorkload = workload{setUp: func(w *World) { w.activities = newActivities(w) }}

// Activity is work of the cluster that takes a while, or a state that lasts. Values from [Activities] on are features.
type Activity uint8

const (
	splitCopy      Activity = iota // a queue is copied from or to the shard
	rebalance                      // a new replica catches up
	snapshot                       // the leader is sending a snapshot
	moveTask                       // a move task is running
	bulkExpiry                     // the leader expires many messages at once
	purging                        // replicas are applying a purge
	backingUp                      // sqsd backup is running
	importing                      // sqsd import is running
	formatUpgrade                  // all nodes have been upgraded, but the shard has not
	fullDisk                       // a member is low on disk space
	leaderTransfer                 // the leader has started a transfer
	sleep                          // the leader sends no heartbeats
	fanOut                         // copies of messages from its topics are pending

	// Activities is the number of activities, which are numbered from 0.
	Activities
)

// activitySet has a bit for each activity or feature.
type activitySet uint64

func (s activitySet) has(a Activity) bool { return s&(1<<a) != 0 }

func (s *activitySet) set(a Activity, is bool) {
	*s &^= 1 << a
	if is {
		*s |= 1 << a
	}
}

// activityProbes are the probes of node that show an activity.
var activityProbes = map[replica.Probe]Activity{
	replica.ProbeSnapshotSent:             snapshot,
	queue.ProbeExpiredBulk:                bulkExpiry,
	queue.ProbeStepEnded:                  bulkExpiry,
	replica.ProbeLeadershipToPreferred:    leaderTransfer,
	replica.ProbeLeadershipBeforeShutdown: leaderTransfer,
	replica.ProbeLeaderSteppedDown:        leaderTransfer,
}

// manyExpired is how many restored or moved messages must expire in one round of work to count as a bulk expiry.
const manyExpired = 10

// shardActivities is what is in progress in one shard.
type shardActivities struct {
	current  activitySet
	reported activitySet               // according to the leader's latest status
	until    [Activities]time.Duration // when the activities whose end is not observed stop counting
	expired  int                       // messages in the leader's current round of work
	mayMove  bool                      // a move task may be running
	hasTask  bool                      // a move task was running at listedAt
	listedAt [2]uint64                 // a leader's term and applied index
}

// shardActivity is an activity in a shard.
type shardActivity struct {
	activity Activity
	shard    int
}

// activities tracks what is in progress in each shard.
type activities struct {
	world  *World
	shards [groupIDs]shardActivities
}

func newActivities(w *World) *activities {
	t := &activities{world: w}
	w.on.Probed.Subscribe(t.noteProbe)
	w.on.Committed.Subscribe(t.noteCommand)
	w.on.Advanced.Subscribe(t.noteStatus)
	w.on.injected.Subscribe(func(FaultEvent) { t.observeAll() })
	return t
}

// note records an activity whose end is not observed. It counts for a tick, in which the other replicas follow the leader.
func (t *activities) note(shard int, a Activity) {
	t.shards[shard].until[a] = t.world.Now() + t.world.plan.cluster.tick
}

func (t *activities) noteProbe(e event.Probe) {
	shard := int(e.Shard)
	if t.world.advancing.Machine != e.Machine || shard == controlGroup || t.world.seen.Leaders.Latest[shard] != e.Machine {
		return
	}

	if a, ok := activityProbes[e.Name]; ok {
		t.note(shard, a)
		if a == leaderTransfer && t.shards[shard].current.has(sleep) { // it wakes the shard at once, so no status shows both
			t.world.probe(replica.Probe(Pair{a, sleep}.Probe()))
		}
	} else if s := &t.shards[shard]; e.Name == queue.ProbeExpiredMoved {
		s.expired++
		if s.expired == manyExpired {
			t.note(shard, bulkExpiry)
		}
	}
}

func (t *activities) noteCommand(e event.Command) {
	w := t.world
	shard := e.Shard
	result := e.Result
	switch cmd := e.Request.(type) {
	case *wire.PurgeQueueRequest:
		if _, redirected := result.Response.(*queue.Redirect); result.Err == nil && !redirected {
			t.note(int(shard), purging)
		}
	case *wire.StartMessageMoveTaskRequest, *queue.IngestCommand:
		t.shards[shard].mayMove = true
	case *queue.SplitCommand: // a copy is about to begin, and is too short for most activities to start meanwhile
		if cmd.Migrate && int(cmd.Shards) == w.shards() && w.splits.isNext(shard) {
			w.on.activityBegan.Publish(shardActivity{splitCopy, int(shard)})
		}
	}
}

func (t *activities) noteStatus(e event.Progress) {
	status := e.Status
	if !status.Leading || status.Shard == topology.ControlShard || t.world.seen.Leaders.Latest[status.Shard] != e.Machine {
		return // the control group has no queues
	}

	s := &t.shards[status.Shard]
	leader := e.State
	s.expired = 0
	isRunning := func(task wire.MoveTaskResult) bool { return task.Status == wire.MoveTaskRunning }
	if at := [2]uint64{status.Term, status.Applied}; s.mayMove && at != s.listedAt { // listing the tasks is slow
		s.listedAt = at
		s.hasTask = slices.ContainsFunc(leader.MoveTasks(), isRunning)
	}
	s.mayMove = s.mayMove && s.hasTask

	s.reported.set(moveTask, s.mayMove)
	s.reported.set(fanOut, status.PendingDeliveries > 0)
	s.reported.set(rebalance, len(status.Members.Learners) > 0)
	s.reported.set(snapshot, slices.ContainsFunc(status.Lags, func(l replica.Lag) bool { return l.Copied > 0 && l.Copied < 1 }))
	s.reported.set(sleep, status.Asleep && len(status.Members.Voters) > 1) // without followers, work does not wake it

	t.observe(int(status.Shard))
}

// observeAll is called after a fault or an admin command has begun, which a sleeping leader may never notice.
func (t *activities) observeAll() {
	w := t.world
	for shard, leader := range w.seen.Leaders.Latest[:w.plan.cluster.shards] {
		if leader != 0 && w.machine(leader).leads(shard) {
			t.observe(shard)
		}
	}
}

// observe counts the overlaps of the activities that have begun in a shard.
func (t *activities) observe(shard int) {
	s := &t.shards[shard]
	now := t.inProgress(shard)
	begun := now &^ s.current
	s.current = now
	if begun == 0 {
		return
	}

	t.world.probePairs(now, begun)
	for a := range Activities {
		if begun.has(a) {
			t.world.on.activityBegan.Publish(shardActivity{a, shard})
		}
	}
}

func (t *activities) inProgress(shard int) activitySet {
	w := t.world
	s := &t.shards[shard]
	now := s.reported
	now.set(splitCopy, w.splits.cutovers.copiedQueue(shard) != "")
	now.set(backingUp, w.backups.running > 0)
	now.set(importing, slices.ContainsFunc(w.imports.jobs, func(i *importJob) bool { return i.running }))
	now.set(formatUpgrade, w.seen.Formats.UpgradedAt[shard] == engine.Forever && len(w.plan.cluster.old) > 0 &&
		!slices.ContainsFunc(w.processes, func(p *process) bool { return p.isOld() && p.inCluster() }))
	now.set(fullDisk, slices.ContainsFunc(w.processes, func(p *process) bool {
		return p.disk.Space() != replica.SpaceOK && p.open && w.seen.Members.Of[shard].IsMember(p.metadata.Node)
	}))

	for a, until := range s.until {
		if w.Now() < until {
			now.set(Activity(a), true)
		}
	}
	return now
}
