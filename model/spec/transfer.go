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
	created int                  // queues so far
	// discarded has the last state of each epoch that a rollback has ended, and ingested the migrations that their target has acknowledged.
	discarded map[epochOf]*Spec
	ingested  map[migration]bool
}

// newCluster returns the specification of shards without queues.
func newCluster(config model.Config) *cluster {
	return &cluster{
		config: config, specs: map[uint32]*Spec{}, handles: map[string]*delivery{}, discarded: map[epochOf]*Spec{},
		ingested: map[migration]bool{},
	}
}

// Spec is the specification of one shard.
func (g *cluster) Spec(shard uint32) *Spec {
	if g.specs[shard] == nil {
		s := New(g.config)
		s.shard, s.shards = shard, g
		g.specs[shard] = s
	}
	return g.specs[shard]
}

// outbox is the moves from one shard to another.
type outbox struct {
	entries []*outboxEntry // by number
	handover
}

// outboxEntry is a move.
type outboxEntry struct {
	message      *message
	target       string
	serial       int       // in the order in which they began
	deliverFirst bool      // if the message comes back, it is delivered before it is moved again
	task         *moveTask // nil if a redrive policy moves it
	purged       bool      // its source was purged meanwhile
	first        int       // of the accept that brought it: those before were settled when it was sent
	withdrawn    bool      // it was sent to no queue
	// restored is set for a message of an import that follows its queue to a later shard.
	restored *model.BackupMessage
}

func (s *Spec) outbox(to uint32) *outbox {
	if s.outboxes[to] == nil {
		s.outboxes[to] = &outbox{handover: handover{route: route{s.shard, to, false}, base: s.base}}
	}
	return s.outboxes[to]
}

func (s *Spec) startTransfer(p *outboxEntry) {
	s.remove(p.message, redriven)
	h := s.outbox(s.shardFor(p.target))
	p.serial, h.entries = s.serials, append(h.entries, p)
	s.serials++
	s.holdIfBehind(&h.handover)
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
	from := s.shards.sender(req.From, req.First)
	h := from.outbox(s.shard)
	unseen, v := s.unseenTransfers(&h.handover, req)
	if v != nil {
		return v
	}
	repeats := len(unseen) < len(req.Transfers)
	for i := range unseen {
		move, number := &unseen[i], s.arrived(&h.handover)
		if number >= len(h.entries) {
			return violated(model.AtomicMoves, move.Target, move.MessageID, "arrived from queue %s as transfer %d of %v, which started only %d",
				move.Source, number, model.Shard(req.From), len(h.entries))
		}
		if repeats && move.Redriven && s.format >= formatTaskGroupTransfers {
			break // the sender did not know yet whether it has to withdraw this one
		}
		p := h.entries[number]
		from.learnID(p.message, move.MessageID)
		want := model.Transfer{
			Source: p.message.queue.name, Target: p.target, MessageID: p.message.id, Redriven: p.task != nil, Restored: p.restored,
		}
		p.first = inEpoch(req.First)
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
		if want.Target != "" && p.restored == nil && s.isRedirected(want.Target) {
			s.decide(&h.handover, forwarded)
		} else {
			s.decide(&h.handover, outcomeOf(s.acceptTransfer(p, want.Target)))
		}
	}
	return s.checkOutcomes(&h.handover, req, a, model.AtomicMoves)
}

// acceptTransfer adds a message to its queue if that takes it.
func (s *Spec) acceptTransfer(p *outboxEntry, target string) bool {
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
		if before.task == p.task && h.outcomes[i] == rejected {
			return before.message
		}
	}
	return nil
}

func (s *Spec) settle(req *model.Settle) *model.Violation {
	if req.First < s.base { // the shard sends the transfers of an earlier epoch again
		return nil
	}
	defer s.releaseHeld()
	if req.Deliveries {
		return s.settleDeliveries(req)
	}
	h, first := s.outbox(req.To), inEpoch(req.First)
	if first > h.settled || first+len(req.Accepted) > len(h.outcomes) {
		return violated(model.AtomicMoves, "", "",
			"transfers %d to %d to %v were settled, but only %d were settled before and %d have an outcome",
			first, first+len(req.Accepted), model.Shard(req.To), h.settled, len(h.outcomes))
	}
	for i, accepted := range req.Accepted {
		number := first + i
		p := h.entries[number]
		if accepted != (h.outcomes[number] == taken) {
			return violated(model.AtomicMoves, p.target, p.message.id,
				"transfer %d to %v was settled with accepted=%t, but its outcome was accepted=%t", number,
				model.Shard(req.To), accepted, !accepted)
		}
		if number < h.settled {
			continue
		}
		if m := h.rejectedBefore(p); m != nil && s.queue(m.queue.name) == m.queue {
			return violated(model.AtMostOnce, p.target, p.message.id,
				"transferred by a move task of queue %s, although the task's earlier message %s had been rejected", m.queue.name, m.id)
		}
		h.settled++
		if h.outcomes[number] == forwarded {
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
	s.grow(m)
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
		from, first := s.shards.sender(r.From, r.First), inEpoch(r.First)
		h, started := from.handover(route{r.From, s.shard, r.Deliveries}), len(from.outbox(s.shard).entries)
		if r.Deliveries {
			started = len(from.deliveriesTo(s.shard).copies)
		}
		return r.IsImport() || r.First >= h.base && r.First <= h.base+uint64(h.settled) && first+len(r.Transfers) <= started-h.held
	case *model.Settle:
		return r.First < s.base || inEpoch(r.First)+len(r.Accepted) <= len(s.handover(route{s.shard, r.To, r.Deliveries}).outcomes)
	case *model.Ingest:
		from := &s.shards.sender(s.parent().shard, r.Number).split
		return r.Number < from.left || r.Number == from.left && (from.leaving != nil || r.Number <= s.split.came)
	case *model.Cutover:
		isStale := s.split.leaving == nil || r.Number < s.split.left // it has no effect
		return isStale || s.shards.ingested[migration{s.shard, r.Number}]
	}
	// What is asked of a name that is new here comes behind all that happened to it in the shards before.
	name := req.Resource().Key()
	isFirst := req.Resource().Name == "" || s.config.Sharding.First(name) == s.shard
	return isFirst || s.queue(name) != nil || s.parent().isRedirected(name) ||
		s.shards.discarded[epochOf{shard: s.parent().shard}] != nil // the parent may have forgotten that it gave the name up
}
