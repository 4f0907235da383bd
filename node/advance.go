package node

import (
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/disk"
)

// Submit takes a client's call. A later Advance calls its Done.
func (r *Replica) Submit(c *Call) { r.submitted = append(r.submitted, c) }

// Cancel says that a call's client has disconnected. The call ends with ServiceUnavailable. If it still receives messages,
// they are made visible again. Canceling a call that has ended does nothing.
func (r *Replica) Cancel(c *Call) { r.canceled = append(r.canceled, c) }

// Deliver takes a frame that another replica has sent. The frame belongs to this replica from then on.
func (r *Replica) Deliver(from NodeID, frame []byte) {
	r.frames = append(r.frames, inFrame{from, frame})
}

// Fail stops the replica because a reader of its [View] has found corruption.
func (r *Replica) Fail(err error) { r.fail(err) }

// fail stops the replica for good.
func (r *Replica) fail(err error) {
	if r.failed == nil {
		r.failed = err
		r.env.Host.Fail(r.cfg.Shard, err)
	}
}

// Advance does the work of all events since the last Advance.
func (r *Replica) Advance() {
	if r.failed != nil {
		return
	}
	defer func() {
		// Raft panics when the log store cannot read. The store has reported that error by fail before.
		if r.failed != nil {
			_ = recover()
		}
	}()
	r.takeEvents()
	r.runClock()
	// Applied entries can make messages visible for waiting receives, which are proposed in the next round of this loop.
	for r.failed == nil {
		worked := r.service.propose()
		worked = r.service.startConfirmation() || worked
		worked = r.handleReady() || worked
		worked = r.takeCompletions() || worked
		if !worked {
			break
		}
	}
	// The state is written last: meanwhile the disk syncs the next entry.
	if r.failed != nil || !r.machineOK() || !r.saveIfFull() {
		return
	}
	r.checkpoint()
	r.env.Clock.WakeAt(r.nextWake())
}

func (r *Replica) takeEvents() {
	r.takeCompletions()
	for _, f := range r.frames {
		r.receiveFrame(f.from, f.bytes)
	}
	clear(r.frames)
	r.frames = r.frames[:0]
	for _, id := range r.gone { // after what they have sent
		r.noteGone(id)
	}
	r.gone = r.gone[:0]
	for _, c := range r.submitted {
		r.service.start(c)
	}
	clear(r.submitted)
	r.submitted = r.submitted[:0]
	r.startChanges()
	for _, c := range r.canceled {
		r.service.cancel(c)
	}
	clear(r.canceled)
	r.canceled = r.canceled[:0]
}

func (r *Replica) takeCompletions() bool {
	if len(r.completions) == 0 {
		return false
	}
	done := r.completions
	r.completions = nil
	r.runAll(done)
	return true
}

// runAll runs functions in order, as long as the replica has not failed.
func (r *Replica) runAll(all []func()) {
	for _, f := range all {
		if r.failed == nil {
			f()
		}
	}
}

// handleReady does what raft's next Ready asks for, and says whether there was one.
func (r *Replica) handleReady() bool {
	if r.rejoining || !r.raft.HasReady() {
		return false
	}
	rd := r.raft.Ready()
	if rd.SoftState != nil || rd.HardState != nil {
		r.observeLeader()
	}
	for _, rs := range rd.ReadStates {
		r.service.readConfirmed(rs)
	}
	for _, m := range rd.Messages {
		switch m.GetTo() {
		case raft.LocalAppendThread:
			r.persist(m)
		case raft.LocalApplyThread:
			r.apply(m.Entries)
			r.stepAll(m.Responses)
		default:
			r.sendRaft(m)
		}
	}
	return true
}

// persist writes what raft wants to be durable. When it is, the responses are delivered.
func (r *Replica) persist(m *raftpb.Message) {
	if m.GetTerm() != 0 {
		r.unsaved = &raftpb.HardState{Term: m.Term, Vote: m.Vote, Commit: m.Commit}
	}
	if len(m.Responses) == 0 {
		// Nobody waits for this, for example for a new commit index alone. It goes with the next write.
		return
	}
	entries, responses := m.Entries, m.Responses
	if len(entries) == 0 && raft.IsEmptySnap(m.Snapshot) && !r.hasUnsavedVote() {
		// A follower answers each new commit index. That acknowledges only what was given to the disk before.
		r.afterWrites(func() { r.stepAll(responses) })
		return
	}
	b := &r.appending
	b.Reset()
	if r.unsaved != nil {
		r.log.SetHardState(b, r.unsaved)
		r.unsaved = nil
	}
	if !raft.IsEmptySnap(m.Snapshot) {
		r.persistSnapshot(b, m)
		return
	}
	if len(entries) > 0 {
		r.log.Append(b, entries)
	}
	r.log.AddTrim(b)
	r.writeLog(b, func() {
		if len(entries) > 0 {
			r.log.Appended(entries)
		}
		r.stepAll(responses)
	})
}

// hasUnsavedVote says that the disk was not given the term yet, or the vote in it.
func (r *Replica) hasUnsavedVote() bool {
	return r.unsaved != nil && (r.unsaved.GetTerm() != r.log.HardState().GetTerm() || r.unsaved.GetVote() != r.log.HardState().GetVote())
}

// writeLog writes a batch to the log store and syncs it. After the sync, an Advance runs then.
func (r *Replica) writeLog(b *disk.Batch, then func()) {
	w := &r.writing
	if len(w.writes) == 0 {
		w.since = r.elapsed()
	}
	w.writes = append(w.writes, []func(){then})
	r.env.Disk.Log.Sync(b, func(err error) {
		if err != nil {
			r.fail(fmt.Errorf("write the log: %w", err))
			return
		}
		r.completions = append(r.completions, func() {
			waited := w.writes[0]
			w.writes, w.since = slices.Delete(w.writes, 0, 1), r.elapsed()
			r.runAll(waited)
		})
	})
}

// afterWrites runs then as soon as all that was given to the log store is durable.
func (r *Replica) afterWrites(then func()) {
	if all := r.writing.writes; len(all) > 0 {
		all[len(all)-1] = append(all[len(all)-1], then)
	} else {
		then()
	}
}

// writing is what the disk has to do for the log.
type writing struct {
	writes [][]func()    // that are not synced yet, oldest first: what waits for each
	since  time.Duration // when the disk got the first of them, or was done with the one before
}

// diskHangs says that a write to the log takes so long that another node should lead. Heartbeats need no disk, so the others would go on
// believing in this leader, and no call would complete.
func (r *Replica) diskHangs() bool {
	return len(r.writing.writes) > 0 && r.elapsed()-r.writing.since > 2*r.electionTimeout()
}

// tellHang is called at every tick. The replica that answers a ping has perhaps nothing to write, and does not know that the disk hangs.
func (r *Replica) tellHang() {
	if r.diskHangs() {
		r.env.Clocks.SetClock(r.cfg.Node, PeerClock{at: r.elapsed(), drained: true})
	}
}

// nodeHangs says that the disk of the node hangs for one of its replicas.
func (r *Replica) nodeHangs() bool {
	own := r.env.Clocks.Clock(r.cfg.Node)
	return own.drained && r.elapsed()-own.at <= 2*r.cfg.Tick
}

// stepAll delivers messages that have waited for a write or for applied entries, to this node's raft or to peers.
func (r *Replica) stepAll(messages []*raftpb.Message) {
	for _, m := range messages {
		if m.GetTo() == uint64(r.member) {
			r.step(m)
		} else {
			r.sendRaft(m)
		}
	}
}

// step gives raft a message. Raft may refuse it, for example because its sender is not a member; that does no harm.
func (r *Replica) step(m *raftpb.Message) { _ = r.raft.Step(m) }
