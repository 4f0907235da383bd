package replica

import (
	"slices"

	"sqsd/node/admission/flow"
	"sqsd/node/codec"
	"sqsd/node/replica/internal/credit"
	"sqsd/node/task/hook"
	"sqsd/node/topology"
)

// A response with messages stays charged to the leader's response window until it fits in the memory of the node that responds, which then
// returns the credit. Slow clients therefore fill that memory first, then the window, and then the leader stops taking messages for them.
// Package credit tracks the charge of a forwarded response.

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

// lend keeps a forwarded response charged to its window, until the responding node returns the credit.
func (s *service) lend(id credit.ID, ticket *flow.Ticket) {
	s.credits.Lend(id, ticket, s.r.elapsed()+s.r.cfg.CallTimeout)
}

// receiveCreditedReply handles a response whose credit this node must return, even if no call waits for the response.
func (s *service) receiveCreditedReply(from topology.NodeID, a replyFrame) {
	id := credit.ID{Peer: from, Boot: a.boot, Call: a.id}
	settle := func() {
		s.credits.Settle(id)
		s.sendCredit(id, false)
	}

	switch {
	case slices.Contains(s.credits.Owed(), id): // a duplicate
	case s.receiveReply(a, settle):
		s.credits.Owe(id)
	default:
		s.sendCredit(id, false)
	}
}

func (s *service) sendCredit(id credit.ID, renews bool) {
	s.r.send(id.Peer, s.r.coder.Append(startFrame(frameCredit, 22), &creditFrame{id.Boot, id.Call, renews}))
}

func (s *service) receiveCredit(from topology.NodeID, f creditFrame) {
	id := credit.ID{Peer: from, Boot: f.boot, Call: f.id}
	if f.renews {
		s.credits.Renew(id, s.r.elapsed()+s.r.cfg.CallTimeout)
	} else {
		s.credits.Return(id).Release()
	}
}

// tickCredits renews the leases that this node owes, and reclaims the credit from nodes that no longer renew theirs.
func (s *service) tickCredits() {
	for _, id := range s.credits.Owed() {
		s.sendCredit(id, true)
	}
	for _, ticket := range s.credits.Expire(s.r.elapsed()) {
		s.r.probe(ProbeCreditExpired)
		ticket.Release()
	}
}
