package replica

import (
	"cmp"
	"container/heap"
	"fmt"
	"slices"

	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

// pollTable holds the leader's long polls: the receives that are waiting for messages.
//
// Invariant: a receive is in ends if and only if it is in its queue's wait list.
type pollTable struct {
	lists map[queue.ID]*waitList // only for the queues with waiting receives or reservations
	ends  pollHeap               // all waiting receives, by deadline
	order uint64                 // the most recently assigned receive.order
	// recheck lists the queues whose waiting receives may have become servable, because a reservation ended or a receive resumed waiting.
	recheck []queue.ID
}

// waitList holds the waiting receives of one queue. They are served in order of arrival.
type waitList struct {
	queueID queue.ID
	waiting []*receive // sorted by receive.order
	// reserved is the number of messages that pending receives may take. No waiting receive is proposed for those messages.
	reserved int
}

// reservation is a pending receive's claim on n messages of a queue.
type reservation struct {
	list *waitList
	n    int
}

// takeAll removes and returns all waiting receives, in order of arrival.
func (t *pollTable) takeAll() []operation {
	byArrival := slices.SortedFunc(slices.Values(t.ends), compareArrival)
	all := make([]operation, len(byArrival))
	for i, q := range byArrival {
		q.heapIndex = -1
		all[i] = q
	}

	*t = pollTable{lists: map[queue.ID]*waitList{}, order: t.order}
	return all
}

func compareArrival(a, b *receive) int { return cmp.Compare(a.order, b.order) }

func (t *pollTable) list(id queue.ID) *waitList {
	l := t.lists[id]
	if l == nil {
		l = &waitList{queueID: id}
		t.lists[id] = l
	}
	return l
}

// reservedOf returns the number of reserved messages in a queue.
func (t *pollTable) reservedOf(id queue.ID) int {
	if l := t.lists[id]; l != nil {
		return l.reserved
	}
	return 0
}

// hasEarlier reports whether a receive that arrived before q is waiting on its queue.
func (t *pollTable) hasEarlier(q *receive) bool {
	l := t.lists[q.queueID]
	return l != nil && len(l.waiting) > 0 && l.waiting[0].order < q.order
}

func (t *pollTable) reserve(id queue.ID, n int) reservation {
	l := t.list(id)
	l.reserved += n
	return reservation{l, n}
}

func (t *pollTable) unreserve(v reservation) {
	if v.n == 0 || t.lists[v.list.queueID] != v.list { // nothing is reserved, or the list is from an earlier term
		return
	}

	v.list.reserved -= v.n
	if len(v.list.waiting) > 0 {
		t.recheck = append(t.recheck, v.list.queueID)
	}
	t.drop(v.list)
}

// drop deletes a wait list if it has neither receives nor reservations.
func (t *pollTable) drop(l *waitList) {
	if len(l.waiting) == 0 && l.reserved == 0 {
		delete(t.lists, l.queueID)
	}
}

// startWaiting inserts a receive into its queue's wait list. A receive that has waited before regains its position.
func (s *service) startWaiting(q *receive) {
	q.from.reached(s, stagePolling)
	q.delayed = false

	l := s.polls.list(q.queueID)
	at, _ := slices.BinarySearchFunc(l.waiting, q, compareArrival)
	l.waiting = slices.Insert(l.waiting, at, q)
	heap.Push(&s.polls.ends, q)
}

// stopWaiting removes a receive from its wait list.
func (s *service) stopWaiting(q *receive) {
	l := s.polls.list(q.queueID)
	switch at, found := slices.BinarySearchFunc(l.waiting, q, compareArrival); {
	case found && at == 0: // the common case is O(1)
		l.waiting[0] = nil
		l.waiting = l.waiting[1:]
	case found:
		l.waiting = slices.Delete(l.waiting, at, at+1)
	}

	heap.Remove(&s.polls.ends, q.heapIndex)
	s.polls.drop(l)
}

// wakePolls proposes waiting receives for messages that have become visible.
func (s *service) wakePolls() {
	s.recheckWaitLists()
	s.r.machine.Changed(func(id queue.ID) { s.serveWaiting(id, 0, 0) })
}

func (s *service) recheckWaitLists() {
	recheck := s.polls.recheck
	s.polls.recheck = nil
	for _, id := range recheck {
		s.serveWaiting(id, 0, 0)
	}
}

// anticipate proposes waiting receives for the messages that the enqueued sends will add. The receives share the sends' entry, so a message
// reaches its consumer in one round trip instead of two. A receive that finds nothing resumes waiting.
func (s *service) anticipate() {
	commands := s.proposer.waiting
	if len(s.polls.ends) == 0 || slices.ContainsFunc(commands, pending.stallsPipeline) {
		return
	}

	var queues []queue.ID
	expected := map[queue.ID]int{}
	bytes := map[queue.ID]int{}
	for i, c := range commands {
		if id, n := s.r.machine.Deliverable(c.q.base().req); n > 0 && !c.anticipated && s.polls.lists[id] != nil {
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
	l := s.polls.lists[id]
	if l == nil || len(l.waiting) == 0 {
		return
	}
	if !s.isQueue(l.waiting[0].req.Resource().Name, id) {
		s.serveAgain(l)
		return
	}

	free := max(0, s.r.machine.Visible(id)-l.reserved) + expected
	for free > 0 && l != nil && len(l.waiting) > 0 {
		q := l.waiting[0]
		n := min(int(q.message().MaxNumberOfMessages.Or(1)), max(1, free/len(l.waiting)))
		s.stopWaiting(q)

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
		l = s.polls.lists[id]
	}
}

// declinePollsOf ends the long polls that a node had forwarded before its process ended. They would otherwise take messages for clients
// that have gone. If the process is running after all, it forwards them again.
func (s *service) declinePollsOf(node topology.NodeID) {
	for _, q := range slices.Clone(s.polls.ends) {
		if f, ok := q.from.(*forwardedCall); ok && f.node == node {
			s.r.probe(ProbeOrphanedPollEnded)
			s.stopWaiting(q)
			s.decline(q)
		}
	}
}

// expirePolls completes the receives whose wait time has elapsed.
func (s *service) expirePolls() {
	now := s.r.elapsed()
	for len(s.polls.ends) > 0 && s.polls.ends[0].end <= now {
		q := s.polls.ends[0]
		s.stopWaiting(q)
		if q.emptyAt != (Position{}) {
			s.respondToReceive(q, Result{Response: &wire.ReceiveMessageResponse{}, At: q.emptyAt})
		} else {
			s.confirm(q) // an empty response requires a leadership confirmation, and this receive has had none
		}
	}
}

// pollHeap is a min-heap of waiting receives, ordered by deadline and then by arrival.
type pollHeap []*receive

func (h pollHeap) Len() int { return len(h) }
func (h pollHeap) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(h[i].end, h[j].end), compareArrival(h[i], h[j])) < 0
}
func (h pollHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].heapIndex, h[j].heapIndex = i, j
}
func (h *pollHeap) Push(x any) {
	q := x.(*receive)
	q.heapIndex = len(*h)
	*h = append(*h, q)
}
func (h *pollHeap) Pop() any {
	old := *h
	q := old[len(old)-1]
	old[len(old)-1] = nil
	*h = old[:len(old)-1]
	q.heapIndex = -1
	return q
}

// isQueue reports whether name still refers to the queue with the given id.
func (s *service) isQueue(name string, id queue.ID) bool {
	now, ok := s.r.machine.Lookup(name)
	return ok && now == id
}

// serveAgain restarts the waiting receives of a deleted queue. A receive addresses its queue by name, and a new queue may have that name.
func (s *service) serveAgain(l *waitList) {
	if _, again := s.r.machine.Lookup(l.waiting[0].req.Resource().Name); again {
		s.r.probe(ProbePolledQueueReplaced)
	}
	for len(l.waiting) > 0 {
		q := l.waiting[0]
		s.stopWaiting(q)
		q.emptyAt = Position{}
		q.serve(s)
	}
}

// CheckPolls checks that no receive is waiting on a deleted queue, or while unreserved messages are visible. It returns the queue and a
// description of a violation, or empty strings. It may be called between Advances.
func (r *Replica) CheckPolls() (queue, why string) {
	t := &r.service.polls
	for id, l := range t.lists { // order: the smallest queue name wins
		for _, q := range l.waiting {
			name := q.req.Resource().Name
			if why != "" && name >= queue {
				continue
			}
			if !r.service.isQueue(name, id) {
				queue, why = name, "its queue no longer exists"
			} else if n := r.machine.Visible(id) - l.reserved; n > 0 && !slices.Contains(t.recheck, id) { // served soon if in recheck
				queue, why = name, fmt.Sprintf("%d messages are available to it", n)
			}
		}
	}
	return queue, why
}
