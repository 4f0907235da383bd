package replica

import (
	"slices"
	"time"

	"sqsd/node/admission/flow"
	"sqsd/node/queue"
	"sqsd/node/replica/internal/polls"
	"sqsd/wire"
)

// receive is a ReceiveMessage operation. If messages are visible, it is proposed like a command. Otherwise it needs no log entry: it is
// confirmed like a read, and then returns empty or waits for messages (request_long_poll.go).
type receive struct {
	request
	poll        polls.Poll[*receive]
	deadLetters queue.OutboxPosition // covers the dead letters that this receive sent to another shard
}

func (q *receive) message() *wire.ReceiveMessageRequest { return q.req.(*wire.ReceiveMessageRequest) }

// tryReceive enqueues a receive if its queue has visible messages, or if it retries an earlier attempt. If all visible messages are
// reserved, or an earlier poll is waiting, a long poll waits instead. It returns false, without doing either,
// if the queue is missing or empty.
func (s *service) tryReceive(q *receive) bool {
	req := q.message()
	id, ok := s.r.machine.Lookup(req.Name)
	if !ok {
		return false
	}

	q.poll.Queue = id
	q.poll.End = q.arrived + time.Duration(req.WaitTimeSeconds.Or(s.r.machine.WaitSeconds(id)))*time.Second

	visible := s.r.machine.Visible(id)
	allReserved := visible > 0 && visible <= s.polls.Reserved(id)
	switch {
	case s.r.machine.IsRetry(req):
		s.enqueueReceive(q, int(req.MaxNumberOfMessages.Or(1)), 0)
	case visible == 0 && !s.visibleByNow(id):
		return false
	case (allReserved || s.polls.HasEarlier(&q.poll)) && s.r.elapsed() < q.poll.End && !s.repeatsAttemptInFlight(req):
		q.emptyAt = Position{}
		s.startWaiting(q)
	default:
		s.enqueueReceive(q, int(req.MaxNumberOfMessages.Or(1)), 0)
	}
	return true
}

// repeatsAttemptInFlight reports whether a FIFO receive retries one that is not applied yet. It must follow that attempt in the log: in a
// wait list, nothing would wake it for the messages that the attempt takes.
func (s *service) repeatsAttemptInFlight(req *wire.ReceiveMessageRequest) bool {
	if req.ReceiveRequestAttemptID == "" || !wire.IsFIFO(req.Name) {
		return false
	}
	isSameAttempt := func(c pending) bool {
		other, ok := c.q.base().req.(*wire.ReceiveMessageRequest)
		return ok && other.Name == req.Name && other.ReceiveRequestAttemptID == req.ReceiveRequestAttemptID
	}
	return slices.ContainsFunc(s.proposer.inFlight, func(e ownEntry) bool { return slices.ContainsFunc(e.commands, isSameAttempt) })
}

// visibleByNow reports whether advancing queue time to the leader's time would make a message in the queue visible.
func (s *service) visibleByNow(id queue.ID) bool {
	due, ok := s.r.machine.NextVisible(id)
	return ok && due <= s.r.now()
}

// enqueueReceive enqueues a receive for at most n messages once the response window has capacity, and returns how many messages the receive
// reserves for now. incoming is the size of each message that is anticipated, or 0.
func (s *service) enqueueReceive(q *receive, n, incoming int) int {
	window := s.responseWindow(&q.request)
	readWindow, readCost := s.readWindow(q.poll.Queue)
	stored, mean, _ := s.r.machine.MessageSizes(q.poll.Queue)
	n = s.portion(window, q, n, mean)
	n = s.portion(readWindow, q, n, 2*readCost) // a small portion also pays for the index of its groups

	raw := q.raw
	if int32(n) != q.message().MaxNumberOfMessages.Or(1) {
		raw = queue.AppendCommand(nil, queue.Reduced(q.message(), n, s.r.shardFormat()))
	}

	if !s.mayEnqueue(&q.request, raw) {
		return 0
	}

	before := s.polls.Reserved(q.poll.Queue)
	reserve := func() reservation { return s.polls.Reserve(q.poll.Queue, n) }
	since := s.r.elapsed()
	reached := min(stored, max(n, s.r.machine.ExpectedMoves(q.poll.Queue, s.r.now())))
	s.withCapacity(window, q, max(s.expectedBytes(q.poll.Queue, n), n*incoming), reserve, func(output *flow.Ticket) {
		w := s.withCapacity(readWindow, q, reached*readCost, reserve, func(reads *flow.Ticket) {
			s.enqueue(pending{q: q, raw: raw, reserved: reserve(), tickets: ticketPair{output, reads}})
		})
		if w != nil {
			w.follow(output, since)
		}
	})
	return s.polls.Reserved(q.poll.Queue) - before
}

// mayWait reports whether a receive's queue exists and its wait time has not elapsed.
func (s *service) mayWait(q *receive) bool {
	_, ok := s.r.machine.Lookup(q.req.Resource().Name)
	return ok && s.r.elapsed() < q.poll.End
}

// drop ends a long poll at once, so that it takes no message for a client that has gone.
func (q *receive) drop(s *service) {
	q.canceled = true
	if q.poll.IsWaiting() {
		s.polls.Remove(&q.poll)
		s.decline(q)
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
	if s.r.machine.Settled(q.deadLetters) {
		s.finish(&q.request, res)
		return
	}

	s.r.probe(ProbeResponseHeld)
	s.charge(&q.request, res)
	q.from.reached(s, stageDeadLetters)
	s.held = append(s.held, heldResponse{q, res, s.holdUntil(q, res)})
}

// holdUntil returns the deadline of a held response: deadLetterWait from now, or from the end of the receive's wait time if
// that is earlier. The visibility timeout of the received messages is already running, so the delay is also capped at a tenth of it.
func (s *service) holdUntil(q *receive, res Result) time.Duration {
	until := min(s.r.elapsed(), q.poll.End) + s.r.cfg.deadLetterWait()
	if got, ok := res.Response.(*wire.ReceiveMessageResponse); ok && len(got.Messages) > 0 {
		timeout := q.message().VisibilityTimeout.Or(s.r.machine.VisibilitySeconds(q.poll.Queue))
		until = min(until, s.r.elapsed()+time.Duration(timeout)*time.Second/10)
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
		isOver := !s.r.lead.ready || h.q.canceled || s.r.elapsed() >= h.until
		switch {
		case !isOver && !s.r.machine.Settled(h.q.deadLetters):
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
