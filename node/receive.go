package node

import (
	"time"

	"sqsd/node/queue"
	"sqsd/wire"
)

// receive is a ReceiveMessage at the leader. If there is something to receive it becomes a command. If not it needs no entry in the log:
// its emptiness is confirmed like a read, and then it is answered, or waits for messages (polls.go).
type receive struct {
	request
	order     uint64               // of arrival among the leader's receives
	queueID   queue.ID             // of the queue that has its name now
	end       time.Duration        // of its wait
	heapIndex int                  // in the heap of ends; -1 if it does not wait
	departed  queue.OutboxPosition // messages that it has moved to a dead-letter queue of another shard
}

func (q *receive) message() *wire.ReceiveMessageRequest { return q.req.(*wire.ReceiveMessageRequest) }

func (q *receive) serve(s *service) {
	if q.order == 0 {
		s.polls.order++
		q.order = s.polls.order
	}
	if s.authorize(&q.request) != nil || !s.tryReceive(q) {
		s.confirm(q)
	}
}

// tryReceive goes on with a receive if its queue has visible messages, and says whether it did. If all of them are reserved, the
// receive waits; else it is to be proposed.
func (s *service) tryReceive(q *receive) bool {
	req := q.message()
	id, ok := s.machine.Lookup(req.Name)
	if !ok {
		return false
	}
	q.queueID = id
	q.end = q.arrived + time.Duration(req.WaitTimeSeconds.Or(s.machine.WaitSeconds(id)))*time.Second
	visible := s.machine.Visible(id)
	switch {
	case s.machine.IsRetry(req):
		s.take(q, int(req.MaxNumberOfMessages.Or(1)))
	case visible == 0 && !s.visibleByNow(id):
		return false
	case visible > 0 && visible <= s.polls.reservedOf(id) && s.elapsed() < q.end:
		q.emptyAt = Position{}
		s.startWaiting(q)
	default:
		s.take(q, int(req.MaxNumberOfMessages.Or(1)))
	}
	return true
}

// visibleByNow says whether a message of the queue becomes visible as soon as the replicated time advances to now.
func (s *service) visibleByNow(id queue.ID) bool {
	due, ok := s.machine.NextVisible(id)
	return ok && due <= s.now()
}

// take puts a receive in line for the log, to take at most n messages, which are reserved for it. It says whether there was room.
func (s *service) take(q *receive, n int) bool {
	raw := q.raw
	if int32(n) != q.message().MaxNumberOfMessages.Or(1) {
		limited := *q.message()
		limited.MaxNumberOfMessages = wire.Int(int32(n))
		raw = queue.AppendCommand(nil, &limited)
	}
	if !s.mayEnqueue(&q.request, raw) {
		return false
	}
	s.enqueue(pending{q: q, raw: raw, reserved: s.polls.reserve(q.queueID, n)})
	return true
}

// confirmed goes on with a receive that found nothing. It waits if its client wants a long poll.
func (q *receive) confirmed(s *service) {
	if s.divert(q) || s.tryReceive(q) {
		return
	}
	if !s.mayWait(q) {
		s.respondFromState(&q.request)
		return
	}
	q.emptyAt = s.position()
	s.startWaiting(q)
}

// mayWait says whether a receive has its queue and time to wait for messages.
func (s *service) mayWait(q *receive) bool {
	_, ok := s.machine.Lookup(q.req.Resource().Name)
	return ok && s.elapsed() < q.end
}

// applied answers a receive that has found messages. Another one waits on, for the queue that has the name now: the queue that it was
// proposed for may have been deleted.
func (q *receive) applied(s *service, got queue.Result, at Position) {
	if s.divertApplied(q, got) {
		return
	}
	if got.Transferred != (queue.OutboxPosition{}) {
		q.departed = got.Transferred
	}
	messages, ok := got.Response.(*wire.ReceiveMessageResponse)
	if !ok || len(messages.Messages) > 0 || q.canceled || !s.lead.ready || !s.mayWait(q) {
		s.respondToReceive(q, Result{Response: got.Response, Err: got.Err, At: at})
		return
	}
	s.probe(ProbeReceiveOvertaken)
	q.queueID, _ = s.machine.Lookup(q.req.Resource().Name)
	q.emptyAt = at
	s.startWaiting(q)
	s.polls.recheck = append(s.polls.recheck, q.queueID) // there may be more behind those that it moved to a dead-letter queue
}

// drop implements holder.
func (q *receive) drop(s *service) {
	q.canceled = true
	if q.heapIndex >= 0 {
		s.stopWaiting(q)
		s.giveBack(q)
	}
}

// heldResponse is the delayed response to a receive that moved messages to a dead-letter queue in another shard. A client that reads that
// queue after the response should find them, as if both queues shared a shard. So the response, which is built when the receive is applied,
// waits for the transfer. The wait is bounded, because the other shard may have no leader.
type heldResponse struct {
	q      *receive
	result Result
	until  time.Duration
}

// respondToReceive responds to a receive, immediately or once its dead letters have arrived.
func (s *service) respondToReceive(q *receive, res Result) {
	if s.machine.Settled(q.departed) {
		s.finish(&q.request, res)
		return
	}
	s.probe(ProbeResponseHeld)
	q.from.reached(s, "waits for dead letters to arrive")
	s.held = append(s.held, heldResponse{q, res, s.holdUntil(q, res)})
}

// holdUntil is how long an answer may be held back: a fifth of Config.CallTimeout after the receive's wait time. The
// visibility timeouts of the messages in the answer run meanwhile, and their consumer needs that time. So at most a tenth of
// it is used.
func (s *service) holdUntil(q *receive, res Result) time.Duration {
	until := min(s.elapsed(), q.end) + s.cfg.CallTimeout/5
	if got, ok := res.Response.(*wire.ReceiveMessageResponse); ok && len(got.Messages) > 0 {
		timeout := q.message().VisibilityTimeout.Or(s.machine.VisibilitySeconds(q.queueID))
		until = min(until, s.elapsed()+time.Duration(timeout)*time.Second/10)
	}
	return until
}

// sendHeldResponses sends the held responses that need not wait any longer: all of them on a non-leader, since only a leader transfers
// messages. An empty receive is retried if messages are visible now, because the other shard may have rejected its dead letters.
func (s *service) sendHeldResponses() {
	s.releasePublishes()
	held := s.held
	s.held = nil
	for _, h := range held {
		isOver := !s.lead.ready || h.q.canceled || s.elapsed() >= h.until
		switch {
		case !isOver && !s.machine.Settled(h.q.departed):
			s.held = append(s.held, h)
		case isOver || !h.isEmpty() || !s.tryReceive(h.q):
			s.finish(&h.q.request, h.result)
		}
	}
}

func (h *heldResponse) isEmpty() bool {
	got, ok := h.result.Response.(*wire.ReceiveMessageResponse)
	return ok && len(got.Messages) == 0
}
