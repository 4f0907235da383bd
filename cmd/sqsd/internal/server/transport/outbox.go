package transport

import (
	"sync"
	"time"

	"sqsd/node/peers/link"
	"sqsd/node/task/goroutine"
)

// outbox shares a peer's [link.Outbox] between the event loops and the lanes' writers.
type outbox struct {
	ready [link.Lanes]chan struct{} // each holds a token after a put
	// writing is held by the sender that is connected. When a peer moves, its old and new senders overlap briefly.
	writing sync.Mutex

	mu     sync.Mutex
	frames *link.Outbox
}

func newOutbox(budget int) *outbox {
	o := &outbox{frames: link.NewOutbox(budget)}
	for lane := range o.ready {
		o.ready[lane] = make(chan struct{}, 1)
	}
	return o
}

func elapsed() time.Duration { return goroutine.Runtime{}.Elapsed() }

func (o *outbox) put(frames ...Frame) {
	now := elapsed()
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, f := range frames {
		notify(o.ready[o.frames.Put(f, now)])
	}
}

// next releases a lane's previous batch, and returns the next one in the same slice.
func (o *outbox) next(lane link.Lane, previous []Frame) []Frame {
	clear(previous)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.frames.Written(lane, elapsed())
	return o.frames.Take(lane, previous[:0])
}

func (o *outbox) setConnected(connected bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.frames.SetConnected(connected, elapsed())
}

func (o *outbox) stats() Stats {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.frames.Stats()
}
