package replica

import (
	"time"

	"sqsd/node/admission/flow"
	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/replica/internal/credit"
	"sqsd/node/task/hook"
	"sqsd/node/topology"
	"sqsd/wire"
)

// This file follows a call from its arrival to its response, in six steps. The call waits in one stage at a time, and the file named
// beside the stage holds it meanwhile. call_deadline.go decides how long it may wait.

// stage is what a call waits for. The names appear in the JSON of /trace and must not change.
type stage string

const (
	// Steps 1 and 2, on the replica that the call was submitted to.
	stageBarrier     stage = "waits for a backup barrier" // shard_split.go
	stageOtherShards stage = "waits for other shards"     // shard_multi.go, shard_calls.go
	stageParked      stage = "waits for a leader"         // call_table.go
	stageForwarded   stage = "is at the leader"           // call_forward.go

	// Steps 3 and 4, on the leader. Nothing before stageInLog has an effect, so those stages may decline the call.
	stageSplit       stage = "waits while its queue changes its shard" // shard_split.go, shard_split_throttle.go
	stageConfirming  stage = "waits until reads are safe"              // request_confirm.go
	stagePolling     stage = "waits for messages"                      // request_long_poll.go
	stageWindow      stage = "waits for room in a window"              // request_window.go
	stageEnqueued    stage = "waits for its log entry"                 // request_propose.go
	stageInLog       stage = "is in the log"                           // request_propose.go, replica_apply.go
	stageReading     stage = "waits for messages from the disk"        // request_cold_read.go, request_read.go
	stageCopies      stage = "waits for its deliveries"                // request_publish.go
	stageDeadLetters stage = "waits for dead letters to arrive"        // request_receive.go

	// Step 6, on the first replica again.
	stageAnswered stage = "is answered"
)

// Step 1: the replica opens the call, and consults other shards if the request involves them.

// start opens and dispatches a call. A redirected call may first have to wait for a backup barrier.
func (s *service) start(c *Call) {
	s.open(c)
	switch {
	case c.barrier > max(s.calls.barrier, s.r.machine.Barrier()):
		s.passBarrier(c)
	default:
		s.dispatchCall(c)
	}
}

// open adds a call to the table, and determines its deadline and the format that it needs.
func (s *service) open(c *Call) {
	s.startClock(c)
	c.format = neededFormat(c.Request)
	c.holder = nil
	c.emptyAt = Position{}
	s.calls.add(c)
}

// dispatchCall routes an open call, after querying other shards if the request involves them.
func (s *service) dispatchCall(c *Call) {
	switch {
	case listsAllShards(c.Request):
		s.listAllShards(c)
	case namesOtherQueues(c.Request) && !c.redirected && !queue.IsImport(c.Request): // an import may restore the other queue later
		s.checkOtherQueues(c)
	default:
		s.route(c)
	}
}

// Step 2: the call travels to the leader, where it becomes an operation.

// route sends a call to the leader, local or remote, or parks it while there is none that can serve it.
func (s *service) route(c *Call) {
	s.fitToFormat(c)
	switch {
	case s.awaitsFormat(c):
		s.park(c)
	case !s.r.isServed() || !s.supports(c.format):
		c.respond(s, Result{Err: wire.ReasonNeedsUpgrade.Err()})
	case isFormatCheck(c.Request):
		c.respond(s, Result{Response: wire.Empty{}})
	case s.needsRedirect(c.Request) && !s.mayLackArrivals():
		c.respond(s, Result{Response: s.r.machine.Redirect(), At: s.r.position()})
	case s.r.env.Hooks != nil && namesOtherQueues(c.Request) && s.r.env.Hooks.Fires(hook.ParkChecked):
		s.park(c)
	case s.r.lead.leading:
		q := newOperation(request{req: c.Request, raw: s.encode(c), format: c.format, from: c, arrived: c.arrived})
		c.holder = q
		s.accept(q)
	case s.r.lead.leader != 0:
		s.forward(c)
	default:
		s.park(c)
	}
}

func (s *service) park(c *Call) {
	isFirst := s.calls.park(c)
	c.reached(s, stageParked)

	isNew := s.r.elapsed()-c.arrived-c.Waited < s.r.cfg.Tick/2
	if isFirst && isNew && s.r.isOutside() { // a new call need not wait for a tick
		s.seekLeader()
	}
}

// retryParked routes parked calls again, after a change of leader and at every tick.
func (s *service) retryParked() {
	for _, c := range s.calls.takeParked() {
		if c.isOpen() {
			s.route(c)
		}
	}
}

// forward sends a call to the leader.
func (s *service) forward(c *Call) {
	s.r.wake()

	f := &sentCall{call: c, to: s.r.lead.leader, term: s.r.lead.term, at: s.r.elapsed()}
	low := s.forwards.add(f)
	c.holder = f
	c.reached(s, stageForwarded)
	traceLink(s.r, c, forwardKey{s.r.boot, f.id})

	s.r.sendParts(f.to, newFrame(frameForward, &forwardFrame{
		term: f.term, boot: s.r.boot, id: f.id, low: low, age: uint64((f.at - c.arrived) / time.Millisecond), by: c.Request.By().Access,
	}), s.encode(c))
}

// receiveForward handles a forwarded call. It executes the call only if this replica leads the term that the frame names, because it
// detects duplicates for each term separately.
func (s *service) receiveForward(from topology.NodeID, f forwardFrame) error {
	req, err := queue.DecodeCommand(f.raw)
	if err != nil {
		return err
	}
	req.By().Access = f.by

	session := s.sessions.In(f.term, from, f.boot)
	if session == nil {
		// The records of that term are gone. This replica may have executed a duplicate of the call, so a rejection would be unsafe. Drop the
		// frame and let the call time out.
		s.r.probe(ProbeForwardStaleTerm)
		s.r.tracef(forwardKey{f.boot, f.id}, StepDecision, "is dropped: this replica has no record of leading term %d", f.term)
		return nil
	}

	if session.Has(f.id) {
		s.r.probe(ProbeForwardDuplicated)
		s.r.tracef(forwardKey{f.boot, f.id}, StepInfo, "is ignored as a duplicate")
		return nil
	}

	q := newOperation(request{
		req: req, raw: f.raw, format: neededFormat(req), from: &forwardedCall{from, f.boot, f.id, session},
		arrived: s.r.elapsed() - time.Duration(f.age)*time.Millisecond,
	})
	session.Begin(f.id, q)
	traceLink(s.r, forwardKey{f.boot, f.id}, q.base().from)
	session.Forget(f.low, s.r.env.Hooks)

	leadsTerm := s.r.lead.leads(f.term)
	isRejectedByHook := leadsTerm && longestWait(req) == 0 && s.r.env.Hooks.Fires(hook.RejectForward)
	if !leadsTerm || isRejectedByHook {
		s.r.probe(ProbeForwardToNonLeader)
		s.decline(q)
		return nil
	}

	if s.supports(q.base().format) {
		s.accept(q)
	} else { // the sender has applied an upgrade before this leader, whose disk may be slower than its quorum's
		s.decline(q)
	}
	return nil
}

// Step 3: the leader starts the operation. A read needs a confirmation, a command a log entry, and a receive either.

// accept serves an operation as soon as the leader is ready.
func (s *service) accept(q operation) {
	switch {
	case !s.r.lead.ready:
		q.base().from.reached(s, stageParked)
		s.awaitingReady = append(s.awaitingReady, q)
	case q.base().canceled:
		s.decline(q)
	case !s.supports(q.base().format):
		s.finish(q.base(), Result{Err: wire.ReasonNeedsUpgrade.Err()})
	case s.divert(q):
	default:
		q.serve(s)
	}
}

func (q *read) serve(s *service) { s.confirm(q) }

func (q *command) serve(s *service) {
	if err := s.admit(q.req); err != nil {
		q.reject(s, err)
		return
	}

	if queue.Grows(q.req) && s.throttle(q) {
		return
	}

	s.r.barrier = max(s.r.barrier, queue.BarrierOf(q.req))
	s.r.adoptLead(q.req)
	if !s.mayEnqueue(&q.request, q.raw) {
		return
	}

	if window, _, bytes := s.copyWindow(q); window != nil {
		since := s.r.clock.ticks
		s.withCapacity(window, q, bytes, nil, func(ticket *flow.Ticket) {
			s.enqueue(pending{q: q, raw: q.raw, tickets: ticketPair{output: ticket}, since: since})
		})
		return
	}
	s.enqueueAfterReads(q)
}

func (q *receive) serve(s *service) {
	s.polls.Arrive(&q.poll, q)
	if s.authorize(&q.request) != nil || !s.tryReceive(q) {
		s.confirm(q)
	}
}

// Step 4: the operation resumes once a quorum has confirmed the leader, or its entry is applied.

// confirmed responds from the applied state. If the response depends on time and a timer is due, it first waits for a tick command.
func (q *read) confirmed(s *service) {
	if s.divert(q) {
		return
	}

	if due, any := s.r.machine.NextDue(); readsTime(q.req) && any && due <= s.r.now() {
		q.asOf = s.r.now()
		s.awaitTick(q)
		return
	}
	q.respond(s)
}

// confirmed resumes a receive that found no messages. If the queue is still empty, a long poll starts waiting and a short poll returns.
func (q *receive) confirmed(s *service) {
	if s.divert(q) || s.tryReceive(q) {
		return
	}

	if !s.mayWait(q) {
		s.respondFromState(&q.request)
		return
	}

	q.emptyAt = s.r.position()
	s.startWaiting(q)
}

func (q *command) applied(s *service, res queue.Result, at Position) {
	switch result := (Result{Response: res.Response, Err: res.Err, At: at}); {
	case s.divertApplied(q, res):
	case len(res.Copies) > 0:
		s.holdPublish(q, result, res.Copies)
	default:
		s.finish(&q.request, result)
	}
}

// applied responds to a receive, unless it is a long poll that got no messages. Such a poll resumes waiting, and resolves the queue name
// again because the queue may have been deleted and recreated.
func (q *receive) applied(s *service, got queue.Result, at Position) {
	if s.divertApplied(q, got) {
		return
	}

	if got.Transferred != (queue.OutboxPosition{}) {
		q.deadLetters = got.Transferred
	}

	messages, ok := got.Response.(*wire.ReceiveMessageResponse)
	if !ok || len(messages.Messages) > 0 || q.canceled || !s.r.lead.ready || !s.mayWait(q) {
		s.respondToReceive(q, Result{Response: got.Response, Err: got.Err, At: at})
		return
	}

	s.r.probe(ProbeReceiveOvertaken)
	q.poll.Queue, _ = s.r.machine.Lookup(q.req.Resource().Name)
	q.emptyAt = at
	s.startWaiting(q)
	s.polls.Recheck(q.poll.Queue) // more messages may follow those that it dead-lettered
}

// Step 5: the leader returns the operation to its requester, with a result or without any effect.

// finish responds to a request. If the request was canceled, it releases any received messages instead.
func (s *service) finish(q *request, res Result) {
	if got, ok := res.Response.(*wire.ReceiveMessageResponse); ok && len(got.Messages) == 0 && s.r.lead.ready {
		s.r.machine.CountEmptyReceive(q.req.Resource().Name)
	}

	if q.canceled {
		q.ticket.Release()
		s.release(q.req, res)
		q.from.reroute(s, q.emptyAt)
		return
	}
	if IsRedirect(res) && s.endDelayedAttempt(q) {
		return
	}

	s.charge(q, res)
	q.from.deliver(s, res, q.ticket)
}

// decline returns an operation to its requester for rerouting. The operation must have had no effect, and must be unable to have one later.
func (s *service) decline(q operation) {
	s.r.tracef(q.base().from, StepInfo, "is declined without effect")
	if b := q.base(); !s.endDelayedAttempt(b) {
		b.from.reroute(s, b.emptyAt)
	}
}

// endDelayedAttempt is for a request that must move to another leader or shard, and reports whether it has rejected the request instead.
// A request that has already waited in flow control could time out if it waited again there. After the rejection, the replica that
// accepted the request retries with a new deadline.
func (s *service) endDelayedAttempt(q *request) bool {
	if !q.delayed || q.canceled {
		return false
	}
	q.from.deliver(s, Result{Err: noCapacity(q.req).Err()}, nil)
	return true
}

// deliver implements requester.
func (f *forwardedCall) deliver(s *service, res Result, ticket *flow.Ticket) {
	s.traceResult(f, &res)
	kind := frameReply
	size := 62
	if ticket != nil {
		kind = frameCreditedReply
		s.lend(credit.ID{Peer: f.node, Boot: f.boot, Call: f.id}, ticket)
	}

	if got, ok := res.Response.(*wire.ReceiveMessageResponse); ok { // growing a large frame would copy it
		size += flow.ResponseBytes(got) + messageFraming*len(got.Messages)
	}

	s.r.send(f.node, codec.Append(startFrame(kind, size), &replyFrame{boot: f.boot, id: f.id, result: res}))
	f.session.End(f.id)
}

// reroute implements requester: it sends a rejection, after which the forwarding replica may safely retry the call.
func (f *forwardedCall) reroute(s *service, emptyAt Position) {
	s.r.send(f.node, newFrame(frameReject, &rejectFrame{boot: f.boot, id: f.id, emptyAt: emptyAt}))
	f.session.End(f.id)
}

// receiveReply handles the leader's response to a forwarded call. It reports whether the response waits for memory; see holdResponse.
func (s *service) receiveReply(a replyFrame, then func()) (waits bool) {
	if a.boot != s.r.boot { // ids restart with the process, so the response would complete an unrelated call
		return false
	}

	f := s.forwards.take(a.id)
	switch {
	case f == nil:
	case f.call.isOpen():
		waits = s.holdResponse(f.call, a.result, then)
		f.call.respond(s, a.result)
	default:
		s.release(f.call.Request, a.result)
	}
	return waits
}

// receiveReject reroutes a forwarded call. A rejection guarantees that its sender has not executed the call and never will.
func (s *service) receiveReject(a rejectFrame) {
	if a.boot != s.r.boot {
		return
	}
	switch f := s.forwards.take(a.id); {
	case f == nil:
	case f.call.isOpen() && s.wasQueued(f) && !s.extend(f.call, delayBusyLink):
		f.call.respond(s, Result{Err: flow.RejectSend(s.r.cfg.Shard, f.call.Request)})
	default:
		f.call.reroute(s, a.emptyAt)
	}
}

// deliver implements requester.
func (c *Call) deliver(s *service, res Result, ticket *flow.Ticket) {
	if ticket != nil && !s.holdResponse(c, res, ticket.Release) {
		ticket.Release()
	}
	c.respond(s, res)
}

// reroute implements requester: the call goes to the next leader.
func (c *Call) reroute(s *service, emptyAt Position) {
	if !c.isOpen() {
		return
	}

	if emptyAt != (Position{}) {
		c.emptyAt = emptyAt
	}
	if s.r.lead.leading {
		s.route(c)
	} else {
		s.park(c)
	}
}

// Step 6: the call ends, with its result, at its deadline, or because its client has left.

// respond completes a call, unless the leader had no capacity and the call may try again.
func (c *Call) respond(s *service, res Result) {
	s.traceResult(c, &res)
	if res.Err.Reason() == noCapacity(c.Request) && s.extend(c, delayNoCapacity) {
		s.park(c)
		return
	}

	c.reached(s, stageAnswered)
	s.calls.remove(c)
	if redirect, is := res.Response.(*queue.Redirect); is {
		c.redirected = true
		c.barrier = max(c.barrier, redirect.Barrier)
	}
	c.Done(res)
}

// expireCalls ends the calls whose deadline has passed.
func (s *service) expireCalls() {
	now := s.r.elapsed()
	s.calls.each(func(c *Call) {
		switch {
		case !s.hasExpired(c, now):
		case c.holder == nil && c.emptyAt != (Position{}):
			// The previous leader found the queue empty and no new leader has the call, so an empty response is still linearizable.
			s.abandon(c, Result{Response: &wire.ReceiveMessageResponse{}, At: c.emptyAt})
		case c.holder == nil && s.r.awaitsUpgrade():
			s.abandon(c, Result{Err: wire.ReasonNeedsUpgrade.Err()})
		default:
			res := Result{Err: wire.ReasonLeaderTimeout.Err(s.r.cfg.Shard)}
			res.Err.LeaderLost = now < c.deadline
			res.Err.Waited = now - c.arrived
			s.abandon(c, res)
		}
	})

	s.forwards.forget(now)
}

// cancel ends a call whose client has disconnected.
func (s *service) cancel(c *Call) {
	if c.isOpen() {
		s.abandon(c, Result{Err: wire.ReasonDisconnected.Err()})
	}
}

// abandon completes a call whose request may still execute.
func (s *service) abandon(c *Call, res Result) {
	s.traceResult(c, &res)
	s.calls.remove(c)
	c.Trace = nil // the caller owns the trace after Done
	if c.holder != nil {
		c.holder.drop(s)
	}
	c.Done(res)
}
