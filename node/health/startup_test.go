package health

import (
	"context"
	"strings"
	"testing"
	"time"

	"sqsd/node"
	"sqsd/node/codec"
	"sqsd/node/controller"
	"sqsd/node/task/goroutine"
)

type manualClock struct {
	goroutine.Runtime
	now time.Duration
}

func (c *manualClock) Elapsed() time.Duration { return c.now }

// startup follows node 3.
func (c *cluster) startup() *Startup {
	u := c.startupOn(&manualClock{})
	u.ObserveDisk(node.SpaceOK, false)
	return u
}

func (c *cluster) startupOn(clock *manualClock) *Startup {
	return NewStartup(Source{
		Self: 3, InitialShards: 1, Runtime: clock, Known: func() ids { return ids{1, 2, 3, 4} },
		Registry: func() *controller.Registry { return &c.Registry },
		Query:    func(_ context.Context, id node.NodeID) *Node { return c.nodes[id] },
	})
}

// dropReplica removes the replica of node 3.
func dropReplica(c *cluster) {
	c.place(ids{1, 2})
	c.nodes[3].Shards, c.replica(1).Members.Removed = nil, []node.MemberID{3}
}

func TestStartupWaitsOnlyForTransientConditions(t *testing.T) {
	for name, tc := range map[string]struct {
		want   string
		change func(*cluster)
	}{
		"caught up":     {"", func(*cluster) {}},
		"a peer lags":   {"", func(c *cluster) { c.replica(2).Applied-- }},
		"behind":        {"shard 0", func(c *cluster) { c.replica(3).Applied-- }},
		"silent leader": {"shard 0", func(c *cluster) { c.nodes[1] = &Node{Partial: true} }},
		"leader of 0.1.0": {"", func(c *cluster) {
			c.nodes[1], c.nodes[2], c.replica(3).Format = &Node{Partial: true}, nil, codec.Format2
		}},
		"no quorum":       {"", func(c *cluster) { c.nodes[1], c.nodes[2], c.replica(3).Leader = nil, nil, 0 }},
		"dropped replica": {"shard 0", dropReplica},
		"no response on it": {"shard 0", func(c *cluster) {
			dropReplica(c)
			c.nodes[1], c.nodes[2], c.nodes[3].Reaches = nil, nil, ids{1, 2, 3}
		}},
		"new node":           {"shard 0", func(c *cluster) { c.place(ids{1, 2}); c.Node(3).Replicated = false }},
		"rebuilt node":       {"shard 0", func(c *cluster) { c.place(ids{1, 2, 4}); c.kill(4); c.Node(3).Replicated = false }},
		"needed learner":     {"shard 0", func(c *cluster) { c.place(ids{1, 2}, 3) }},
		"additional learner": {"", func(c *cluster) { c.place(ids{1, 2, 4}, 3) }},
		"snapshot": {"shard 0 (snapshot, 1 of 4 MiB at 0.5 MiB/s, about 6s left)", func(c *cluster) {
			progress := &node.CatchUp{Snapshot: true, Done: 1 << 20, Remaining: 3 << 20, Rate: 1 << 19, Seconds: 6}
			c.replica(3).Applied, c.replica(1).Lags = 1, []node.Lag{{Node: 3, CatchUp: progress}}
		}},
	} {
		c := newCluster()
		tc.change(c)
		if got, _ := c.startup().Check(t.Context()); got != tc.want {
			t.Errorf("%s: waits for %q, want %q", name, got, tc.want)
		}
	}
}

func TestStartupWaitsUntilTheFormerIDIsRemoved(t *testing.T) {
	c := newCluster()
	c.place(ids{1, 2, 3, 4})
	c.kill(4)
	u := NewStartup(c.startup().from, 4)
	u.ObserveDisk(node.SpaceOK, false)
	if got, mayProgress := u.Check(t.Context()); got != "shard 0 waits for the removal of this node's former ID 4" || !mayProgress {
		t.Errorf("before the removal: waits for %q, may progress: %t", got, mayProgress)
	}
	c.place(ids{1, 2, 3})
	if got, _ := u.Check(t.Context()); got != "" {
		t.Errorf("after the removal: waits for %q", got)
	}
}

func TestStartupToleratesTheWritesSinceThePreviousCheck(t *testing.T) {
	c := newCluster()
	u := c.startup()
	for _, step := range []struct {
		leader, own uint64
		waits       bool
	}{{100, 10, true}, {200, 50, true}, {300, 150, true}, {400, 390, false}} {
		c.replica(1).Applied, c.replica(3).Applied = step.leader, step.own
		if got, _ := u.Check(t.Context()); (got != "") != step.waits {
			t.Errorf("%+v: waits for %q", step, got)
		}
	}
}

func TestStartupCompletesWhenFollowerReportsLaterIndexThanLeader(t *testing.T) {
	c := newCluster()
	u := c.startup()
	c.replica(1).Applied, c.replica(2).Applied = 100, 101
	u.Check(t.Context())
	c.replica(1).Applied, c.replica(2).Applied, c.replica(3).Applied = 200, 201, 190
	if got, _ := u.Check(t.Context()); got != "" {
		t.Errorf("waits for %q", got)
	}
}

func TestStartupAvoidsDeadlockBetweenStartingNodes(t *testing.T) {
	for _, tc := range []struct {
		peerIsStarting bool
		reaches        ids // node 2 does not respond
		ends           bool
	}{{false, ids{1, 3}, false}, {true, ids{1, 3}, true}, {true, ids{1, 2, 3}, false}} {
		c := newCluster()
		c.kill(2, 4)
		for _, id := range (ids{1, 3}) {
			second := *c.replica(id)
			second.Shard, second.Leader, second.Leading, second.Applied = 1, 3, id == 3, uint64(id)
			c.nodes[id].Shards = append(c.nodes[id].Shards, second)
		}
		c.replica(3).Applied--
		c.nodes[1].Starting, c.nodes[3].Starting, c.nodes[3].Reaches = tc.peerIsStarting, true, tc.reaches
		if got, _ := c.startup().Check(t.Context()); (got == "") != tc.ends {
			t.Errorf("%+v: waits for %q", tc, got)
		}
	}
}

func TestStartupStopsWaitingOnlyIfDiskSpaceStaysLow(t *testing.T) {
	const ok, low, full = node.SpaceOK, node.SpaceLow, node.SpaceFull
	behind := func(c *cluster) { c.replica(3).Applied-- }
	learner := func(c *cluster) { c.place(ids{1, 2}, 3) }
	// The steps are a minute apart, and only the last one ends the wait.
	for name, steps := range map[string][]struct {
		space node.Space
		state func(*cluster)
	}{
		"full from the start": {{full, behind}},
		"filled twice":        {{ok, behind}, {full, behind}, {low, behind}, {full, behind}, {full, behind}},
		"stays low":           {{low, dropReplica}, {low, dropReplica}, {low, dropReplica}},
		"low twice":           {{low, dropReplica}, {ok, dropReplica}, {low, dropReplica}, {low, dropReplica}},
		"dropped late":        {{low, behind}, {low, behind}, {low, behind}, {low, dropReplica}, {low, dropReplica}},
		"needed learner":      {{low, dropReplica}, {low, learner}, {low, learner}, {low, learner}, {low, func(*cluster) {}}},
	} {
		c, clock := newCluster(), &manualClock{}
		u := c.startupOn(clock)
		for i, step := range steps {
			*c = *newCluster()
			step.state(c)
			clock.now, c.nodes[3].LowDisk = time.Duration(i)*time.Minute, step.space != ok
			u.ObserveDisk(step.space, false)
			if got, _ := u.Check(t.Context()); (got == "") != (i == len(steps)-1) {
				t.Errorf("%s: waits for %q after %v", name, got, clock.now)
			}
		}
	}
}

func TestStartupWaitsWhileTheNodeLeavesToRejoin(t *testing.T) {
	for _, down := range []ids{nil, {2}} {
		c := newCluster()
		c.kill(down...)
		u := c.startupOn(&manualClock{})
		u.ObserveDisk(node.SpaceFull, true)
		if got, mayProgress := u.Check(t.Context()); got == "" || mayProgress != (down == nil) {
			t.Errorf("with %v down: waits for %q, may progress: %t", down, got, mayProgress)
		}
	}
}

func TestStartupSkipsShardWithoutQuorumOnlyIfAnotherShardIsAvailable(t *testing.T) {
	for _, state := range []func(*cluster){dropReplica, func(c *cluster) { c.place(ids{1, 2}, 3) }} {
		for _, outage := range []bool{true, false} {
			c := newCluster()
			state(c)
			c.kill(2)
			if !outage {
				second := *c.replica(1)
				second.Shard, second.Members = 1, node.Members{Voters: ids{1, 2, 4}}
				c.nodes[1].Shards = append(c.nodes[1].Shards, second)
			}
			c.nodes[3].Shards, c.replica(1).Leader, c.replica(1).Leading = nil, 0, false
			u := c.startup()
			if got, mayProgress := u.Check(t.Context()); (got != "") != outage || mayProgress || u.FoundOutage() != outage {
				t.Errorf("outage %t: waits for %q, may progress: %t", outage, got, mayProgress)
			}
		}
	}
}

func TestStartupWaitsForPeerCatchUpWhileQuorumNeedsEveryVoter(t *testing.T) {
	for name, tc := range map[string]struct {
		waits  bool
		change func(*cluster)
	}{
		"copying":              {true, func(*cluster) {}},
		"reclaiming space":     {true, func(c *cluster) { c.nodes[2].LowDisk, c.nodes[2].Starting = true, true }},
		"learner is down":      {false, func(c *cluster) { c.kill(2) }},
		"learner is cut off":   {false, func(c *cluster) { c.nodes[2].Reaches = ids{2, 3} }},
		"cold start":           {false, func(c *cluster) { c.nodes[1].Starting = true }},
		"other voter stopping": {false, func(c *cluster) { c.nodes[1].Stopping = true }},
		"three voters":         {false, func(c *cluster) { c.place(ids{1, 3, 4}, 2) }},
	} {
		c := newCluster()
		c.place(ids{1, 3}, 2)
		tc.change(c)
		if got, mayProgress := c.startup().Check(t.Context()); (got != "") != tc.waits || mayProgress != tc.waits {
			t.Errorf("%s: waits for %q, may progress: %t", name, got, mayProgress)
		}
	}
}

func TestStartupStopsWaitingOnlyIfPeerCatchUpStaysPaused(t *testing.T) {
	copying := func(*cluster) {}
	removed := func(c *cluster) { c.place(ids{1, 3}); c.replica(1).Members.Removed = []node.MemberID{2} }
	for name, paused := range map[string]func(*cluster){
		"not yet added":    removed,
		"reclaiming space": func(c *cluster) { removed(c); c.nodes[2].LowDisk = true },
		"low learner":      func(c *cluster) { c.nodes[2].LowDisk = true },
		"crowded learner":  func(c *cluster) { c.nodes[2].Crowded = true },
		"taking over": func(c *cluster) {
			c.replica(1).Leader, c.replica(1).Leading, c.replica(2).Leader, c.replica(3).Leader = 3, false, 3, 3
		},
	} {
		c, clock := newCluster(), &manualClock{}
		u := c.startupOn(clock)
		// The steps are a minute apart, and only the last one ends the wait.
		steps := []func(*cluster){paused, paused, copying, paused, paused, paused}
		for i, step := range steps {
			*c = *newCluster()
			c.place(ids{1, 3}, 2)
			step(c)
			clock.now = time.Hour + time.Duration(i)*time.Minute
			u.ObserveDisk(node.SpaceOK, false)
			if got, _ := u.Check(t.Context()); (got == "") != (i == len(steps)-1) {
				t.Errorf("%s: waits for %q at step %d", name, got, i)
			}
		}
	}
}

func TestSafeToStopShowsTheProgressOfALearner(t *testing.T) {
	c := newCluster()
	c.place(ids{1, 2}, 3)
	c.replica(1).Lags = []node.Lag{{Node: 3, CatchUp: &node.CatchUp{Snapshot: true, Done: 1 << 20, Remaining: 3 << 20}}}
	v, err := c.survey().SafeToStop(2)
	if err != nil || v.Safe || !strings.Contains(v.Blockers[0].Reason, "node 3 is still receiving its replica (snapshot, 1 of 4 MiB") {
		t.Errorf("got %+v, %v", v, err)
	}
}

func TestCatchUpShowsTheDiskSpaceThatItWaitsFor(t *testing.T) {
	c := newCluster()
	c.place(ids{1, 2}, 3)
	c.replica(1).Lags = []node.Lag{{Node: 3, CatchUp: &node.CatchUp{Snapshot: true}}}
	c.nodes[3].MissingSpace = map[node.ShardID]uint64{0: 2<<20 + 1}
	if got := c.survey().CatchUps()[0].Progress(); got != "snapshot, waiting for 3 MiB more free disk space" {
		t.Errorf("got %q", got)
	}
}

func TestColdStartDoesNotWaitForeverForAnUnresponsiveLeader(t *testing.T) {
	for starting, ends := range map[int]bool{2: false, 3: true} { // of four nodes
		c := newCluster()
		c.place(ids{1, 2, 3, 4})
		c.nodes[1], c.nodes[3].Reaches = nil, ids{1, 2, 3, 4}
		if c.nodes[2].Starting, c.nodes[3].Starting, c.nodes[4].Starting = true, true, true; starting == 2 {
			c.nodes[4] = nil
		}
		u := c.startup()
		first, _ := u.Check(t.Context())
		if second, _ := u.Check(t.Context()); first == "" || (second == "") != ends {
			t.Errorf("%d starting nodes wait for %q, and then for %q", starting, first, second)
		}
	}
}
