package check

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// FanOut checks when a Publish responds (docs/reference/topics.md). The specification checks who gets the message.
type FanOut struct {
	env     *env
	log     *Log
	leaders *Leaders

	arrived        map[route]uint64 // the number of the next copy
	outboxes       byReplica[outboxRecord]
	responded      map[string]publish                 // by message ID: publishes whose response should have waited for all copies
	overflowed     map[string][]string                // by message ID: the queues whose size limit has refused it
	fullAt         map[topology.ShardID]time.Duration // when the shard last had as many pending copies as the plan allows
	pendingAt      map[topology.ShardID]time.Duration // when it last had any
	outrunAt       map[topology.ShardID]time.Duration // when it last settled copies and still had a long backlog
	changes        []time.Duration                    // when subscriptions changed
	deadLetterARNs map[string][]string                // by topic: the dead-letter queues that clients have requested for its subscriptions
}

// publish is a response to a Publish.
type publish struct {
	event.Response
	at time.Duration
}

// outboxRecord is the progress of a replica's outboxes.
type outboxRecord struct {
	isBusy  bool           // copies are pending, and the replica leads
	settled [Groups]uint64 // by target shard: the number of the next copy
	steps   []outboxStep
}

// outboxStep is an instant at which copies to a shard were settled. With model.NoShard, it is when the replica began to wait for any.
type outboxStep struct {
	at time.Duration
	to uint32
}

func checkFanOut(env *env, log *Log, leaders *Leaders) *FanOut {
	f := &FanOut{
		env: env, log: log, leaders: leaders, arrived: map[route]uint64{},
		responded: map[string]publish{}, fullAt: map[topology.ShardID]time.Duration{}, pendingAt: map[topology.ShardID]time.Duration{},
		deadLetterARNs: map[string][]string{}, outrunAt: map[topology.ShardID]time.Duration{}, overflowed: map[string][]string{},
	}

	env.on.Sent.Subscribe(f.noteRequest)
	env.on.Committed.Subscribe(f.noteCommitted)
	env.on.Applied.Subscribe(f.noteSettled)
	env.on.Advanced.Subscribe(f.noteBacklog)
	env.on.Responded.Subscribe(f.noteResponse)
	env.on.RolledBack.Subscribe(func(event.Rollback) { clear(f.responded) }) // their copies may arrive again
	return f
}

func (f *FanOut) noteCommitted(e event.Command) {
	c := e.Commit
	switch req := c.Request.(type) {
	case *wire.SubscribeRequest, *wire.UnsubscribeRequest, *wire.SetSubscriptionAttributesRequest, *wire.DeleteTopicRequest:
		f.changes = append(f.changes, f.env.Now())
	case *model.Accept:
		got, ok := c.Response.(*model.Outcomes)
		if !ok || !req.Copies {
			return
		}
		r := route{req.From, c.At.Shard}
		for n := max(f.arrived[r], req.First); n < got.First+uint64(len(got.Accepted)); n++ {
			f.arrived[r] = n + 1
			t := &e.Request.(*queue.AcceptCommand).Transfers[n-req.First]
			f.checkArrival(r, t)
			if e.Result.Response.(*queue.AcceptResponse).Outcomes[n-got.First].Cause() == queue.Full {
				f.overflowed[t.MessageID()] = append(f.overflowed[t.MessageID()], t.Target)
			}
		}
	}
}

// checkArrival checks a copy that has reached a shard.
func (f *FanOut) checkArrival(r route, t *queue.Transfer) {
	p, responded := f.responded[t.MessageID()]
	overflowed := f.overflowed[t.MessageID()]
	mayBeDeadLetter := (t.Drops() || len(overflowed) > 0) && f.isDeadLetterTarget(t.Source, t.Target)
	if !responded || mayBeDeadLetter || slices.Contains(overflowed, t.Target) { // the response waits only for a copy's first queue
		return
	}

	for shard := f.env.Sharding.First(t.Target); shard <= r.to; shard = f.env.Sharding.Next(t.Target, shard) {
		if f.hadStalled(p, shard) {
			return
		}
	}

	for _, c := range f.log.Commands[p.Result.At.Shard] {
		if returns(c.Response, t.MessageID()) && inspect.ComparePositions(c.At, inspect.ModelPosition(p.Result.At)) > 0 {
			engine.Violate(model.FanOut, t.Target, "a copy reached %v after operation %d got its response and the topic acknowledged a "+
				"duplicate: the duplicate was delivered, or the response came too early", model.Shard(r.to), model.OperationID(p.Op.ID))
		}
	}

	engine.Violate(model.FanOut, t.Target, "operation %d got its response at %v, before its message reached the queue on %v",
		model.OperationID(p.Op.ID), model.TrueTime(p.at), model.Shard(r.to))
}

// hadStalled reports whether the leader that executed a Publish saw an outbox settle nothing for a fifth of the call timeout.
func (f *FanOut) hadStalled(p publish, to uint32) bool {
	stall := onFastClock(f.env.CallTimeout / 5)
	since := time.Duration(0)
	leader := event.Replica{Machine: f.env.MachineOf(p.Result.At.Proposer), Shard: p.Result.At.Shard}
	for _, step := range f.outboxes.of(leader).steps {
		if step.at >= p.at || (step.to != to && step.to != model.NoShard) {
			continue
		}
		if step.to == to && step.at >= p.Since() && step.at-since >= stall {
			return true
		}
		since = step.at
	}
	return p.at-since >= stall
}

func (f *FanOut) noteRequest(op *model.Operation) {
	var attributes wire.Pairs
	switch r := op.Request.(type) {
	case *wire.SubscribeRequest:
		attributes = r.Attributes
	case *wire.SetSubscriptionAttributesRequest:
		attributes = r.Attributes
	default:
		return
	}

	topic := op.Request.Resource().Name
	f.deadLetterARNs[topic] = append(f.deadLetterARNs[topic], wire.DeadLetterARN(attributes))
}

// isDeadLetterTarget reports whether a client has made a queue the dead-letter queue of one of a topic's subscriptions.
func (f *FanOut) isDeadLetterTarget(topic, name string) bool {
	return slices.Contains(f.deadLetterARNs[topic], wire.QueueARN(f.env.Region, f.env.Account, name))
}

// noteResponse records the responses that must have waited for all copies. A leader stops waiting when it is deposed, or after three
// fifths of the call timeout. It does not wait for the copies of an earlier attempt or of the original of a duplicate.
func (f *FanOut) noteResponse(e event.Response) {
	at := e.Result.At
	now := f.env.Now()
	got, ok := e.Result.Response.(*wire.PublishResponse)
	if !ok || at.Read || f.leaders.deposedAt[at.Shard] >= e.Since() || now-e.Since() >= onFastClock(f.env.CallTimeout*3/5) {
		return
	}

	for _, m := range got.Messages {
		if f.isOriginal(at, m.MessageID) {
			f.responded[m.MessageID] = publish{e, now}
		}
	}
}

// isOriginal reports whether no command before a position has returned a message ID.
func (f *FanOut) isOriginal(at replica.Position, id string) bool {
	for _, c := range f.log.Commands[at.Shard] {
		if returns(c.Response, id) {
			return inspect.ComparePositions(c.At, inspect.ModelPosition(at)) == 0
		}
	}
	return false
}

// returns reports whether a response is that of a Publish and has a message ID.
func returns(response wire.Response, id string) bool {
	got, ok := response.(*wire.PublishResponse)
	return ok && slices.ContainsFunc(got.Messages, func(m wire.SendMessageResponse) bool { return m.MessageID == id })
}

func (f *FanOut) noteSettled(e event.Command) {
	if req, ok := e.Commit.Request.(*model.Settle); ok && req.Copies && len(req.Accepted) > 0 {
		if r, end := f.outboxes.of(e.Replica), req.First+uint64(len(req.Accepted)); end > r.settled[req.To] {
			r.settled[req.To] = end
			r.steps = append(r.steps, outboxStep{f.env.Now(), req.To})
		}
	}
}

func (f *FanOut) noteBacklog(e event.Progress) {
	pending := e.Status.PendingDeliveries
	r := f.outboxes.of(e.Replica)
	if r.isBusy != (pending > 0 && e.Status.Leading) {
		r.isBusy = !r.isBusy
		if r.isBusy {
			r.steps = append(r.steps, outboxStep{f.env.Now(), model.NoShard})
		}
	}

	if pending > 0 {
		f.pendingAt[e.Shard] = f.env.Now()
	}
	if r.isBusy && pending >= longBacklog {
		f.outrunAt[e.Shard] = max(f.outrunAt[e.Shard], r.steps[len(r.steps)-1].at)
	}
	if limit := f.env.MaxPendingCopies; limit > 0 && pending >= uint64(limit) {
		f.fullAt[e.Shard] = f.env.Now()
	}
}

// PendingBytes returns how many bytes of copies may have been pending at a shard since an instant: a batch with its envelopes from each
// shard that was delivering.
func (f *FanOut) PendingBytes(since time.Duration) (bytes int) {
	for _, at := range f.pendingAt { // order: a sum
		if at > since-f.env.CallTimeout {
			bytes += 2 * f.env.MaxEntryBytes
		}
	}
	return bytes
}

// WasFull reports whether a shard has had as many pending copies as the plan allows since an instant.
func (f *FanOut) WasFull(shard topology.ShardID, since time.Duration) bool {
	return f.fullAt[shard] > since
}

// longBacklog is a third of the number of small publishes that fill the smallest copy window.
const longBacklog = 64

// WasOutrun reports whether a topic's shard has been working off a long backlog of copies since an instant. A stalled backlog does not
// count, because a subscriber's shard that is down must not slow publishers.
func (f *FanOut) WasOutrun(topic wire.Resource, since time.Duration) bool {
	return f.outrunAt[topology.ShardID(f.env.Sharding.First(topic.Key()))] > since
}

// Changes returns how often subscriptions have changed since an instant.
func (f *FanOut) Changes(since time.Duration) int {
	before, _ := slices.BinarySearch(f.changes, since)
	return len(f.changes) - before
}
