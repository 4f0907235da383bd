package users

import (
	"context"
	"sync/atomic"
	"time"

	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/wire"
)

// patience is how long a change or a list waits for shards that have no leader.
const patience = 10 * time.Second

// Change makes a change for the holder of an access key, or for an operator if that is empty. It returns the key that the change has
// added, if it has, and the shards that could not be reached: there the users are still those of before. No other shard carries out
// anything any more that the change forbids.
func (r *Register) Change(ctx context.Context, accessKey string, c *Change) (made *Key, behind []node.ShardID, refused *wire.Error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := c.check(r.account); err != nil {
		return nil, nil, wire.Errorf(wire.InvalidParameterValue, "%v", err)
	}
	if err := r.refresh(ctx); err != nil {
		return nil, nil, err
	}
	for {
		before := r.latest.Load()
		if IsKey(accessKey) && !before.holders[accessKey].Owner {
			return nil, nil, wire.Errorf(wire.AccessDenied, "Only those whom no policy binds may change users.")
		}
		next, err := c.next(before.Users)
		if err != nil {
			return nil, nil, wire.Errorf(wire.InvalidParameterValue, "%v", err)
		}
		has, refused := r.shards.Insist(ctx, 0, &queue.PutUsersCommand{Users: next})
		if refused != nil {
			return nil, nil, refused
		}
		r.Take(*has.(*queue.Users))
		if *has.(*queue.Users) == next { // else somebody was faster
			return c.made, r.spread(ctx), nil
		}
	}
}

// List lists the users, without what is secret, and the shards that could not be reached and may not know them yet.
func (r *Register) List(ctx context.Context) (d *Document, behind []node.ShardID, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	r.refresh(ctx) // if that fails, shard 0 is behind
	behind = r.spread(ctx)
	all, err := parse(r.latest.Load().Document)
	d = all.public()
	r.learnUses(ctx)
	r.noteUses(r.latest.Load())
	r.uses.tell(d)
	return d, behind, err
}

// Export is all users with what is secret. If shard 0 cannot be reached it is behind, and they are as this node knew them.
func (r *Register) Export(ctx context.Context) (d Document, behind []node.ShardID, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if r.refresh(ctx) != nil {
		behind = []node.ShardID{0}
	}
	d, err = parse(r.latest.Load().Document)
	return d, behind, err
}

// spread gives the latest document to all shards that do not have it, and returns those that could not be reached when ctx ends. They get
// it as soon as they can be, as long as this node runs.
func (r *Register) spread(ctx context.Context) (behind []node.ShardID) {
	var all []*handover
	for shard := range node.ShardID(r.shards.Shards()) {
		all = append(all, r.handOver(shard))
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

// handover brings the latest document to a shard. There is at most one for each, however many wait for it.
type handover struct {
	done  chan struct{}
	given atomic.Bool
}

// handOver begins a handover, or finds the one that is under way.
func (r *Register) handOver(shard node.ShardID) *handover {
	r.taking.Lock()
	defer r.taking.Unlock()
	h := r.handovers[shard]
	if h == nil {
		h = &handover{done: make(chan struct{})}
		r.handovers[shard] = h
		go h.run(r, shard)
	}
	return h
}

// run gives the shard the latest document until there is no later one.
func (h *handover) run(r *Register, shard node.ShardID) {
	defer close(h.done)
	for {
		latest := r.latest.Load().Users
		given := r.give(shard, latest)
		r.taking.Lock()
		if !given || r.latest.Load().Version == latest.Version {
			h.given.Store(given)
			delete(r.handovers, shard)
			r.taking.Unlock()
			return
		}
		r.taking.Unlock()
	}
}

// give sees to it that a shard has a document or a newer one.
func (r *Register) give(shard node.ShardID, u queue.Users) bool {
	has, err := r.shards.Insist(r.running, shard, &queue.GetUsersCommand{After: u.Version})
	if err == nil && has.(*queue.Users).Version < u.Version {
		has, err = r.shards.Insist(r.running, shard, &queue.PutUsersCommand{Users: u})
	}
	if err == nil {
		r.Take(*has.(*queue.Users))
	}
	return err == nil
}
