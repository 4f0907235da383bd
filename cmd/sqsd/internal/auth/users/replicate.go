package users

import (
	"context"
	"sync/atomic"
	"time"

	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/wire"
)

// shardTimeout limits how long a change or a listing waits for shards without a leader.
const shardTimeout = 10 * time.Second

// Change applies a change on behalf of an access key, or of an operator if accessKey is empty. It returns the key that it created, if any,
// and the unreachable shards, which still have the previous version. All other shards enforce the change by the time it returns.
func (r *Registry) Change(ctx context.Context, accessKey string, c *Change) (made *Key, behind []node.ShardID, refused *wire.Error) {
	ctx, cancel := context.WithTimeout(ctx, shardTimeout)
	defer cancel()
	if err := c.check(r.account); err != nil {
		return nil, nil, wire.Errorf(wire.InvalidParameterValue, "%v", err)
	}
	if err := r.refresh(ctx); err != nil {
		return nil, nil, err
	}
	for {
		before := r.latest.Load()
		if IsReplicatedKey(accessKey) && !before.holders[accessKey].Admin {
			return nil, nil, wire.Errorf(wire.AccessDenied, "Only admins can change users.")
		}
		next, err := c.next(before.Users)
		if err != nil {
			return nil, nil, wire.Errorf(wire.InvalidParameterValue, "%v", err)
		}
		has, refused := r.shards.DoWithRetry(ctx, 0, &queue.PutUsersCommand{Users: next})
		if refused != nil {
			return nil, nil, refused
		}
		r.Update(*has.(*queue.Users))
		if *has.(*queue.Users) == next { // else somebody was faster
			return c.made, r.replicate(ctx), nil
		}
	}
}

// List lists the users, without what is secret, and the shards that could not be reached and may not know them yet.
func (r *Registry) List(ctx context.Context) (d *Document, behind []node.ShardID, err error) {
	ctx, cancel := context.WithTimeout(ctx, shardTimeout)
	defer cancel()
	r.refresh(ctx) // if that fails, shard 0 is behind
	behind = r.replicate(ctx)
	all, err := parse(r.latest.Load().Document)
	d = all.public()
	r.learnUses(ctx)
	r.noteUses(r.latest.Load())
	r.uses.tell(d)
	return d, behind, err
}

// Export is all users with what is secret. If shard 0 cannot be reached it is behind, and they are as this node knew them.
func (r *Registry) Export(ctx context.Context) (d Document, behind []node.ShardID, err error) {
	ctx, cancel := context.WithTimeout(ctx, shardTimeout)
	defer cancel()
	if r.refresh(ctx) != nil {
		behind = []node.ShardID{0}
	}
	d, err = parse(r.latest.Load().Document)
	return d, behind, err
}

// replicate replicates the latest version to all shards and returns those that it has not reached when ctx ends. Replication to them
// continues while this node runs.
func (r *Registry) replicate(ctx context.Context) (behind []node.ShardID) {
	var all []*replication
	for shard := range node.ShardID(r.shards.Shards()) {
		all = append(all, r.replicateTo(shard))
	}
	for shard, h := range all {
		select {
		case <-h.done:
		case <-ctx.Done():
		}
		if !h.given.Load() {
			behind = append(behind, node.ShardID(shard))
		}
	}
	return behind
}

// replication copies the latest version to one shard. All waiting callers share it.
type replication struct {
	done  chan struct{}
	given atomic.Bool
}

// replicateTo starts a replication, or returns the one in progress.
func (r *Registry) replicateTo(shard node.ShardID) *replication {
	r.taking.Lock()
	defer r.taking.Unlock()
	h := r.replications[shard]
	if h == nil {
		h = &replication{done: make(chan struct{})}
		r.replications[shard] = h
		go h.run(r, shard)
	}
	return h
}

// run gives the shard the latest document until there is no later one.
func (h *replication) run(r *Registry, shard node.ShardID) {
	defer close(h.done)
	for {
		latest := r.latest.Load().Users
		given := r.give(shard, latest)
		r.taking.Lock()
		if !given || r.latest.Load().Version == latest.Version {
			h.given.Store(given)
			delete(r.replications, shard)
			r.taking.Unlock()
			return
		}
		r.taking.Unlock()
	}
}

// give sees to it that a shard has a document or a newer one.
func (r *Registry) give(shard node.ShardID, u queue.Users) bool {
	has, err := r.shards.DoWithRetry(r.running, shard, &queue.GetUsersCommand{After: u.Version})
	if err == nil && has.(*queue.Users).Version < u.Version {
		has, err = r.shards.DoWithRetry(r.running, shard, &queue.PutUsersCommand{Users: u})
	}
	if err == nil {
		r.Update(*has.(*queue.Users))
	}
	return err == nil
}
