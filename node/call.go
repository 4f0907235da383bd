package node

import (
	"bytes"
	"time"

	"sqsd/node/codec"
	"sqsd/node/flow"
	"sqsd/node/hook"
	"sqsd/node/queue"
	"sqsd/wire"
)

// callState is the replica's bookkeeping for a call, from submission to response.
type callState struct {
	arrived    time.Duration // arrival time, on the monotonic clock
	deadline   time.Duration // when the call times out
	holder     holder        // the call's current owner; nil while it waits for a leader
	emptyAt    Position      // where a leader last found the queue empty for this receive; zero if none has
	barrier    uint64        // the highest barrier of the shards that have redirected the call
	prev, next *Call         // links in callTable; non-nil exactly while the call is open
}

// holder is the current owner of a call: a local operation, a sentCall or shardCalls. It either completes the call or reroutes it.
type holder interface {
	// drop notifies the holder that the client has stopped waiting. The request may still execute.
	drop(*service)
}

// callTable holds the open calls in order of arrival. Deadlines are checked in this order.
type callTable struct {
	head    Call    // sentinel of a circular list
	parked  []*Call // calls waiting for a leader
	barrier uint64  // the highest barrier passed on behalf of a call; a non-member cannot read it from its state
}

func (t *callTable) init() { t.head.prev, t.head.next = &t.head, &t.head }

func (t *callTable) add(c *Call) {
	c.prev, c.next = t.head.prev, &t.head
	c.prev.next, c.next.prev = c, c
}

func (t *callTable) remove(c *Call) {
	c.prev.next, c.next.prev = c.next, c.prev
	c.prev, c.next = nil, nil
}

func (t *callTable) isEmpty() bool { return t.head.next == &t.head }

// each calls f for every open call in order of arrival. f may complete the call that it is given.
func (t *callTable) each(f func(*Call)) {
	for c := t.head.next; c != &t.head; {
		next := c.next
		f(c)
		c = next
	}
}

func (c *Call) isOpen() bool { return c.next != nil }

// start opens and dispatches a call. A redirected call may first have to wait for a backup barrier.
func (s *service) start(c *Call) {
	switch {
	case !s.open(c):
	case c.barrier > max(s.calls.barrier, s.machine.Barrier()):
		s.passBarrier(c)
	default:
		s.dispatchCall(c)
	}
}

// dispatchCall routes an open call, after querying other shards if the request involves them.
func (s *service) dispatchCall(c *Call) {
	switch {
	case listsAllShards(c.Request):
		s.listAllShards(c)
	case namesOtherQueues(c.Request) && !queue.IsImport(c.Request): // an import may restore the other queue later
		s.checkOtherQueues(c)
	default:
		s.route(c)
	}
}

// open adds a call to the table and sets its deadline. It rejects the call and returns false if the shard's format does not support it.
func (s *service) open(c *Call) bool {
	if c.arrived == 0 { // a call redirected from another shard keeps its arrival time
		c.arrived = s.elapsed()
	}
	c.holder, c.emptyAt = nil, Position{}
	c.deadline = max(c.deadline, c.arrived+s.cfg.CallTimeout+longestWait(c.Request)) // retryForRoom may have extended it
	s.calls.add(c)
	if s.isTooNew(c) && !s.awaitsUpgrade(c) {
		c.respond(s, Result{Err: wire.ReasonNeedsUpgrade.Err()})
	}
	return c.isOpen()
}

// supports reports whether the shard's format supports a request. A node outside the shard cannot tell, so the leader checks again.
func (s *service) supports(req wire.Request) bool {
	return Format(queue.MinFormat(req)) <= s.shardFormat()
}

func (s *service) isTooNew(c *Call) bool {
	return !s.supports(c.Request) && (!s.isOutside() || queue.OlderMisapplies(c.Request))
}

// awaitsUpgrade reports whether a client's request should wait for a format upgrade instead of failing. A new cluster serves clients a few
// ticks before it is upgraded.
func (s *service) awaitsUpgrade(c *Call) bool {
	waits := c.Request.Resource().Kind == wire.TopicKind || queue.OlderMisapplies(c.Request)
	return waits && (s.lead.leader == 0 || s.elapsed()-c.arrived < s.cfg.CallTimeout/5)
}

// longestWait returns an upper bound on a request's long-poll time. The queue's default is not known here, so the maximum is assumed.
func longestWait(req wire.Request) time.Duration {
	if r, ok := req.(*wire.ReceiveMessageRequest); ok {
		return time.Duration(r.WaitTimeSeconds.Or(wire.MaxWaitTimeSeconds)) * time.Second
	}
	return 0
}

// route sends a call to the leader, local or remote, or parks it while there is none.
func (s *service) route(c *Call) {
	switch {
	case s.isTooNew(c) && s.awaitsUpgrade(c):
		s.refreshFormat(c.Request)
		s.park(c)
	case s.isTooNew(c):
		c.respond(s, Result{Err: wire.ReasonNeedsUpgrade.Err()})
	case s.hasMoved(c.Request):
		c.respond(s, Result{Response: s.machine.Redirect(), At: s.position()})
	case s.env.Hooks != nil && namesOtherQueues(c.Request) && s.env.Hooks.Fires(hook.ParkChecked):
		s.park(c)
	case s.lead.leading:
		q := newOperation(request{req: c.Request, raw: bytes.Clone(s.encode(c.Request)), from: c, arrived: c.arrived})
		c.holder = q
		s.accept(q)
	case s.lead.leader != 0:
		s.refreshFormat(c.Request)
		s.forward(c)
	default:
		s.park(c)
	}
}

// encode encodes a request for the shard's leader. Older formats cannot carry every field, so the caller must know the leader, and with it
// the shard's format. The result is scratch space, which the caller must copy.
func (s *service) encode(req wire.Request) []byte {
	if s.shardFormat() < codec.FormatSendAttempts && s.upgradeTerm != s.lead.term {
		req.By().Attempt = wire.Attempt{}
	}
	queue.Downgrade(req, s.shardFormat())
	s.encodeBuf = queue.AppendCommand(s.encodeBuf[:0], req)
	return s.encodeBuf
}

func (s *service) park(c *Call) {
	c.holder = nil
	c.reached(s, stageParked)
	s.calls.parked = append(s.calls.parked, c)
	if len(s.calls.parked) == 1 && s.isOutside() && s.elapsed()-c.arrived < s.cfg.Tick/2 { // a new call need not wait for the next tick
		s.seekLeader()
	}
}

// retryParked routes parked calls again, after a change of leader and at every tick.
func (s *service) retryParked() {
	parked := s.calls.parked
	s.calls.parked = nil
	for _, c := range parked {
		if c.isOpen() {
			s.route(c)
		}
	}
}

// deliver implements requester.
func (c *Call) deliver(s *service, res Result, credit *flow.Ticket) {
	if credit != nil && !s.holdResponse(c, res, credit.Release) {
		credit.Release()
	}
	c.respond(s, res)
}

// respond completes a call.
func (c *Call) respond(s *service, res Result) {
	s.traceResult(c, &res)
	if s.retryForRoom(c, res) {
		return
	}
	c.reached(s, stageAnswered)
	s.calls.remove(c)
	if redirect, is := res.Response.(*queue.Redirect); is {
		c.barrier = max(c.barrier, redirect.Barrier)
	}
	c.Done(res)
}

// reroute implements requester: the call goes to the next leader.
func (c *Call) reroute(s *service, emptyAt Position) {
	if !c.isOpen() {
		return
	}
	if emptyAt != (Position{}) {
		c.emptyAt = emptyAt
	}
	if s.lead.leading {
		s.route(c)
	} else {
		s.park(c)
	}
}

// reached implements requester.
func (c *Call) reached(s *service, stage string) {
	s.traceStage(c, stage)
	if c.Trace != nil {
		*c.Trace = append(*c.Trace, Step{stage, s.elapsed()})
	}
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

// expireCalls ends the calls whose deadline has passed.
func (s *service) expireCalls() {
	now := s.elapsed()
	s.calls.each(func(c *Call) {
		sent, isSent := c.holder.(*sentCall)
		switch {
		case now < c.deadline && !(isSent && sent.isOverdue(now) && !s.mayBeInTransit(sent, now)):
		case isSent && s.mayAwaitRoom(sent, now):
		case c.holder == nil && c.emptyAt != (Position{}):
			// The previous leader found the queue empty and no new leader has the call, so an empty response is still linearizable.
			s.abandon(c, Result{Response: &wire.ReceiveMessageResponse{}, At: c.emptyAt})
		default:
			res := Result{Err: wire.ReasonLeaderTimeout.Err(s.cfg.Shard)}
			res.Err.LeaderLost = now < c.deadline
			s.abandon(c, res)
		}
	})
	s.forwards.forget(now)
}

// release makes the messages that were received for a disconnected client visible again. It skips a FIFO receive with a
// ReceiveRequestAttemptId, because the client may have obtained the same messages by retrying.
func (s *service) release(req wire.Request, res Result) {
	got, ok := res.Response.(*wire.ReceiveMessageResponse)
	if !ok || len(got.Messages) == 0 {
		return
	}
	receive := req.(*wire.ReceiveMessageRequest)
	if wire.IsFIFO(receive.Name) && receive.ReceiveRequestAttemptID != "" {
		s.probe(ProbeKeptForRetry)
		return
	}
	s.probe(ProbeMessagesReleased)
	cmd := &queue.ReleaseCommand{QueueName: receive.Name}
	for _, m := range got.Messages {
		cmd.Handles = append(cmd.Handles, m.ReceiptHandle)
	}
	s.submitRelease(cmd, releaseAttempts)
}

// releaseAttempts lets a release outlast a failover. The command is idempotent.
const releaseAttempts = 3

func (s *service) submitRelease(cmd *queue.ReleaseCommand, attempts int) {
	s.start(&Call{Request: cmd, Done: func(res Result) {
		if IsRedirect(res) {
			s.callShard(&shardCalls{}, s.cfg.next(cmd, s.cfg.Shard), cmd, func(Result) {})
		} else if res.Err != nil && res.Err.Code == wire.ServiceUnavailable && attempts > 1 {
			s.submitRelease(cmd, attempts-1)
		}
	}})
}

// Release is for the host, when a receive's response has provably not reached its client. It makes the messages visible again.
func (r *Replica) Release(req wire.Request, resp wire.Response) {
	r.completions = append(r.completions, func() { r.service.release(req, Result{Response: resp}) })
}
