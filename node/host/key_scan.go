package host

import (
	"context"
	"time"

	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/task"
)

// keyScanPause leaves the disk to clients between two steps of a search.
const keyScanPause = 5 * time.Millisecond

// KeysInUse returns the encryption keys that the messages in this node's replicas need; see [queue.KeyScan]. With sample it reads only
// evenly spaced messages, so that its cost does not grow with the backlog.
func (h *Host) KeysInUse(ctx context.Context, sample bool) (all []queue.KeyUse, err error) {
	shards, err := h.ShardsWhere(IsMember)
	if err != nil {
		return nil, err
	}

	for _, shard := range shards {
		scan := &queue.KeyScan{Sample: sample}
		step := func(r *replica.Replica, done func(error)) { r.StartKeyScan(scan, func() { done(nil) }) }
		for {
			if err := h.await(ctx, shard, step); err != nil {
				return nil, err
			}
			if scan.Done {
				break
			}
			if err := task.Sleep(ctx, h.rt, keyScanPause); err != nil {
				return nil, err
			}
		}

		all = append(all, scan.Found...)
	}
	return all, nil
}
