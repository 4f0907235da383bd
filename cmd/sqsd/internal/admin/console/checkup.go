package console

import (
	"context"
	"sync"
	"time"

	"sqsd/cmd/sqsd/internal/admin"
	"sqsd/cmd/sqsd/internal/admin/doctor"
)

// checkup caches the cluster's status and problems for a second, so that many open pages query the other nodes no more often than one.
type checkup struct {
	status func(context.Context) (admin.Status, error)

	mu    sync.Mutex
	at    time.Time
	now   admin.Status
	found []doctor.Finding
}

// look has the findings about nodes and shards. What queues hold stands in their list, and not everybody may see all of them.
func (c *checkup) look(ctx context.Context) (admin.Status, []doctor.Finding) {
	if c.status == nil { // test mode
		return admin.Status{}, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.at) > time.Second {
		f := &doctor.Facts{}
		f.Status, f.Err = c.status(context.WithoutCancel(ctx)) // the answer is for others, too
		c.now, c.found, c.at = f.Status, doctor.Examine(f), time.Now()
	}
	return c.now, c.found
}
