// Package users replicates the user database, one small versioned document ([queue.Users]) that is opaque here.
//
// Every shard stores a copy, because its leader authorizes requests. A change is committed in shard 0 by compare-and-swap on the version,
// and the node that made it then copies it to all other shards ([Database.Change]). Each node uses the newest version that any of its
// replicas has ([Database.Update]), or that it has read from shard 0 ([Database.Refresh]).
package users

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"sqsd/node/queue"
	"sqsd/node/task"
	"sqsd/node/topology"
	"sqsd/wire"
)

// Timeout limits how long an operation on the database waits for shards without a leader.
const Timeout = 10 * time.Second

// Shards gives access to the cluster's shards.
type Shards interface {
	wire.Backend
	// Shards returns the number of shards, which may lag behind a split.
	Shards() int
	// DoWithRetry executes an idempotent command in one shard. It retries while the shard has no leader, until ctx ends.
	DoWithRetry(context.Context, topology.ShardID, wire.Request) (wire.Response, *wire.Error)
	// FindShards updates the count to include the shards that were added before the call. It keeps trying until the context ends.
	FindShards(context.Context)
}

// Database is a node's view of the user database. It is safe for concurrent use.
type Database struct {
	rt       task.Runtime
	onUpdate func(queue.Users)
	shards   Shards
	running  context.Context // its cancellation stops the background tasks

	mu           sync.Mutex
	latest       atomic.Pointer[queue.Users]       // written under mu
	replications map[topology.ShardID]*replication // replications in progress, at most one per shard
	nextRead     *read                             // read that new callers join; nil if none is waiting
	reading      bool                              // true while runReads is running
}

// New returns an empty database. onUpdate receives each newer version, in order, before Latest returns it. It runs under the database's
// lock, so it must not block, and may call only Latest.
func New(rt task.Runtime, onUpdate func(queue.Users)) *Database {
	d := &Database{rt: rt, onUpdate: onUpdate, replications: map[topology.ShardID]*replication{}}
	d.latest.Store(&queue.Users{})
	return d
}

// Open connects the database to the shards. Only Update and Latest may be called before it. Background work ends with running.
func (d *Database) Open(running context.Context, s Shards) {
	d.running = running
	d.shards = s
}

// Update installs a version if it is newer than the latest one. It never blocks, so event loops may call it.
func (d *Database) Update(u queue.Users) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if u.Version > d.Latest().Version {
		d.onUpdate(u)
		d.latest.Store(&u)
	}
}

// Latest returns the newest version that this node knows.
func (d *Database) Latest() queue.Users { return *d.latest.Load() }

// Change commits the version that next derives from the current one, and calls next again if another change commits first. next must
// increment the version by one, or return its argument, in which case nothing is stored. Change returns the shards that it could not reach
// within [Timeout]; all others enforce the change.
func (d *Database) Change(
	ctx context.Context, next func(queue.Users) (queue.Users, *wire.Error),
) (behind []topology.ShardID, err *wire.Error) {
	ctx, cancel := d.rt.WithTimeout(ctx, Timeout, nil)
	defer cancel()

	if err := d.Refresh(ctx); err != nil {
		return nil, err
	}

	for {
		current := d.Latest()
		proposed, err := next(current)
		if err != nil {
			return nil, err
		}
		if proposed == current {
			return d.Replicate(ctx), nil // an earlier attempt may have missed a shard
		}

		resp, err := d.shards.DoWithRetry(ctx, 0, &queue.PutUsersCommand{Users: proposed})
		if err != nil {
			return nil, err
		}

		stored := *resp.(*queue.Users)
		d.Update(stored)
		if stored == proposed {
			return d.Replicate(ctx), nil // a shard that is added from now on starts with this version
		}
	}
}
