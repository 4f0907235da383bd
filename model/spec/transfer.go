package spec

import (
	"cmp"
	"slices"

	"sqsd/model"
	"sqsd/wire"
)

// cluster holds the specifications of all shards. They share only transfers, migrating queues and receipt handles.
type cluster struct {
	config  model.Config
	specs   map[uint32]*Spec
	handles map[string]*delivery // of all: a queue may change its shard
}

// newCluster returns the specification of shards without queues.
func newCluster(config model.Config) *cluster {
	return &cluster{config, map[uint32]*Spec{}, map[string]*delivery{}}
}

// Spec is the specification of one shard.
func (g *cluster) Spec(shard uint32) *Spec {
	if g.specs[shard] == nil {
		s := New(g.config)
		s.shard, s.shards, s.handles = shard, g, g.handles
		g.specs[shard] = s
	}
	return g.specs[shard]
}

// outbox is the moves from one shard to another.
type outbox struct {
	entries []*outboxEntry // by number
	handover
}

// handover is the progress of the transfers in an outbox.
type handover struct {
	settled  int    // how many are settled
	accepted []bool // what became of those that have arrived
	first    uint64 // the greatest First of an accept
}

// outboxEntry is a move.
type outboxEntry struct {
	message      *message
	target       string
	deliverFirst bool      // if the message comes back, it is delivered before it is moved again
	task         *moveTask // nil if a redrive policy moves it
	purged       bool      // its source was purged meanwhile
	first        uint64    // of the accept that brought it: those before were settled when it was sent
	withdrawn    bool      // it was sent to no queue
	passed       bool      // its queue had gone to a later shard, and it must follow
	// restored is set for a message of an import that follows its queue to a later shard.
	restored *model.BackupMessage
}

func (s *Spec) outbox(to uint32) *outbox {
	if s.outboxes[to] == nil {
		s.outboxes[to] = &outbox{}
	}
	return s.outboxes[to]
}

func (s *Spec) startTransfer(p *outboxEntry) {
	s.remove(p.message, redriven)
	h := s.outbox(s.shardFor(p.target))
	h.entries = append(h.entries, p)
	if f := p.message.queue.fifo; f != nil {
		if p.task != nil && s.format >= formatTaskGroupTransfers {
			f.leaving = append(f.leaving, p.message)
		} else {
			f.inTransit = append(f.inTransit, p.message)
		}
		s.noteWaiting(p.message.queue)
	}
}

func (s *Spec) accept(req *model.Accept, a reply) *model.Violation {
	if req.IsImport() {
		return s.acceptImport(req, a)
	}
	if req.Deliveries {
		return s.acceptDeliveries(req, a)
	}
	h := s.shards.Spec(req.From).outbox(s.shard)
	if req.First > uint64(len(h.accepted)) {
		return violated(model.AtomicMoves, "", "", "gap in transfers: got number %d from %v, want at most %d", req.First, model.Shard(req.From),
			len(h.accepted))
	}
	h.first = max(h.first, req.First)
	repeats := req.First < uint64(len(h.accepted))
	for i := range req.Transfers {
		number := req.First + uint64(i)
		if number < uint64(len(h.accepted)) {
			continue
		}
		move := &req.Transfers[i]
		if number >= uint64(len(h.entries)) {
			return violated(model.AtomicMoves, move.Target, move.MessageID, "arrived from queue %s as transfer %d of %v, which started only %d",
				move.Source, number, model.Shard(req.From), len(h.entries))
		}
		if repeats && move.Redriven && s.format >= formatTaskGroupTransfers {
			break // the sender did not know yet whether it has to withdraw this one
		}
		p := h.entries[number]
		s.shards.Spec(req.From).learnID(p.message, move.MessageID)
		want := model.Transfer{
			Source: p.message.queue.name, Target: p.target, MessageID: p.message.id, Redriven: p.task != nil, Restored: p.restored,
		}
		p.first = req.First
		if p.withdrawn = move.Target == "" && p.task != nil && p.task.failure == noDestination; p.withdrawn { // its task may have ended since
			want.Target = ""
		}
		if *move != want {
			return violated(model.AtomicMoves, move.Target, move.MessageID, "transfer %d of %v is %+v, want %+v", number, model.Shard(req.From),
				*move,
				want)
		}
		if s.isFrozen(want.Target) {
			break // it waits for the cutover
		}
		p.passed = want.Target != "" && p.restored == nil && s.isRedirected(want.Target)
		h.accepted = append(h.accepted, !p.passed && s.acceptTransfer(p, want.Target))
	}
	return h.checkOutcomes(a, model.AtomicMoves)
}

// acceptTransfer adds a message to its queue if that takes it.
func (s *Spec) acceptTransfer(p *outboxEntry, target string) (taken bool) {
	q := s.queue(target)
	switch {
	case p.restored != nil:
		return s.restore(p.restored)
	case q == nil || p.task == nil && !s.takesLetters(target, p.message.queue):
		return false
	case p.task != nil:
		s.addRedriven(q, p.message)
	default:
		s.addMoved(q, p.message)
	}
	return true
}

// isToReturn says whether a message is to come back, because its task fails or would fail if it was not cancelled.
func (p *outboxEntry) isToReturn() bool {
	return p.task != nil && p.task.isActive() && p.task.failure == noDestination
}

// rejectedBefore is a message of the same task that was known to be rejected when a message was sent; nil if there is none. Then that one
// should have been withdrawn: its queue may exist by now, and would get the messages of a group in another order.
func (h *outbox) rejectedBefore(p *outboxEntry) *message {
	if p.withdrawn || !p.isToReturn() {
		return nil
	}
	for i, before := range h.entries[:p.first] {
		if before.task == p.task && !h.accepted[i] && !before.passed {
			return before.message
		}
	}
	return nil
}

func (h *handover) checkOutcomes(a reply, p model.Guarantee) *model.Violation {
	got, v := accepted[*model.Outcomes](a, p, "", "Accept")
	if v == nil && (got.First != h.first || !slices.Equal(got.Accepted, h.accepted[h.first:])) {
		v = violated(p, "", "", "the outcomes of the transfers from number %d are %v, want %v from number %d", got.First,
			got.Accepted,
			h.accepted[h.first:], h.first)
	}
	return v
}

func (s *Spec) settle(req *model.Settle) *model.Violation {
	if req.Deliveries {
		return s.settleDeliveries(req)
	}
	h := s.outbox(req.To)
	if req.First > uint64(h.settled) || req.First+uint64(len(req.Accepted)) > uint64(len(h.accepted)) {
		return violated(model.AtomicMoves, "", "",
			"transfers %d to %d to %v were settled, but only %d were settled before and %d have an outcome",
			req.First, req.First+uint64(len(req.Accepted)), model.Shard(req.To), h.settled, len(h.accepted))
	}
	for i, accepted := range req.Accepted {
		number := req.First + uint64(i)
		p := h.entries[number]
		if accepted != h.accepted[number] {
			return violated(model.AtomicMoves, p.target, p.message.id,
				"transfer %d to %v was settled with accepted=%t, but its outcome was accepted=%t", number,
				model.Shard(req.To), accepted, h.accepted[number])
		}
		if number < uint64(h.settled) {
			continue
		}
		if m := h.rejectedBefore(p); m != nil && s.queue(m.queue.name) == m.queue {
			return violated(model.AtMostOnce, p.target, p.message.id,
				"transferred by a move task of queue %s, although the task's earlier message %s had been rejected", m.queue.name, m.id)
		}
		h.settled++
		if p.passed {
			var passed bool
			if passed, accepted = s.forward(p, req.To); passed {
				continue
			}
		}
		if f := p.message.queue.fifo; f != nil {
			isIt := func(m *message) bool { return m == p.message }
			f.inTransit, f.leaving = slices.DeleteFunc(f.inTransit, isIt), slices.DeleteFunc(f.leaving, isIt)
		}
		if accepted {
			p.message.queue.countMoved(p.task != nil)
		} else {
			s.returnMessage(p)
		}
		s.noteWaiting(p.message.queue)
		s.settleTask(p, accepted)
	}
	if len(req.Accepted) > 0 { // there are none while the first move waits for a queue that changes its shard
		s.resumeTasks()
	}
	return nil
}

// returnMessage puts a message back to its position, unless the queue was purged or deleted meanwhile. It is visible at once, and
// its old handles stay invalid.
func (s *Spec) returnMessage(p *outboxEntry) {
	m := p.message
	switch {
	case s.queue(m.queue.name) != m.queue:
		m.fate, m.fateAt = goneQueue, s.now
		return
	case p.purged:
		m.fate, m.fateAt = purged, s.now
		return
	}
	if s.now >= m.sentAt+m.queue.seconds(wire.AttrMessageRetentionPeriod) {
		m.fate, m.fateAt = expired, s.now
		m.queue.happened.Expired++
		return
	}
	m.fate, m.current, m.visibleAt, m.returned, m.deliverFirst = stored, nil, s.now, true, p.deliverFirst
	i, _ := slices.BinarySearchFunc(m.queue.messages, m, func(a, b *message) int { return cmp.Compare(a.position, b.position) })
	m.queue.messages = slices.Insert(m.queue.messages, i, m)
	m.queue.oldest = min(m.queue.oldest, m.sentAt)
	s.noteWaiting(m.queue)
}

// purgeOutboxes flags the messages of a queue that are in transfer.
func (s *Spec) purgeOutboxes(q *queueState) {
	for _, h := range s.outboxes { // order: each is flagged by itself
		for _, p := range h.entries[h.settled:] {
			p.purged = p.purged || p.message.queue == q
		}
	}
}

// unsettled is a message that is still on its way, nil if there is none.
func (s *Spec) unsettled() *message {
	for _, h := range s.outboxes { // order: any one will do
		if h.settled < len(h.entries) {
			return h.entries[h.settled].message
		}
	}
	return nil
}

// isReady says that other shards have done what a command depends on: the moves that it accepts, or the responses that it settles.
func (s *Spec) isReady(req wire.Request) bool {
	switch r := req.(type) {
	case *model.Accept:
		if r.Deliveries {
			h := s.shards.Spec(r.From).deliveriesTo(s.shard)
			return int(r.First) <= h.settled && int(r.First)+len(r.Transfers) <= len(h.copies)
		}
		h := s.shards.Spec(r.From).outbox(s.shard)
		return r.IsImport() || r.First <= uint64(h.settled) && r.First+uint64(len(r.Transfers)) <= uint64(len(h.entries))
	case *model.Settle:
		if r.Deliveries {
			return int(r.First)+len(r.Accepted) <= len(s.deliveriesTo(r.To).accepted)
		}
		return r.First+uint64(len(r.Accepted)) <= uint64(len(s.outbox(r.To).accepted))
	case *model.Ingest:
		from := &s.parent().split
		return r.Number < from.left || r.Number == from.left && (from.leaving != nil || r.Number <= s.split.came)
	case *model.Cutover:
		isStale := s.split.leaving == nil || r.Number < s.split.left // it has no effect
		return isStale || r.Number <= s.shards.Spec(s.config.Sharding.Next(s.split.leaving.name, s.shard)).split.came
	}
	// What is asked of a name that is new here comes behind all that happened to it in the shards before.
	name := req.Resource().Key()
	isFirst := req.Resource().Name == "" || s.config.Sharding.First(name) == s.shard
	return isFirst || s.queue(name) != nil || s.parent().isRedirected(name)
}
