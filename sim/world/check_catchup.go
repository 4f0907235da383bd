package world

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/codec"
	"sqsd/node/replica"
	"sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/sim/internal/event"
)

// A needless copy fails no request, so these checks judge each step toward one by "Returning nodes" in docs/reference/cluster-rules.md: the
// truncation of a log, a snapshot, and the loss of a replica. This file has their record, and checks that a member which is behind makes
// progress.
//
// Blind spots: shards are too small for --move-rate and the limits of memory and disk space to matter, except in scenario_absence.go.
// Progress is not timed under load or on links of limited bandwidth. The log position that a replica assumes for a learner is taken on
// trust. The reported bytes, rate and remaining time of a catch-up are not checked.

var catchUpWorkload = workload{
	setUp:  checkCatchUps,
	probes: rarities{probeMemberCutOff: common, probeSnapshotRepeated: {Default: 100}},
}

// catchUps is what the simulator has seen of the logs and their replication.
type catchUps struct {
	world  *World
	groups [groupIDs]*groupLog
}

// groupLog is the record of one group.
type groupLog struct {
	world   *World
	group   int
	entries []entryRecord  // by index
	copies  []*replicaCopy // by machine; nil while the replica is not open
	// reached has, by node ID, the latest entry that a member has stored or was sent in a snapshot.
	reached map[topology.NodeID]uint64
	// leaderStart is the latest entry that some leader's log has lacked. A member that needs it gets a snapshot from that leader.
	leaderStart uint64
}

// entryRecord describes a committed entry.
type entryRecord struct {
	logBytes uint64 // of all entries up to this one
	before   backlog
}

// backlog is what a snapshot of a shard must carry, which includes the deleted messages that it keeps.
type backlog struct{ messages, bytes uint64 }

func backlogOf(r *replica.Replica) backlog {
	sum, _ := r.Total()
	return backlog{uint64(sum.Visible+sum.InFlight+sum.Delayed) + sum.Kept, sum.Bytes + sum.KeptBytes}
}

// replicaCopy is the record of a replica under one member ID, in one boot.
type replicaCopy struct {
	*groupLog
	at            *process
	status        *replica.Status
	id            topology.MemberID
	last, applied uint64        // after its previous round of work
	progressAt    time.Duration // when it last stored or applied something, or lacked nothing
	sampledAt     time.Duration
	responded     bool // to a leader, which therefore knows of this boot
	retainedLog

	term      uint64 // the latest in which it has led
	ledSince  time.Duration
	followers map[topology.MemberID]*follower // in that term
}

func checkCatchUps(w *World) {
	c := &catchUps{world: w}
	w.on.Applying.Subscribe(func(e event.Entry) { c.group(e.Shard).noteEntry(e) })
	w.on.Advanced.Subscribe(func(e event.Progress) { c.group(e.Shard).noteRound(e) })
	w.on.Crashed.Subscribe(func(machine topology.NodeID) {
		for _, g := range w.plan.groups() {
			c.group(topology.ShardID(g)).copies[machine-1] = nil
		}
	})
	w.on.RolledBack.Subscribe(func(e event.Rollback) {
		g := c.group(e.Shard)
		g.entries = g.entries[:min(len(g.entries), int(e.Kept)+1)]
		clear(g.copies)
	})

	w.on.SnapshotChunk.Subscribe(func(e event.Replica) { c.with(e, func(r *replicaCopy) { r.progressAt = w.Now() }) })
	w.on.SnapshotInstalled.Subscribe(func(e event.Snapshot) { c.with(e.Replica, func(r *replicaCopy) { r.start = e.Index }) })
	w.on.SnapshotStarted.Subscribe(func(e event.SnapshotStart) { c.with(e.Replica, func(r *replicaCopy) { r.checkSnapshot(e.To) }) })
	w.on.RaftSent.Subscribe(func(m event.RaftMessage) { c.with(m.Replica, func(r *replicaCopy) { r.noteMessage(m) }) })
	w.on.ChunkSent.Subscribe(func(e event.Chunk) { c.with(e.Replica, func(r *replicaCopy) { r.checkChunk(e) }) })

	checkRebuilds(w)
}

func (c *catchUps) group(id topology.ShardID) *groupLog {
	if w := c.world; c.groups[id] == nil {
		c.groups[id] = &groupLog{
			world: w, group: int(id), entries: []entryRecord{{}}, copies: make([]*replicaCopy, len(w.processes)),
			reached: map[topology.NodeID]uint64{},
		}
	}
	return c.groups[id]
}

// with calls f if a replica has a record.
func (c *catchUps) with(r event.Replica, f func(*replicaCopy)) {
	if record := c.group(r.Shard).copies[r.Machine-1]; record != nil {
		f(record)
	}
}

// copyOf returns the record of a member, or nil if it is not running or not intact.
func (g *groupLog) copyOf(id topology.MemberID) *replicaCopy {
	return lists.Find(g.copies, func(r *replicaCopy) bool { return r != nil && r.id == id })
}

func (g *groupLog) noteEntry(e event.Entry) {
	if int(e.Index) < len(g.entries) {
		return
	}

	p := g.world.machine(e.Machine)
	next := entryRecord{logBytes: g.entries[len(g.entries)-1].logBytes}
	if r := p.member(g.group).replica; r != nil {
		next.before = backlogOf(r)
	}
	_ = store.ScanReadable(p.disk.Log.Visible, e.Shard, e.Index, e.Index+1, codec.NextFormat, func(entry *raftpb.Entry) bool {
		next.logBytes += uint64(len(entry.GetData())) + entryOverhead
		return false
	})

	for len(g.entries) <= int(e.Index) {
		g.entries = append(g.entries, next)
	}
}

// bytes returns the size of the committed entries after one index, up to another.
func (g *groupLog) bytes(after, through uint64) uint64 {
	through = min(through, uint64(len(g.entries)-1))
	return g.entries[through].logBytes - g.entries[min(after, through)].logBytes
}

func (g *groupLog) noteRound(e event.Progress) {
	w := g.world
	p := w.machine(e.Machine)
	s := e.Status
	r := g.copies[e.Machine-1]
	if r == nil || s.Last > r.last {
		g.reached[s.Member.Node()] = max(g.reached[s.Member.Node()], s.Last)
	}

	if s.Failed != nil || s.Diverged || p.hasLostData() || p.hasForked(e.Shard) {
		g.copies[e.Machine-1] = nil
		if s.Leader == s.Member.Node() { // its truncations and snapshots go unrecorded
			g.leaderStart = max(g.leaderStart, s.Applied)
		}
		return
	}

	if r == nil || r.id != s.Member {
		r = &replicaCopy{groupLog: g, at: p, status: s, id: s.Member, progressAt: w.Now(), retainedLog: newRetainedLog(e.State)}
		g.copies[e.Machine-1] = r
	}

	r.checkTruncation()
	if s.Last != r.last || s.Applied != r.applied {
		r.last = s.Last
		r.applied = s.Applied
		r.progressAt = w.Now()
		r.noteCaughtUp()
	}

	if w.Now() >= r.sampledAt+w.plan.cluster.tick {
		r.sampledAt = w.Now()
		r.readHints()
		r.checkRelease()
		r.checkProgress()
		r.checkHints()
	}
}

// leader returns the group's latest leader if it still leads, or nil.
func (g *groupLog) leader() *replicaCopy {
	if machine := g.world.seen.Leaders.Latest[g.group]; machine != 0 {
		if l := g.copies[machine-1]; l != nil && l.status.Leading && l.term == l.status.Term {
			return l
		}
	}
	return nil
}

// couldReplicate reports whether a replica has led since an instant, and no fault has kept it from replicating to another.
func (r *replicaCopy) couldReplicate(to *replicaCopy, since time.Duration) bool {
	w := r.world
	return r.ledSince < since && !w.throttle.hasSlowed(r.group, since) && to.hadFreeSpace(since) && w.wasSteady(r.at, to.at, since)
}

// hadFreeSpace reports whether a replica's disk has had space for anything since an instant.
func (r *replicaCopy) hadFreeSpace(since time.Duration) bool {
	return r.at.disk.Space() == replica.SpaceOK && r.at.hadSpace(since) && !r.at.diskLimit.wasEverSet
}

// retransmitTicks is the longest pause before a leader repeats a chunk.
const retransmitTicks = 30

// checkProgress checks that a member which lacks committed entries keeps receiving them, or a snapshot.
func (r *replicaCopy) checkProgress() {
	w := r.world
	l := r.leader()
	if l == nil || !l.status.Members.Has(r.id) || r.applied >= l.applied || !r.at.open || !r.at.daemon.Settings.View().Confirmed {
		r.progressAt = w.Now()
		return
	}

	limit := retransmitTicks*w.plan.cluster.tick + w.plan.failover()
	since := w.Now() - limit
	if r.progressAt > since || !l.couldReplicate(r, since) {
		return
	}

	t := l.follower(r.id).snapshot
	hasGivenUp := t != nil && t.index > r.last && t.chunkAt < since
	if hasGivenUp || !w.causes.lostBetween(l.at, r.at, r.group, since) {
		w.findings.Tolerable(model.Live, "", "node %d lacks entries of %v, but has made no progress for %v without a fault", r.at.id,
			model.Shard(r.group), limit.Round(time.Millisecond))
	}
}

// wasSteady reports whether two machines have worked and communicated promptly since an instant, whatever has happened to the others.
// Lost frames and low disk space do not count.
func (w *World) wasSteady(p, q *process, since time.Duration) bool {
	if w.plan.link.Bandwidth > 0 || w.plan.hasLoad() || w.disaster.running || !p.open || !q.open {
		return false
	}

	isOne := func(m *process) bool { return m == p || m == q }
	return !slices.ContainsFunc(w.causes.all, func(c *cause) bool {
		switch {
		case c.to <= since, c.kind() == lagging, c.kind() == lowSpace: // it had ended, or does not count
			return false
		case !isOne(c.at), c.peer != nil && !isOne(c.peer): // it hit another machine or link
			return false
		}
		// The record ends a downtime only at a sample after the node's admission.
		return c.what != downtime || since < c.at.openedAt || min(c.to, w.Now()) > c.at.openedAt+time.Second
	})
}

// lostBetween reports whether two machines have lost or delayed a frame of a group since an instant.
func (c *causes) lostBetween(p, q *process, group int, since time.Duration) bool {
	return slices.ContainsFunc(c.shards[group].lost, func(f lostFrame) bool {
		return f.until >= since && ((f.from == p.id && f.to == q.id) || (f.from == q.id && f.to == p.id))
	})
}
