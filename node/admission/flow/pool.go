package flow

import (
	"cmp"
	"container/heap"
	"container/list"
	"slices"
	"time"
)

// Pool is a semaphore of bytes. The tickets of one queue are granted in order, and the queue that holds least goes first. One queue gets
// at most three quarters of what the others leave. A queue that holds almost nothing also has an express allowance beyond the limit.
//
// A ticket of any size is granted while its queue is below its share, and the excess does not count against other queues. A pool thus holds
// at most 5/4 of its limit plus two tickets, besides what is charged to it without waiting.
type Pool struct {
	c     *Controller // its lock guards the pool
	limit limit
	quiet bool // its waits are no sign of overload: they come from an outage, or delay no client
	slack int  // how many further times its limit may wait before it counts as congested

	bulk, express int // bytes of granted tickets
	waiting       int // bytes of waiting tickets
	shares        map[string]*share
	large         []*share  // the few shares that hold over half of the limit's floor
	blocked       shareHeap // the shares with waiting tickets
	turns         uint64
}

// share is one queue's part of a pool. It exists while the queue has tickets.
type share struct {
	queue        string
	held, wanted int // bytes of granted and of waiting tickets
	bulk         int // the part of held that is not express
	waiting      list.List
	turn         uint64 // orders the blocked shares that hold equally much
	index        int    // in Pool.blocked, while tickets are waiting
}

// Ticket is a claim on bytes of a pool. Its owner must release it, whether or not it was granted.
type Ticket struct {
	pool    *Pool
	share   *share // nil once released
	bytes   int
	express bool
	since   time.Duration // when it began to wait, or was granted

	// Set while the ticket waits.
	place  *list.Element
	notify func()
}

// Try returns a granted ticket, or nil if the queue would have to wait.
func (p *Pool) Try(queue string, bytes int) *Ticket {
	p.c.mu.Lock()
	defer p.c.unlock()
	t := p.newTicket(queue, bytes)
	if t.share.wanted > 0 || !p.fits(t) {
		p.update(t.share)
		return nil
	}
	p.grant(t)
	return t
}

// Wait returns a ticket that joins the queue's line. notify is called once, when the ticket is granted or released, and possibly before
// Wait returns. It must not block.
func (p *Pool) Wait(queue string, bytes int, notify func()) *Ticket {
	p.c.mu.Lock()
	defer p.c.unlock()

	t := p.newTicket(queue, bytes)
	s := t.share
	if s.wanted == 0 {
		s.turn = p.nextTurn()
		heap.Push(&p.blocked, s)
	}

	t.place = s.waiting.PushBack(t)
	t.notify = notify
	s.wanted += t.bytes
	p.waiting += t.bytes
	p.c.stats.Waiting++
	p.dispatch(s)
	return t
}

// Charge returns a granted ticket even if the pool is full. It accounts for bytes that already exist.
func (p *Pool) Charge(queue string, bytes int) *Ticket {
	p.c.mu.Lock()
	defer p.c.unlock()
	t := p.newTicket(queue, bytes)
	p.grant(t)
	return t
}

// Portion returns how many of n items, of the given size each, a queue should ask for. That is all of them unless the pool is congested,
// when small portions keep the line moving.
func (p *Pool) Portion(n, size int) int {
	portion := max(1, p.limit.floor/8/max(1, size))
	if n <= portion {
		return n
	}

	p.c.mu.Lock()
	defer p.c.unlock()
	if p.waiting < (1+p.slack)*p.limit.bytes() {
		return n
	}
	return portion
}

// Release returns the ticket's bytes, or withdraws it from its line. It does nothing if the ticket is nil or already released.
func (t *Ticket) Release() {
	if t == nil {
		return
	}

	p := t.pool
	p.c.mu.Lock()
	defer p.c.unlock()

	s := t.share
	switch {
	case s == nil:
		return
	case t.place != nil:
		p.endWait(t)
	default:
		p.hold(t, -t.bytes)
		p.limit.completed += t.bytes
	}

	t.share = nil
	p.update(s)
	p.dispatch(s)
}

// Replicated reports that the ticket's command has been committed, which measures the latency behind its window. The ticket may be nil.
func (t *Ticket) Replicated() {
	if t != nil {
		c := t.pool.c
		c.mu.Lock()
		defer c.unlock()
		now := c.rt.Elapsed()
		t.pool.limit.sample(now-t.since, now)
	}
}

func (p *Pool) newTicket(queue string, bytes int) *Ticket {
	s := p.shares[queue]
	if s == nil {
		s = &share{queue: queue}
		p.shares[queue] = s
	}

	now := p.c.rt.Elapsed()
	p.limit.decay(now)
	// The minimum falls as a window grows, so that its ceiling limits bytes rather than requests.
	least := max(1, p.c.minTicket/(p.limit.bytes()/p.limit.floor))
	return &Ticket{pool: p, share: s, bytes: max(bytes, least), since: now}
}

func (p *Pool) fits(t *Ticket) bool {
	limit := p.limit.bytes()
	free := limit - p.bulk
	for _, s := range p.large {
		free += max(0, s.bulk-(limit-limit/4))
	}
	return t.share.held < 3*free || p.isExpress(t)
}

// isExpress reports whether a ticket fits in the express allowance. Three quarters of that are also open to any queue's only ticket.
func (p *Pool) isExpress(t *Ticket) bool {
	held := t.share.held
	express := p.express + t.bytes
	limit := p.limit.bytes()
	fitsAsSmall := held+t.bytes <= limit/32 && express <= limit/4
	fitsAsOnly := held == 0 && express <= limit*3/16
	return fitsAsSmall || fitsAsOnly
}

func (p *Pool) grant(t *Ticket) {
	t.express = p.isExpress(t)
	p.hold(t, t.bytes)
	t.share.turn = p.nextTurn()
	p.update(t.share)
}

func (p *Pool) hold(t *Ticket, bytes int) {
	s := t.share
	half := p.limit.floor / 2
	wasLarge := s.held > half
	s.held += bytes

	switch {
	case s.held > half && !wasLarge:
		p.large = append(p.large, s)
	case s.held <= half && wasLarge:
		p.large = slices.DeleteFunc(p.large, func(other *share) bool { return other == s })
	}

	if t.express {
		p.express += bytes
	} else {
		p.bulk += bytes
		s.bulk += bytes
	}
}

func (p *Pool) nextTurn() uint64 {
	p.turns++
	return p.turns
}

// update moves a changed share to its place in the heap, or forgets it if it has no tickets.
func (p *Pool) update(s *share) {
	if s.wanted > 0 {
		heap.Fix(&p.blocked, s.index)
	} else if s.held == 0 {
		delete(p.shares, s.queue)
	}
}

// dispatch grants the tickets that fit after a share has changed. That share may have regained its express allowance.
func (p *Pool) dispatch(changed *share) {
	if p.waiting > 0 {
		p.limit.decay(p.c.rt.Elapsed())
	}
	for len(p.blocked) > 0 && (p.grantNext(p.blocked[0]) || p.grantNext(changed)) {
	}
}

func (p *Pool) grantNext(s *share) bool {
	if s.wanted == 0 {
		return false
	}

	t := s.waiting.Front().Value.(*Ticket)
	if !p.fits(t) {
		return false
	}

	p.endWait(t)
	p.grant(t)
	return true
}

func (p *Pool) endWait(t *Ticket) {
	s := t.share
	now := p.c.rt.Elapsed()
	p.c.noteWait(p, s.queue, now-t.since)

	s.waiting.Remove(t.place)
	p.waiting -= t.bytes
	s.wanted -= t.bytes
	if s.wanted == 0 {
		heap.Remove(&p.blocked, s.index)
	}

	p.c.callbacks = append(p.c.callbacks, t.notify)
	t.place = nil
	t.notify = nil
	t.since = now
}

// shareHeap is a min-heap of shares, ordered by what they hold and then by their turns.
type shareHeap []*share

func (h shareHeap) Len() int { return len(h) }
func (h shareHeap) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(h[i].held, h[j].held), cmp.Compare(h[i].turn, h[j].turn)) < 0
}
func (h shareHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}
func (h *shareHeap) Push(x any) {
	s := x.(*share)
	s.index = len(*h)
	*h = append(*h, s)
}
func (h *shareHeap) Pop() any {
	old := *h
	s := old[len(old)-1]
	old[len(old)-1] = nil
	*h = old[:len(old)-1]
	return s
}
