package world

import (
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/node/codec"
	"sqsd/node/replica"
	"sqsd/node/replica/budget"
	nodestore "sqsd/node/store"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/follow"
	"sqsd/wire"
)

// These scenarios of slow snapshots use the replicas of scenario_timeline.go, because few runs have such a cluster or last so long.

// longestPartition is the five minutes after which a snapshot must still resume, less the time to notice the partition's end.
const longestPartition = 5*time.Minute - 5*time.Second

func runSnapshotScenarios(w *World) {
	const (
		competingPercent   = 10
		quorumWaitsPercent = 50
		interruptedPercent = 10
	)

	if r := w.stream("competing snapshots"); w.plan.scenarios && r.Chance(competingPercent) {
		competeForDisk(w.scenarioLog(), r, r.Chance(quorumWaitsPercent))
	}
	if r := w.stream("interrupted snapshot"); w.plan.scenarios && r.Chance(interruptedPercent) {
		interruptSnapshot(w.scenarioLog(), r)
	}
}

// newSnapshotTimeline returns a cluster that, from its next start, retains no log and sends one message of a snapshot per second.
func newSnapshotTimeline(log *follow.Log, r engine.Random, nodes int, story string) *timeline {
	t := newTimeline(log, r, nodes, nodes, codec.NewestFormat)
	t.story = story
	for _, n := range t.nodes {
		c := &n.config
		c.CheckpointBytes = 1
		c.KeepEntries = 0
		c.RetainEntries = 0
		c.SnapshotChunkBytes = backlogBody
		c.Budget = &budget.Budget{PendingBytes: c.MaxPendingBytes}
		c.Throttle = func(int) time.Duration { return time.Second }
	}
	return t
}

// interruptSnapshot partitions the receiver of a snapshot repeatedly, in one direction or both. The snapshot must resume each time.
func interruptSnapshot(log *follow.Log, r engine.Random) {
	t := newSnapshotTimeline(log, r, 3, "partitions interrupted a snapshot")
	t.nodes[0].storeBacklog("q")

	t.cutOff = true
	t.restartAll()
	t.run(3 * time.Second)
	t.call(&wire.CreateQueueRequest{QueueName: "q"}) // this grows the log
	t.cutOff = false

	receiver := t.nodes[2]
	term := t.nodes[0].replica.Status().Term
	for range 2 {
		t.run(r.Duration(2*time.Second, backlogMessages/3*time.Second))
		lasts := oneOf(r, r.Duration(0, 30*time.Second), r.Duration(0, longestPartition), longestPartition)
		t.story += ", for " + lasts.Round(time.Second).String()
		t.cutOff = r.Chance(50)
		receiver.muted = true
		t.run(lasts)
		t.cutOff = false
		receiver.muted = false
	}

	t.awaitSnapshots(t.nodes, 2*backlogMessages*time.Second)
	t.violateIf(t.snapshots != 1 && receiver.replica.Status().Term == term, model.Live, "a leader began %d snapshots, want one", t.snapshots)
}

// competeForDisk lets two nodes of five return, and need snapshots of two shards. Their disks have space for one at a time. The snapshots
// must take turns, and one that a quorum needs must go first. quorumWaits selects that case, by muting a follower of the second shard.
func competeForDisk(log *follow.Log, r engine.Random, quorumWaits bool) {
	t := newSnapshotTimeline(log, r, 5, "two snapshots competed for one disk")
	first := t.nodes
	second := t.addShard(1, 1, 2, 3, 4, 5)
	t.run(3 * time.Second)
	first[0].storeBacklog("q")
	second[0].storeBacklog("r")

	for i := range first {
		shareDisk(first[i], second[i])
	}

	t.cutOff = true
	t.restartAll()
	t.run(3 * time.Second)
	first[0].call(&wire.CreateQueueRequest{QueueName: "q"}) // these grow the logs, but not the states
	second[0].call(&wire.CreateQueueRequest{QueueName: "r"})

	t.cutOff = false
	second[3].muted, second[4].muted = true, true // so that shard 0 reserves the space
	t.run(2 * time.Second)
	used := func() uint64 { return second[3].stateSize(nodestore.StateRange(1)) }
	before := used()
	second[3].muted, second[4].muted = false, false
	t.run(2 * time.Second)

	t.violateIf(second[3].replica.Status().MissingSpace == 0, model.Live, "a snapshot counts on the space that another one needs")
	t.violateIf(used() >= before+backlogBody, model.Live, "a replica stored a chunk of a snapshot that does not fit")

	if quorumWaits {
		second[slices.IndexFunc(second, func(n *timelineNode) bool { return !n.replica.Status().Leading })].muted = true
		t.awaitSnapshots(second, backlogMessages/2*time.Second)
	} else {
		t.awaitSnapshots(first, 2*backlogMessages*time.Second)
		t.awaitSnapshots(second, 2*backlogMessages*time.Second)
	}
}

func (n *timelineNode) storeBacklog(queue string) {
	n.call(&wire.CreateQueueRequest{QueueName: queue})
	for range backlogMessages {
		n.submit(sendRequest(queue, strings.Repeat("b", backlogBody)), func(replica.Result) {})
	}
	n.timeline.run(time.Second)
}

// shareDisk puts two replicas of equal size on a disk with free space for one and a half more, from their next start.
func shareDisk(a, b *timelineNode) {
	a.replica.Save()
	b.replica.Save()
	used := func() uint64 {
		return a.stateSize(nodestore.StateRange(a.config.Shard)) + b.stateSize(nodestore.StateRange(b.config.Shard))
	}

	capacity := used() * 7 / 4
	for _, n := range []*timelineNode{a, b} {
		n.config.StateSize = n.stateSize
		n.config.DiskSpace = func() (free, reserve uint64) { return capacity - min(capacity, used()), 0 }
	}
}

func (n *timelineNode) stateSize(lo, hi []byte) (size uint64) {
	_ = n.disk.State.Scan(lo, hi, func(key, value []byte) bool { // a store in memory does not fail
		size += uint64(len(key) + len(value))
		return true
	})
	return size
}

// awaitSnapshots waits until one of a shard's returning replicas has caught up.
func (t *timeline) awaitSnapshots(shard []*timelineNode, limit time.Duration) {
	want := shard[0].replica.Status().Applied
	hasCaughtUp := func(n *timelineNode) bool { return n.replica.Status().Applied >= want }
	for end := t.now + limit; !slices.ContainsFunc(shard[t.quorum:], hasCaughtUp); t.run(time.Second) {
		t.violateIf(t.now > end, model.Live, "no node has caught up with %v within %v", model.Shard(shard[0].config.Shard), limit)
	}
}
