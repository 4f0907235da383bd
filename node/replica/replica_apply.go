package replica

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/store"
	"sqsd/node/task/hook"
	"sqsd/wire"
)

// apply applies the first committed entries and responds to their calls. It returns their number.
func (r *Replica) apply(entries []*raftpb.Entry) (n int) {
	for ; n < len(entries); n++ {
		e := r.prepare(entries[n])
		if e == nil {
			break
		}

		if !r.saveIfFull() || !r.takeViews(e.Entry) {
			return n
		}
		if err := r.applyEntry(e); err != nil {
			r.fail(fmt.Errorf("apply %s: %w", r.Applying(), err))
			return n
		}

		r.applying = applying{}
		r.service.readUnread()
		r.checkpoints.count(e.Entry)
		r.divergence.Record(r.checksum())
	}

	if n > 0 {
		r.afterApply()
	}
	return n
}

// afterApply resumes the work that was waiting for applied entries.
func (r *Replica) afterApply() {
	r.machine.Flush()
	if !r.machineOK() {
		return
	}

	r.serveIfPrepared()

	r.confirmChange()
	r.service.runConfirmed()

	// Only a ready leader has long polls, transfers and a split to continue. Any other replica discards the change notifications.
	if r.lead.ready {
		r.service.wakePolls()
		r.service.startTransfers()
		r.service.retryDiverted()
		r.service.continueSplit()
	} else {
		r.machine.Changed(func(queue.ID) {})
	}

	r.service.sendHeldResponses()
}

// saveIfFull calls saveState if the write buffer is full. It returns false if the replica has failed as a result.
func (r *Replica) saveIfFull() bool {
	full := r.state.IsFull(r.cfg.StateBatchKeys)
	if !full && r.state.Dirty() {
		full = r.env.Hooks.Fires(hook.EarlySave)
	}
	return !full || r.saveState()
}

// Close saves the state, so that it is complete without the log, and releases the replica's store snapshots. A host calls it after the last
// Advance, before it closes the disk.
func (r *Replica) Close() {
	r.logExpired(true)
	r.saveSends()
	r.Save()
	r.abandonSnapshots()
}

// Save writes all applied changes to the state store, without syncing it. The replica also does this at every tick.
func (r *Replica) Save() {
	if r.failed == nil && r.state.Dirty() {
		r.saveState()
	}
}

// saveState writes the buffered changes and the applied index to the state store. On error it fails the replica and returns false.
func (r *Replica) saveState() bool {
	r.machine.Flush()
	if !r.machineOK() {
		return false
	}
	if err := r.state.Commit(r.applied); err != nil {
		r.fail(fmt.Errorf("write the state: %w", err))
		return false
	}
	return true
}

// machineOK reports whether the state machine is free of errors, such as a failed read. Otherwise it fails the replica, and the caller must
// discard the machine's latest results.
func (r *Replica) machineOK() bool {
	err := r.machine.Err()
	if err != nil {
		r.fail(err)
	}
	return err == nil
}

// applyEntry applies one entry's commands in order.
func (r *Replica) applyEntry(e *decodedEntry) error {
	if e.GetIndex() != r.applied.Index+1 {
		panic(fmt.Sprintf("cannot apply entry %d after entry %d", e.GetIndex(), r.applied.Index))
	}

	// Until the assignment below, r.applied still has the previous entry's term.
	if e.GetTerm() != r.applied.Term && r.applied.Format >= codec.FormatTermHistory {
		r.state.BeginTerm(e.GetTerm(), e.GetIndex())
	}
	r.applied.Index, r.applied.Term = e.GetIndex(), e.GetTerm()
	r.applying = applying{entry: e.GetIndex(), data: e.GetData()}
	if r.env.Observer != nil {
		r.env.Observer.Committed(r.cfg.Shard, e.GetIndex(), e.GetTerm())
	}

	// Membership changes and raft's empty entries have no header and no commands.
	switch {
	case e.GetType() == raftpb.EntryConfChangeV2:
		r.service.resolveEntry(e.GetTerm(), nil)
		return r.applyChange(e.Entry)
	case e.GetType() != raftpb.EntryNormal:
		return fmt.Errorf("%w: entry of type %v", disk.ErrCorrupt, e.GetType())
	case len(e.GetData()) == 0:
		r.service.resolveEntry(e.GetTerm(), nil)
		return nil
	case e.err != nil:
		return e.err
	}

	header := &e.header
	if err := r.applyFormat(header); err != nil {
		return store.Corrupt(err)
	}
	if header.Format >= codec.FormatTermHistory {
		r.state.NoteLeader(e.GetTerm(), header.Boot)
	}

	// A result is awaited by an operation if this replica proposed the entry, or by a forwarded call if a sync notice names the command.
	own := r.service.resolveEntry(e.GetTerm(), header)
	noticed := r.service.noticedCalls(header.Boot)
	at := Position{Shard: r.cfg.Shard, Index: e.GetIndex(), Proposer: header.Proposer, Boot: header.Boot}
	ran, err := header.RunDecoded(r.machine, e.commands, func(i int, cmd wire.Request) {
		r.applying.command = cmd
		at.Sub = uint32(i)
		at.Seq = header.Seq + uint64(i)
		at.Time = r.machine.Now()
		r.traceApply(commandKey{header.Stamp.Seed, i}, &at)
		r.applyCommand(cmd, own, r.service.awaitingCall(noticed, at), at, header.Format)
	})
	if err != nil {
		return err
	}

	r.countExpired(header.Boot == r.boot)
	if header.Boot == r.boot {
		r.clock.noteOwnEntry(e.GetTerm())
	}
	if r.env.Observer != nil && (!ran || header.Count == 0) { // the entry only fired timers, so report it as a tick
		at := Position{Shard: r.cfg.Shard, Index: e.GetIndex(), Time: r.machine.Now()}
		r.env.Observer.Applied(at, header.Format, &queue.TickCommand{}, queue.Result{Response: wire.Empty{}})
	}

	if slices.ContainsFunc(own, pending.isTick) {
		r.service.runTimed()
	}
	return nil
}

// applyCommand applies one command of an entry. own holds the entry's pending commands if this replica proposed it, and is nil otherwise.
// forwarded is the call that this replica may complete as a follower, or nil.
func (r *Replica) applyCommand(cmd wire.Request, own []pending, forwarded *sentCall, at Position, format codec.Format) {
	res := r.machine.Apply(cmd, own != nil || forwarded != nil || r.env.Observer != nil)
	if r.machine.Err() != nil {
		return
	}

	if r.env.Observer != nil && !r.observe(at, format, cmd, res) {
		return
	}

	if forwarded != nil {
		r.service.respondAsFollower(forwarded, res, at)
	}
	if own != nil {
		r.service.complete(own[at.Sub], res, at)
		if o, ok := r.env.Observer.(ResponseObserver); ok {
			o.Responded(r.cfg.Shard)
		}
	}
}

// noteBody lets the state store leave a large body in the log. A sole replica needs both copies, to repair one from the other.
func (r *Replica) noteBody(key []byte, body string) {
	isLarge := r.cfg.LinkedBodyBytes > 0 && len(body) >= r.cfg.LinkedBodyBytes
	if isLarge && r.applied.Format >= codec.FormatLinkedBodies && !r.members.IsOnly(r.cfg.Node) {
		r.state.NoteOrigin(key, body, r.applying.entry, r.applying.data)
	}
}

// observe reports a command to the observer, with all messages of its result. It returns false if those cannot be read.
func (r *Replica) observe(at Position, format codec.Format, cmd wire.Request, res queue.Result) bool {
	complete := func() { res = r.machine.Complete(res) }
	if o, ok := r.env.Observer.(ReadObserver); ok {
		o.Observing(complete)
	} else {
		complete()
	}

	if r.machine.Err() != nil {
		return false
	}
	r.env.Observer.Applied(at, format, cmd, res)
	return true
}

// applying identifies the entry and command being applied.
type applying struct {
	entry   uint64       // 0 between entries
	data    []byte       // of the entry
	command wire.Request // nil before the entry's first command
}

// Applying describes the entry, command and queue being applied, or returns "" if there is none. If Advance panics, it identifies the
// offending command.
func (r *Replica) Applying() string {
	a := &r.applying
	if a.entry == 0 {
		return ""
	}

	text := fmt.Sprintf("entry %d", a.entry)
	if a.command != nil {
		text += ", " + a.command.Action()
		if resource := a.command.Resource(); resource.Name != "" {
			text += " of " + resource.String()
		}
	}
	return text
}
