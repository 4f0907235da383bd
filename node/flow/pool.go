package flow

import (
	"cmp"
	"container/heap"
	"container/list"
	"time"
)

// horizon is the period over which a window measures its throughput, and so about the time that admitted work takes under overload.
const horizon = 100 * time.Millisecond

// Pool is a semaphore of bytes. The tickets of one queue are granted in order, and the queue that holds least goes first. One queue gets
// at most three quarters of what the others leave. A queue that holds almost nothing also has an express allowance beyond the limit.
//
// A ticket of any size is granted while the pool is below its limit, so a pool holds at most 5/4 of its limit plus one ticket, besides what
// is charged to it without waiting.
type Pool struct {
	c              *Controller // its lock guards the pool
	floor, ceiling int         // bounds of the limit
	completed      int         // bytes returned, decaying over the horizon
	completedAt    time.Duration

	bulk, express int // bytes of granted tickets
	waiting       int // bytes of waiting tickets
	shares        map[string]*share
	blocked       shareHeap // the shares with waiting tickets
	turns         uint64
}

// share is one queue's part of a pool. It exists while the queue has tickets.
type share struct {
	queue        string
	held, wanted int // bytes of granted and of waiting tickets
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

	// Set while the ticket waits.
	place  *list.Element
	since  time.Duration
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
	t.place, t.since, t.notify = s.waiting.PushBack(t), p.c.rt.Elapsed(), notify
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
	portion := max(1, p.floor/8/max(1, size))
	if n <= portion {
		return n
	}
	p.c.mu.Lock()
	defer p.c.unlock()
	if p.waiting < p.limit() {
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
		p.completed += t.bytes
	}
	t.share = nil
	p.update(s)
	p.dispatch(s)
}

func (p *Pool) newTicket(queue string, bytes int) *Ticket {
	s := p.shares[queue]
	if s == nil {
		s = &share{queue: queue}
		p.shares[queue] = s
	}
	if p.floor < p.ceiling {
		p.decay()
	}
	return &Ticket{pool: p, share: s, bytes: bytes + p.c.ticketOverhead}
}

func (p *Pool) decay() {
	if passed := p.c.rt.Elapsed() - p.completedAt; passed >= horizon/16 {
		p.completed -= int(int64(p.completed) * int64(min(passed, horizon)) / int64(horizon))
		p.completedAt += passed
	}
}

func (p *Pool) limit() int { return min(max(p.completed, p.floor), p.ceiling) }

func (p *Pool) fits(t *Ticket) bool { return p.isExpress(t) || t.share.held < 3*(p.limit()-p.bulk) }

func (p *Pool) isExpress(t *Ticket) bool {
	return t.share.held+t.bytes <= p.limit()/32 && p.express+t.bytes <= p.limit()/4
}

func (p *Pool) grant(t *Ticket) {
	t.express = p.isExpress(t)
	p.hold(t, t.bytes)
	t.share.turn = p.nextTurn()
	p.update(t.share)
}

func (p *Pool) hold(t *Ticket, bytes int) {
	t.share.held += bytes
	if t.express {
		p.express += bytes
	} else {
		p.bulk += bytes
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
	if p.waiting > 0 && p.floor < p.ceiling {
		p.decay()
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
	p.c.noteWait(p.c.rt.Elapsed() - t.since)
	s.waiting.Remove(t.place)
	p.waiting -= t.bytes
	if s.wanted -= t.bytes; s.wanted == 0 {
		heap.Remove(&p.blocked, s.index)
	}
	p.c.callbacks = append(p.c.callbacks, t.notify)
	t.place, t.notify = nil, nil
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
