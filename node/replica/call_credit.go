package replica

import (
	"slices"
	"time"

	"sqsd/node/admission/flow"
	"sqsd/node/codec"
	"sqsd/node/task/hook"
	"sqsd/node/topology"
)

// A response with messages stays charged to the leader's response window until it fits in the memory of the node that responds, which then
// returns the credit. Slow clients therefore fill that memory first, then the window, and then the leader stops taking messages for them.
//
// Between nodes the credit is a lease, because frames are lost and nodes crash. The responding node renews it while it lacks the memory.

// creditTable tracks the credit of forwarded responses.
type creditTable struct {
	lent  map[creditID]*lease // as the leader: the responses that are still charged to a window
	order []*lease            // every lease in lent, oldest first; may also hold leases that have ended
	owed  []creditID          // as the responding node: the responses that wait for memory, whose leases it renews
}

// creditID identifies a forwarded call, and the node at its other end.
type creditID struct {
	peer     topology.NodeID
	boot, id uint64
}

// lease is the charge of one forwarded response.
type lease struct {
	creditID
	ticket *flow.Ticket  // nil once the lease has ended
	until  time.Duration // when it ends, unless it is renewed
}

// creditFrame is the body of frameCredit.
type creditFrame struct {
	boot, id uint64
	renews   bool // the sender keeps the credit instead of returning it
}

// Code implements codec.Record.
func (f *creditFrame) Code(c *codec.Coder) {
	c.Uints(&f.boot, &f.id)
	c.Bool(&f.renews)
}

// charge charges a response to its window, unless that is done already.
func (s *service) charge(q *request, res Result) {
	if q.ticket != nil {
		return
	}
	if bytes := flow.ResponseBytes(res.Response); bytes > 0 {
		if window := s.responseWindow(q); window != nil {
			q.ticket = window.Charge(q.req.Resource().Name, bytes)
		}
	}
}

// holdResponse claims memory for a call's response, and reports whether the claim has to wait. If so, it calls then once that has ended.
func (s *service) holdResponse(c *Call, res Result, then func()) (waits bool) {
	bytes := flow.ResponseBytes(res.Response)
	if bytes == 0 || s.r.cfg.Flow == nil {
		return false
	}

	memory := s.r.cfg.Flow.ResponseMemory()
	name := c.Request.Resource().Name
	c.Memory = s.tryPool(hook.WithholdCredit, memory, name, bytes)
	if c.Memory != nil {
		return false
	}

	s.r.probe(ProbeCreditWithheld)
	c.Memory = memory.Wait(name, bytes, s.r.later(then))
	return true
}

func (s *service) lend(id creditID, ticket *flow.Ticket) {
	t := &s.credits
	l := &lease{id, ticket, s.r.elapsed() + s.r.cfg.CallTimeout}
	t.lent[id] = l
	t.order = append(t.order, l)
}

// receiveCreditedReply handles a response whose credit this node must return, even if no call waits for it.
func (s *service) receiveCreditedReply(from topology.NodeID, a replyFrame) {
	t := &s.credits
	id := creditID{from, a.boot, a.id}
	settle := func() {
		t.owed = slices.DeleteFunc(t.owed, func(other creditID) bool { return other == id })
		s.sendCredit(id, false)
	}

	switch {
	case slices.Contains(t.owed, id): // a duplicate
	case s.receiveReply(a, settle):
		t.owed = append(t.owed, id)
	default:
		s.sendCredit(id, false)
	}
}

func (s *service) sendCredit(id creditID, renews bool) {
	s.r.send(id.peer, s.r.coder.Append(startFrame(frameCredit, 22), &creditFrame{id.boot, id.id, renews}))
}

func (s *service) receiveCredit(from topology.NodeID, f creditFrame) {
	switch l := s.credits.lent[creditID{from, f.boot, f.id}]; {
	case l == nil:
	case f.renews:
		l.until = s.r.elapsed() + s.r.cfg.CallTimeout
	default:
		s.endLease(l)
	}
}

func (s *service) endLease(l *lease) {
	delete(s.credits.lent, l.creditID)
	l.ticket.Release()
	l.ticket = nil
}

// tickCredits renews the credit that this node owes, and reclaims what it has lent to nodes that no longer renew it.
func (s *service) tickCredits() {
	t := &s.credits
	now := s.r.elapsed()
	for _, id := range t.owed {
		s.sendCredit(id, true)
	}

	t.order = slices.DeleteFunc(t.order, func(l *lease) bool {
		if l.ticket != nil && now >= l.until {
			s.r.probe(ProbeCreditExpired)
			s.endLease(l)
		}
		return l.ticket == nil
	})
}
