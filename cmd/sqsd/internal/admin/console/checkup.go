package console

import (
	"context"
	"sync"
	"time"

	"sqsd/cmd/sqsd/internal/admin"
	"sqsd/cmd/sqsd/internal/admin/doctor"
)

// checkup caches the cluster's status for a second, so that many open pages query the other nodes no more often than one.
type checkup struct {
	status func(context.Context) (admin.Status, error)

	mu  sync.Mutex
	at  time.Time
	now admin.Status
	err error
}

// look returns the cluster's status.
func (c *checkup) look(ctx context.Context) (admin.Status, error) {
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

// findings returns the problems of nodes and shards. Those of queues are in the queue list, which shows only what the caller may see.
func (v *visit) findings() []doctor.Finding {
	f := &doctor.Facts{HideNames: v.cfg.Authorizer.Restricts(&v.caller.Caller)}
	f.Status, f.Err = v.checkup.look(v.Context())
	return doctor.Examine(f)
}
