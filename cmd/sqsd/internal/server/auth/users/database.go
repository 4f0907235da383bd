package users

import (
	"context"

	userdb "sqsd/node/access/users"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

// Database returns the replicated database from which the registry takes its users. The node must open it, and pass it the versions that
// its replicas apply.
func (r *Registry) Database() *userdb.Database { return r.db }

// Change applies a change on behalf of an access key, or of an operator if accessKey is empty. It returns the key that it created, if any,
// and the unreachable shards, which still have the previous version. All other shards enforce the change by the time it returns.
func (r *Registry) Change(ctx context.Context, accessKey string, c *Change) (made *Key, behind []topology.ShardID, rejected *wire.Error) {
	err := c.check(*r.account.Load())
	if err == nil { // ahead of the commit, whose timeout a slow issuer would use up
		err = c.fetchKeys(ctx, r.db.Latest())
	}
	if err != nil {
		return nil, nil, wire.Errorf(wire.InvalidParameterValue, "%v", err)
	}

	behind, rejected = r.db.Change(ctx, func(before queue.Users) (queue.Users, *wire.Error) {
		// The holders are at least as new as before. If they are newer, the compare-and-swap fails.
		if IsReplicatedKey(accessKey) && !(*r.replicated.Load())[accessKey].Admin {
			return before, wire.Errorf(wire.AccessDenied, "Only admins can change users and quotas.")
		}

		if err := c.checkRestrictions(*r.account.Load(), before); err != nil {
			return before, wire.Errorf(wire.InvalidParameterValue, "%v", err)
		}
		if err := c.fetchKeys(ctx, before); err != nil {
			return before, wire.Errorf(wire.InvalidParameterValue, "%v", err)
		}
		next, err := c.next(before, r.Now())
		if err != nil {
			return before, wire.Errorf(wire.InvalidParameterValue, "%v", err)
		}
		return next, nil
	})
	if rejected != nil {
		return nil, nil, rejected
	}
	return c.made, behind, nil
}

// List returns the users without their secrets, and the unreachable shards, which may have an older version.
func (r *Registry) List(ctx context.Context) (d *Document, behind []topology.ShardID, err error) {
	ctx, cancel := context.WithTimeout(ctx, userdb.Timeout)
	defer cancel()
	r.db.Refresh(ctx) // if this fails, Replicate reports shard 0
	behind = r.db.Replicate(ctx)

	all, err := parse(r.db.Latest().Document)
	d = all.public()

	r.learnUses(ctx)
	r.noteUses(*r.replicated.Load())
	r.uses.tell(d)
	return d, behind, err
}

// Export returns the users with their secrets. If shard 0 is unreachable, it reports that shard and returns this node's latest version.
func (r *Registry) Export(ctx context.Context) (d Document, behind []topology.ShardID, err error) {
	ctx, cancel := context.WithTimeout(ctx, userdb.Timeout)
	defer cancel()
	if r.db.Refresh(ctx) != nil {
		behind = []topology.ShardID{0}
	}
	d, err = parse(r.db.Latest().Document)
	return d, behind, err
}
