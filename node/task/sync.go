package task

import (
	"context"
	"slices"
	"sync"
)

// Mailbox is an unbounded queue from any number of senders to one task.
type Mailbox[T any] struct {
	signal Signal
	mu     sync.Mutex
	items  []T
}

// NewMailbox returns an empty mailbox.
func NewMailbox[T any](rt Runtime) *Mailbox[T] { return &Mailbox[T]{signal: rt.NewSignal()} }

// Put adds an item. It never blocks, so event loops may call it.
func (m *Mailbox[T]) Put(item T) {
	m.mu.Lock()
	m.items = append(m.items, item)
	m.mu.Unlock()
	m.signal.Notify()
}

// Len returns the number of waiting items.
func (m *Mailbox[T]) Len() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.items)
}

// Take removes the oldest item, and waits for one if necessary. It returns the cause if ctx ends first.
func (m *Mailbox[T]) Take(ctx context.Context) (item T, err error) {
	for m.Len() == 0 {
		if !m.signal.Wait(ctx, ctx) {
			return item, context.Cause(ctx)
		}
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	item, m.items[0] = m.items[0], item
	m.items = m.items[1:]
	return item, nil
}

// Event is a one-shot latch that any number of tasks may wait for. The zero value is unset.
type Event struct {
	mu      sync.Mutex
	isSet   bool
	waiting []Signal
}

// Set sets the event and wakes all waiting tasks. It never blocks.
func (e *Event) Set() {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, s := range e.waiting {
		s.Notify()
	}
	e.isSet = true
	e.waiting = nil
}

// Wait blocks until the event is set. If ctx is done first, it returns the context's cause.
func (e *Event) Wait(ctx context.Context, rt Runtime) error {
	e.mu.Lock()
	if e.isSet {
		e.mu.Unlock()
		return nil
	}
	signal := rt.NewSignal()
	e.waiting = append(e.waiting, signal)
	e.mu.Unlock()

	if signal.Wait(ctx, ctx) {
		return nil
	}

	e.mu.Lock()
	defer e.mu.Unlock()
	e.waiting = slices.DeleteFunc(e.waiting, func(s Signal) bool { return s == signal })
	return context.Cause(ctx)
}

// Group starts tasks and waits for them. Only the task that created it may use it.
type Group struct {
	rt      Runtime
	ended   *Mailbox[struct{}]
	running int
}

// NewGroup returns a group without tasks.
func NewGroup(rt Runtime) *Group { return &Group{rt: rt, ended: NewMailbox[struct{}](rt)} }

// Go starts a task.
func (g *Group) Go(f func()) {
	g.running++
	g.rt.Go(func() {
		f()
		g.ended.Put(struct{}{})
	})
}

// Wait waits until all tasks have returned.
func (g *Group) Wait() {
	for ; g.running > 0; g.running-- {
		_, _ = g.ended.Take(context.Background()) // cannot fail
	}
}
