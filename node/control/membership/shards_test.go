package membership

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

// distant executes about ten commands per timeout, and records the shard counts up to which queues may move.
type distant struct {
	replicas
	opened map[uint32]bool
}

func (d distant) DoWithRetry(ctx context.Context, _ topology.ShardID, req wire.Request) (wire.Response, *wire.Error) {
	if time.Sleep(requestTimeout/10 + 1); ctx.Err() != nil {
		return nil, wire.Errorf(wire.ServiceUnavailable, "The request timed out.")
	}
	if split, ok := req.(*queue.SplitCommand); ok && split.Migrate {
		d.opened[split.Shards] = true
	}
	return &queue.Users{}, nil
}

func TestOpeningShardsResumesAfterATimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const added = 8
		w := newWorld(t, 1)
		r, d := w.reconcilers[1], distant{replicas{w, 1}, map[uint32]bool{}}
		r.cfg.Replicas = d
		for round := 0; round < added && r.openShards(t.Context(), 1+added) != nil; round++ {
		}
		if len(d.opened) != added {
			t.Errorf("%d of %d added shards are open", len(d.opened), added)
		}
	})
}
