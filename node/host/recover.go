package host

import (
	"context"
	"fmt"

	"sqsd/node/replica"
	"sqsd/node/task"
	"sqsd/node/topology"
)

// Recover recovers a group from this node's replica; see [replica.Replica.Recover]. If ctx ends first, it may still be recovered.
func (h *Host) Recover(ctx context.Context, shard topology.ShardID, rec replica.Recovery) error {
	if !h.isOpen(shard) {
		return fmt.Errorf("%s is not open", shard.Name())
	}
	return h.await(ctx, shard, func(r *replica.Replica, done func(error)) { r.Recover(rec, done) })
}

// CatchUp waits until this node's replica of an open group has applied every command that completed before the call.
func (h *Host) CatchUp(ctx context.Context, shard topology.ShardID) error {
	index, failed := h.ReadIndex(ctx, shard)
	for ; failed != nil; index, failed = h.ReadIndex(ctx, shard) {
		if task.Sleep(ctx, h.rt, retryPause) != nil {
			return failed
		}
	}

	for {
		status, err := Inspect(h, []topology.ShardID{shard}, (*replica.Replica).BasicStatus)
		switch {
		case err != nil || status[0].Applied >= index:
			return err
		case status[0].Members.IsEmpty():
			return fmt.Errorf("the replica of %s has moved to another node", shard.Name())
		}
		if err := task.Sleep(ctx, h.rt, retryPause); err != nil {
			return err
		}
	}
}
