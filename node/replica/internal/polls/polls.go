// Package polls holds a leader's long polls, in order of arrival for each queue and in order of deadline for all queues.
//
// A [Table] also counts reservations: the claims on visible messages by receives that are proposed but not yet applied. The leader wakes
// no poll for a reserved message.
//
// The type parameter R is the leader's state for a receive.
package polls

import (
	"cmp"
	"container/heap"
	"slices"
	"time"

	"sqsd/node/queue"
)

// Poll is a receive's place in a [Table]. Queue and End must not change while the poll waits.
type Poll[R any] struct {
	Receive R             // set by Table.Arrive
	Queue   queue.ID      // the queue that the request's name last resolved to
	End     time.Duration // when the wait time elapses

	order    uint64 // arrival sequence number on this leader, starting at 1
	position int    // 1 plus its index in Table.ends; 0 if it is not waiting
}

// IsWaiting reports whether the poll is in a wait list.
func (p *Poll[R]) IsWaiting() bool { return p.position > 0 }

func compareArrival[R any](a, b *Poll[R]) int { return cmp.Compare(a.order, b.order) }

// Table holds the waiting polls and the reservations. The zero value is ready.
//
// Invariant: a poll is in ends if and only if it is in its queue's wait list.
type Table[R any] struct {
	lists   map[queue.ID]*waitList[R] // only for the queues with waiting polls or reservations
	ends    deadlineHeap[R]
	order   uint64     // the most recently assigned Poll.order
	recheck []queue.ID // see Recheck
}

type waitList[R any] struct {
	queue    queue.ID
	waiting  []*Poll[R] // in order of arrival
	reserved int        // the number of messages that pending receives may take
}

// Arrive numbers a receive's poll, unless the poll has arrived before. A poll that waits again therefore regains its position.
func (t *Table[R]) Arrive(p *Poll[R], receive R) {
	if p.order == 0 {
		t.order++
		p.order = t.order
		p.Receive = receive
	}
}

// Add inserts a poll that has arrived into its queue's wait list.
func (t *Table[R]) Add(p *Poll[R]) {
	l := t.list(p.Queue)
	at, _ := slices.BinarySearchFunc(l.waiting, p, compareArrival)
	l.waiting = slices.Insert(l.waiting, at, p)
	heap.Push(&t.ends, p)
}

// Remove removes a waiting poll.
func (t *Table[R]) Remove(p *Poll[R]) {
	l := t.list(p.Queue)
	switch at, found := slices.BinarySearchFunc(l.waiting, p, compareArrival); {
	case found && at == 0: // the common case is O(1)
		l.waiting[0] = nil
		l.waiting = l.waiting[1:]
	case found:
		l.waiting = slices.Delete(l.waiting, at, at+1)
	}
	heap.Remove(&t.ends, p.position-1)
	t.dropIfEmpty(l)
}

// TakeAll removes and returns all waiting polls, in order of arrival. It also ends all reservations.
func (t *Table[R]) TakeAll() []*Poll[R] {
	all := slices.SortedFunc(slices.Values(t.ends), compareArrival)
	for _, p := range all {
		p.position = 0
	}
	*t = Table[R]{order: t.order}
	return all
}

// Len returns the number of waiting polls.
func (t *Table[R]) Len() int { return len(t.ends) }

// All returns a copy of the list of waiting polls. The order is deterministic, but has no meaning.
func (t *Table[R]) All() []*Poll[R] { return slices.Clone(t.ends) }

// NextToEnd returns the waiting poll with the earliest deadline, or nil.
func (t *Table[R]) NextToEnd() *Poll[R] {
	if len(t.ends) == 0 {
		return nil
	}
	return t.ends[0]
}

// Waiting returns a queue's waiting polls, in order of arrival. The result is valid until the table changes, and must not be modified.
func (t *Table[R]) Waiting(id queue.ID) []*Poll[R] {
	if l := t.lists[id]; l != nil {
		return l.waiting
	}
	return nil
}

// HasEarlier reports whether a poll that arrived before p is waiting on p's queue.
func (t *Table[R]) HasEarlier(p *Poll[R]) bool {
	waiting := t.Waiting(p.Queue)
	return len(waiting) > 0 && waiting[0].order < p.order
}

// HasConsumers reports whether a queue has waiting polls or reservations.
func (t *Table[R]) HasConsumers(id queue.ID) bool { return t.lists[id] != nil }

// Reservation is a pending receive's claim on some messages of a queue. The zero value claims nothing.
type Reservation[R any] struct {
	list *waitList[R]
	n    int
}

// Reserve claims n messages of a queue, until Unreserve.
func (t *Table[R]) Reserve(id queue.ID, n int) Reservation[R] {
	l := t.list(id)
	l.reserved += n
	return Reservation[R]{l, n}
}

// Unreserve ends a reservation. The messages may still be visible, so the queue's waiting polls need a recheck.
func (t *Table[R]) Unreserve(v Reservation[R]) {
	if v.n == 0 || t.lists[v.list.queue] != v.list { // nothing is reserved, or TakeAll has ended the reservation
		return
	}
	v.list.reserved -= v.n
	if len(v.list.waiting) > 0 {
		t.Recheck(v.list.queue)
	}
	t.dropIfEmpty(v.list)
}

// Reserved returns the number of reserved messages in a queue.
func (t *Table[R]) Reserved(id queue.ID) int {
	if l := t.lists[id]; l != nil {
		return l.reserved
	}
	return 0
}

// Recheck notes that a queue's waiting polls may have become servable, although no message has become visible.
func (t *Table[R]) Recheck(id queue.ID) { t.recheck = append(t.recheck, id) }

// AwaitsRecheck reports whether the next TakeRechecks includes a queue.
func (t *Table[R]) AwaitsRecheck(id queue.ID) bool { return slices.Contains(t.recheck, id) }

// TakeRechecks removes and returns the queues that need a recheck.
func (t *Table[R]) TakeRechecks() []queue.ID {
	queues := t.recheck
	t.recheck = nil
	return queues
}

func (t *Table[R]) list(id queue.ID) *waitList[R] {
	if t.lists == nil {
		t.lists = map[queue.ID]*waitList[R]{}
	}
	l := t.lists[id]
	if l == nil {
		l = &waitList[R]{queue: id}
		t.lists[id] = l
	}
	return l
}

func (t *Table[R]) dropIfEmpty(l *waitList[R]) {
	if len(l.waiting) == 0 && l.reserved == 0 {
		delete(t.lists, l.queue)
	}
}

// deadlineHeap is a min-heap of waiting polls, ordered by deadline and then by arrival.
type deadlineHeap[R any] []*Poll[R]

func (h deadlineHeap[R]) Len() int { return len(h) }

func (h deadlineHeap[R]) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(h[i].End, h[j].End), compareArrival(h[i], h[j])) < 0
}

func (h deadlineHeap[R]) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].position, h[j].position = i+1, j+1
}

func (h *deadlineHeap[R]) Push(x any) {
	p := x.(*Poll[R])
	*h = append(*h, p)
	p.position = len(*h)
}

func (h *deadlineHeap[R]) Pop() any {
	old := *h
	p := old[len(old)-1]
	old[len(old)-1] = nil
	*h = old[:len(old)-1]
	p.position = 0
	return p
}
