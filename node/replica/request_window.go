package replica

import (
	"time"

	"sqsd/node/admission/flow"
	"sqsd/node/queue"
	"sqsd/node/task/hook"
	"sqsd/wire"
)

// A leader takes or reads messages only after reserving capacity in the response window of the node that will respond. Once the
// response exists, its actual size replaces the reservation (call_credit.go).

// windowWait is an operation that waits for capacity in a window.
type windowWait struct {
	q        operation // nil once the wait has ended
	line     line
	ticket   *flow.Ticket  // its place in the line, and then its capacity
	held     *flow.Ticket  // its capacity in an earlier window; may be nil
	reserved reservation   // the messages that a receive keeps from other polls; zero once the line has stalled
	since    time.Duration // when it began to wait, for this window or the earlier one
}

// follow makes this wait the second of an operation that has a ticket in another window. Both waits share one time limit.
func (w *windowWait) follow(held *flow.Ticket, since time.Duration) { w.held, w.since = held, since }

// line identifies the operations of one queue that wait for one window.
type line struct {
	window *flow.Pool
	queue  string
}

// noCapacity is the reason for rejecting a request that has waited too long. The responding node tries again for a while; see
// service.extend.
func noCapacity(req wire.Request) wire.Reason {
	if wire.IsSend(req) {
		return wire.ReasonDeliveryWindow
	}
	return wire.ReasonResponseWindow
}

// responseWindow returns the window that covers a request's response, or nil if there is none.
func (s *service) responseWindow(q *request) *flow.Pool {
	if s.r.cfg.Flow == nil {
		return nil
	}
	if f, isForwarded := q.from.(*forwardedCall); isForwarded {
		return s.r.cfg.Flow.ResponseWindow(f.node)
	}
	return s.r.cfg.Flow.ResponseWindow(s.r.cfg.Node)
}

// portion returns how many of n messages a receive may take, if each needs size bytes of a window.
func (s *service) portion(window *flow.Pool, q *receive, n, size int) int {
	if window == nil || n == 1 {
		return n
	}

	portion := window.Portion(n, size)
	if portion == n || s.r.machine.IsRetry(q.message()) { // a retry returns all its messages again
		return n
	}
	s.r.probe(ProbeResponseReduced)
	return portion
}

// expectedBytes returns the capacity to reserve for n messages, whose sizes are unknown until they are read. A quarter of the worst case
// bounds the error, and keeps a rare large message from slowing a queue of small ones.
func (s *service) expectedBytes(id queue.ID, n int) int {
	stored, mean, largest := s.r.machine.MessageSizes(id)
	return min(n, stored) * max(mean, largest/4)
}

// withCapacity calls then, at once or later, with a ticket that it must release. Until then the operation keeps its reservation, so that a
// short wait wakes no other long poll. In a line that has stalled for a tick it does not, which leaves the messages to other nodes.
// The result is nil if the operation does not wait.
func (s *service) withCapacity(window *flow.Pool, q operation, bytes int, reserve func() reservation, then func(*flow.Ticket)) *windowWait {
	if window == nil {
		then(nil)
		return nil
	}

	name := q.base().req.Resource().Key()
	if ticket := s.tryPool(hook.FullWindow, window, name, bytes); ticket != nil {
		then(ticket)
		return nil
	}

	s.r.probe(ProbeCapacityAwaited)
	q.base().from.reached(s, stageWindow)
	w := &windowWait{q: q, line: line{window, name}, since: s.r.elapsed()}
	if reserve != nil && !s.stalledLines[w.line] {
		w.reserved = reserve()
	}
	s.windowWaits = append(s.windowWaits, w)

	w.ticket = window.Wait(name, bytes, s.r.later(func() {
		if w.q != nil {
			w.q = nil
			then(w.ticket)
			s.polls.Unreserve(w.reserved)
		}
	}))
	return w
}

// tryPool is [flow.Pool.Try] with a hook.
func (s *service) tryPool(full hook.Point, pool *flow.Pool, name string, bytes int) *flow.Ticket {
	if s.r.env.Hooks.Fires(full) {
		return nil
	}
	return pool.Try(name, bytes)
}

// endWindowWaits ends the waits that have expired or were canceled, and all of them on a non-leader.
func (s *service) endWindowWaits() {
	waits := s.windowWaits
	now := s.r.elapsed()
	s.windowWaits = nil
	clear(s.stalledLines)

	for _, w := range waits {
		switch {
		case w.q == nil:
		case !s.r.lead.ready || w.q.base().canceled:
			s.decline(s.endWindowWait(w))
		case now-w.since >= s.r.cfg.backlogWait():
			q := s.endWindowWait(w).base()
			s.finish(q, Result{Err: noCapacity(q.req).Err()})
		default:
			w.q.base().delayed = w.q.base().delayed || now-w.since > s.r.cfg.briefWait()
			if now-w.since >= s.r.cfg.Tick {
				s.polls.Unreserve(w.reserved)
				w.reserved = reservation{}
				s.stalledLines[w.line] = true
			}
			s.windowWaits = append(s.windowWaits, w)
		}
	}
}

// leaveWindows releases the tickets of the commands in flight. A shard without a quorum would otherwise keep that capacity from the node's
// other shards. If such a command commits after all, its result is charged without a reservation.
func (s *service) leaveWindows() {
	for _, e := range s.proposer.inFlight {
		for _, c := range e.commands {
			c.tickets.release()
		}
	}
}

func (s *service) endWindowWait(w *windowWait) (q operation) {
	q = w.q
	w.q = nil
	w.ticket.Release()
	w.held.Release()
	s.polls.Unreserve(w.reserved)
	return q
}
