package host

import (
	"cmp"
	"context"
	"errors"
	"sync"

	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/topology"
)

// BarrierView holds the state of some local replicas at a backup barrier. It must be closed.
type BarrierView struct {
	host    *Host
	shards  []topology.ShardID
	pending *countdown

	mu     sync.Mutex
	views  []*replica.View // views[i] belongs to shards[i]
	err    error           // the first failure
	closed bool
}

// ViewAt requests the state of some shards at the barrier with the given number. It does not block; the caller then commits the barrier to
// the shards.
func (h *Host) ViewAt(number uint64, shards []topology.ShardID) *BarrierView {
	return h.view(shards, func(r *replica.Replica, done func(*replica.View, error)) { r.ViewAt(number, done) })
}

// ViewNow requests the current state of one shard.
func (h *Host) ViewNow(shard topology.ShardID) *BarrierView {
	return h.view([]topology.ShardID{shard}, func(r *replica.Replica, done func(*replica.View, error)) { done(r.View()) })
}

func (h *Host) view(shards []topology.ShardID, request func(r *replica.Replica, done func(*replica.View, error))) *BarrierView {
	b := &BarrierView{host: h, shards: shards, pending: h.newCountdown(len(shards)), views: make([]*replica.View, len(shards))}
	for i, shard := range shards {
		h.cfg.Loops.Run(shard, func(r *replica.Replica) {
			request(r, func(v *replica.View, err error) { b.take(i, v, err) })
		})
	}
	return b
}

// take records the view or the error for shards[i]. It runs on that shard's event loop, and releases a view that arrives after Close.
func (b *BarrierView) take(i int, v *replica.View, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case err != nil:
		b.err = cmp.Or(b.err, err)
		b.pending.signal.Notify()
	case b.closed:
		v.Close()
	default:
		b.views[i] = v
		b.pending.done()
	}
}

// Close releases the state.
func (b *BarrierView) Close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
	for _, v := range b.views {
		if v != nil {
			v.Close()
		}
	}
}

// Machines waits until all replicas have reached the barrier, and returns their state machines in shard order. It fails if a replica had
// already passed the barrier when ViewAt was called.
func (b *BarrierView) Machines(ctx context.Context) (all []*queue.Machine, err error) {
	if err = b.host.wait(ctx, b.pending.signal); err == nil {
		b.mu.Lock()
		err = b.err
		b.mu.Unlock()
	}
	if err != nil {
		return nil, err
	}

	for i, v := range b.views {
		m, err := v.Machine()
		if err != nil {
			b.failIfCorrupt(i, err)
			return nil, err
		}
		all = append(all, m)
	}
	return all, nil
}

// ReportCorruption stops the replicas in whose state a reader has found corruption.
func (b *BarrierView) ReportCorruption(all []*queue.Machine) {
	for i, m := range all {
		b.failIfCorrupt(i, m.Err())
	}
}

func (b *BarrierView) failIfCorrupt(i int, err error) {
	if errors.Is(err, disk.ErrCorrupt) {
		b.host.cfg.Loops.Run(b.shards[i], func(r *replica.Replica) { r.Fail(err) })
	}
}
