package node

import (
	"fmt"
	"slices"
	"time"

	"sqsd/node/flow"
	"sqsd/node/queue"
	"sqsd/wire"
)

// A Publish is durable once it is applied, but its response waits until its deliveries have arrived. A client can then receive at once, and
// publishers cannot outrun delivery. The response does not wait for a stalled outbox, so a shard that is down delays only its own
// subscribers.
//
// The topics of a shard share its outboxes. A Publish therefore needs room in the delivery window for all its copies, which keeps the
// backlog in front of a light topic short.

// publishTable tracks the pending deliveries of the shard's topics on the leader.
type publishTable struct {
	held     []heldPublish
	progress map[uint32]outboxProgress // one entry per target shard with a backlog
	warnedAt time.Duration             // when a dropped delivery was last logged; 0 if never
}

// heldPublish is a Publish whose deliveries are awaited.
type heldPublish struct {
	q       *command // nil once it has been responded to
	room    *flow.Ticket
	isLarge bool // its copies take much of the window
	result  Result
	pending []queue.OutboxPosition
}

// outboxProgress records an outbox's oldest delivery, and when it became the oldest.
type outboxProgress struct {
	first uint64
	since time.Duration
}

// admitPublish returns the reason for rejecting a Publish, or "".
func (s *service) admitPublish(topic string) string {
	if shard, full := s.machine.FullOutbox(topic, s.cfg.MaxPendingDeliveries); full {
		return fmt.Sprintf("%d deliveries are waiting for shard %d, so topic %s rejects messages until it catches up; run sqsd status",
			s.cfg.MaxPendingDeliveries, shard, topic)
	}
	if id := s.nodeWithoutSpace(); id != 0 {
		return fmt.Sprintf(noSpaceText, id)
	}
	return ""
}

// deliveryRoom returns the window in which a command needs room, and how much. The window is nil unless the command is a Publish.
func (s *service) deliveryRoom(q *command) (window *flow.Pool, bytes int) {
	publish, ok := q.req.(*wire.PublishRequest)
	if !ok || s.cfg.Flow == nil {
		return nil, 0
	}
	return s.cfg.Flow.DeliveryWindow(s.cfg.Shard), s.machine.CopyBytes(publish, len(q.raw))
}

func (s *service) holdPublish(q *command, result Result, deliveries []queue.OutboxPosition) {
	q.from.reached(s, "waits for its deliveries")
	h := heldPublish{q: q, result: result, pending: deliveries}
	if window, bytes := s.deliveryRoom(q); window != nil {
		h.room, h.isLarge = window.Charge(q.req.Resource().Key(), bytes), bytes > s.cfg.Flow.Budget()/256
	}
	s.publishes.held = append(s.publishes.held, h)
}

// releasePublishes sends the held responses that need not wait any longer.
func (s *service) releasePublishes() {
	t := &s.publishes
	if !s.lead.ready {
		t.progress = nil
	} else {
		s.trackOutboxes()
	}
	held := t.held
	t.held = nil
	for _, h := range held {
		h.pending = s.stillAwaited(h.pending)
		isOver := !s.lead.ready || len(h.pending) == 0
		// The node that forwarded the request must get the response before its own timeout.
		if h.q != nil && (isOver || h.q.canceled || s.elapsed() >= h.q.arrived+s.cfg.CallTimeout*3/5) {
			s.finish(&h.q.request, h.result)
			h.q = nil
		}
		// A small Publish that is still pending waits behind an older backlog, as after an outage. That must not close the topic.
		if isOver || h.q == nil && !h.isLarge {
			h.room.Release()
		} else {
			t.held = append(t.held, h)
		}
	}
}

func (s *service) trackOutboxes() {
	var progress map[uint32]outboxProgress
	for b := range s.machine.Backlogs() {
		p, known := s.publishes.progress[b.Shard]
		if !known || p.first != b.First {
			p = outboxProgress{b.First, s.elapsed()}
		}
		if progress == nil {
			progress = map[uint32]outboxProgress{}
		}
		progress[b.Shard] = p
	}
	s.publishes.progress = progress
}

// deliveryStall returns the longest time for which an outbox with a backlog has settled nothing.
func (s *service) deliveryStall() (longest time.Duration) {
	for _, p := range s.publishes.progress { // order: the maximum does not depend on it
		longest = max(longest, s.elapsed()-p.since)
	}
	return longest
}

// stillAwaited drops the positions whose outboxes have stalled or settled them. Settled deliveries may have been forwarded, so the backlogs
// of the shards that were split from their target take their place.
func (s *service) stillAwaited(pending []queue.OutboxPosition) []queue.OutboxPosition {
	for i := 0; i < len(pending); {
		shard := queue.TargetShard(pending[i].To)
		if s.machine.Settled(pending[i]) {
			for b := range s.machine.Backlogs() {
				if int(b.Shard) >= s.cfg.Shards && ParentOf(ShardID(b.Shard), s.cfg.Shards) == ShardID(shard) {
					pending = append(pending, b.End())
				}
			}
		} else if s.elapsed()-s.publishes.progress[shard].since < s.cfg.CallTimeout/5 {
			i++
			continue
		}
		pending = slices.Delete(pending, i, i+1)
	}
	return pending
}

// admitDeliveries marks the deliveries in an AcceptCommand that a queue's policy or size limit rejects, so that all replicas apply the
// leader's decision. The encoded length does not change, which keeps proposer.bytes correct.
func (s *service) admitDeliveries(c *pending) {
	accept, ok := c.q.base().req.(*queue.AcceptCommand)
	if !ok || !accept.HasDeliveries() {
		return
	}
	accept.Judge(func(topic, queueName string) bool {
		_, _, isFull := s.queueSize(queueName)
		return !isFull && (s.cfg.AuthorizeDelivery == nil || s.cfg.AuthorizeDelivery(topic, queueName, s.machine.Policy(wire.Queue(queueName))))
	})
	c.raw = queue.AppendCommand(make([]byte, 0, len(c.raw)), accept)
}

// warnOfDrops logs a delivery that is about to be dropped, at most once a minute.
func (s *service) warnOfDrops(cmd *queue.AcceptCommand, resp *queue.AcceptResponse) {
	t := &s.publishes
	if resp.First != cmd.First || t.warnedAt != 0 && s.elapsed() < t.warnedAt+time.Minute {
		return
	}
	for i, outcome := range resp.Outcomes[:min(len(resp.Outcomes), len(cmd.Transfers))] {
		if v := &cmd.Transfers[i]; outcome == queue.Rejected && v.Drops() {
			t.warnedAt = s.elapsed()
			s.env.Host.Warnf(s.cfg.Shard, "dropped a message from topic %s: queue %s does not exist, denies the topic in its policy, is at "+
				"its size limit, or has a lower MaximumMessageSize", v.Source, v.Target)
			return
		}
	}
}
