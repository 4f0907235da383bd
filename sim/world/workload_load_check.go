package world

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// This file checks G14. In addition, the availability oracle rejects unknown outcomes, check_released.go finds stranded messages,
// workload_load_credit.go finds leaks, and the history omits rejected requests, so that the model reports any effect of one.

func checkOverload(a *availability) {
	w := a.world
	a.checkPortions()
	a.checkOutboxes()
	checkConnections(w)

	if !w.plan.hasLoad() {
		return
	}

	checkLeadersStay(w)
	a.checkSendsInFlight()
	if w.plan.faultFree {
		a.checkPendingCopies()
	}

	a.checkMemory()
	w.on.ended.Subscribe(a.checkLightQueue)
}

// checkMemory counts the bytes that each node holds for requests in progress: admitted bodies, messages that were taken for its clients and
// are not yet written, and the requests and responses that wait for its links.
func (a *availability) checkMemory() {
	w := a.world
	held := map[*operation]int{}
	hold := func(b buffer) {
		held[b.op] = b.bytes
		p := b.op.node
		allowance := 0
		if p.ledAt > w.Now()-w.plan.cluster.callTimeout {
			allowance = 2 * largestResponse // how far a leader's window for a peer may exceed its size
		}
		total := p.transport.owedBytes(allowance)
		total += lists.Sum(w.clients.inFlight[p.id-1], func(op *operation) int { return held[op] })

		// A window admits one response of any size, and each leader has a window for the node.
		if ceiling := w.plan.cluster.budget + min(w.shards(), len(w.cluster()))*largestResponse; total > ceiling {
			engine.Violate(model.GracefulOverload, b.op.Request.Resource().Key(),
				"with operation %d, node %d holds %d bytes of requests and responses, but its budget of %d bytes allows at most %d",
				model.OperationID(b.op.ID), p.id, total, w.plan.cluster.budget, ceiling)
		}
	}

	w.on.buffered.Subscribe(hold)
	if !w.plan.faultFree { // a response may be lost, so it counts only once it has reached its node
		return
	}
	w.on.Committed.Subscribe(func(e event.Command) {
		if r, ok := e.Request.(*wire.ReceiveMessageRequest); ok {
			sent := func(op *operation) bool {
				return op.wasPending(engine.Forever, w.Now()) && attemptID(op.ID) == r.ReceiveRequestAttemptID
			}
			if i := slices.IndexFunc(w.clients.heavy, sent); i >= 0 {
				hold(buffer{w.clients.heavy[i], inspect.ReturnedBytes(e.Result.Response)})
			}
		}
	})
}

// checkSendsInFlight checks that excess sends wait where a rejection is still definite. A node of a fault-free run may have submitted two
// full windows of a queue's sends, for its leader and a successor, and a few messages by which windows overshoot. Under a stable
// leader it has only one window, whose size follows from its throughput. After a split, retries pass through the old shard, whose leader
// has another window.
func (a *availability) checkSendsInFlight() {
	w := a.world
	submitted := map[*operation]int{}
	w.on.submitted.Subscribe(func(op *operation) {
		if op.step.Size == 0 || !w.plan.faultFree {
			return
		}

		submitted[op] = inspect.SentBytes(op.Request)
		total := 0
		resource := op.Request.Resource()
		for _, other := range w.clients.inFlight[op.node.id-1] {
			if other.Request.Resource() == resource && other.submittedTo != nil && *other.submittedTo == *op.submittedTo {
				total += submitted[other]
			}
		}

		limit := w.plan.cluster.budget/16 + 6*largestMessage
		since := time.Duration(w.clients.inFlight[op.node.id-1][0].Call)
		if resource.Kind == wire.QueueKind && a.wasStable(since) && op.node.openedAt < since-w.plan.failover() {
			limit = largestWindow(op.node) + 2*largestMessage
		}
		if total > limit {
			w.findings.Overloaded(resource.Key(), "with operation %d, node %d has %d bytes of sends on their way to the log, want at most %d",
				model.OperationID(op.ID), op.node.id, total, limit)
		}
	})
}

// largestWindow bounds a node's send windows by the sends that it has completed. The longest horizon is 500 ms, so a send loses at least
// half of its weight in each halfLife.
func largestWindow(p *process) int {
	const halfLife = 400 * time.Millisecond
	w := p.world
	budget := w.plan.cluster.budget
	bytes := 0
	for _, op := range w.clients.history {
		if op.node == p && op.settled && wire.IsSend(op.Request) {
			bytes += max(documentedBytes(op.Request), 2*p.flow.SmallBody()) >> ((w.Now() - op.settledAt) / halfLife)
		}
	}
	return min(max(bytes, budget/128), budget/32)
}

// checkPendingCopies counts the published bytes that have yet to reach the heavy queues, since a light topic waits behind them. They may
// amount to two full windows and two publishes.
func (a *availability) checkPendingCopies() {
	w := a.world
	subscribers := map[string][]string{}
	published := map[string]bool{}
	pending := map[[2]string]int{} // by message ID and queue
	var total, largest int
	var emptyAt time.Duration

	w.on.Committed.Subscribe(func(e event.Command) {
		topic := e.Request.Resource()
		switch got := e.Result.Response.(type) {
		case *wire.SubscribeResponse:
			for _, name := range w.plan.load.heavy {
				if arnOf(name) == e.Request.(*wire.SubscribeRequest).Endpoint && !slices.Contains(subscribers[topic.Name], name) {
					subscribers[topic.Name] = append(subscribers[topic.Name], name)
				}
			}
		case *queue.AcceptResponse:
			cmd := e.Request.(*queue.AcceptCommand)
			for i, outcome := range got.Outcomes {
				if n := got.First + uint64(i) - cmd.First; n < uint64(len(cmd.Transfers)) && outcome != queue.Forwarded {
					key := [2]string{cmd.Transfers[n].MessageID(), cmd.Transfers[n].Target}
					total -= pending[key]
					delete(pending, key)
				}
			}
		case *wire.PublishResponse:
			queues := subscribers[topic.Name]
			if len(queues) == 0 || published[got.Messages[0].MessageID] {
				return
			}

			if total == 0 {
				emptyAt = w.Now()
			}
			id := got.Messages[0].MessageID
			size := inspect.SentBytes(e.Request)
			for _, name := range queues {
				pending[[2]string{id, name}] = size
			}
			published[id] = true
			total += size * len(queues)
			largest = max(largest, size*len(queues))

			if limit := w.plan.cluster.budget/16 + 2*largest; total > limit && a.wasStable(emptyAt) {
				w.findings.Overloaded(topic.Key(), "%d bytes of copies are pending, want at most %d", total, limit)
			}
		}
	})
}

// wasStable reports whether all shards have kept their leaders and their queues since an instant. A failover or a cutover may leave a
// backlog that the copy window does not cover.
func (a *availability) wasStable(since time.Duration) bool {
	w := a.world
	w.causes.update()
	q := inquiry{from: since - w.plan.handover(), to: w.Now(), delay: true}
	lasts := func(l leadership) bool { return l.from <= q.from && l.to >= q.to }
	changed := func(shard int) bool { return !slices.ContainsFunc(w.causes.shards[shard].leaders, lasts) }
	return !slices.ContainsFunc(a.allShards(q.to), changed) && !w.splits.cutovers.wasFrozen("", q)
}

// checkPortions checks that a leader limits a short poll to fewer messages only under pressure at the poll's node, which has its own
// response window, or on the leader's disk. After a fault, requests that have ended at that node may still fill the window. Long polls
// also share what arrives.
func (a *availability) checkPortions() {
	w := a.world
	limits := map[replica.Position]int32{}
	w.on.Committed.Subscribe(func(e event.Command) {
		if r, ok := e.Request.(*wire.ReceiveMessageRequest); ok && longestWait(r) == 0 {
			limits[e.At] = r.MaxNumberOfMessages.Or(1)
		}
	})

	w.on.Responded.Subscribe(func(e event.Response) {
		r, ok := e.Op.Request.(*wire.ReceiveMessageRequest)
		limit := limits[e.Result.At]
		if !ok || limit == 0 || limit >= r.MaxNumberOfMessages.Or(1) || w.clients.underPressure(w.machine(e.Machine), e.Since(), w.Now()) {
			return
		}
		if a.mayCongestDisk(w.machineOf(e.Result.At.Proposer), inquiry{from: e.Since(), to: w.Now()}) {
			return
		}
		if w.plan.faultFree || !a.competesWithLoad(w.task.op, e.Since(), w.Now()) {
			w.findings.Tolerable(model.GracefulOverload, r.Name,
				"operation %d was limited to %d of %d messages, although clients offered node %d little load",
				model.OperationID(e.Op.ID), limit, r.MaxNumberOfMessages.Or(1), e.Machine)
		}
	})
}

// checkLightQueue checks that a request for the light queue waits for no more than the log entries that are already on the links. Credit
// that a fault has lost delays it until the lease ends.
func (a *availability) checkLightQueue(op *operation) {
	w := a.world
	since := time.Duration(op.Call)
	if !op.isLight() || (op.Unknown && !isRejection(op.unavailable)) {
		return
	}

	limit := w.plan.promptness() + w.plan.transmission(largestResponse)
	took := w.Now() - since
	q := op.inquiry(since-w.plan.cluster.callTimeout, w.Now())
	if (!op.Unknown && took <= limit) || a.countDelay(op, excuseFor[faultDelay](a, op, q)) {
		return
	}

	outcome := "completed"
	if op.Unknown {
		outcome = "was rejected"
	}
	w.findings.Tolerable(model.GracefulOverload, op.Request.Resource().Key(),
		"a light queue was starved: %s, operation %d, %s after %v, want success within %v",
		op.Request.Action(), model.OperationID(op.ID), outcome, took, limit)
}

// checkLeadersStay checks that no election timeout deposes a leader of a fault-free run under pressure. Neither a leadership transfer nor a
// failed pre-vote counts as an election under G14.
func checkLeadersStay(w *World) {
	w.on.RaftSent.Subscribe(func(m event.RaftMessage) {
		if m.Kind != raftpb.MsgVote || m.Transfer || !w.plan.faultFree || !w.clients.underPressure(nil, w.Now(), w.Now()) {
			return
		}

		since := w.Now() - w.plan.failover()
		leaders := w.causes.shards[m.Shard].leaders
		if len(leaders) > 0 && leaders[0].from < since && w.causes.votersSince(m.Shard) < since &&
			w.causes.latest[leaders[len(leaders)-1].at.id-1] < since {
			w.findings.Tolerable(model.GracefulOverload, "", "load alone made node %d start an election in %v", m.Machine, model.Shard(m.Shard))
		}
	})
}

// The offered load is to G14 what the fault record is to G10. Only the requests that clients have sent excuse a rejection, a delay or a
// receive with fewer messages; what a node reports of its pools does not. No load excuses an unknown outcome.

// wasPending reports whether a node had an operation at some instant of an interval.
func (op *operation) wasPending(from, to time.Duration) bool {
	return op.hangUp != nil && time.Duration(op.Call) <= to && (!op.settled || op.settledAt >= from)
}

// demand returns how many bytes of large messages an operation sends or asks for.
func (op *operation) demand() int {
	switch r := op.Request.(type) {
	case *wire.ReceiveMessageRequest:
		return int(r.MaxNumberOfMessages.Or(1)) * op.largestStored()
	case *wire.PeekRequest:
		return int(r.MaxResults.Or(wire.MaxPeekResults)) * op.largestStored()
	}
	if op.isChunked() {
		return bodyLimit
	}
	return op.step.Size
}

func (op *operation) largestStored() int {
	if slices.Contains(op.client.world.plan.load.heavy, op.Request.Resource().Name) {
		return largestMessage
	}
	return 0
}

// underPressure reports whether clients asked a node, or the whole cluster if that is nil, for more than half of the smallest window during
// an interval. A request weighs for one more call timeout after its response, in which followers catch up, copies are delivered and lost
// credit is reclaimed.
func (c *clients) underPressure(at *process, from, to time.Duration) bool {
	plan := &c.world.plan.cluster
	bytes := 0
	for _, op := range c.heavy {
		if (at != nil && op.node != at) || !op.wasPending(from-plan.callTimeout, to) {
			continue
		}
		bytes += op.demand()
		if bytes > plan.budget/256 {
			return true
		}
	}
	return false
}

// mayCongestDisk reports whether the receives that were pending in one leader's shards at an instant asked for more messages than may wait
// for its disk. A cold message costs a read, however small it is.
func (a *availability) mayCongestDisk(leader *process, q inquiry) bool {
	const waitingReads = 256
	isLed := func(shard int) bool { return slices.Contains(a.world.causes.newSearch(shard, q).leaders, leader) }
	receives := lists.Filter(a.world.clients.history, func(op *operation) bool {
		_, isReceive := op.Request.(*wire.ReceiveMessageRequest)
		return isReceive && op.wasPending(q.from, q.to) && slices.ContainsFunc(a.shardsOf(op, q), isLed)
	})

	wanted := func(op *operation) int {
		return int(op.Request.(*wire.ReceiveMessageRequest).MaxNumberOfMessages.Or(1))
	}
	return slices.ContainsFunc(receives, func(latest *operation) bool {
		at := max(q.from, time.Duration(latest.Call))
		return lists.Sum(lists.Filter(receives, func(op *operation) bool { return op.wasPending(at, at) }), wanted) > waitingReads
	})
}

// competesWithLoad reports whether an operation shared its node, a shard, a leader or a narrow link with load during an interval.
func (a *availability) competesWithLoad(op *operation, from, to time.Duration) bool {
	c := a.world.clients
	return op.node != nil && c.underPressure(nil, from, to) && (c.underPressure(op.node, from, to) || a.meetsLoadedShard(op, from, to))
}

// meetsLoadedShard reports whether an operation needs a loaded shard, its leader, or a narrow link of that leader. Every link that carries
// load has such a leader at one end.
func (a *availability) meetsLoadedShard(op *operation, from, to time.Duration) bool {
	w := a.world
	q := op.inquiry(from-w.plan.cluster.callTimeout, to)
	loaded := a.loadedShards(q)
	var leaders []*process
	for _, shard := range loaded {
		leaders = append(leaders, w.causes.newSearch(shard, q).leaders...)
	}

	leadsLoad := func(p *process) bool { return slices.Contains(leaders, p) }
	return slices.ContainsFunc(a.shardsOf(op, q), func(shard int) bool {
		s := w.causes.newSearch(shard, q)
		return slices.Contains(loaded, shard) || slices.ContainsFunc(s.leaders, leadsLoad) ||
			(w.plan.link.Narrow > 0 && (leadsLoad(op.node) || slices.ContainsFunc(s.members, leadsLoad)))
	})
}

// loadedShards returns the shards of the queues and topics with large messages. They count together, because copies and dead letters
// travel between them after the requests have ended.
func (a *availability) loadedShards(q inquiry) (shards []int) {
	keys := slices.Clone(a.world.plan.load.heavy)
	for _, op := range a.world.clients.heavy {
		if key := op.Request.Resource().Key(); op.wasPending(0, q.to) && !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}

	for _, key := range keys {
		shards = append(shards, a.ownersOf(key, q.from-settling-retryWindow, q.to)...)
	}
	return shards
}

// outrunsCopies reports whether an operation is a Publish that met a long, moving backlog of copies. Many small messages are load too.
func (op *operation) outrunsCopies() bool {
	_, publishes := op.Request.(*wire.PublishRequest)
	return publishes && op.client.world.seen.FanOut.WasOutrun(op.Request.Resource(), time.Duration(op.Call))
}

func (op *operation) isLight() bool {
	return slices.Contains(op.client.world.plan.load.light, op.Request.Resource().Name)
}

// isExplainedByLoad reports whether the offered load excuses the delay or the rejection of an operation that has just ended. A node may
// reject a request only after it has waited, at the limit of pending commands, or when a shutdown ends its wait.
func (a *availability) isExplainedByLoad(op *operation) bool {
	w := a.world
	since := time.Duration(op.Call)
	now := w.Now()
	_, publishes := op.Request.(*wire.PublishRequest)
	switch {
	case saysShutdown.matches(op.unavailable):
		return w.clients.underPressure(op.node, now, now)
	case !isRejection(op.unavailable):
		return !op.Unknown && (a.competesWithLoad(op, since, now) || op.outrunsCopies())
	case saysLogBacklog.matches(op.unavailable) && a.offeredCommandBytes(op)+w.plan.transferBytes() > w.plan.pendingLimit():
		return true
	case !op.hasWaitedForCapacity():
		return false
	case publishes: // the copy window is the only pool that the clients of different nodes share
		return a.competesWithLoad(op, now, now) || op.outrunsCopies()
	}
	return w.clients.underPressure(op.node, now, now)
}

// hasWaitedForCapacity reports whether an operation that has just ended took as long as a node must wait before it sheds load.
func (op *operation) hasWaitedForCapacity() bool {
	w := op.client.world
	return w.Now()-time.Duration(op.Call) >= w.plan.cluster.callTimeout*2/5
}

// pendingLimit returns how many bytes of commands a leader must accept.
func (p *Plan) pendingLimit() int {
	if c := &p.cluster; c.budget > 0 {
		return min(c.maxPending, c.budget/4)
	}
	return p.cluster.maxPending
}

// transferBytes bounds a pending transfer or part of a split.
func (p *Plan) transferBytes() int {
	if c := &p.cluster; c.shards > 1 {
		return max(c.maxEntry, c.chunk)
	}
	return 0
}

// offeredCommandBytes bounds the size of the requests that were pending at the leader that has rejected an operation.
func (a *availability) offeredCommandBytes(rejected *operation) int {
	const commandOverhead = 100
	w := a.world
	since := time.Duration(rejected.Call)
	c := &w.plan.cluster
	isLoaded := a.meetsLoadedShard(rejected, since, w.Now())
	bytes := w.seen.FanOut.PendingBytes(since) + w.imports.pendingBytes(since)

	unapplied := since - w.plan.promptness() // a follower may respond before the leader has applied the command
	for _, op := range slices.Backward(w.clients.history) {
		sent := time.Duration(op.Call)
		if sent < since-time.Minute {
			break
		}
		if (isLoaded || op.demand() == 0) && (op.wasPending(unapplied, w.Now()) || (op.Unknown && sent > since-c.callTimeout)) {
			bytes += len(inspect.JSON(op.Request)) + commandOverhead
		}
	}
	return bytes
}
