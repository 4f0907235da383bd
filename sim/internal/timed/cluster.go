package timed

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// cluster is a set of replicas whose work, frames and writes take no time.
type cluster struct {
	Scenario
	now      wire.Time
	nodes    []topology.NodeID
	replicas []*member // by shard, then node
	events   []func()

	history model.History
	commits map[model.Location]int // indexes of history.Commits
	latest  []model.Position       // by shard
}

// member is a member and its environment.
type member struct {
	*replica.Replica
	cluster   *cluster
	config    replica.Config
	disk      disk.Disk
	wakeAt    wire.Time
	hasEvents bool
}

func newCluster(t Scenario, r engine.Random, nodes int) *cluster {
	config := replica.DefaultConfig()
	config.Peers = []topology.NodeID{1, 2, 3}[:nodes]
	config.Shards = r.Between(1, 2)
	config.Account = wire.DefaultAccount
	config.Region = region
	config.TrustClock = true // the specification has no holds of expiry

	l := &config.Limits
	l.MaxInFlight = engine.OneOf(r, 3, l.MaxInFlight, l.MaxInFlight)
	l.DueBatch = engine.OneOf(r, 4, l.DueBatch, l.DueBatch)
	l.PurgeWindow = engine.OneOf(r, 500, l.PurgeWindow)
	l.DeletedQueueWindow = engine.OneOf(r, 700, l.DeletedQueueWindow)

	c := &cluster{
		Scenario: t, now: engine.Epoch + second, nodes: config.Peers,
		commits: map[model.Location]int{}, latest: make([]model.Position, config.Shards),
	}
	c.history.Config = model.Config{
		Account: config.Account, Region: region, Sharding: model.Sharding{Initial: config.Shards},
		MaxInFlight: l.MaxInFlight, DueBatch: l.DueBatch, PurgeWindow: l.PurgeWindow, DeletedQueueWindow: l.DeletedQueueWindow,
	}
	c.history.LeaderTime = func(at int64) (earliest, latest wire.Time) {
		exact := engine.Epoch + wire.Time(time.Duration(at).Milliseconds())
		return exact, exact
	}

	for config.Shard = range topology.ShardID(config.Shards) {
		for _, config.Node = range c.nodes {
			n := &member{cluster: c, config: config}
			n.disk = memdisk.Open(n.post)
			c.replicas = append(c.replicas, n)
		}
	}

	t.Log.Attach(func() time.Duration { return elapsed(c.now) }, &c.history)
	t.Log.Printf(0, "%d nodes, %d shards, limits %+v", len(c.nodes), config.Shards, *l)
	return c
}

func (c *cluster) member(id topology.NodeID, shard topology.ShardID) *member {
	return c.replicas[int(shard)*len(c.nodes)+int(id)-1]
}

func (c *cluster) shardOf(req wire.Request) topology.ShardID {
	return topology.ShardID(c.history.Config.Sharding.First(req.Resource().Key()))
}

// settle does all work that is due now.
func (c *cluster) settle() {
	const mostRounds = 10_000
	for rounds := 0; len(c.events) > 0 || c.nextWake() <= c.now; rounds++ {
		if rounds == mostRounds {
			engine.Violate(model.Live, "", "the replicas keep working at %d, although no time passes", c.now)
		}

		events := c.events
		c.events = nil
		for _, run := range events {
			run()
		}

		for _, n := range c.replicas {
			if n.hasEvents || n.wakeAt <= c.now {
				n.hasEvents = false
				n.Advance()
			}
		}
	}
}

func (c *cluster) nextWake() wire.Time {
	next := wire.Forever
	for _, n := range c.replicas {
		next = min(next, n.wakeAt)
	}
	return next
}

// isServing reports whether every replica knows its leader and has the newest format.
func (c *cluster) isServing() bool {
	return !slices.ContainsFunc(c.replicas, func(n *member) bool {
		s := n.BasicStatus()
		return s.Leader == 0 || s.Format < codec.NewestFormat || !c.member(s.Leader, n.config.Shard).BasicStatus().Leading
	})
}

func (n *member) open() {
	n.config.Incarnation++
	random := engine.NewByteStream(n.cluster.Seed, fmt.Sprint("timed", n.config.Node, n.config.Shard, n.config.Incarnation))
	tracer := n.cluster.Log.Tracer(n.config.Node, int(n.config.Shard))
	var err error
	if n.Replica, err = replica.Open(n.config,
		replica.Env{Clock: n, Network: n, Host: n, Observer: n, Disk: n.disk, Random: random, Tracer: tracer}); err != nil {
		n.Fail(0, err)
	}
}

func (n *member) post(run func()) {
	n.cluster.events = append(n.cluster.events, func() {
		n.hasEvents = true
		run()
	})
}

func (n *member) Now() wire.Time         { return n.cluster.now }
func (n *member) Elapsed() time.Duration { return elapsed(n.cluster.now) }

func (n *member) WakeAt(t time.Duration) {
	n.wakeAt = engine.Epoch + wire.Time((t + time.Millisecond - 1).Milliseconds())
}

func (n *member) Send(to topology.NodeID, shard topology.ShardID, frame []byte) {
	peer := n.cluster.member(to, shard)
	peer.post(func() { peer.Deliver(n.config.Node, frame) })
}

func (n *member) Fail(_ topology.ShardID, err error) {
	engine.Violate(model.NoSilentCorruption, "", "node %d stopped although its disk had not failed: %v", n.config.Node, err)
}

func (n *member) Committed(shard topology.ShardID, index, _ uint64) {
	latest := &n.cluster.latest[shard]
	latest.Index = max(latest.Index, index)
}

// Applied adds a command to the history, or compares it with that of the first replica.
func (n *member) Applied(at replica.Position, format codec.Format, cmd wire.Request, result queue.Result) {
	c := n.cluster
	got := model.Commit{
		At: inspect.ModelPosition(at), Format: byte(format), Response: inspect.ModelResponse(result.Response), Err: result.Err,
		Request: inspect.ModelCommand(cmd, func(*queue.Transfer) *model.BackupMessage { return nil }),
	}

	i, isKnown := c.commits[got.At.Location()]
	if !isKnown {
		c.commits[got.At.Location()] = len(c.history.Commits)
		c.latest[at.Shard] = got.At
		c.history.Commits = append(c.history.Commits, got)
	} else if want := &c.history.Commits[i]; !reflect.DeepEqual(&got, want) {
		engine.Violate(model.Linearizable, cmd.Resource().Key(), "replicas diverged: node %d applied %s at %d, want %s at %d", n.config.Node,
			inspect.Command(cmd, &got), at.Time, inspect.Command(cmd, want), want.At.Time)
	}
}

func (n *member) Logf(shard topology.ShardID, format string, args ...any) {
	n.cluster.Log.Printf(n.config.Node, "shard %d: %s", shard, fmt.Sprintf(format, args...))
}

func (n *member) Warnf(shard topology.ShardID, format string, args ...any) {
	n.Logf(shard, format, args...)
}

// Probe counts nothing, or the scenario would hide that the run's own workload has become too weak.
func (*member) Probe(string) {}

func (*member) Debugf(topology.ShardID, string, ...any) {}
func (*member) Restored(topology.ShardID, uint64)       {}
func (*member) Viewed(replica.Position, uint64)         {}
func (*member) Recovering(topology.ShardID)             {}

func (*member) Requested(_ topology.ShardID, _ replica.MemberChange, done func(error)) func(error) {
	return done
}
