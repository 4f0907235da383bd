package console

import (
	"context"
	"sync"
	"time"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/admin/doctor"
	"sqsd/node/replica"
)

// statusCache caches the cluster's status for a second, so that many open pages query the other nodes no more often than one.
type statusCache struct {
	status func(context.Context) (admin.Status, error)

	mu  sync.Mutex
	at  time.Time
	now admin.Status
	err error
}

// get returns the cluster's status.
func (c *statusCache) get(ctx context.Context) (admin.Status, error) {
	if c.status == nil { // test mode
		return admin.Status{}, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.at) > time.Second {
		c.now, c.err = c.status(context.WithoutCancel(ctx)) // other requests share the result
		c.at = time.Now()
	}
	return c.now, c.err
}

// findings returns the problems of nodes and shards, and those of some quotas and sizes of queues, which the caller must be allowed to
// see. Other problems of queues are in the queue list.
func (v *visit) findings(queues []replica.QueueStatus, quotas []admin.Quota) []doctor.Finding {
	f := &doctor.Facts{QuotaList: quotas}
	f.Status, f.Err = v.statusCache.get(v.Context())
	if v.cfg.Authorizer.Restricts(&v.caller.Caller) {
		f.Status = f.WithoutNames()
	}
	if queues == nil && f.IsShortOfSpace() {
		queues, _ = v.visibleQueues()
	}

	defaultLimit := v.cfg.MaxQueueBytes()
	for i := range queues {
		if q := &queues[i]; q.Bytes > 0 || q.DeadLetterQueue != "" {
			f.Sizes = append(f.Sizes, admin.SizeOf(q, defaultLimit))
		}
	}
	return doctor.Examine(f)
}
