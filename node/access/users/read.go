package users

import (
	"context"
	"time"

	"sqsd/node/queue"
	"sqsd/node/task"
	"sqsd/wire"
)

// readPause is the minimum delay between reads. It bounds the load that requests with unknown access keys put on the leader of shard 0.
const readPause = 10 * time.Millisecond

// read is one read from shard 0. Callers share a read only until it starts, so it sees every change that preceded their calls.
type read struct {
	done task.Event
	err  *wire.Error
}

// Refresh updates the database to a version that includes every change committed before the call.
func (d *Database) Refresh(ctx context.Context) *wire.Error {
	d.mu.Lock()
	if d.nextRead == nil {
		d.nextRead = &read{}
	}
	r := d.nextRead
	idle := !d.reading
	d.reading = true
	d.mu.Unlock()

	if idle {
		d.rt.Go(d.runReads)
	}

	if r.done.Wait(ctx, d.rt) != nil {
		return wire.ReasonUsersTimeout.Err()
	}
	return r.err
}

// runReads performs one read at a time until no caller waits.
func (d *Database) runReads() {
	for r := d.takeRead(); r != nil; r = d.takeRead() {
		var resp wire.Response
		resp, r.err = d.shards.Do(d.running, &queue.GetUsersCommand{After: d.Latest().Version})
		if r.err == nil {
			d.Update(*resp.(*queue.Users))
		}
		r.done.Set()
		_ = task.Sleep(d.running, d.rt, readPause) // callers need a response during shutdown too
	}
}

func (d *Database) takeRead() *read {
	d.mu.Lock()
	defer d.mu.Unlock()
	r := d.nextRead
	d.nextRead = nil
	d.reading = r != nil
	return r
}
