package users

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/node/queue"
	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
	"sqsd/wire"
)

// cluster is an in-memory implementation of Shards.
type cluster struct {
	mu     sync.Mutex
	shards []queue.Users
	down   map[topology.ShardID]bool
	reads  int
	puts   int
	waits  map[topology.ShardID]int // calls that wait for a leader
}

func (c *cluster) Shards() int { return len(c.shards) }

func (c *cluster) Do(_ context.Context, req wire.Request) (wire.Response, *wire.Error) {
	return c.in(0, req)
}

func (c *cluster) in(shard topology.ShardID, req wire.Request) (wire.Response, *wire.Error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.down[shard] {
		return nil, wire.Errorf(wire.ServiceUnavailable, "There is no leader.")
	}
	switch req := req.(type) {
	case *queue.PutUsersCommand:
		c.puts++
		if req.Version > c.shards[shard].Version {
			c.shards[shard] = req.Users
		}
	case *queue.GetUsersCommand:
		c.reads++
	}
	has := c.shards[shard]
	return &has, nil
}

func (c *cluster) DoWithRetry(ctx context.Context, shard topology.ShardID, req wire.Request) (resp wire.Response, err *wire.Error) {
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

func (c *cluster) wait(shard topology.ShardID, more int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.waits[shard] += more
}

func (c *cluster) users(shard topology.ShardID) queue.Users {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.shards[shard]
}

func (c *cluster) waiting(shard topology.ShardID) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.waits[shard]
}

func (c *cluster) lose(shard topology.ShardID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.shards[shard] = queue.Users{}
}

func (c *cluster) counted() (reads int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.reads
}

func (c *cluster) set(shard topology.ShardID, down bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.down[shard] = down
}

// node returns the database of a new node of the cluster.
func (c *cluster) node(t *testing.T) *Database {
	d := New(goroutine.Runtime{}, func(queue.Users) {})
	d.Open(t.Context(), c)
	return d
}

// run runs a test with a cluster of three shards, on a fake clock.
func run(t *testing.T, test func(t *testing.T, c *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		test(t, &cluster{shards: make([]queue.Users, 3), down: map[topology.ShardID]bool{}, waits: map[topology.ShardID]int{}})
	})
}

// grow is a change that adds one character to the document.
func grow(u queue.Users) (queue.Users, *wire.Error) {
	return queue.Users{Version: u.Version + 1, Document: u.Document + "x"}, nil
}

func TestUpdateIgnoresOlderVersions(t *testing.T) {
	var seen []uint64
	d := New(goroutine.Runtime{}, func(u queue.Users) { seen = append(seen, u.Version) })
	for _, version := range []uint64{0, 2, 1, 2, 5, 3} {
		d.Update(queue.Users{Version: version})
	}
	if !slices.Equal(seen, []uint64{2, 5}) || d.Latest().Version != 5 {
		t.Errorf("installed %v, and the latest is %d", seen, d.Latest().Version)
	}
}

func TestChangeWithoutEffectWritesOnlyToShardsThatAreBehind(t *testing.T) {
	run(t, func(t *testing.T, c *cluster) {
		stored := queue.Users{Version: 1, Document: "x"}
		c.shards[0], c.shards[1] = stored, stored
		behind, err := c.node(t).Change(t.Context(), func(u queue.Users) (queue.Users, *wire.Error) { return u, nil })
		if err != nil || behind != nil || c.puts != 1 || c.users(2) != stored {
			t.Errorf("behind %v, error %v, %d puts; the last shard has %v", behind, err, c.puts, c.users(2))
		}
	})
}

func TestConcurrentChangesAreAllKept(t *testing.T) {
	run(t, func(t *testing.T, c *cluster) {
		var all sync.WaitGroup
		for name := range 20 {
			all.Go(func() {
				behind, err := c.node(t).Change(t.Context(), func(u queue.Users) (queue.Users, *wire.Error) {
					time.Sleep(time.Millisecond) // all nodes read the same version first
					return queue.Users{Version: u.Version + 1, Document: fmt.Sprint(u.Document, " ", name)}, nil
				})
				if err != nil || behind != nil {
					t.Errorf("behind %v, error %v", behind, err)
				}
			})
		}
		all.Wait()
		if u := c.users(0); len(strings.Fields(u.Document)) != 20 || c.users(1) != u || c.users(2) != u {
			t.Errorf("the shards have %v, %v and %v", u, c.users(1), c.users(2))
		}
	})
}

func TestChangeWithUnreachableShard(t *testing.T) {
	run(t, func(t *testing.T, c *cluster) {
		c.set(2, true)
		if behind, err := c.node(t).Change(t.Context(), grow); err != nil || !slices.Equal(behind, []topology.ShardID{2}) {
			t.Errorf("behind %v, error %v", behind, err)
		}
		c.set(2, false)
		time.Sleep(time.Second)
		if c.users(2).Version != 1 {
			t.Errorf("shard 2 has version %d", c.users(2).Version)
		}
	})
}

func TestReplicateRepairsStaleShard(t *testing.T) {
	run(t, func(t *testing.T, c *cluster) {
		c.node(t).Change(t.Context(), grow)
		c.lose(1)
		d := c.node(t)
		err := d.Refresh(t.Context())
		if behind := d.Replicate(t.Context()); err != nil || behind != nil || c.users(1).Version != 1 {
			t.Errorf("shard 1 has version %d; behind %v, error %v", c.users(1).Version, behind, err)
		}
	})
}

func TestChangesShareOneReplicationPerShard(t *testing.T) {
	run(t, func(t *testing.T, c *cluster) {
		d := c.node(t)
		c.set(2, true)
		for range 10 {
			d.Change(t.Context(), grow)
		}
		if c.waiting(2) != 1 {
			t.Errorf("%d calls wait for the leader of shard 2", c.waiting(2))
		}
		c.set(2, false)
		time.Sleep(time.Second)
		if c.users(2).Version != 10 || c.waiting(2) != 0 {
			t.Errorf("shard 2 has version %d, and %d calls wait", c.users(2).Version, c.waiting(2))
		}
	})
}

func TestRefreshesShareRateLimitedReads(t *testing.T) {
	run(t, func(t *testing.T, c *cluster) {
		d, start := c.node(t), time.Now()
		var all sync.WaitGroup
		for i := range 1000 {
			all.Go(func() {
				time.Sleep(time.Duration(i) * time.Millisecond)
				version := uint64(i + 1)
				c.in(0, &queue.PutUsersCommand{Users: queue.Users{Version: version}})
				if err := d.Refresh(t.Context()); err != nil || d.Latest().Version < version {
					t.Errorf("refreshed to version %d after version %d was committed: %v", d.Latest().Version, version, err)
				}
			})
		}
		all.Wait()
		if n := c.counted(); n > 101 || time.Since(start) > 1100*time.Millisecond {
			t.Errorf("%d reads in %v", n, time.Since(start))
		}
	})
}

// withoutRegistry is a cluster whose node registry has no quorum.
type withoutRegistry struct{ *cluster }

func (withoutRegistry) FindShards(ctx context.Context) { <-ctx.Done() }

func TestChangeReportsPossiblyStaleShardsWithoutRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{shards: make([]queue.Users, 2), waits: map[topology.ShardID]int{}}
		d := New(goroutine.Runtime{}, func(queue.Users) {})
		d.Open(t.Context(), withoutRegistry{c})
		behind, err := d.Change(t.Context(), func(queue.Users) (queue.Users, *wire.Error) { return queue.Users{Version: 1}, nil })
		if err != nil || !slices.Equal(behind, []topology.ShardID{topology.ControlShard}) || c.users(1).Version != 1 {
			t.Errorf("behind %v, error %v, and the known shard has version %d", behind, err, c.users(1).Version)
		}
	})
}

func (*cluster) FindShards(context.Context) {}
