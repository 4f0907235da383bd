package world

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/model"
	"sqsd/node/replica"
	"sqsd/node/task/hook"
	"sqsd/node/topology"
	"sqsd/sim/internal/event"
)

// A leader sends a snapshot only to a member that its log cannot serve. It sends that snapshot, and each of its chunks, only once unless a
// fault intervenes.

const probeSnapshotRepeated replica.Probe = "snapshot: repeated by the same leader"

// stallTicks is how long faults must disturb a catch-up before its leader may give up on it.
const stallTicks = 80

// follower is the record of a member in one leader's term.
type follower struct {
	has      uint64        // an entry of which the leader knows, or can find out, that the member has it
	snapshot *sentSnapshot // the latest; nil if there was none
}

// sentSnapshot is one attempt to send a snapshot.
type sentSnapshot struct {
	index    uint64
	began    time.Duration
	receiver *replicaCopy // nil if the leader may yet learn of a restart
	caughtUp bool         // the receiver has since come close to the end of the log, or has not needed the snapshot
	chunks   uint64       // how many were sent
	chunkAt  time.Duration
	repeats  int  // how often chunks were sent again without a cause
	isRetry  bool // the previous attempt had the same index, so its late frames can disturb this one
}

func (r *replicaCopy) follower(id topology.MemberID) *follower {
	if r.followers[id] == nil {
		r.followers[id] = &follower{}
	}
	return r.followers[id]
}

// noteTerm notes that a replica acts as the leader of a term.
func (r *replicaCopy) noteTerm(term uint64) {
	if term == r.term {
		return
	}

	r.term = term
	r.ledSince = r.world.Now()
	r.followers = map[topology.MemberID]*follower{}
	for _, m := range r.copies {
		if m != nil && r.status.Members.Has(m.id) {
			r.follower(m.id).has = min(m.applied, m.last)
		}
	}
}

func (r *replicaCopy) noteMessage(m event.RaftMessage) {
	switch m.Kind {
	case raftpb.MsgAppResp, raftpb.MsgHeartbeatResp:
		r.responded = true
	case raftpb.MsgApp:
		r.noteTerm(m.Term)
	case raftpb.MsgHeartbeat: // raft commits only what the receiver has acknowledged
		r.noteTerm(m.Term)
		f := r.follower(m.To)
		f.has = max(f.has, m.Commit)
	}
}

// noteCaughtUp notes whether a replica has replayed the log that follows its snapshot.
func (r *replicaCopy) noteCaughtUp() {
	for _, l := range r.copies {
		if l == nil {
			continue
		}
		if f := l.followers[r.id]; f != nil && f.snapshot != nil && !f.snapshot.caughtUp && r.last >= min(l.start, f.snapshot.index) {
			f.snapshot.caughtUp = r.last < f.snapshot.index || r.bytes(r.last, l.applied) <= uint64(r.world.plan.cluster.checkpoint)/2
		}
	}
}

// checkSnapshot judges a snapshot that a leader begins to send.
func (r *replicaCopy) checkSnapshot(to topology.MemberID) {
	w := r.world
	s := r.state.BasicStatus()
	receiver := r.copyOf(to)
	r.noteTerm(s.Term)

	f := r.follower(to)
	previous := f.snapshot
	f.snapshot = &sentSnapshot{index: s.Applied, began: w.Now(), chunkAt: w.Now(), isRetry: previous != nil && previous.index == s.Applied}
	r.reached[to.Node()] = max(r.reached[to.Node()], s.Applied)

	if receiver == nil || !receiver.responded || s.Failed != nil {
		return
	}
	f.snapshot.receiver = receiver
	f.snapshot.caughtUp = receiver.last >= r.readStart()
	if f.has >= r.readStart() {
		w.findings.Unavailable("", "node %d sends a snapshot of %v to node %d, which has entry %d, although its log continues from entry %d",
			r.at.id, model.Shard(r.group), receiver.at.id, f.has, r.readStart())
	}

	if previous == nil || previous.caughtUp {
		return
	}
	w.probe(probeSnapshotRepeated)
	if !r.mayRepeat(previous, receiver) {
		w.findings.Unavailable("", "node %d sends another snapshot of %v to node %d, although no fault has spoiled that of %v", r.at.id,
			model.Shard(r.group), receiver.at.id, model.TrueTime(previous.began))
	}
}

// mayRepeat reports whether a snapshot has had a reason to leave its receiver behind.
func (r *replicaCopy) mayRepeat(t *sentSnapshot, to *replicaCopy) bool {
	w := r.world
	if t.receiver != to || to.status.Term > r.term || !to.hadFreeSpace(t.began) {
		return true
	}
	return (w.Now() > t.began+stallTicks*w.plan.cluster.tick && r.wasDisturbed(to, t.began)) ||
		(t.isRetry && r.wasDisturbed(to, t.began-settling))
}

func (r *replicaCopy) wasDisturbed(to *replicaCopy, since time.Duration) bool {
	return !r.world.wasSteady(r.at, to.at, since) || r.world.causes.lostBetween(r.at, to.at, r.group, since)
}

// maxRepeats allows for a receiver that is still reconnecting or installing an earlier snapshot.
const maxRepeats = 3

// checkChunk checks that a leader repeats a chunk only if it, or its acknowledgement, may be lost or late.
func (r *replicaCopy) checkChunk(e event.Chunk) {
	w := r.world
	id := r.status.Members.ID(e.To)
	f := r.followers[id]
	to := r.copyOf(id)
	if f == nil || f.snapshot == nil {
		return
	}

	t := f.snapshot
	isSameRound := f.snapshot.chunkAt == w.Now()
	t.chunkAt = w.Now()
	if e.Number >= t.chunks {
		t.chunks = e.Number + 1
		return
	}

	since := t.began - w.plan.failover()
	switch {
	case isSameRound, to == nil: // a round counts once, and only if the receiver runs
		return
	case w.hooks.enabled[hook.ResendSnapshotChunk] != nil: // a hook forces it
		return
	case w.plan.promptness() >= 3*w.plan.cluster.tick: // even a prompt acknowledgement may be too late
		return
	case to.status.Term != r.term, !to.hadFreeSpace(since), r.wasDisturbed(to, t.began): // a fault explains it
		return
	}

	t.repeats++
	if t.repeats > maxRepeats {
		w.findings.Unavailable("", "node %d sends chunk %d of a snapshot of %v to node %d again, although nothing was lost", r.at.id, e.Number,
			model.Shard(r.group), to.at.id)
	}
}
