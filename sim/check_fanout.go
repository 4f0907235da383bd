package sim

import (
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// The specification checks who gets a published message. This file checks the rest of docs/topics.md: when the response is sent, and when a
// Publish or a copy may be refused.

// fanOutRecord is what the simulator has seen of deliveries.
type fanOutRecord struct {
	world     *World
	arrived   map[deliveryRoute]uint64 // the number of the next delivery
	outboxes  map[replicaID]*outboxRecord
	responded map[string]*operation // by message ID: publishes whose response should have waited for all copies
	backlogAt map[int]time.Duration // by shard: when it last had as many pending deliveries as the plan allows
	pendingAt map[int]time.Duration // by shard: when it last had any
	changes   []time.Duration       // of subscriptions
}

// deliveryRoute is the shard of some topics and a shard that they deliver to.
type deliveryRoute struct{ from, to uint32 }

// outboxRecord is the progress of a replica's outboxes.
type outboxRecord struct {
	isBusy  bool              // deliveries are pending
	settled map[uint32]uint64 // by target shard: the number of the next delivery
	steps   []outboxStep
}

// outboxStep is an instant at which deliveries to a shard were settled. If the shard is model.NoShard, all outboxes were empty until then.
type outboxStep struct {
	at time.Duration
	to uint32
}

func newFanOutRecord(w *World) *fanOutRecord {
	return &fanOutRecord{
		world: w, arrived: map[deliveryRoute]uint64{}, outboxes: map[replicaID]*outboxRecord{}, responded: map[string]*operation{},
		backlogAt: map[int]time.Duration{}, pendingAt: map[int]time.Duration{},
	}
}

func (f *fanOutRecord) outboxesOf(p *process, shard node.ShardID) *outboxRecord {
	id := replicaID{p.id, int(shard)}
	if f.outboxes[id] == nil {
		f.outboxes[id] = &outboxRecord{settled: map[uint32]uint64{}}
	}
	return f.outboxes[id]
}

const (
	staleFilters = "publish: repeated with the topic's current filters"
	fullOutbox   = "publish: rejected because too many deliveries are pending"
	refusedCopy  = "publish: copy refused by its queue's size limit"
)

var fanOutProbes = []string{staleFilters, fullOutbox, refusedCopy}

// note is called when the first replica applies a command.
func (f *fanOutRecord) note(c *model.Commit, cmd wire.Request) {
	switch req := c.Request.(type) {
	case *wire.SubscribeRequest, *wire.UnsubscribeRequest, *wire.SetSubscriptionAttributesRequest, *wire.DeleteTopicRequest:
		f.changes = append(f.changes, f.world.Now())
	case *model.Accept:
		got, ok := c.Response.(*model.Outcomes)
		if !ok || !req.Deliveries || f.world.observer.cut != nil { // a recovery renumbers them
			return
		}
		route := deliveryRoute{req.From, c.At.Shard}
		for n := max(f.arrived[route], req.First); n < got.First+uint64(len(got.Accepted)); n++ {
			f.arrived[route] = n + 1
			f.checkArrival(route, c.At.Time, &cmd.(*queue.AcceptCommand).Transfers[n-req.First])
		}
	}
}

// checkArrival checks a copy that has reached a shard, in an entry that was proposed at a time.
func (f *fanOutRecord) checkArrival(route deliveryRoute, at wire.Time, t *queue.Transfer) {
	w := f.world
	if t.IsRefused() {
		w.probe(refusedCopy)
		if !w.wasAtLimit(t.Target, time.Duration(at-Epoch)*time.Millisecond-w.clockError(w.Now())) {
			engine.Violate(model.FanOut, t.Target, "the leader refused a message from topic %s, although the queue was below its size limit", t.Source)
		}
	}
	op := f.responded[t.MessageID()]
	if op == nil || t.Drops() && w.clients.isDeadLetterTarget(t.Source, t.Target) { // the response does not wait for dead letters
		return
	}
	for shard := w.plan.sharding().First(t.Target); shard <= route.to; shard = w.plan.sharding().Next(t.Target, shard) {
		if f.hadStalled(op, shard) {
			return
		}
	}
	engine.Violate(model.FanOut, t.Target, "operation %d got its response at %v, before its message reached the queue on %v",
		model.OperationID(op.ID), model.TrueTime(op.settledAt), model.Shard(route.to))
}

// hadStalled reports whether the leader that executed a Publish saw an outbox settle nothing for a fifth of the call timeout.
func (f *fanOutRecord) hadStalled(op *operation, to uint32) bool {
	stall, since := f.world.plan.cluster.callTimeout/5, time.Duration(0)
	stall -= stall / 50 // its clock may be fast
	for _, step := range f.outboxesOf(f.world.byNode(op.result.At.Proposer), op.result.At.Shard).steps {
		if step.at >= op.settledAt || step.to != to && step.to != model.NoShard {
			continue
		}
		if step.to == to && step.at >= time.Duration(op.Call) && step.at-since >= stall {
			return true
		}
		since = step.at
	}
	return op.settledAt-since >= stall
}

// isDeadLetterTarget reports whether a client has made a queue the dead-letter queue of one of a topic's subscriptions.
func (c *clients) isDeadLetterTarget(topic, name string) bool {
	return slices.ContainsFunc(c.history, func(op *operation) bool {
		var attributes wire.Pairs
		switch r := op.Request.(type) {
		case *wire.SubscribeRequest:
			attributes = r.Attributes
		case *wire.SetSubscriptionAttributesRequest:
			attributes = r.Attributes
		}
		return op.Request.Resource() == wire.Topic(topic) && wire.DeadLetterARN(attributes) == arnOf(name)
	})
}

// noteResponse is called when a node responds. A leader stops waiting for deliveries when it is deposed, or after three fifths of the call
// timeout. It does not wait for those of an earlier attempt or of the original of a duplicate.
func (f *fanOutRecord) noteResponse(op *operation, result node.Result) {
	w := f.world
	got, ok := result.Response.(*wire.PublishResponse)
	longest := w.plan.cluster.callTimeout * 3 / 5
	if !ok || result.At.Read || w.observer.arrivals.deposed[result.At.Shard] >= time.Duration(op.Call) ||
		w.Now()-time.Duration(op.Call) >= longest-longest/50 {
		return
	}
	for _, m := range got.Messages {
		if f.isOriginal(result.At, m.MessageID) {
			f.responded[m.MessageID] = op
		}
	}
}

// isOriginal reports whether no command before a position has returned a message ID.
func (f *fanOutRecord) isOriginal(at node.Position, id string) bool {
	for _, c := range f.world.observer.shards[at.Shard] {
		got, ok := c.Response.(*wire.PublishResponse)
		if ok && slices.ContainsFunc(got.Messages, func(m wire.SendMessageResponse) bool { return m.MessageID == id }) {
			return comparePositions(c.At, modelPosition(at)) == 0
		}
	}
	return false
}

// noteApplied is called for every replica that applies a command.
func (f *fanOutRecord) noteApplied(p *process, c *model.Commit) {
	if req, ok := c.Request.(*model.Settle); ok && req.Deliveries {
		if r, end := f.outboxesOf(p, node.ShardID(c.At.Shard)), req.First+uint64(len(req.Accepted)); end > r.settled[req.To] {
			r.settled[req.To], r.steps = end, append(r.steps, outboxStep{f.world.Now(), req.To})
		}
	}
}

// noteStatus is called when a replica has advanced.
func (f *fanOutRecord) noteStatus(p *process, status *node.Status) {
	if r := f.outboxesOf(p, status.Shard); r.isBusy != (status.PendingDeliveries > 0) {
		if r.isBusy = !r.isBusy; r.isBusy {
			r.steps = append(r.steps, outboxStep{f.world.Now(), model.NoShard})
		}
	}
	if status.PendingDeliveries > 0 {
		f.pendingAt[int(status.Shard)] = f.world.Now()
	}
	if limit := f.world.plan.cluster.maxDeliveries; limit > 0 && status.PendingDeliveries >= uint64(limit) {
		f.backlogAt[int(status.Shard)] = f.world.Now()
	}
}

// pendingBytes is how much deliveries may have had pending at a shard since an instant: a batch with its envelopes from each shard that was
// delivering.
func (f *fanOutRecord) pendingBytes(since time.Duration) (bytes int) {
	c := &f.world.plan.cluster
	for _, at := range f.pendingAt { // order: a sum
		if at > since-c.callTimeout {
			bytes += 2 * c.maxEntry
		}
	}
	return bytes
}

// fullOutboxText is part of the error for a Publish that too many pending deliveries reject.
const fullOutboxText = "deliveries are waiting for shard"

// excuses reports whether a request for a topic failed for a reason that the manual gives, and that applied.
func (f *fanOutRecord) excuses(op *operation) bool {
	w, resource := f.world, op.Request.Resource()
	if resource.Kind != wire.TopicKind {
		return false
	}
	since, shards := time.Duration(op.Call)-w.plan.failover(), w.shardsOf(op, op.inquiry(time.Duration(op.Call), w.Now()))
	if slices.ContainsFunc(shards, func(shard int) bool { return w.observer.upgradedAt[shard] > since }) {
		return true
	}
	switch {
	case op.unavailable == nil:
	case strings.Contains(op.unavailable.Text, fullOutboxText):
		w.probe(fullOutbox)
		return f.backlogAt[shards[0]] > since
	case strings.Contains(op.unavailable.Text, "filter policies keep changing"):
		const leastChanges = 4
		return len(f.changes) >= leastChanges && f.changes[len(f.changes)-leastChanges] >= time.Duration(op.Call)
	}
	return false
}
