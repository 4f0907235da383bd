package users

import (
	"context"
	"sync"
	"time"

	"sqsd/node/queue"
	"sqsd/wire"
)

// reads batches reads of the user database from its leader. One read runs at a time, at most 100 per second, however many unknown access
// keys clients send. All waiting callers share the next read.
type reads struct {
	turn chan struct{} // holds something while a read is under way
	mu   sync.Mutex
	next *read // nil if nobody waits
}

// read is one that has not begun when somebody joins it, so that it finds all that was changed before.
type read struct {
	done chan struct{}
	err  *wire.Error
}

// readPause is between two reads.
const readPause = 10 * time.Millisecond

// refresh takes the document as it is now.
func (r *Registry) refresh(ctx context.Context) *wire.Error {
	r.reads.mu.Lock()
	this := r.reads.next
	if this == nil {
		this = &read{done: make(chan struct{})}
		r.reads.next = this
		go r.run(this)
	}
	r.reads.mu.Unlock()
	select {
	case <-this.done:
		return this.err
	case <-ctx.Done():
		return wire.Errorf(wire.ServiceUnavailable, "The service is not available: timed out reading the user database.")
	}
}

func (r *Registry) run(this *read) {
	r.reads.turn <- struct{}{}
	r.reads.mu.Lock()
	r.reads.next = nil
	r.reads.mu.Unlock()
	var resp wire.Response
	if resp, this.err = r.shards.Do(r.running, &queue.GetUsersCommand{After: r.latest.Load().Version}); this.err == nil {
		r.Update(*resp.(*queue.Users))
	}
	close(this.done)
	time.Sleep(readPause)
	<-r.reads.turn
}
