package host

import (
	"context"
	"errors"
	"sync"
	"time"

	"sqsd/node"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/wire"
)

// Shards is the cluster's number of shards.
func (h *Host) Shards() int { return len(h.members()) }

// InitialShards returns the cluster's initial number of shards.
func (h *Host) InitialShards() int { return h.cfg.Replica.Shards }

// BarrierView holds the state of some local replicas at a backup barrier. It must be closed.
type BarrierView struct {
	host   *Host
	shards []node.ShardID
	ended  chan error // nil when all views are there

	mu    sync.Mutex
	views []*node.View // by place in shards
	left  int          // that have not come
	over  bool         // nobody waits any more
}

// ViewAt requests the state of some shards at the barrier with the given number. It does not block; the caller then commits the barrier to
// the shards.
func (h *Host) ViewAt(number uint64, shards []node.ShardID) *BarrierView {
	c := &BarrierView{host: h, shards: shards, ended: make(chan error, 1), views: make([]*node.View, len(shards)), left: len(shards)}
	for i, shard := range shards {
		m := h.members()[shard]
		m.loop.post(event{member: m, run: func() {
			m.replica.ViewAt(number, func(v *node.View, err error) { c.take(i, v, err) })
		}})
	}
	if len(shards) == 0 {
		c.end(nil)
	}
	return c
}

// take is called on the event loops.
func (c *BarrierView) take(i int, v *node.View, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err != nil:
		c.end(err)
	case c.over:
		v.Close()
	default:
		c.views[i] = v
		if c.left--; c.left == 0 {
			c.end(nil)
		}
	}
}

func (c *BarrierView) end(err error) {
	select {
	case c.ended <- err:
	default:
	}
}

// Close releases the state.
func (c *BarrierView) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.over = true
	for _, v := range c.views {
		if v != nil {
			v.Close()
		}
	}
}

// Machines waits until all replicas have reached the barrier, and returns their state machines in shard order. It fails if a replica had
// already passed the barrier when ViewAt was called.
func (c *BarrierView) Machines(ctx context.Context) (all []*queue.Machine, err error) {
	select {
	case err = <-c.ended:
	case <-c.host.failed:
		err = errReplicaFailed
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	if err != nil {
		return nil, err
	}
	for i, v := range c.views {
		m, err := v.Machine()
		if err != nil {
			c.failIfCorrupt(i, err)
			return nil, err
		}
		all = append(all, m)
	}
	return all, nil
}

// ReportCorruption stops the replicas in whose state a reader has found corruption.
func (c *BarrierView) ReportCorruption(all []*queue.Machine) {
	for i, m := range all {
		c.failIfCorrupt(i, m.Err())
	}
}

func (c *BarrierView) failIfCorrupt(i int, err error) {
	if errors.Is(err, disk.ErrCorrupt) {
		reports{c.host}.Fail(c.shards[i], err)
	}
}

// retryPause is the delay between two attempts.
const retryPause = 100 * time.Millisecond

// DoWithRetry executes an idempotent command on a shard. It retries while the shard is unavailable, until ctx ends.
func (h *Host) DoWithRetry(ctx context.Context, shard node.ShardID, cmd wire.Request) (wire.Response, *wire.Error) {
	for {
		resp, err := h.do(ctx, shard, cmd)
		if err == nil || err.Code != wire.ServiceUnavailable || ctx.Err() != nil {
			return resp, err
		}
		select {
		case <-time.After(retryPause):
		case <-ctx.Done():
		}
	}
}
