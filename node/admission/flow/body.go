package flow

import (
	"cmp"
	"container/list"
	"context"
	"fmt"
	"slices"
	"time"

	"sqsd/node/task"
)

// A client holds memory while it sends or reads a large body, at a pace that the node does not control. While others wait for that memory,
// the client must keep a pace that completes the body within bodyTime, and may fall behind it by the grace period. Otherwise it only
// has to make some progress within bodyTime, which ends before the default visibility timeout. A shutdown counts as others waiting.

func (c *Controller) grace() time.Duration    { return c.cfg.CallTimeout * 3 / 5 }
func (c *Controller) bodyTime() time.Duration { return 4 * c.cfg.CallTimeout }

// largeBody is an HTTP body that is being read or written.
type largeBody struct {
	conn       Conn
	pools      []*Pool // in which it holds tickets
	bytes      int
	progressAt time.Duration
	onPaceAt   time.Duration // the time that the progress so far has earned; never in the future
	dueAt      time.Duration // when a body of unknown size must be complete; 0 if the size is known
	place      *list.Element

	moved, covered int // of a body of unknown size: the bytes that have arrived, and those that its tickets allow for
}

type bodyList struct {
	list.List
	watched    bool          // a task runs watchBodies
	quietUntil time.Duration // when the log may have the next warning
}

func (c *Controller) startBody(conn Conn, bytes int, pools ...*Pool) *largeBody {
	now := c.rt.Elapsed()
	b := &largeBody{conn: conn, pools: pools, bytes: bytes, covered: bytes, progressAt: now, onPaceAt: now}

	c.mu.Lock()
	defer c.unlock()
	b.place = c.bodies.PushBack(b)
	if !c.bodies.watched {
		c.bodies.watched = true
		c.rt.Go(c.watchBodies)
	}
	return b
}

// advanceBody records progress, and returns how many bytes the tickets of a body must allow for. While other requests wait, a slow body of
// unknown size keeps at most twice the bytes that it would transfer within bodyTime at its rate so far.
func (c *Controller) advanceBody(b *largeBody, bytes int) (needed int) {
	now := c.rt.Elapsed()
	c.mu.Lock()
	defer c.unlock()

	if c.cfg.Tracer != nil && now > b.progressAt {
		defer func() {
			c.traceBody(b, fmt.Sprintf("moves %d bytes, and needs memory for %d of %d", bytes, needed, b.covered))
		}()
	}

	earned := cmp.Or(b.dueAt, b.onPaceAt+c.bodyTime()*time.Duration(bytes)/time.Duration(b.bytes))
	b.progressAt = now
	b.onPaceAt = min(now, earned)
	if b.dueAt == 0 {
		return b.covered
	}

	elapsed := now - (b.dueAt - c.bodyTime())
	b.moved += bytes
	switch {
	case b.moved > b.covered:
		return b.bytes
	case elapsed < c.grace() || !c.isContended(b): // a shorter time may be one pause of a fast client
		return b.covered
	}
	return min(b.covered, max(b.moved, int(2*c.bodyTime()*time.Duration(b.moved)/elapsed)))
}

func (c *Controller) isContended(b *largeBody) bool {
	return c.patient.Err() != nil || slices.ContainsFunc(b.pools, func(p *Pool) bool { return p.waiting > 0 })
}

// abort disconnects a client. The caller holds the lock.
func (c *Controller) abort(b *largeBody) {
	c.traceBody(b, "is disconnected as too slow")
	c.bodies.Remove(b.place)
	c.noteSlowClient()
	c.callbacks = append(c.callbacks, b.conn.Abort)
}

func (c *Controller) endBody(b *largeBody) {
	c.mu.Lock()
	defer c.unlock()
	c.bodies.Remove(b.place)
}

// watchBodies disconnects slow clients for as long as there are bodies.
func (c *Controller) watchBodies() {
	for more := true; more; more = c.abortSlowBodies() {
		_ = task.Sleep(context.Background(), c.rt, c.grace()/12) // cannot fail
	}
}

func (c *Controller) abortSlowBodies() (remaining bool) {
	now := c.rt.Elapsed()
	c.mu.Lock()
	defer c.unlock()

	for e := c.bodies.Front(); e != nil; {
		b := e.Value.(*largeBody)
		e = e.Next()
		delaysOthers := c.isContended(b) && now-b.onPaceAt > c.grace()
		isStalled := now-b.progressAt > c.bodyTime()
		if delaysOthers || isStalled {
			c.abort(b)
		} else if c.cfg.Tracer != nil && now-b.onPaceAt > c.grace() {
			c.traceBody(b, "stays connected")
		}
	}

	c.bodies.watched = c.bodies.Len() > 0
	return c.bodies.watched
}

// traceBody reports a decision with its inputs. The caller holds the lock.
func (c *Controller) traceBody(b *largeBody, decision string) {
	if c.cfg.Tracer == nil {
		return
	}
	ago := func(at time.Duration) time.Duration { return (c.rt.Elapsed() - at).Round(time.Millisecond) }
	c.cfg.Tracer.Decide(b.conn, fmt.Sprintf(
		"%s (size: %d, is only a limit: %t; behind its pace by %v, grace %v; idle for %v, limit %v; others wait: %t)",
		decision, b.bytes, b.dueAt != 0, ago(b.onPaceAt), c.grace(), ago(b.progressAt), c.bodyTime(), c.isContended(b)))
}
