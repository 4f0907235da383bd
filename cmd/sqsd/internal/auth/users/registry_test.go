package users

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/cmd/sqsd/internal/auth/iam"
	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/wire"
)

// cluster is some shards in memory.
type cluster struct {
	mu     sync.Mutex
	shards []queue.Users
	down   map[node.ShardID]bool
	reads  int
	waits  map[node.ShardID]int // for a leader
}

func (c *cluster) Shards() int { return len(c.shards) }

func (c *cluster) Do(_ context.Context, req wire.Request) (wire.Response, *wire.Error) {
	return c.in(0, req)
}

func (c *cluster) in(shard node.ShardID, req wire.Request) (wire.Response, *wire.Error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.down[shard] {
		return nil, wire.Errorf(wire.ServiceUnavailable, "There is no leader.")
	}
	switch req := req.(type) {
	case *queue.PutUsersCommand:
		if req.Version > c.shards[shard].Version {
			c.shards[shard] = req.Users
		}
	case *queue.GetUsersCommand:
		c.reads++
	}
	has := c.shards[shard]
	return &has, nil
}

func (c *cluster) DoWithRetry(ctx context.Context, shard node.ShardID, req wire.Request) (resp wire.Response, err *wire.Error) {
	c.wait(shard, 1)
	defer c.wait(shard, -1)
	for {
		if resp, err = c.in(shard, req); err == nil || ctx.Err() != nil {
			return resp, err
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
		}
	}
}

func (c *cluster) wait(shard node.ShardID, more int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.waits[shard] += more
}

// users are those of a shard, and waiting is how many calls wait for its leader.
func (c *cluster) users(shard node.ShardID) queue.Users {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.shards[shard]
}

func (c *cluster) waiting(shard node.ShardID) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.waits[shard]
}

func (c *cluster) lose(shard node.ShardID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.shards[shard] = queue.Users{}
}

func (c *cluster) counted() (reads int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.reads
}

func (c *cluster) set(shard node.ShardID, down bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.down[shard] = down
}

// node is one of the cluster's nodes.
func (c *cluster) node(ctx context.Context) *Registry {
	r := New(iam.Account{ID: "000000000000"}, slog.New(slog.DiscardHandler))
	context.AfterFunc(ctx, r.Close)
	r.Open(c)
	return r
}

// run runs a test with a cluster of three shards.
func run(t *testing.T, test func(t *testing.T, ctx context.Context, c *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		test(t, ctx, &cluster{shards: make([]queue.Users, 3), down: map[node.ShardID]bool{}, waits: map[node.ShardID]int{}})
		time.Sleep(readPause) // the last read is over
	})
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

func TestChangesOfSeveralNodesAreAllKept(t *testing.T) {
	run(t, func(t *testing.T, ctx context.Context, c *cluster) {
		var all sync.WaitGroup
		for i := range 20 {
			all.Go(func() { change(t, c.node(ctx), Change{Do: "AddUser", User: fmt.Sprint("u", i)}) })
		}
		all.Wait()
		d, _, err := c.node(ctx).List(ctx)
		if err != nil || len(d.Users) != 20 || !slices.IsSortedFunc(d.Users, func(a, b *User) int { return strings.Compare(a.Name, b.Name) }) {
			t.Errorf("%d users, %v", len(d.Users), err)
		}
	})
}

func TestAShardThatCannotBeReachedIsNamedAndGetsTheUsersLater(t *testing.T) {
	run(t, func(t *testing.T, ctx context.Context, c *cluster) {
		r := c.node(ctx)
		c.set(2, true)
		_, behind, err := r.Change(ctx, "", &Change{Do: "AddUser", User: "shop"})
		if err != nil || !slices.Equal(behind, []node.ShardID{2}) {
			t.Errorf("behind are %v, %v", behind, err)
		}
		c.set(2, false)
		time.Sleep(time.Second)
		if c.users(2) != c.users(0) {
			t.Errorf("shard 2 has version %d", c.users(2).Version)
		}
		c.lose(1)
		if _, behind, err := c.node(ctx).List(ctx); err != nil || behind != nil || c.users(1) != c.users(0) {
			t.Errorf("a list leaves %v behind, %v", behind, err)
		}
	})
}

func TestWhoAsksAgainAndAgainDoesNotPileUpWork(t *testing.T) {
	run(t, func(t *testing.T, ctx context.Context, c *cluster) {
		r := c.node(ctx)
		c.set(2, true)
		for range 10 {
			if _, behind, err := r.List(ctx); err != nil || !slices.Equal(behind, []node.ShardID{2}) {
				t.Errorf("behind are %v, %v", behind, err)
			}
		}
		if c.waiting(2) != 1 {
			t.Errorf("%d wait for the leader of shard 2", c.waiting(2))
		}
		_, behind, err := r.Change(ctx, "", &Change{Do: "AddUser", User: "shop"})
		c.set(2, false)
		time.Sleep(time.Second)
		if err != nil || len(behind) != 1 || c.users(2) != c.users(0) || c.waiting(2) != 0 {
			t.Errorf("shard 2 has version %d, and %d wait: %v, behind %v", c.users(2).Version, c.waiting(2), err, behind)
		}
	})
}

func TestStrangersCannotMakeTheLeaderBusy(t *testing.T) {
	run(t, func(t *testing.T, ctx context.Context, c *cluster) {
		r, other := c.node(ctx), c.node(ctx)
		change(t, other, Change{Do: "AddUser", User: "shop"})
		k := change(t, other, Change{Do: "CreateKey", User: "shop"})
		before, start := c.counted(), time.Now()
		var all sync.WaitGroup
		for i := range 1000 {
			all.Go(func() {
				time.Sleep(time.Duration(i) * time.Millisecond)
				if found, err := r.Lookup(ctx, fmt.Sprint("SQSD", i)); err != nil || found.Secret != "" {
					t.Errorf("an unknown key is %v, %v", found, err)
				}
			})
		}
		if found, err := r.Lookup(ctx, k.ID); err != nil || found.Secret != k.Secret {
			t.Errorf("the new key is not found: %v", err)
		}
		all.Wait()
		if n := c.counted() - before; n > 101 || time.Since(start) > 1100*time.Millisecond {
			t.Errorf("%d reads in %v", n, time.Since(start))
		}
	})
}

func TestOnlyWhomNoPolicyBindsMayChangeUsers(t *testing.T) {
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
			if (err == nil) != (step.code == 0) || err != nil && err.Code != step.code {
				t.Errorf("with the policy %s: %v", step.policy, err)
			}
		}
	})
}
