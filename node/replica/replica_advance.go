package replica

import (
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/disk"
	"sqsd/node/replica/fitness"
	"sqsd/node/topology"
)

// Submit enqueues a client's call. A later Advance invokes c.Done.
func (r *Replica) Submit(c *Call) { r.submitted = append(r.submitted, c) }

// Cancel reports that a call's client has disconnected. The call fails with ServiceUnavailable, and any messages that it still receives
// are made visible again. Canceling a completed call is a no-op.
func (r *Replica) Cancel(c *Call) { r.canceled = append(r.canceled, c) }

// Deliver enqueues a frame from another replica, and takes ownership of it. Entries and messages keep referring to its bytes.
func (r *Replica) Deliver(from topology.NodeID, frame []byte) {
	r.frames = append(r.frames, inFrame{from, frame})
}

// Fail stops the replica because a reader of its [View] has found corruption.
func (r *Replica) Fail(err error) { r.fail(err) }

// fail stops the replica permanently. Only the first error is reported to the host.
func (r *Replica) fail(err error) {
	if r.failed == nil {
		r.failed = err
		r.env.Host.Fail(r.cfg.Shard, err)
	}
}

// Advance processes all events recorded since the previous Advance. It works until everything that remains waits for a peer, the disk or
// a timer, and then asks the clock for its next wake-up. A follower with a long backlog returns earlier, and asks to be woken at once.
func (r *Replica) Advance() {
	if r.failed != nil {
		return
	}
	defer func() {
		// Raft panics when a log read fails. The store has already reported that error through fail.
		if r.failed != nil {
			_ = recover()
		}
	}()

	// Take in what has happened since the previous Advance. The settings come first, because the events are handled under them.
	before := r.applied.Index
	r.followSettings()
	r.takeEvents()
	r.runClock()

	// Each pass moves work one stage on: from waiting operations into raft, from raft to the disk and the peers, and from the log into the
	// state. A later stage can feed an earlier one, so the loop ends only after a pass without progress. For example, an applied send
	// makes a message visible, and the next pass proposes the long poll that waits for it.
	for r.failed == nil {
		worked := r.service.propose()
		worked = r.service.startConfirmation() || worked
		r.service.commitNoticed() // before the Ready, which hands over what this commits
		worked = r.handleReady() || worked
		worked = r.applyCommitted() || worked

		r.yielded = r.shouldYield(before)
		if r.yielded {
			break
		}

		worked = r.takeCompletions() || worked
		if !worked {
			break
		}
	}

	// Write the state last, so that the write overlaps with the sync of the next log entry.
	if r.failed != nil || !r.machineOK() || !r.saveIfFull() {
		return
	}
	r.checkpoint()

	if r.yielded {
		r.env.Clock.WakeAt(r.elapsed())
		return
	}
	r.env.Clock.WakeAt(r.nextWake())
}

// applyBatchBytes limits the entries that raft hands over to be applied at once, to a few milliseconds of work.
func (r *Replica) applyBatchBytes() uint64 { return uint64(max(r.cfg.MaxEntryBytes/16, 2<<10)) }

// shouldYield reports whether the Advance must end, because this follower has applied a batch since the given index and has more. It
// forwards calls between the batches. Its log writes complete only after the last one, so it accepts no more than it can apply.
func (r *Replica) shouldYield(before uint64) bool {
	switch {
	case !r.lead.isFollower(): // it has no leader to forward calls to
		return false
	case r.applied.Index <= before: // it has not applied a batch yet
		return false
	case r.rejoining || !r.mayGetNextBatch(): // this Advance would apply nothing more anyway
		return false
	case r.divergence.Forked(): // it is about to be saved, and must finish first
		return false
	}
	return r.applied.Index < max(r.raft.BasicStatus().HardState.GetCommit(), r.service.lastNoticed())
}

// mayGetNextBatch reports whether raft may hand over more entries in this Advance. It withholds those whose log write has yet to complete.
func (r *Replica) mayGetNextBatch() bool { return len(r.completions) > 0 || r.raft.HasReady() }

// takeEvents handles the recorded events. Cancellations follow submissions, because only an open call can be canceled.
func (r *Replica) takeEvents() {
	if !r.yielded {
		r.takeCompletions()
	}

	for _, f := range r.frames {
		r.receiveFrame(f.from, f.bytes)
	}
	clear(r.frames)
	r.frames = r.frames[:0]

	// Handle exits after frames, so that a peer's last responses still complete their calls.
	for _, id := range r.exited {
		r.noteExited(id)
	}
	r.exited = r.exited[:0]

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

// schedule makes an Advance run the callbacks, in order; see Replica.completions.
func (r *Replica) schedule(callbacks ...func()) { r.completions = append(r.completions, callbacks...) }

// later returns a function that any goroutine may call to have f run in an Advance.
func (r *Replica) later(f func()) func() {
	return func() { r.cfg.Post(r.cfg.Shard, func(*Replica) { r.schedule(f) }) }
}

// takeCompletions runs the callbacks of finished disk operations and waits, and reports whether it ran any.
func (r *Replica) takeCompletions() bool {
	if len(r.completions) == 0 || r.lagsBehindDisk() {
		return false
	}
	done := r.completions
	r.completions = nil
	r.runAll(done)
	return true
}

// runAll runs the callbacks in order, and stops if the replica fails.
func (r *Replica) runAll(all []func()) {
	for _, f := range all {
		if r.failed == nil {
			f()
		}
	}
}

// handleReady processes raft's next Ready, and reports whether there was one.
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
			r.committed.add(m.Entries)
		default:
			r.sendRaft(m)
		}
	}
	return true
}

// persist handles a MsgStorageAppend: it writes the hard state, entries and snapshot, and steps or sends the attached responses once the
// write is durable.
func (r *Replica) persist(m *raftpb.Message) {
	if m.GetTerm() != 0 {
		r.unsaved = &raftpb.HardState{Term: m.Term, Vote: m.Vote, Commit: m.Commit}
	}
	if len(m.Responses) == 0 {
		// No response depends on this update (a new commit index, for example), so it is deferred to the next write.
		return
	}

	entries := m.Entries
	responses := m.Responses
	if len(entries) == 0 && raft.IsEmptySnap(m.Snapshot) && !r.hasUnsavedVote() {
		// A follower responds to every new commit index. The response acknowledges only earlier writes, so it needs no sync of its own.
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
		r.service.announceSynced(entries)
	})
}

// hasUnsavedVote reports whether the term or vote has changed since the hard state was last written.
func (r *Replica) hasUnsavedVote() bool {
	return r.unsaved != nil && (r.unsaved.GetTerm() != r.log.HardState().GetTerm() || r.unsaved.GetVote() != r.log.HardState().GetVote())
}

// writeLog writes and syncs a batch to the log store. The callback runs in an Advance, once the batch is durable.
func (r *Replica) writeLog(b *disk.Batch, then func()) {
	w := &r.unsynced
	began := r.elapsed()
	if w.onDisk == 0 {
		w.since = began
	}
	w.onDisk++
	w.writes = append(w.writes, []func(){then})

	r.cfg.Fitness.NoteLoad(fitness.Disk, b.Size())
	r.env.Disk.Log.Sync(b, func(err error) {
		if err != nil {
			r.fail(fmt.Errorf("write the log: %w", err))
			return
		}
		r.cfg.Fitness.NoteDelay(fitness.Disk, r.elapsed()-began)
		w.onDisk--
		w.since = r.elapsed()

		r.schedule(func() {
			waited := w.writes[0]
			w.writes = slices.Delete(w.writes, 0, 1)
			r.runAll(waited)
		})
	})
}

// afterWrites runs the callback once all log writes issued so far are durable.
func (r *Replica) afterWrites(then func()) {
	if all := r.unsynced.writes; len(all) > 0 {
		all[len(all)-1] = append(all[len(all)-1], then)
	} else {
		then()
	}
}

// logWrites tracks the log writes in flight. The disk completes them in order.
type logWrites struct {
	writes [][]func()    // the callbacks of each unsynced write, oldest write first
	onDisk int           // how many of them the disk has yet to complete; the others wait in Replica.completions
	since  time.Duration // when the oldest of those was issued or its predecessor completed, whichever is later
}

// writeAwaitedFor returns how long the disk has been busy with the oldest pending write.
func (r *Replica) writeAwaitedFor() time.Duration {
	if r.unsynced.onDisk == 0 {
		return 0
	}
	return r.elapsed() - r.unsynced.since
}

// diskStalled reports whether the disk has not responded for so long that another node should lead. Heartbeats do not touch the disk, so
// followers would otherwise keep a leader that cannot complete any call.
func (r *Replica) diskStalled() bool {
	writeStalled := r.writeAwaitedFor() > 2*r.electionTimeout()
	return writeStalled || r.readsAwaitedFor() > r.cfg.CallTimeout
}

// reportDiskStall shares a disk stall with the node's other replicas and its operator. The replica that responds to a ping may be idle,
// and would not notice the stall itself. It is called at every tick.
func (r *Replica) reportDiskStall() {
	if r.diskStalled() {
		r.cfg.Fitness.NoteDiskStall(max(r.writeAwaitedFor(), r.readsAwaitedFor()))
	}
}

// nodeStalled reports whether any replica on this node has reported a disk stall in the last two ticks.
func (r *Replica) nodeStalled() bool { return r.cfg.Fitness.DiskStall(2*r.cfg.Tick) > 0 }

// stepAll dispatches the responses that raft attached to an append message, each to the local raft node or to a peer.
func (r *Replica) stepAll(messages []*raftpb.Message) {
	for _, m := range messages {
		if m.GetTo() == uint64(r.member) {
			r.step(m)
		} else {
			r.sendRaft(m)
		}
	}
}

// step passes a message to raft. An error, such as an unknown sender, is equivalent to a dropped message and safe to ignore.
func (r *Replica) step(m *raftpb.Message) { _ = r.raft.Step(m) }
