package users

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/node/access/iam"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

// cluster is one shard in memory.
type cluster struct {
	mu    sync.Mutex
	users queue.Users
}

func (*cluster) Shards() int { return 1 }

func (*cluster) FindShards(context.Context) {}

func (c *cluster) Do(_ context.Context, req wire.Request) (wire.Response, *wire.Error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if put, ok := req.(*queue.PutUsersCommand); ok && put.Version > c.users.Version {
		c.users = put.Users
	}
	stored := c.users
	return &stored, nil
}

func (c *cluster) DoWithRetry(ctx context.Context, _ topology.ShardID, req wire.Request) (wire.Response, *wire.Error) {
	return c.Do(ctx, req)
}

// node returns the registry of a new node of the cluster.
func (c *cluster) node(ctx context.Context) *Registry {
	r := New(iam.Account{ID: "000000000000"}, slog.New(slog.DiscardHandler))
	r.Database().Open(ctx, c)
	return r
}

// run runs a test with a cluster, on a fake clock.
func run(t *testing.T, test func(t *testing.T, ctx context.Context, c *cluster)) {
	synctest.Test(t, func(t *testing.T) { test(t, t.Context(), &cluster{}) })
}

// change makes a change that must succeed in all shards.
func change(t *testing.T, r *Registry, c Change) *Key {
	t.Helper()
	made, behind, err := r.Change(t.Context(), "", &c)
	if err != nil || len(behind) > 0 {
		t.Fatalf("%v: %v, behind %v", c.String(), err, behind)
	}
	return made
}

func TestOnlyAdministratorsMayChangeUsers(t *testing.T) {
	run(t, func(t *testing.T, ctx context.Context, c *cluster) {
		r := c.node(ctx)
		change(t, r, Change{Do: "AddUser", User: "root"})
		k := change(t, r, Change{Do: "CreateKey", User: "root"})
		for _, step := range []struct {
			policy string
			code   wire.Code
		}{{"operator", wire.AccessDenied}, {"admin", 0}, {"operator", wire.AccessDenied}} {
			change(t, r, Change{Do: "SetPolicies", User: "root", Policies: []Policy{{Name: step.policy}}})
			_, _, err := c.node(ctx).Change(ctx, k.ID, &Change{Do: "AddUser", User: "more"})
			if (err == nil) != (step.code == 0) || (err != nil && err.Code != step.code) {
				t.Errorf("with the policy %s: %v", step.policy, err)
			}
		}
	})
}

func TestListIsSortedAndIncludesChangesOfOtherNodes(t *testing.T) {
	run(t, func(t *testing.T, ctx context.Context, c *cluster) {
		change(t, c.node(ctx), Change{Do: "AddUser", User: "b"})
		change(t, c.node(ctx), Change{Do: "AddUser", User: "a"})
		if d, behind, err := c.node(ctx).List(ctx); err != nil || behind != nil || len(d.Users) != 2 || d.Users[0].Name != "a" {
			t.Errorf("users %v, behind %v, error %v", d.Users, behind, err)
		}
	})
}

func TestLookupFindsAKeyThatAnotherNodeJustCreated(t *testing.T) {
	run(t, func(t *testing.T, ctx context.Context, c *cluster) {
		r, other := c.node(ctx), c.node(ctx)
		change(t, other, Change{Do: "AddUser", User: "shop"})
		k := change(t, other, Change{Do: "CreateKey", User: "shop"})
		if found, err := r.Lookup(ctx, k.ID); err != nil || found.Secret != k.Secret {
			t.Errorf("the new key is not found: %v", err)
		}
		if found, err := r.Lookup(ctx, "SQSDUNKNOWN"); err != nil || found.Secret != "" {
			t.Errorf("an unknown key is %v, %v", found, err)
		}
	})
}

func TestKeysExpireByRegistryClock(t *testing.T) {
	run(t, func(t *testing.T, ctx context.Context, c *cluster) {
		r, h := c.node(ctx), holder{}
		h.Expires = time.Now().Add(time.Hour)
		r.file.Store(&map[string]holder{"AKIA": h})
		r.Now = func() time.Time { return h.Expires.Add(time.Second) }
		if _, err := r.Resolve("AKIA"); err == nil || err.Code != wire.TokenExpired().Code {
			t.Errorf("got %v, want an expired key", err)
		}
	})
}

func TestChangeOfPoliciesReplacesOnlyThatUsersRights(t *testing.T) {
	run(t, func(t *testing.T, ctx context.Context, c *cluster) {
		r := c.node(ctx)
		keys := map[string]string{}
		for _, name := range []string{"ann", "bob"} {
			change(t, r, Change{Do: "AddUser", User: name})
			change(t, r, Change{Do: "SetPolicies", User: name, Policies: []Policy{{Name: "admin"}}})
			keys[name] = change(t, r, Change{Do: "CreateKey", User: name}).ID
		}

		change(t, r, Change{Do: "SetPolicies", User: "ann", Policies: []Policy{{Name: "producer"}}})
		if ann, bob := r.User(keys["ann"]), r.User(keys["bob"]); ann.Admin || !bob.Admin {
			t.Errorf("ann is %+v, and bob is %+v", ann, bob)
		}
	})
}
