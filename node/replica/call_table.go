package replica

import (
	"time"

	"sqsd/node/codec"
)

// callState is the replica's bookkeeping for a call, from submission to response.
type callState struct {
	arrived    time.Duration // when its request reached the node, on the monotonic clock
	deadline   time.Duration // when its attempt times out
	holder     holder        // the call's current owner; nil while it waits for a leader
	format     codec.Format  // the oldest format that supports its request
	emptyAt    Position      // where a leader last found the queue empty for this receive; zero if none has
	redirected bool          // an earlier shard has routed the call, and so has checked the other queues that it names
	barrier    uint64        // the highest barrier of the shards that have redirected the call
	prepared   []byte        // the encoding of a send, from Prepare until the call is first sent to a leader
	prev, next *Call         // links in callTable; non-nil exactly while the call is open
}

// holder is the current owner of a call: a local operation, a sentCall or shardCalls. It either completes the call or reroutes it.
type holder interface {
	// drop notifies the holder that the client has stopped waiting. The request may still execute.
	drop(*service)
}

// callTable holds the open calls in order of arrival. Deadlines are checked in this order.
type callTable struct {
	head    Call    // sentinel of a circular list
	parked  []*Call // calls waiting for a leader; may also hold calls that have ended since the last retry
	barrier uint64  // the highest barrier passed on behalf of a call; a non-member cannot read it from its state
}

func (t *callTable) init() { t.head.prev, t.head.next = &t.head, &t.head }

func (t *callTable) add(c *Call) {
	c.prev, c.next = t.head.prev, &t.head
	c.prev.next, c.next.prev = c, c
}

func (t *callTable) remove(c *Call) {
	c.prev.next, c.next.prev = c.next, c.prev
	c.prev, c.next = nil, nil
}

// park holds a call until takeParked. It reports whether the call is the only one that waits.
func (t *callTable) park(c *Call) (isFirst bool) {
	c.holder = nil
	c.prepared = nil // a waiting send holds its messages only once
	t.parked = append(t.parked, c)
	return len(t.parked) == 1
}

func (t *callTable) takeParked() []*Call {
	parked := t.parked
	t.parked = nil
	return parked
}

// passBarrier records that the shard has passed a backup barrier.
func (t *callTable) passBarrier(barrier uint64) { t.barrier = max(t.barrier, barrier) }

func (t *callTable) isEmpty() bool { return t.head.next == &t.head }

// each calls f for every open call in order of arrival. f may complete the call that it is given.
func (t *callTable) each(f func(*Call)) {
	for c := t.head.next; c != &t.head; {
		next := c.next
		f(c)
		c = next
	}
}

func (c *Call) isOpen() bool { return c.next != nil }
