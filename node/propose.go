package node

import (
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"time"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/store"
	"sqsd/wire"
)

// proposer turns waiting commands into log entries. It remembers what it has proposed until that is applied or lost.
type proposer struct {
	waiting  []pending  // in order of arrival
	inFlight []ownEntry // in log order; all are of one term
	bytes    int        // of all these commands
	seq      uint64     // of the last command proposed
	ticking  bool       // a tick is among them
	latency  commitLatency
}

// pending is the command of an operation until it is applied or will not be. What it holds meanwhile is given back by leave.
type pending struct {
	q           operation
	raw         []byte
	reserved    reservation // of a receive
	anticipated bool        // waiting receives have been proposed for its messages
}

func (c pending) isTick() bool {
	_, ok := c.q.(*tick)
	return ok
}

// ownEntry is an entry that this replica has proposed, as leader of a term.
type ownEntry struct {
	term     uint64
	time     wire.Time     // its stamp
	proposed time.Duration // on the monotonic clock
	commands []pending
}

// enqueue adds a command to the next log entry.
func (s *service) enqueue(c pending) {
	s.proposer.bytes += len(c.raw)
	s.cfg.Budget.addPending(len(c.raw))
	s.proposer.waiting = append(s.proposer.waiting, c)
}

// mayEnqueue says whether a command can wait for the next log entry. If there are too many, the request is refused.
func (s *service) mayEnqueue(q *request, raw []byte) bool {
	if s.proposer.bytes > 0 && s.proposer.bytes+len(raw) > s.cfg.pendingLimit() {
		s.probe(ProbePendingBytesLimit)
		s.finish(q, unavailable("too many requests are waiting to be written to the log"))
		return false
	}
	q.from.reached(s, "waits for its log entry")
	return true
}

// leave gives back what a command holds while it is pending.
func (s *service) leave(c pending) {
	s.proposer.bytes -= len(c.raw)
	s.cfg.Budget.addPending(-len(c.raw))
	if c.isTick() {
		s.proposer.ticking = false
	}
	s.polls.unreserve(c.reserved)
}

// takeWaiting removes and returns what waits.
func (s *service) takeWaiting() (all []operation) {
	for _, c := range s.proposer.waiting {
		s.leave(c)
		all = append(all, c.q)
	}
	s.proposer.waiting = nil
	return all
}

// propose proposes one entry with waiting commands, and says whether it did.
func (s *service) propose() bool {
	p := &s.proposer
	s.dropWaiting(func(q operation) bool { return q.base().canceled }, s.giveBack) // they have had no effect yet
	s.recheckWaitLists()
	if len(p.waiting) == 0 && len(p.inFlight) == 0 && p.bytes != 0 {
		s.fail(fmt.Errorf("broken invariant: %d bytes of commands are pending, but there are no commands", p.bytes))
	}
	if len(p.waiting) == 0 || !s.mayPropose() {
		return false
	}
	// A denial is confirmed like a read, because a deposed leader may have authorized against stale state.
	if s.dropWaiting(func(q operation) bool { return s.authorize(q.base()) != nil }, s.confirm) {
		return true // what they had reserved may be for others
	}
	if s.dropWaiting(func(q operation) bool { return s.retryResponse(q.base()) != nil }, s.finishRetry) {
		return true
	}
	s.anticipate()
	n, size := 0, 0
	for n < len(p.waiting) && (n == 0 || size+s.weight(&p.waiting[n]) <= s.cfg.MaxEntryBytes) {
		size += s.weight(&p.waiting[n])
		s.judgeDeliveries(&p.waiting[n])
		n++
	}
	n = otherCalls(p.inFlight, p.waiting[:n])
	if n == 0 || !s.proposeEntry(s.applied.Format, queue.Namespace{}, p.waiting[:n:n]) {
		return false
	}
	p.waiting = append([]pending(nil), p.waiting[n:]...)
	return true
}

// weight is what a command counts toward Config.MaxEntryBytes.
func (s *service) weight(c *pending) int {
	return len(c.raw) + s.machine.FanOutBytes(c.q.base().req, len(c.raw))
}

// dropWaiting takes some operations out of the line and passes them to then. It says whether there were any.
func (s *service) dropWaiting(which func(operation) bool, then func(operation)) bool {
	p := &s.proposer
	var keep []pending
	for i, c := range p.waiting {
		switch {
		case which(c.q):
			if keep == nil {
				keep = append(make([]pending, 0, len(p.waiting)), p.waiting[:i]...)
			}
			s.leave(c)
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
func (s *service) mayPropose() bool { return s.lead.ready && s.mayAppend() }

// mayAppend reports whether the leader's clock and state are right and its pipeline has room.
func (s *service) mayAppend() bool {
	return s.pipelineHasRoom() && s.clock.mayLead(s.Replica) && !s.checksums.diverged
}

// proposeEntry proposes one entry and reports whether raft accepted it. Unless namespace is zero, the entry sets the shard's namespace.
func (s *service) proposeEntry(format Format, namespace queue.Namespace, commands []pending) bool {
	p := &s.proposer
	header := store.EntryHeader{Format: format, Proposer: s.cfg.Node, Boot: s.boot, Seq: p.seq + 1, Count: len(commands)}
	header.Stamp = queue.Stamp{Time: s.now(), Limits: s.cfg.Limits, Barrier: max(s.barrier, s.machine.Barrier()), Namespace: namespace}
	if n := len(p.inFlight); n > 0 {
		s.probe(ProbeEntryPipelined)
		header.After = p.inFlight[n-1].time
		header.Stamp.Time = max(header.Stamp.Time, header.After)
	}
	if _, err := io.ReadFull(s.env.Random, header.Stamp.Seed[:]); err != nil {
		s.fail(fmt.Errorf("read random bytes: %w", err))
		return false
	}
	size := 128
	for _, c := range commands {
		size += len(c.raw) + binary.MaxVarintLen32
	}
	data := codec.Append(make([]byte, 0, size), &header)
	for _, c := range commands {
		data = codec.AppendBytes(data, c.raw)
	}
	if s.raft.Propose(data) != nil {
		// Raft takes no proposals during a leadership transfer or when too much of the log is uncommitted. Nothing was
		// written, so the commands go on waiting.
		s.probe(ProbeProposalDropped)
		return false
	}
	for _, c := range commands {
		c.q.base().from.reached(s, "is in the log")
	}
	p.inFlight = append(p.inFlight, ownEntry{s.lead.term, header.Stamp.Time, s.elapsed(), commands})
	p.seq += uint64(len(commands))
	return true
}

// resolveEntry is called when an entry of a term is applied. It returns the commands of this entry, or nil if this replica did not
// propose it since it was started. Entries that this replica proposed in an earlier term are lost for good then: others have taken
// their places in the log. Their commands have had no effect.
func (s *service) resolveEntry(term uint64, h *store.EntryHeader) []pending {
	p := &s.proposer
	switch {
	case len(p.inFlight) == 0:
	case p.inFlight[0].term == term && h != nil && h.Proposer == s.cfg.Node && h.Boot == s.boot:
		own, now := p.inFlight[0].commands, s.elapsed()
		p.latency.sample(now-p.inFlight[0].proposed, now)
		p.inFlight = slices.Delete(p.inFlight, 0, 1)
		return own
	case p.inFlight[0].term < term:
		s.probe(ProbeProposalLost)
		s.abandonInFlight(s.giveBack)
	}
	return nil
}

// abandonInFlight forgets the entries in flight, and passes their operations to then, in order.
func (s *service) abandonInFlight(then func(operation)) {
	entries := s.proposer.inFlight
	s.proposer.inFlight = nil
	for _, e := range entries {
		for _, c := range e.commands {
			s.leave(c)
			then(c.q)
		}
	}
}

// proposeAgain returns the commands of a skipped entry to the front of the line, with those of the entries behind it, which will be
// skipped too. The next entry reuses their numbers, so the log records that they had no effect.
func (s *service) proposeAgain(commands []pending) {
	if len(commands) == 0 {
		return
	}
	p := &s.proposer
	for i := range p.inFlight {
		s.probe(ProbePipelinedEntrySkipped)
		commands, p.inFlight[i].commands = append(commands, p.inFlight[i].commands...), nil
	}
	p.seq -= uint64(len(commands))
	later := p.waiting
	p.waiting = nil
	for _, c := range commands {
		s.leave(c)
		switch {
		case !s.lead.ready:
			s.giveBack(c.q)
		case c.isTick():
			s.enqueueTick()
		default:
			c.q.serve(s)
		}
	}
	p.waiting = append(p.waiting, later...)
}

// hideEntries fails the commands in flight, because a snapshot that this replica has installed hides their outcome.
func (s *service) hideEntries() {
	s.abandonInFlight(func(q operation) {
		s.probe(ProbeOutcomeInSnapshot)
		s.finish(q.base(), unavailable("the outcome is unknown because the replica was restored from a snapshot"))
	})
}
