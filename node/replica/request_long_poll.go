package replica

import (
	"fmt"
	"slices"

	"sqsd/node/queue"
	"sqsd/node/replica/internal/polls"
	"sqsd/node/topology"
	"sqsd/wire"
)

// reservation is a pending receive's claim on visible messages.
type reservation = polls.Reservation[*receive]

// startWaiting makes a receive a long poll.
func (s *service) startWaiting(q *receive) {
	q.from.reached(s, stagePolling)
	q.delayed = false
	s.polls.Add(&q.poll)
}

// wakePolls proposes waiting receives for messages that have become visible.
func (s *service) wakePolls() {
	s.recheckWaitLists()
	s.r.machine.Changed(func(id queue.ID) { s.serveWaiting(id, 0, 0) })
}

func (s *service) recheckWaitLists() {
	for _, id := range s.polls.TakeRechecks() {
		s.serveWaiting(id, 0, 0)
	}
}

// anticipate proposes waiting receives for the messages that the enqueued sends will add. The receives share the sends' entry, so a message
// reaches its consumer in one round trip instead of two. A receive that finds nothing resumes waiting.
func (s *service) anticipate() {
	commands := s.proposer.waiting
	if s.polls.Len() == 0 || slices.ContainsFunc(commands, pending.stallsPipeline) {
		return
	}

	var queues []queue.ID
	expected := map[queue.ID]int{}
	bytes := map[queue.ID]int{}
	for i, c := range commands {
		if id, n := s.r.machine.Deliverable(c.q.base().req); n > 0 && !c.anticipated && s.polls.HasConsumers(id) {
			if expected[id] == 0 {
				queues = append(queues, id)
			}
			expected[id] += n
			bytes[id] += len(c.raw)
			commands[i].anticipated = true
		}
	}

	for _, id := range queues {
		s.serveWaiting(id, expected[id], bytes[id]/expected[id])
	}
}

// serveWaiting proposes as many waiting receives of a queue as there are messages, visible or expected. If there are more messages than
// receives, each may take its share of them. size is the mean of the expected messages.
func (s *service) serveWaiting(id queue.ID, expected, size int) {
	waiting := s.polls.Waiting(id)
	if len(waiting) == 0 {
		return
	}
	if name := waiting[0].Receive.req.Resource().Name; !s.isQueue(name, id) {
		s.serveAgain(name, id)
		return
	}

	free := max(0, s.r.machine.Visible(id)-s.polls.Reserved(id)) + expected
	for ; free > 0 && len(waiting) > 0; waiting = s.polls.Waiting(id) {
		q := waiting[0].Receive
		n := min(int(q.message().MaxNumberOfMessages.Or(1)), max(1, free/len(waiting)))
		s.polls.Remove(&q.poll)

		if f, ok := q.from.(*forwardedCall); ok && !s.r.isActive(f.node) {
			// The forwarding node is unresponsive, so the messages would probably not reach the client.
			s.r.probe(ProbeOrphanedPollEnded)
			s.decline(q)
			continue
		}
		if s.authorize(&q.request) != nil { // permissions changed while the receive was waiting
			s.confirm(q)
			continue
		}

		free -= s.enqueueReceive(q, n, size)
	}
}

// declinePollsOf ends the long polls that a node had forwarded before its process ended. They would otherwise take messages for clients
// that have gone. If the process is running after all, it forwards them again.
func (s *service) declinePollsOf(node topology.NodeID) {
	for _, p := range s.polls.All() {
		if f, ok := p.Receive.from.(*forwardedCall); ok && f.node == node {
			s.r.probe(ProbeOrphanedPollEnded)
			s.polls.Remove(p)
			s.decline(p.Receive)
		}
	}
}

// expirePolls completes the receives whose wait time has elapsed.
func (s *service) expirePolls() {
	now := s.r.elapsed()
	for p := s.polls.NextToEnd(); p != nil && p.End <= now; p = s.polls.NextToEnd() {
		s.polls.Remove(p)
		q := p.Receive
		if q.emptyAt != (Position{}) {
			s.respondToReceive(q, Result{Response: &wire.ReceiveMessageResponse{}, At: q.emptyAt})
		} else {
			s.confirm(q) // an empty response requires a leadership confirmation, and this receive has had none
		}
	}
}

// isQueue reports whether name still refers to the queue with the given id.
func (s *service) isQueue(name string, id queue.ID) bool {
	now, ok := s.r.machine.Lookup(name)
	return ok && now == id
}

// serveAgain restarts the waiting receives of a deleted queue. A receive addresses its queue by name, and a new queue may have that name.
func (s *service) serveAgain(name string, id queue.ID) {
	if _, again := s.r.machine.Lookup(name); again {
		s.r.probe(ProbePolledQueueReplaced)
	}
	for len(s.polls.Waiting(id)) > 0 {
		q := s.polls.Waiting(id)[0].Receive
		s.polls.Remove(&q.poll)
		q.emptyAt = Position{}
		q.serve(s)
	}
}

// CheckPolls checks that no receive is waiting on a deleted queue, or while unreserved messages are visible. It returns the queue and a
// description of a violation, or empty strings. It may be called between Advances.
func (r *Replica) CheckPolls() (queue, why string) {
	t := &r.service.polls
	for _, p := range t.All() {
		name := p.Receive.req.Resource().Name
		switch n := r.machine.Visible(p.Queue) - t.Reserved(p.Queue); {
		case why != "" && name >= queue: // the smallest queue name wins
		case !r.service.isQueue(name, p.Queue):
			queue, why = name, "its queue no longer exists"
		case n > 0 && !t.AwaitsRecheck(p.Queue):
			queue, why = name, fmt.Sprintf("%d messages are available to it", n)
		}
	}
	return queue, why
}
