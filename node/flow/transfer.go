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
// the client must keep a pace that completes the body within transferTime, and may fall behind it by the grace period. Otherwise it only
// has to make some progress within transferTime, which ends before the default visibility timeout. A shutdown counts as others waiting.

func (c *Controller) grace() time.Duration        { return c.cfg.CallTimeout * 3 / 5 }
func (c *Controller) transferTime() time.Duration { return 4 * c.cfg.CallTimeout }

// transfer is a large body that is being read or written.
type transfer struct {
	conn       Conn
	pools      []*Pool // in which it holds tickets
	bytes      int
	progressAt time.Duration
	onPaceAt   time.Duration // the time that the progress so far has earned; never in the future
	dueAt      time.Duration // when a body of unknown size must be complete; 0 if the size is known
	place      *list.Element

	moved, covered int // of a body of unknown size: the bytes that have arrived, and those that its tickets allow for
}

type transferList struct {
	list.List
	watched    bool          // a task runs watchTransfers
	quietUntil time.Duration // when the log may have the next warning
}

func (c *Controller) startTransfer(conn Conn, bytes int, pools ...*Pool) *transfer {
	now := c.rt.Elapsed()
	t := &transfer{conn: conn, pools: pools, bytes: bytes, covered: bytes, progressAt: now, onPaceAt: now}
	c.mu.Lock()
	defer c.unlock()
	t.place = c.transfers.PushBack(t)
	if !c.transfers.watched {
		c.transfers.watched = true
		c.rt.Go(c.watchTransfers)
	}
	return t
}

// advanceTransfer records progress, and returns how many bytes the tickets of a body must allow for. A slow client of unknown size keeps no
// more from waiting requests than twice what its pace can move in its time.
func (c *Controller) advanceTransfer(t *transfer, bytes int) (needed int) {
	now := c.rt.Elapsed()
	c.mu.Lock()
	defer c.unlock()
	if c.cfg.Tracer != nil && now > t.progressAt {
		defer func() {
			c.traceTransfer(t, fmt.Sprintf("moves %d bytes, and needs memory for %d of %d", bytes, needed, t.covered))
		}()
	}
	earned := cmp.Or(t.dueAt, t.onPaceAt+c.transferTime()*time.Duration(bytes)/time.Duration(t.bytes))
	t.progressAt, t.onPaceAt = now, min(now, earned)
	if t.dueAt == 0 {
		return t.covered
	}
	elapsed := now - (t.dueAt - c.transferTime())
	switch t.moved += bytes; {
	case t.moved > t.covered:
		return t.bytes
	case elapsed < c.grace() || !c.isContended(t): // a shorter time may be one pause of a fast client
		return t.covered
	}
	return min(t.covered, max(t.moved, int(2*c.transferTime()*time.Duration(t.moved)/elapsed)))
}

func (c *Controller) isContended(t *transfer) bool {
	return c.patient.Err() != nil || slices.ContainsFunc(t.pools, func(p *Pool) bool { return p.waiting > 0 })
}

// abort disconnects a client. The caller holds the lock.
func (c *Controller) abort(t *transfer) {
	c.traceTransfer(t, "is disconnected as too slow")
	c.transfers.Remove(t.place)
	c.noteSlowClient()
	c.callbacks = append(c.callbacks, t.conn.Abort)
}

func (c *Controller) endTransfer(t *transfer) {
	c.mu.Lock()
	defer c.unlock()
	c.transfers.Remove(t.place)
}

// watchTransfers disconnects slow clients for as long as there are transfers.
func (c *Controller) watchTransfers() {
	for more := true; more; more = c.abortSlowTransfers() {
		_ = task.Sleep(context.Background(), c.rt, c.grace()/12) // cannot fail
	}
}

func (c *Controller) abortSlowTransfers() (remaining bool) {
	now := c.rt.Elapsed()
	c.mu.Lock()
	defer c.unlock()
	for e := c.transfers.Front(); e != nil; {
		t := e.Value.(*transfer)
		e = e.Next()
		if c.isContended(t) && now-t.onPaceAt > c.grace() || now-t.progressAt > c.transferTime() {
			c.abort(t)
		} else if c.cfg.Tracer != nil && now-t.onPaceAt > c.grace() {
			c.traceTransfer(t, "stays connected")
		}
	}
	c.transfers.watched = c.transfers.Len() > 0
	return c.transfers.watched
}

// traceTransfer reports a decision with its inputs. The caller holds the lock.
func (c *Controller) traceTransfer(t *transfer, decision string) {
	if c.cfg.Tracer == nil {
		return
	}
	ago := func(at time.Duration) time.Duration { return (c.rt.Elapsed() - at).Round(time.Millisecond) }
	c.cfg.Tracer.Decide(t.conn, fmt.Sprintf(
		"%s (size: %d, is only a limit: %t; behind its pace by %v, grace %v; idle for %v, limit %v; others wait: %t)",
		decision, t.bytes, t.dueAt != 0, ago(t.onPaceAt), c.grace(), ago(t.progressAt), c.transferTime(), c.isContended(t)))
}
