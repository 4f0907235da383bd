package replica

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"time"

	"sqsd/node/admission/flow"
	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/replica/internal/pipeline"
	"sqsd/node/store"
	"sqsd/node/task/hook"
	"sqsd/wire"
)

// proposer batches commands into log entries, and tracks each proposed entry until it is applied or overwritten.
type proposer struct {
	// waiting has the commands that are not proposed yet. They are in order of arrival, except where small ones have overtaken.
	waiting []pending
	// inFlight has the entries that are proposed and not applied yet, in log order. They are all from one term, which may be over.
	inFlight []ownEntry
	// bytes is the total size of the commands in waiting and inFlight, and is also charged to Config.Budget. large is the part of it that
	// is in large commands; see isLarge.
	//
	// Invariant: 0 <= large <= bytes.
	bytes, large int
	// seq is the sequence number of the last proposed command in this boot.
	seq uint64
	// ticking is true exactly while waiting or inFlight contains a tick command. There is at most one.
	ticking bool
	// yields is set if an entry without commands could not be proposed, as when the pipeline was full. It then gets the next turn.
	yields bool
}

// pending is an operation's command, from enqueue until it is applied or abandoned. Each one must be passed to retire exactly once.
type pending struct {
	q           operation
	raw         []byte      // the command as it enters the log; it differs from the request's if the leader has amended it
	reserved    reservation // zero unless the command is a receive
	tickets     ticketPair  // released when the command is retired, or once its response has been charged
	copied      int         // the bytes of the messages that the command keeps or restores
	since       uint64      // the tick at which it began to wait
	anticipated bool        // waiting receives have been proposed for its messages
}

// ticketPair is a command's share of the windows. Either ticket may be nil.
type ticketPair struct {
	output *flow.Ticket // for a receive's response or a Publish's copies
	reads  *flow.Ticket // for the disk reads of a receive, or of a command that keeps or restores messages
}

func (t ticketPair) release() {
	t.output.Release()
	t.reads.Release()
}

func (c pending) isTick() bool {
	_, ok := c.q.(*tick)
	return ok
}

// ownEntry is an entry that this replica has proposed, as leader of a term.
type ownEntry struct {
	term     uint64        // the term in which it was proposed
	time     wire.Time     // the entry's timestamp
	proposed time.Duration // time of the proposal, on the monotonic clock
	commands []pending     // in the order of the entry
	synced   bool          // it is durable on this replica
}

// markSynced returns the oldest entry in flight that was not yet known to be synced. A leader has one for each entry that it syncs: raft
// applies no entry before that, and the entries of an earlier term are abandoned before the leader proposes its first.
func (p *proposer) markSynced() *ownEntry {
	e := &p.inFlight[slices.IndexFunc(p.inFlight, func(e ownEntry) bool { return !e.synced })]
	e.synced = true
	return e
}

// requests returns those of all commands that are not applied yet.
func (p *proposer) requests() (all []wire.Request) {
	for _, e := range p.inFlight {
		for _, c := range e.commands {
			all = append(all, c.q.base().req)
		}
	}
	for _, c := range p.waiting {
		all = append(all, c.q.base().req)
	}
	return all
}

// enqueue adds a command to the next log entry.
func (s *service) enqueue(c pending) {
	c.since = cmp.Or(c.since, s.r.clock.ticks)
	c.q.base().from.reached(s, stageEnqueued)
	s.countPending(c.raw, 1)
	s.proposer.waiting = append(s.proposer.waiting, c)
}

// enqueueTick enqueues a tick command, unless one is already pending.
func (s *service) enqueueTick() {
	if !s.proposer.ticking {
		s.proposer.ticking = true
		s.enqueue(pending{q: &tick{command{request{req: &queue.TickCommand{}, raw: tickCommand, from: internal{}}}}, raw: tickCommand})
	}
}

// countPending adds a command to the pending bytes, or subtracts it if sign is -1.
func (s *service) countPending(raw []byte, sign int) {
	bytes := sign * len(raw)
	s.proposer.bytes += bytes
	s.r.cfg.Budget.AddPending(bytes)
	if s.isLarge(raw) {
		s.proposer.large += bytes
	}
}

func (s *service) isLarge(raw []byte) bool { return len(raw) > s.r.cfg.MaxEntryBytes/16 }

// mayEnqueue reports whether a command fits within the limit on pending bytes. If not, it rejects the request. Large commands do not
// count against small ones, so that a backlog of large sends does not fail deletes, releases and light queues.
func (s *service) mayEnqueue(q *request, raw []byte) bool {
	ahead := s.proposer.bytes
	needed := len(raw)
	if !s.isLarge(raw) {
		ahead -= s.proposer.large
	}
	switch q.req.(type) {
	case *queue.AcceptCommand, *queue.IngestCommand:
		needed = 1 // smaller commands would use up the limit before a whole batch fits; its sender has only one in flight
	}

	if ahead > 0 && ahead+needed > s.r.cfg.Budget.PendingLimit(s.r.cfg.MaxPendingBytes) {
		s.r.probe(ProbePendingBytesLimit)
		s.rejectBacklog(q)
		return false
	}
	return true
}

func (s *service) rejectBacklog(q *request) {
	s.finish(q, Result{Err: wire.ReasonLogBacklog.Err()})
}

// shedSends rejects the sends that have spent half of their timeout in a backlog. If they were proposed, they might time out with an
// unknown outcome.
func (s *service) shedSends() {
	if s.proposer.bytes <= pipeline.MinDepth*s.r.cfg.MaxEntryBytes {
		return
	}

	limit := uint64(s.r.cfg.backlogWait() / s.r.cfg.Tick)
	isStale := func(c pending) bool { return s.r.clock.ticks-c.since > limit && wire.IsSend(c.q.base().req) }
	s.dropWaiting(isStale, func(q operation) { s.rejectBacklog(q.base()) })
}

// retire frees a pending command's share of the byte budget, and its reservations.
func (s *service) retire(c pending) {
	s.countPending(c.raw, -1)
	if c.isTick() {
		s.proposer.ticking = false
	}
	s.polls.Unreserve(c.reserved)
	c.tickets.release()
}

// takeWaiting removes and returns the operations that have not been proposed.
func (s *service) takeWaiting() (all []operation) {
	for _, c := range s.proposer.waiting {
		s.retire(c)
		all = append(all, c.q)
	}
	s.proposer.waiting = nil
	return all
}

// propose batches waiting commands into at most one entry. It reports whether it made progress, in which case it should be called again.
func (s *service) propose() bool {
	p := &s.proposer

	// The waiting commands are updated even if no entry can be proposed now.
	s.dropWaiting(func(c pending) bool { return c.q.base().canceled }, s.decline) // not proposed yet, so safe to drop
	s.dropEarlyFreeze()
	s.recheckWaitLists()
	if len(p.waiting) == 0 && len(p.inFlight) == 0 && p.bytes != 0 {
		s.r.fail(fmt.Errorf("%w: %d bytes of commands are pending, but there are no commands", queue.ErrInvariant, p.bytes))
	}

	if len(p.waiting) == 0 || !s.mayPropose() {
		s.traceUnproposed()
		return false
	}

	// A format upgrade or a namespace change that found the pipeline full goes first; see claimTurn.
	if p.yields {
		s.r.upgradeFormat()
		s.r.changeNamespace()
		p.yields = false
		return true
	}

	// A dropped command frees its reservations, so start again: other receives may now be servable.
	if s.screenWaiting() {
		return true
	}

	s.anticipate() // adds receives, which should share the entry
	n := s.chooseBatch()
	if n == 0 || !s.proposeEntry(s.r.applied.Format, queue.Namespace{}, p.waiting[:n:n]) {
		s.traceUnproposed()
		return false
	}

	p.waiting = append(make([]pending, 0, len(p.waiting)), p.waiting[n:]...) // the next entry is likely to be as long
	if !p.ticking && s.r.env.Hooks.Fires(hook.ExtraTick) {
		s.enqueueTick()
	}
	return true
}

// screenWaiting removes waiting commands that must not enter the log, and reports whether there were any. It runs right before the
// proposal, because entries that were applied while a command waited may have revoked its access, or stored the send that it retries.
func (s *service) screenWaiting() bool {
	// A denial is confirmed like a read, because a deposed leader may have authorized against stale state.
	isDenied := func(c pending) bool { return s.authorize(c.q.base()) != nil }
	if s.dropWaiting(isDenied, s.confirm) {
		return true
	}

	isAppliedRetry := func(c pending) bool { return s.retryResponse(c.q.base()) != nil }
	if s.dropWaiting(isAppliedRetry, s.finishRetry) {
		return true
	}

	return s.postponeDoubtfulCopies()
}

// chooseBatch moves the commands for the next entry to the front of the waiting ones, and returns their number, which may be 0.
//
// For example, with a MaxEntryBytes of 1 MiB, two sends of 600 KiB and a delete are waiting. The entry gets the first send, and the delete,
// which overtakes the second send.
func (s *service) chooseBatch() int {
	p := &s.proposer

	// Take commands in order while they fit. The first one is taken whatever its size.
	n := 0
	size := 0
	for n < len(p.waiting) && (n == 0 || size+s.weight(&p.waiting[n]) <= s.r.cfg.MaxEntryBytes) {
		size += s.weight(&p.waiting[n])
		n++
	}
	n += s.overtake(p.waiting[n:])

	// End the batch before a command that the leader can check only once an earlier one is applied.
	n = admissiblePrefix(p.waiting[:n])
	n = s.authorizedPrefix(p.waiting[:n])
	n = proposablePrefix(p.inFlight, p.waiting[:n])
	return s.r.env.Hooks.Limit(hook.ShortEntry, n)
}

// overtake moves small commands to the front of those that did not fit in an entry, and returns their number. They may enlarge the entry by
// a sixteenth, so that deletes, receives and light queues do not wait behind a backlog of large sends.
func (s *service) overtake(rest []pending) (n int) {
	spare := s.r.cfg.MaxEntryBytes / 16
	for i, c := range rest {
		if c.stallsPipeline() {
			break
		}
		if weight := s.weight(&c); weight <= min(spare, s.r.cfg.MaxEntryBytes/128) {
			copy(rest[n+1:], rest[n:i])
			rest[n] = c
			spare -= weight
			n++
		}
	}
	return n
}

// weight returns the number of bytes that a command counts toward Config.MaxEntryBytes.
func (s *service) weight(c *pending) int {
	return len(c.raw) + s.r.machine.FanOutBytes(c.q.base().req, len(c.raw)) + c.copied
}

// dropWaiting removes the matching operations from the waiting commands and passes each to the callback. It reports whether any matched.
func (s *service) dropWaiting(match func(pending) bool, then func(operation)) bool {
	p := &s.proposer
	var keep []pending
	for i, c := range p.waiting {
		switch {
		case match(c):
			if keep == nil {
				keep = append(make([]pending, 0, len(p.waiting)), p.waiting[:i]...)
			}
			s.retire(c)
			then(c.q)
		case keep != nil:
			keep = append(keep, c)
		}
	}

	if keep == nil {
		return false
	}
	p.waiting = keep
	return true
}

// mayPropose reports whether this replica serves as leader and can propose an entry now.
func (s *service) mayPropose() bool { return s.r.lead.ready && s.mayAppend() }

// mayAppend reports whether the pipeline allows another entry, and the leader knows the time and has not diverged.
func (s *service) mayAppend() bool {
	return s.pipelineAllowsEntry() && s.r.clusterNow() != 0 && !s.r.divergence.Diverged()
}

// claimTurn is mayAppend for an entry that is tried only at ticks. Sustained load may keep the pipeline full at every tick.
func (s *service) claimTurn() bool {
	s.proposer.yields = !s.mayAppend()
	return !s.proposer.yields
}

// proposeEntry proposes one entry and reports whether raft accepted it. Unless namespace is zero, the entry sets the shard's namespace.
func (s *service) proposeEntry(format codec.Format, namespace queue.Namespace, commands []pending) bool {
	if format < codec.ServedFormat {
		return false // even an entry without commands expires messages
	}

	p := &s.proposer
	header := store.EntryHeader{Format: format, Proposer: s.r.cfg.Node, Boot: s.r.boot, Seq: p.seq + 1, Count: len(commands)}
	header.Stamp = queue.Stamp{Time: s.r.now(), Barrier: max(s.r.barrier, s.r.machine.Barrier()), Namespace: namespace}
	if n := len(p.inFlight); n > 0 {
		s.r.probe(ProbeEntryPipelined)
		header.After = p.inFlight[n-1].time
		header.Stamp.Time = max(header.Stamp.Time, header.After)
	}
	header.Stamp.Limits = s.nextLimits(header.Stamp.Time)
	header.Stamp.NextTaskStep = s.nextTaskStep(header.Stamp.Time)
	header.Stamp.ExpiryDeferral = s.r.nextDeferral(header.Stamp.Time)

	if _, err := io.ReadFull(s.r.env.Random, header.Stamp.Seed[:]); err != nil {
		s.r.fail(fmt.Errorf("read random bytes: %w", err))
		return false
	}

	size := 128
	for i := range commands {
		s.markRefusedCopies(&commands[i], header.Stamp.Time)
		size += len(commands[i].raw) + binary.MaxVarintLen32
	}
	data := codec.Append(slices.Grow(s.encodeBuf[:0], size), &header)
	for _, c := range commands {
		data = codec.AppendBytes(data, c.raw)
	}
	s.encodeBuf = data // raft copies a proposal; see TestRaftCopiesProposals

	isDroppedByHook := len(p.inFlight) > 0 && s.r.env.Hooks.Fires(hook.DropProposal)
	if isDroppedByHook || s.r.raft.Propose(data) != nil {
		// Raft drops proposals during a leadership transfer, or when too much of the log is uncommitted. Nothing was appended, so the commands
		// keep waiting.
		s.r.probe(ProbeProposalDropped)
		return false
	}

	for i, c := range commands {
		traceLink(s.r, c.q.base().from, commandKey{header.Stamp.Seed, i})
		c.q.base().from.reached(s, stageInLog)
	}
	s.r.logDeferral(header.Stamp.ExpiryDeferral)

	p.inFlight = append(p.inFlight, ownEntry{term: s.r.lead.term, time: header.Stamp.Time, proposed: s.r.elapsed(), commands: commands})
	p.seq += uint64(len(commands))
	return true
}

// resolveEntry matches an entry being applied against the entries in flight. It returns the entry's pending commands, or nil if this
// replica did not propose it in this boot. An entry from a later term proves that the entries in flight were overwritten and can never
// commit, so their operations are declined.
func (s *service) resolveEntry(term uint64, h *store.EntryHeader) []pending {
	p := &s.proposer
	switch {
	case len(p.inFlight) == 0:
	case s.r.divergence.Forked() && !s.r.lead.leading: // it applies its entries only to be saved
		s.failProposalsOfOldMember()
	case p.inFlight[0].term == term && h != nil && h.Proposer == s.r.cfg.Node && h.Boot == s.r.boot:
		own := p.inFlight[0].commands
		s.pacer.NoteCommit(p.inFlight[0].proposed, s.r.elapsed())
		p.inFlight = slices.Delete(p.inFlight, 0, 1)
		return own
	case p.inFlight[0].term < term:
		s.r.probe(ProbeProposalLost)
		s.abandonInFlight(s.decline)
	}
	return nil
}

// abandonInFlight forgets the entries in flight, and passes their operations to the callback, in order.
func (s *service) abandonInFlight(then func(operation)) {
	entries := s.proposer.inFlight
	s.proposer.inFlight = nil
	for _, e := range entries {
		for _, c := range e.commands {
			s.retire(c)
			then(c.q)
		}
	}
}

// failProposalsOfOldMember fails the commands in flight when the replica gives up its member ID. Their outcome is unknown.
func (s *service) failProposalsOfOldMember() {
	s.abandonInFlight(func(q operation) {
		s.finish(q.base(), Result{Err: wire.ReasonReplicaRemoved.Err()})
	})
}

// failInFlight fails the commands in flight after a snapshot is installed, because the snapshot does not reveal whether they were applied.
func (s *service) failInFlight() {
	s.abandonInFlight(func(q operation) {
		s.r.probe(ProbeOutcomeInSnapshot)
		s.finish(q.base(), Result{Err: wire.ReasonSnapshotInstalled.Err()})
	})
}
