package replica

import (
	"sqsd/node/admission/flow"
	"sqsd/node/disk"
	"sqsd/node/queue"
)

// A leader applies a receive without the bodies of old messages, and reads them in the background before it responds. Their visibility
// timeouts run meanwhile, so the read window admits only as many receives as the disk can complete promptly, for all shards together. It
// thereby also bounds the reads of one entry.

// unreadBatch collects the incomplete responses of the entry that is being applied. They share their reads.
type unreadBatch struct {
	snapshot disk.Snapshot  // the state store when the first of them was applied; nil if the batch is empty
	messages []queue.Unread // what they lack
	respond  []func()       // resumes each operation, after the reads
}

// readWindow returns the window for a receive from a queue, and the cost of each message. The window is nil if no message is cold.
func (s *service) readWindow(id queue.ID) (window *flow.Pool, cost int) {
	if s.r.cfg.Flow == nil || s.r.background.disk == nil {
		return nil, 0
	}
	cost = s.r.machine.ReadCost(id, s.r.now())
	if cost == 0 {
		return nil, 0
	}
	return s.r.cfg.Flow.ReadWindow(), cost
}

// enqueueAfterReads enqueues a command. A command that keeps or restores cold or large messages first waits for capacity in the read
// window, because its own size does not show that work.
func (s *service) enqueueAfterReads(q *command) {
	raw := s.abridgeUsers(q)
	copied, cost := s.r.machine.KeptWork(q.req, s.r.now())
	if copied > s.r.cfg.MaxEntryBytes/16 {
		cost = max(cost, copied)
	}
	if cost == 0 || s.r.cfg.Flow == nil {
		s.enqueue(pending{q: q, raw: raw, copied: copied})
		return
	}

	s.withCapacity(s.r.cfg.Flow.ReadWindow(), q, cost, nil, func(reads *flow.Ticket) {
		s.enqueue(pending{q: q, raw: raw, copied: copied, tickets: ticketPair{reads: reads}})
	})
}

// complete passes the result of a command to its operation, as soon as it has all its messages.
func (s *service) complete(c pending, res queue.Result, at Position) {
	tickets := c.tickets // others get the capacity only after the result has been charged in its place
	c.tickets = ticketPair{}
	s.retire(c)
	tickets.output.Replicated()
	tickets.reads.Replicated()

	if len(res.Unread) == 0 {
		c.q.applied(s, res, at)
		tickets.release()
		return
	}

	b := &s.unread
	q := c.q
	if b.snapshot == nil {
		b.snapshot = s.r.env.Disk.State.Snapshot()
	}
	q.base().from.reached(s, stageReading)
	b.messages = append(b.messages, res.Unread...)
	b.respond = append(b.respond, func() {
		q.applied(s, res, at)
		tickets.release()
	})
}

// readUnread starts the reads of the entry that has just been applied.
func (s *service) readUnread() {
	b := s.unread
	if b.snapshot == nil {
		return
	}
	s.unread = unreadBatch{}
	s.reading++
	s.r.awaitReads(b.snapshot, disk.Ordinary, queue.ReadMessages(b.messages), func(bool) {
		s.r.schedule(b.respond...)
		s.r.schedule(func() { s.reading-- })
	})
}

// owesResponses reports whether commands of this replica that may be committed still wait to be applied, or for their messages.
func (s *service) owesResponses() bool {
	mayBeCommitted := len(s.proposer.inFlight) > 0 && s.r.applied.Index < s.r.raft.BasicStatus().GetCommit()
	return mayBeCommitted || s.reading > 0
}
