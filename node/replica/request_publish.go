package replica

import (
	"slices"
	"time"

	"sqsd/node/admission/flow"
	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

// A Publish is durable once it is applied, but its response waits until its copies have arrived. A client can then receive at once, and
// publishers cannot outrun the fan-out. The response does not wait for a stalled outbox, so a shard that is down delays only its own
// subscribers.
//
// The topics of a shard share its outboxes. A Publish therefore needs capacity for all its copies in the shard's CopyWindow, which keeps
// the backlog in front of a light topic short. The Publish keeps its ticket until the copies have arrived, or their shards are down.

// publishTable tracks the pending copies of the shard's topics on the leader.
type publishTable struct {
	held     []heldPublish              // in log order; each still has its response, its ticket or both
	progress map[uint32]*outboxProgress // one entry per target shard with a backlog
	warnedAt time.Duration              // when a dropped copy was last logged; 0 if never
}

// heldPublish is a Publish whose copies have yet to arrive.
type heldPublish struct {
	q       *command // nil once it has been responded to
	result  Result
	pending []queue.OutboxPosition // what the response waits for
	ticket  *flow.Ticket           // its capacity in the shard's CopyWindow; nil once released, or without flow control
	owed    []queue.OutboxPosition // what the ticket waits for
	copies  uint64                 // the most in one outbox
}

// outboxProgress tracks an outbox while it has a backlog.
type outboxProgress struct {
	first  uint64        // the number of the oldest copy
	since  time.Duration // when it became the oldest
	failed bool          // since then, something other than load has delayed it
	end    uint64        // where the copies of the latest Publish end
	owed   uint64        // the latest result of owe
}

// copyWindow returns the window in which a command needs capacity for its copies. The window is nil unless the command is a Publish.
func (s *service) copyWindow(q *command) (window *flow.Pool, copies, bytes int) {
	publish, ok := q.req.(*wire.PublishRequest)
	if !ok || s.r.cfg.Flow == nil {
		return nil, 0, 0
	}
	copies, bytes = s.r.machine.Copies(publish, len(q.raw))
	return s.r.cfg.Flow.CopyWindow(s.r.cfg.Shard), copies, bytes
}

func (s *service) holdPublish(q *command, result Result, ends []queue.OutboxPosition) {
	q.from.reached(s, stageCopies)
	h := heldPublish{q: q, result: result, pending: ends}
	if window, copies, bytes := s.copyWindow(q); window != nil {
		h.ticket = window.Charge(q.req.Resource().Key(), bytes)
		for _, end := range ends {
			n := min(s.extendOutbox(end), uint64(copies))
			h.owed = append(h.owed, s.owe(end, n))
			h.copies = max(h.copies, n)
		}
	}

	s.publishes.held = append(s.publishes.held, h)
}

// extendOutbox records where the copies of a Publish end in an outbox, and returns an upper bound on their number.
func (s *service) extendOutbox(end queue.OutboxPosition) (copies uint64) {
	p := s.publishes.progress[queue.TargetShard(end.To)]
	if p == nil { // the outbox was empty
		p = &outboxProgress{since: s.r.elapsed(), owed: end.Next}
		s.publishes.track(queue.TargetShard(end.To), p)
	}
	copies = end.Next - p.end
	p.end = end.Next
	return copies
}

func (t *publishTable) track(shard uint32, p *outboxProgress) {
	if t.progress == nil {
		t.progress = map[uint32]*outboxProgress{}
	}
	t.progress[shard] = p
}

// noteFailure records that a transfer to a shard has failed. Overload does not count; see isDown.
func (t *publishTable) noteFailure(shard uint32, err *wire.Error) {
	if p := t.progress[shard]; p != nil && !err.Reason().IsOverload() {
		p.failed = true
	}
}

// owe returns the position that an outbox must settle before a Publish releases its ticket. Normally that is end, where its own copies end.
//
// After an outage, however, the outbox has an old backlog that holds no tickets, and waiting for all of it would block the topics. Each new
// copy then waits for only two older ones, so the backlog shrinks while the topics stay open. For example, if copies 100 to 999 are
// pending, a Publish of 5 copies releases its ticket at position 110, and the next one at 120.
func (s *service) owe(end queue.OutboxPosition, copies uint64) queue.OutboxPosition {
	p := s.publishes.progress[queue.TargetShard(end.To)]
	p.owed = min(end.Next, max(p.owed, p.first)+2*copies)
	return queue.OutboxPosition{To: end.To, Next: p.owed}
}

// releasePublishes sends the held responses, and releases the tickets, that need not wait any longer.
func (s *service) releasePublishes() {
	t := &s.publishes
	s.trackOutboxes()

	held := t.held
	t.held = nil
	for _, h := range held {
		h.pending = s.stillAwaited(h.pending, s.isStalled, queue.Backlog.End)
		h.owed = s.stillAwaited(h.owed, s.isDown, func(b queue.Backlog) queue.OutboxPosition { return s.owe(b.End(), h.copies) })
		if h.q != nil && (len(h.pending) == 0 || h.q.canceled || s.r.elapsed() >= h.q.arrived+s.r.cfg.copyWait()) {
			s.finish(&h.q.request, h.result)
			h.q = nil
		}
		if len(h.owed) == 0 {
			h.ticket.Release()
			h.ticket = nil
		}
		if h.q != nil || h.ticket != nil {
			t.held = append(t.held, h)
		}
	}
}

func (s *service) trackOutboxes() {
	t := &s.publishes
	known := t.progress
	t.progress = nil
	if !s.r.lead.ready {
		return
	}

	for b := range s.r.machine.Backlogs() {
		p := known[b.Shard]
		switch {
		case p == nil:
			p = &outboxProgress{first: b.First, since: s.r.elapsed()}
		case p.first != b.First:
			p.first = b.First
			p.since = s.r.elapsed()
			p.failed = false
		case s.isStalled(p) && !s.isTransferring(b.End().To):
			p.failed = true
		}

		if s.isDown(p) { // no Publish waits for it
			p.owed = 0
		}
		t.track(b.Shard, p)
	}
}

func (s *service) isStalled(p *outboxProgress) bool {
	return s.r.elapsed()-p.since >= s.r.cfg.stallTime()
}

// isDown excludes the stalls that load causes, because backpressure must not end when it is needed most.
func (s *service) isDown(p *outboxProgress) bool { return p.failed && s.isStalled(p) }

// copyStall returns the longest time for which an outbox with a backlog has settled nothing.
func (s *service) copyStall() (longest time.Duration) {
	for _, p := range s.publishes.progress { // order: the maximum does not depend on it
		longest = max(longest, s.r.elapsed()-p.since)
	}
	return longest
}

func (s *service) stalledTargets() (shards []topology.ShardID) {
	for b := range s.r.machine.Backlogs() {
		if p := s.publishes.progress[b.Shard]; p != nil && s.isStalled(p) {
			shards = append(shards, topology.ShardID(b.Shard))
		}
	}
	return shards
}

// stillAwaited drops the positions that are settled or whose outboxes match skip, and all of them on a non-leader. Settled copies may
// have been forwarded, so follow replaces them by positions in the backlogs of the shards that descend from their target. Its children
// are not enough: the first copy of a Publish can be several shards ahead when the last one is settled.
func (s *service) stillAwaited(
	pending []queue.OutboxPosition, skip func(*outboxProgress) bool, follow func(queue.Backlog) queue.OutboxPosition,
) []queue.OutboxPosition {
	if !s.r.lead.ready {
		return nil
	}

	for i := 0; i < len(pending); {
		shard := queue.TargetShard(pending[i].To)
		if s.r.machine.Settled(pending[i]) {
			for b := range s.r.machine.Backlogs() {
				if topology.DescendsFrom(topology.ShardID(b.Shard), topology.ShardID(shard), s.r.cfg.Shards) {
					pending = append(pending, follow(b))
				}
			}
		} else if !skip(s.publishes.progress[shard]) {
			i++
			continue
		}
		pending = slices.Delete(pending, i, i+1)
	}
	return pending
}

// copies returns the command if it carries a topic's copies, and otherwise nil.
func (c pending) copies() *queue.AcceptCommand {
	if accept, ok := c.q.base().req.(*queue.AcceptCommand); ok && accept.HasCopies() {
		return accept
	}
	return nil
}

// admissiblePrefix returns how many leading commands can share an entry. The leader admits copies by the applied state, so they must
// not follow a command that may create their queue, or change its policy or size limit.
func admissiblePrefix(commands []pending) int {
	for i, c := range commands {
		if c.copies() != nil && slices.ContainsFunc(commands[:i], pending.stallsPipeline) {
			return i
		}
	}
	return len(commands)
}

// markRefusedCopies marks the copies in an AcceptCommand that a queue's policy or size limit rejects, so that all replicas apply the
// leader's decision.
func (s *service) markRefusedCopies(c *pending, now wire.Time) {
	accept := c.copies()
	if accept == nil {
		return
	}

	accept.Judge(s.authorizeCopy)
	s.r.machine.RefuseExcess(accept, s.r.cfg.MaxQueueBytes, now)
	if s.r.applied.Format >= codec.FormatKeptOverflow {
		accept.KeepOverflow()
	}

	s.countPending(c.raw, -1)
	c.raw = queue.AppendCommand(make([]byte, 0, len(c.raw)), accept)
	s.countPending(c.raw, 1)
}

// warnOfDrops logs a copy that is about to be dropped, at most once a minute.
func (s *service) warnOfDrops(cmd *queue.AcceptCommand, resp *queue.AcceptResponse) {
	t := &s.publishes
	warnedRecently := t.warnedAt != 0 && s.r.elapsed() < t.warnedAt+time.Minute
	if resp.First != cmd.First || warnedRecently {
		return
	}

	for i, outcome := range resp.Outcomes[:min(len(resp.Outcomes), len(cmd.Transfers))] {
		if v := &cmd.Transfers[i]; outcome.IsRejected() && v.Drops() {
			t.warnedAt = s.r.elapsed()
			s.r.env.Host.Warnf(s.r.cfg.Shard, "dropped a message from topic %s: queue %s %v; run sqsd doctor", v.Source, v.Target, outcome.Cause())
			return
		}
	}
}
