package node

import (
	"cmp"
	"container/heap"
	"fmt"
	"slices"

	"sqsd/node/queue"
	"sqsd/wire"
)

// pollTable holds the receives that wait for messages (long polls), at the leader.
type pollTable struct {
	lists map[queue.ID]*waitList
	ends  pollHeap // all of them, by the end of their wait
	order uint64   // of the latest arrival
	// recheck are the queues whose waiting receives may be served now: a reservation has ended, or a receive waits on.
	recheck []queue.ID
}

// waitList holds the waiting receives of one queue. They are served in order of arrival.
type waitList struct {
	queueID queue.ID
	waiting []*receive
	// reserved counts the messages that receives in the log may take. Meanwhile no other receive is proposed for them.
	reserved int
}

// reservation is of n messages of a queue, for a receive that is in the log or will be.
type reservation struct {
	list *waitList
	n    int
}

// takeAll empties the table, in order of arrival.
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

// reservedOf is how many messages of a queue are reserved.
func (t *pollTable) reservedOf(id queue.ID) int {
	if l := t.lists[id]; l != nil {
		return l.reserved
	}
	return 0
}

func (t *pollTable) reserve(id queue.ID, n int) reservation {
	l := t.list(id)
	l.reserved += n
	return reservation{l, n}
}

func (t *pollTable) unreserve(v reservation) {
	if v.n == 0 || t.lists[v.list.queueID] != v.list { // the list is of an earlier leadership
		return
	}
	v.list.reserved -= v.n
	if len(v.list.waiting) > 0 {
		t.recheck = append(t.recheck, v.list.queueID)
	}
	t.drop(v.list)
}

// drop forgets a wait list if it is empty.
func (t *pollTable) drop(l *waitList) {
	if len(l.waiting) == 0 && l.reserved == 0 {
		delete(t.lists, l.queueID)
	}
}

// startWaiting puts a receive into its queue's wait list, by its order of arrival.
func (s *service) startWaiting(q *receive) {
	q.from.reached(s, "waits for messages")
	l := s.polls.list(q.queueID)
	at, _ := slices.BinarySearchFunc(l.waiting, q, compareArrival)
	l.waiting = slices.Insert(l.waiting, at, q)
	heap.Push(&s.polls.ends, q)
}

// stopWaiting takes a receive out of its wait list.
func (s *service) stopWaiting(q *receive) {
	l := s.polls.list(q.queueID)
	switch at, found := slices.BinarySearchFunc(l.waiting, q, compareArrival); {
	case found && at == 0: // the usual case must not move all the others
		l.waiting[0], l.waiting = nil, l.waiting[1:]
	case found:
		l.waiting = slices.Delete(l.waiting, at, at+1)
	}
	heap.Remove(&s.polls.ends, q.heapIndex)
	s.polls.drop(l)
}

// wakePolls proposes waiting receives for messages that have become visible.
func (s *service) wakePolls() {
	s.recheckWaitLists()
	s.machine.Changed(func(id queue.ID) { s.serveWaiting(id, 0) })
}

func (s *service) recheckWaitLists() {
	recheck := s.polls.recheck
	s.polls.recheck = nil
	for _, id := range recheck {
		s.serveWaiting(id, 0)
	}
}

// anticipate proposes waiting receives for the messages that the sends in line will add. They share the sends' entry, so a
// delivery takes one round trip instead of two. A receive that finds nothing after all goes on waiting.
func (s *service) anticipate() {
	commands := s.proposer.waiting
	if len(s.polls.ends) == 0 || slices.ContainsFunc(commands, pending.stallsPipeline) {
		return
	}
	var queues []queue.ID
	expected := map[queue.ID]int{}
	for i, c := range commands {
		if id, n := s.machine.Deliverable(c.q.base().req); n > 0 && !c.anticipated && s.polls.lists[id] != nil {
			if expected[id] == 0 {
				queues = append(queues, id)
			}
			expected[id] += n
			commands[i].anticipated = true
		}
	}
	for _, id := range queues {
		s.serveWaiting(id, expected[id])
	}
}

// serveWaiting proposes as many waiting receives of a queue as there are messages, visible or expected. If there are more messages than
// receives, each may take its share of them.
func (s *service) serveWaiting(id queue.ID, expected int) {
	l := s.polls.lists[id]
	if l == nil || len(l.waiting) == 0 {
		return
	}
	if !s.isQueue(l.waiting[0].req.Resource().Name, id) {
		s.serveAgain(l)
		return
	}
	free := max(0, s.machine.Visible(id)-l.reserved) + expected
	for free > 0 && l != nil && len(l.waiting) > 0 {
		q := l.waiting[0]
		n := min(int(q.message().MaxNumberOfMessages.Or(1)), max(1, free/len(l.waiting)))
		s.stopWaiting(q)
		if f, ok := q.from.(*forwardedCall); ok && !s.isActive(f.node) {
			// Its client would hardly get the messages.
			s.probe(ProbeOrphanedPollEnded)
			s.giveBack(q)
			continue
		}
		if s.authorize(&q.request) != nil { // by a policy that was set since it waits
			s.confirm(q)
			continue
		}
		if s.take(q, n) {
			free -= n
		}
		l = s.polls.lists[id]
	}
}

// expirePolls answers the receives whose wait time is over.
func (s *service) expirePolls() {
	now := s.elapsed()
	for len(s.polls.ends) > 0 && s.polls.ends[0].end <= now {
		q := s.polls.ends[0]
		s.stopWaiting(q)
		if q.emptyAt != (Position{}) {
			s.respondToReceive(q, Result{Response: &wire.ReceiveMessageResponse{}, At: q.emptyAt})
		} else {
			s.confirm(q) // nobody has confirmed to it yet that its queue is empty
		}
	}
}

// pollHeap orders waiting receives by the end of their wait.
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

// A receive waits for the queue that has the name at that time. When this queue is deleted, its waiting receives are served
// as if they had just arrived.

// isQueue says whether a name still belongs to the queue with an id.
func (s *service) isQueue(name string, id queue.ID) bool {
	now, ok := s.machine.Lookup(name)
	return ok && now == id
}

// serveAgain serves the receives of a deleted queue as if they had just arrived: a new queue may have the name.
func (s *service) serveAgain(l *waitList) {
	if _, again := s.machine.Lookup(l.waiting[0].req.Resource().Name); again {
		s.probe(ProbePolledQueueReplaced)
	}
	for len(l.waiting) > 0 {
		q := l.waiting[0]
		s.stopWaiting(q)
		q.emptyAt = Position{}
		q.serve(s)
	}
}

// CheckPolls looks for a receive that waits although it should not. It returns its queue and the reason, or empty texts. It
// may be called between Advances.
func (r *Replica) CheckPolls() (queue, why string) {
	t := &r.service.polls
	for id, l := range t.lists { // order: of several, the first by name
		for _, q := range l.waiting {
			name := q.req.Resource().Name
			if why != "" && name >= queue {
				continue
			}
			if !r.service.isQueue(name, id) {
				queue, why = name, "its queue no longer exists"
			} else if n := r.machine.Visible(id) - l.reserved; n > 0 && !slices.Contains(t.recheck, id) { // else it is next
				queue, why = name, fmt.Sprintf("%d messages are available to it", n)
			}
		}
	}
	return queue, why
}
