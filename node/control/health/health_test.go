package health

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/node/codec"
	"sqsd/node/control/controller"
	"sqsd/node/control/survey"
	"sqsd/node/host"
	"sqsd/node/replica"
	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
	"sqsd/wire"
)

type ids = []topology.NodeID

// cluster has four nodes and one shard, which node 1 leads.
type cluster struct {
	controller.Registry
	nodes map[topology.NodeID]*member
}

// member is a node that responds. Its report gets its replicas from totals.
type member struct {
	survey.Report
	totals []host.Total
}

func newCluster() *cluster {
	c := &cluster{controller.Registry{Version: 1}, map[topology.NodeID]*member{}}
	for _, id := range (ids{1, 2, 3, 4}) {
		c.Nodes = append(c.Nodes,
			controller.Node{ID: id, State: controller.Active, Started: true, Replicated: true, Self: controller.Self{Replicas: 3}})
		c.nodes[id] = &member{Report: survey.Report{Format: codec.NewestFormat}}
	}
	c.nodes[1].Condition = survey.Condition{ReplaceAfter: 600, Downtimes: map[topology.NodeID]float64{}}
	c.place(ids{1, 2, 3})
	return c
}

func (c *cluster) place(voters ids, learners ...topology.NodeID) {
	for _, id := range slices.Concat(voters, learners) {
		m := topology.Members{Voters: voters, Learners: learners}
		c.nodes[id].totals = []host.Total{{Status: replica.Status{Leader: 1, Leading: id == 1, Applied: 10, Format: codec.NewestFormat,
			Members: m}}}
	}
}

func (c *cluster) replica(id topology.NodeID) *host.Total { return &c.nodes[id].totals[0] }

// kill stops nodes a minute before the survey.
func (c *cluster) kill(some ...topology.NodeID) {
	for _, id := range some {
		c.nodes[id], c.nodes[1].Downtimes[id] = nil, 60
	}
}

func (c *cluster) collector() survey.Collector {
	local := func() survey.Local {
		known := map[topology.NodeID]string{1: "", 2: "", 3: "", 4: ""}
		return survey.Local{Self: 1, InitialShards: 1, Registry: &c.Registry, Known: known, Reached: ids{1, 2, 3, 4}}
	}
	return survey.Collector{Runtime: goroutine.Runtime{}, Local: local, Query: c.report}
}

func (c *cluster) report(_ context.Context, id topology.NodeID) *survey.Report {
	n := c.nodes[id]
	if n == nil {
		return nil
	}
	r := n.Report
	r.Shards = survey.ReplicasOf(id, n.totals)
	return &r
}

func (c *cluster) survey() *Survey {
	return Of(c.collector().Collect(context.Background(), nil), time.Now())
}

func ago(d time.Duration) wire.Time { return wire.Time(time.Now().Add(-d).UnixMilli()) }

func TestVerdictReportsEachProblemKind(t *testing.T) {
	for want, change := range map[string]func(*cluster){
		"":               func(c *cluster) { c.replica(1).DroppedAt = ago(2 * RecentDrop) },
		"dropped-copies": func(c *cluster) { c.replica(1).DroppedAt = ago(time.Minute) },
		"unreachable":    func(c *cluster) { c.kill(4); c.Node(4).Replicated = false },
		"disconnected":   func(c *cluster) { c.nodes[2].Reaches = ids{1, 2, 4} },
		"unverified":     func(c *cluster) { c.nodes[2] = &member{}; c.nodes[2].Incomplete = true },
		"lagging":        func(c *cluster) { c.replica(3).Applied-- },
		"electing":       func(c *cluster) { c.replica(1).Leader = 0 },
		"rebalancing":    func(c *cluster) { c.place(ids{1, 2, 3}, 4) },
		"splitting":      func(c *cluster) { c.AddedShards = []ids{{1, 2, 3}} },
		"awaits-import":  func(c *cluster) { c.replica(1).AwaitsImport = true },
		"recovering":     func(c *cluster) { c.nodes[4].Fenced = ids{5} },
		"upgrading":      func(c *cluster) { c.replica(1).Format-- },
		"joining":        func(c *cluster) { c.Node(4).Replicated = false },
		"leaving":        func(c *cluster) { c.Node(4).State = controller.Leaving },
		"removed":        func(c *cluster) { c.Node(4).State = controller.Removed },
		"too-few-nodes":  func(c *cluster) { c.Node(4).Replicas = 5; c.place(ids{1, 2, 3, 4}) },

		"disk-stalled":       func(c *cluster) { c.nodes[2].DiskStall = 2 },
		"lacks-key":          func(c *cluster) { c.nodes[2].LacksKey = true },
		"awaits-time":        func(c *cluster) { c.nodes[2].ClockDispute = 20 },
		"awaits-revocations": func(c *cluster) { c.nodes[2].AwaitsRevocations = true },
		"awaits-upgrade":     func(c *cluster) { c.nodes[2].AwaitUpgrade = []topology.ShardID{0} },

		"unreachable blocked disk-stalled":               func(c *cluster) { c.kill(3); c.nodes[2].DiskStall = 2 },
		"unreachable under-replicated repair-waits":      func(c *cluster) { c.kill(3) },
		"unreachable unreachable no-quorum repair-waits": func(c *cluster) { c.kill(2, 3); c.replica(1).Leader = 0 },
	} {
		c := newCluster()
		change(c)
		v := c.survey().Verdict()
		var kinds []string
		for _, p := range v.Problems {
			kinds = append(kinds, string(p.Kind))
		}
		if strings.Join(kinds, " ") != want || v.Healthy != (want == "") {
			t.Errorf("got %+v, want %q", v, want)
		}
	}
}

func TestBlockedShardBlamesOnlyItsBlockedVoters(t *testing.T) {
	for cause, condition := range map[Kind]survey.Condition{DiskStalled: {DiskStall: 2}, TiedSettings: {Tied: []string{"--access"}}} {
		c := newCluster()
		c.nodes[2].Condition = condition
		c.nodes[3].Condition = condition
		c.replica(1).Leading = false
		c.replica(1).Applied--

		v := c.survey().Verdict()
		if len(v.Problems) != 3 || len(v.Of(cause)) != 2 || v.Problems[0].Kind != Blocked || !slices.Equal(v.Problems[0].Nodes, ids{2, 3}) {
			t.Errorf("%s: got %+v, want a shard that nodes 2 and 3 block", cause, v)
		}
	}
}

func TestLeaderThatDoesNotServeIsDisruptive(t *testing.T) {
	c := newCluster()
	c.replica(1).Leading = false

	if v := c.survey().Verdict(); len(v.Problems) != 1 || len(v.Of(Disruptive...)) != 1 {
		t.Errorf("got %+v, want only an election", v)
	}
}

func TestForkedReplicaDoesNotCountTowardQuorum(t *testing.T) {
	c := newCluster()
	c.kill(3)
	c.replica(1).Leader = 0
	c.replica(2).Leader = 0
	c.replica(2).Forked = true

	if v := c.survey().Verdict(); len(v.Of(NoQuorum)) != 1 {
		t.Errorf("got %+v, want a lost quorum", v)
	}
}

// Doctor advises stopping a node that is reported as removed, which would cost a shard its quorum here.
func TestRemovedNodeWithAReplicaCountsAsRebalancing(t *testing.T) {
	c := newCluster()
	c.Node(2).State = controller.Removed
	c.Node(3).State = controller.Removed

	v := c.survey().Verdict()
	if got := v.Of(Removed); len(got) > 0 {
		t.Errorf("voters are reported as removed: %+v", got)
	}
	if !slices.ContainsFunc(v.Of(Rebalancing), func(p Problem) bool { return slices.Equal(p.Nodes, ids{3}) }) {
		t.Errorf("no problem names node 3: %+v", v)
	}
}

func TestRepairReportsWhatItWaitsFor(t *testing.T) {
	for want, change := range map[string]func(*cluster){
		"grace-period: node 3 is replaced in 9m0s": func(*cluster) {},
		"spare-node: no spare node":                func(c *cluster) { c.kill(4) },
		"quorum: a quorum to copy from":            func(c *cluster) { c.kill(2) },
		"progress: changes ahead of it":            func(c *cluster) { c.nodes[1].ReplaceAfter = 5 },
		"progress: to node 4 is in progress":       func(c *cluster) { c.place(ids{1, 2, 3}, 4) },
		"disk-space: needs free disk space":        func(c *cluster) { c.place(ids{1, 2, 3}, 4); c.nodes[4].LowDisk = true },
		"quorum: in the control group":             func(c *cluster) { c.Control = ids{3} },
		"registry: as soon as shard 0 serves":      func(c *cluster) { c.Registry = controller.Registry{} },
	} {
		c := newCluster()
		change(c)
		c.kill(3)
		reason, detail, _ := strings.Cut(want, ": ")
		got := c.survey().Verdict().Of(RepairWaits)
		if len(got) != 1 || got[0].WaitsFor != Wait(reason) || !strings.Contains(got[0].Detail, detail) {
			t.Errorf("got %+v, want %q", got, want)
		}
	}
}

func TestStoppingNeedsAQuorumOfHealthyVoters(t *testing.T) {
	for i, tc := range []struct {
		stop   ids
		reason string // empty if it is safe
		change func(*cluster)
	}{
		{ids{1, 4}, "", func(*cluster) {}},
		{ids{3}, "", func(c *cluster) { c.kill(3) }},
		{ids{4}, "", func(c *cluster) { c.kill(2, 3) }},
		{ids{1}, "", func(c *cluster) { c.place(ids{1, 2, 3}, 4) }},
		{ids{1, 2}, "1 of 3 voters would remain", func(c *cluster) { c.place(ids{1, 2, 3}, 4) }},
		{ids{1}, "the only voting replica", func(c *cluster) { c.place(ids{1}) }},
		{ids{1}, "node 3 is not responding", func(c *cluster) { c.kill(3) }},
		{ids{1}, "node 3 has not caught up", func(c *cluster) { c.replica(3).Applied-- }},
		{ids{1}, "node 3 has not caught up", func(c *cluster) { c.replica(3).Diverged = true }},
		{ids{1}, "node 3 is low on disk", func(c *cluster) { c.nodes[3].LowDisk = true }},
		{ids{1}, "node 3 is shutting down", func(c *cluster) { c.nodes[3].Stopping = true }},
		{ids{1}, "node 3 has not reported", func(c *cluster) { c.nodes[3].Incomplete = true }},
		{ids{1}, "cannot reach each other", func(c *cluster) { c.nodes[2].Reaches = ids{1, 2, 4} }},
		{ids{1, 4}, "membership change", func(c *cluster) { c.place(ids{1, 2, 3}, 4) }},
		{ids{1}, "membership change", func(c *cluster) { c.Node(3).State, c.Node(4).State = controller.Leaving, controller.Removed }},
		{ids{3}, "", func(c *cluster) { c.Node(3).State, c.Node(4).State = controller.Leaving, controller.Removed }},
		{ids{1}, "membership change", func(c *cluster) { c.Node(2).State, c.Node(3).State = controller.Leaving, controller.Leaving }},
		{ids{3}, "no leader", func(c *cluster) { c.replica(1).Leading = false }},
		{ids{4}, "no leader", func(c *cluster) { c.kill(2, 3); c.replica(1).Leader = 0 }},
		{ids{4}, "", func(c *cluster) { c.AddedShards = []ids{{1, 2, 3}} }},
		{ids{4}, "no leader", func(c *cluster) { c.AddedShards, c.nodes[4].Leaderless = []ids{{1, 2, 3}}, []topology.ShardID{1} }},
		{ids{2}, "no leader", func(c *cluster) { c.AddedShards = []ids{{1, 2, 3}} }},
		{ids{4}, "the only voting replica", func(c *cluster) {
			c.Control = ids{4}
			c.nodes[4].Control = &controller.ShardView{Shard: topology.ControlShard, Leader: 4, Reporter: 4, Voters: c.Control}
		}},
	} {
		c := newCluster()
		tc.change(c)
		v, err := c.survey().SafeToStop(tc.stop...)
		if err != nil || v.Safe != (tc.reason == "") || (!v.Safe && !strings.Contains(v.Blockers[0].Reason, tc.reason)) {
			t.Errorf("case %d: got %+v, %v, want %q", i, v, err, tc.reason)
		}
	}
}

// The leader's own response is the fastest, so under load its followers report later entries.
func TestFollowerIsSafeToStopUnderWriteLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster()
		from := c.collector()
		from.Query = func(ctx context.Context, id topology.NodeID) *survey.Report {
			if id != 4 {
				c.replica(id).Applied += 100 + uint64(id)
			}
			return c.report(ctx, id)
		}
		if v, err := Of(from.Settle(t.Context()), time.Now()).SafeToStop(2); err != nil || !v.Safe {
			t.Errorf("got %+v, %v", v, err)
		}
	})
}

func TestUnknownNodeIsNotSafeToStop(t *testing.T) {
	if v, err := newCluster().survey().SafeToStop(9); err == nil || v.Safe {
		t.Errorf("got %+v, %v", v, err)
	}
}

func TestCatchUpShowsTheDiskSpaceThatItWaitsFor(t *testing.T) {
	c := newCluster()
	c.place(ids{1, 2}, 3)
	c.replica(1).Lags = []replica.Lag{{Node: 3, CatchUp: &replica.CatchUp{Snapshot: true}}}
	c.nodes[3].MissingSpace = map[topology.ShardID]uint64{0: 2<<20 + 1}
	if got := c.survey().CatchUps()[0].Progress(); got != "snapshot, waiting for 3 MiB more free disk space" {
		t.Errorf("got %q", got)
	}
}
