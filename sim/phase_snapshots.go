package sim

import (
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/node"
	nodestore "sqsd/node/store"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// Two nodes of five return, and need snapshots of two shards. Their disks have space for one at a time. The snapshots must take turns, and
// one that a quorum needs must go first. The trial uses the timeline of phase_sole_voter.go, because few runs have such a cluster.

func competingSnapshotsPhase(w *World) {
	if r := w.stream("competing snapshots"); w.plan.trials && r.Chance(10) {
		competeForDisk(r, r.Chance(50))
	}
}

func competeForDisk(r engine.Random, quorumWaits bool) {
	t := newClockTrial(r, 5, 5, node.NewestFormat)
	t.story = "two snapshots competed for one disk"
	for _, n := range t.nodes {
		c := &n.config
		c.CheckpointBytes, c.KeepEntries, c.RetainEntries, c.SnapshotChunkBytes = 1, 0, 0, backlogBody
		c.Budget = &node.Budget{PendingBytes: c.MaxPendingBytes}
		c.Throttle = func(int) time.Duration { return time.Second }
	}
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

	t.cutOff, second[3].muted, second[4].muted = false, true, true // so that shard 0 reserves the space
	t.run(2 * time.Second)
	second[3].muted, second[4].muted = false, false
	t.run(2 * time.Second)
	if second[3].replica.Status().MissingSpace == 0 {
		engine.Violate(model.Live, "", "a snapshot counts on the space that another one needs: %s", t.story)
	}
	if quorumWaits {
		second[slices.IndexFunc(second, func(n *trialNode) bool { return !n.replica.Status().Leading })].muted = true
		t.awaitSnapshots(second, backlogMessages/2*time.Second)
	} else {
		t.awaitSnapshots(first, 2*backlogMessages*time.Second)
		t.awaitSnapshots(second, 2*backlogMessages*time.Second)
	}
}

func (n *trialNode) storeBacklog(queue string) {
	n.call(&wire.CreateQueueRequest{QueueName: queue})
	for range backlogMessages {
		m := wire.NewMessage{MessageBody: strings.Repeat("b", backlogBody)}
		send := &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: queue}, NewMessage: m}
		n.replica.Submit(&node.Call{Request: send, Done: func(node.Result) {}})
	}
	n.trial.run(time.Second)
}

// shareDisk puts two replicas of equal size on a disk with free space for one and a half more, from their next start.
func shareDisk(a, b *trialNode) {
	a.replica.Save()
	b.replica.Save()
	used := func() uint64 {
		return a.stateSize(nodestore.StateRange(a.config.Shard)) + b.stateSize(nodestore.StateRange(b.config.Shard))
	}
	capacity := used() * 7 / 4
	for _, n := range []*trialNode{a, b} {
		n.config.StateSize = n.stateSize
		n.config.DiskSpace = func() (free, reserve uint64) { return capacity - min(capacity, used()), 0 }
	}
}

func (n *trialNode) stateSize(lo, hi []byte) (size uint64) {
	_ = n.disk.State.Scan(lo, hi, func(key, value []byte) bool { // a store in memory does not fail
		size += uint64(len(key) + len(value))
		return true
	})
	return size
}

// awaitSnapshots waits until one of a shard's two returning replicas has caught up.
func (t *clockTrial) awaitSnapshots(shard []*trialNode, limit time.Duration) {
	want := shard[0].replica.Status().Applied
	hasCaughtUp := func(n *trialNode) bool { return n.replica.Status().Applied >= want }
	for end := t.now + limit; !slices.ContainsFunc(shard[t.quorum:], hasCaughtUp); t.run(time.Second) {
		if t.now > end {
			engine.Violate(model.Live, "", "no node has caught up with %v within %v: %s", model.Shard(shard[0].config.Shard), limit, t.story)
		}
	}
}
