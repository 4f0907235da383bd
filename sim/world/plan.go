package world

import (
	"cmp"
	"fmt"
	"time"

	"sqsd/model"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/replica/budget"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/simdisk"
	"sqsd/sim/internal/simnet"
)

// Plan describes a run: its settings, and either a script of requests and faults or the parameters from which they are drawn.
type Plan struct {
	// Seed determines all random choices, and Profile the distribution from which the settings were drawn.
	Seed    uint64
	Profile Profile
	// A non-zero Variation reseeds the network, disks, clocks and scheduling, and leaves the settings and the script unchanged.
	Variation uint64
	// Timing is a milder variation. It redraws delays, losses and hooks, but keeps the machines, election timeouts and scenarios.
	Timing uint64
	// Script lists the requests and faults. If it is nil, they are drawn during the run.
	Script *Script
	// StopAt, unless it is 0, ends the run early, without changing what happens until then. The final checks are omitted.
	StopAt time.Duration
	// Scenario, unless it is empty, names an isolated scenario that runs instead of the cluster.
	Scenario string

	cluster        clusterPlan
	link           simnet.Config
	disk           diskPlan
	clock          clockPlan
	work           workPlan
	load           loadPlan
	faults         faultPlan
	faultFree      bool              // no faults between nodes; promptness is checked throughout
	batching       time.Duration     // the longest time that a node batches events before it advances
	Chaos          time.Duration     // how long clients run under faults
	settle         time.Duration     // how long they continue after everything has healed
	core           []topology.NodeID // the majority whose faults end first; empty if all end together
	outage         int               // how many nodes fail in the outage after the cluster has recovered
	adminScenarios bool              // see scenario_admin.go
	surveys        int               // how often the operator asks for the health verdicts at random times; 0 turns their checks off
	quiet          time.Duration     // a final idle period, in which messages expire
	backups        time.Duration     // mean time between two backups, if the script is drawn; 0 for none
	keys           time.Duration     // mean time until a key is replaced; 0 for none
	idle           idlePlan
	solo           soloPlan // a period in which one client has a shard to itself
	recreate       recreatePlan
	hooks          []enabledHook

	scenarios     bool // see scenario.go
	editsProfiles bool // see workload_credentials.go
	importWindow  int  // the smallest daemon.Config.ImportWindow
	longDelay     int  // in seconds, or 0; see workload_long_delays.go
	timedEnds     int  // the length of the timed scenario; 0 for none
	accessRounds  int  // the number of policies in the access scenario; 0 for none
	timesFailover bool // the run ends with the failover phase

	coinciding activitySet  // activities that start one another, if the script is drawn
	dense      bool         // most optional features are on at once; see plan_dense.go
	extraSteps []FaultEvent // imports and control plane faults, if the script is drawn
}

// clusterPlan configures the cluster and its limits.
type clusterPlan struct {
	nodes, shards        int
	later                int               // how many of the shards are added during the run
	maxQueue, smallQueue int               // replica.Config.MaxQueueBytes and SmallQueueBytes
	maxPendingCopies     int               // replica.Config.MaxPendingCopies; 0 for the default
	enforces             bool              // queue policies decide deliveries, as with --access enforce
	slowSplit            time.Duration     // how long each chunk of a moving queue takes to reach the new shard
	slowTransfer         time.Duration     // the delay of messages that a parent shard transfers during a split; 0 if no split waits for one
	spares               int               // nodes that may be added
	fewest               int               // the minimum number of voters; 0 means the initial number, up to three
	old                  []topology.NodeID // the nodes that start with an old binary
	tick                 time.Duration
	electionTicks        int
	callTimeout          time.Duration
	limits               queue.Limits
	maxEntry             int
	maxPending           int
	budget               int // each node's memory budget in bytes; 0 for the default
	checkpoint           int
	keep, retain         uint64
	batchKeys            int
	logCache             int
	chunk                int
	placement            placementPlan
	leaderZones          []string
	moving               int // percent of restarts at another address
	page                 int // keys per page on the first node; 0 for the default on all nodes
}

// placementPlan configures replica placement.
type placementPlan struct {
	replicas     int           // the replication factor; 0 if every node has every shard
	zones        int           // 0 if nodes have no zones
	replaceAfter time.Duration // --replace-after
	large        bool          // shards count as large, so that the controller also balances disk usage
}

// diskPlan describes healthy devices.
type diskPlan struct {
	latency time.Duration
	late    bool // see simdisk.Env.Late
	busy    int  // the number of competing users; reads and writes slow down in proportion
	device  simdisk.Device
}

// clockPlan bounds the nodes' clocks.
type clockPlan struct {
	uptimes bool          // see drawUptime
	maxSkew time.Duration // the limit that nodes are configured with
	skew    time.Duration // bounds clock offsets and jumps
	drift   int           // parts per million
}

// workPlan configures the client workload.
type workPlan struct {
	clients   int
	readers   int      // how many of the clients only read counters
	queues    []string // the names, most used first
	batch     int      // the maximum entries per batch
	groups    int      // message groups of a FIFO queue
	grouped   int      // percent of messages to standard queues that have a message group id
	repeated  int      // percent of sends and receives that repeat an earlier one
	think     time.Duration
	beat      time.Duration // synchronized clients act at multiples of this interval
	together  int           // percent of pauses that end at such an instant
	hop       time.Duration
	balanced  int  // percent of requests that go through the load balancer
	loss      int  // per mille of requests, responses and disconnects
	impatient int  // per mille of operations that time out early
	redriven  int  // percent of settings with a redrive policy
	foreign   int  // percent of deletes and changes that may use another client's delivery
	targeted  bool // see client_targeted.go
	crossing  bool // see workload_crossing.go
	chains    bool // see workload_chains.go
	unusual   bool // see client_unusual.go
	backoff   bool // see workload_backoff.go
	limited   bool // clients also use the delivery limits of workload_backoff.go
	keeps     bool // see workload_kept.go
	sameSize  bool // all messages have uniformSize, which makes the sizes of queues exact
	weights   []int
	topics    topicPlan

	retriesReceives bool // see drawReceiveRetries
}

// idlePlan is a pause of all clients in the middle of the chaos phase, long enough for messages to expire or for deduplication IDs to
// expire. In such runs some timeouts and delays are longer than the shortest retention.
type idlePlan struct {
	from, until time.Duration // both 0 if there is none
	expiring    bool          // it ends as the earlier messages begin to expire
	piling      bool          // many messages are sent before it, and all are older than the shortest retention when it ends
}

const (
	retention       = 60 * time.Second // the minimum retention period
	dedup           = 5 * time.Minute  // how long deduplication ids and receive attempts are remembered
	beyondRetention = 70               // seconds; for delays and timeouts that outlast the retention period
)

// Profile names a distribution of plans. A seed identifies a run only together with its profile.
type Profile string

// The profiles.
const (
	// Default has one to seven nodes, usually three. It has all fault kinds, and a chaos phase of 5 to 9 simulated seconds.
	Default Profile = "default"
	// Lite is short, three nodes, crashes and partitions only.
	Lite Profile = "lite"
	// Deep is Default with a chaos phase of 36 to 78 seconds, and more clients.
	Deep Profile = "deep"
	// Moves is Default with redrive policies and move tasks on most queues.
	Moves Profile = "moves"
	// Corruption is Default with data loss on all nodes but one.
	Corruption Profile = "corruption"
	// Placement has up to seven nodes, a replication factor of three, rebalancing and shard splits.
	Placement Profile = "placement"
	// Recovery has up to six nodes, of which two or three are lost at once. The operator recovers the shards that lose their quorum.
	Recovery Profile = "recovery"
	// Upgrade has a rolling upgrade, during which a minority of the nodes loses data. Its runs are short, and have no scenarios.
	Upgrade Profile = "upgrade"
)

func (p Profile) hasScenarios() bool { return p != Lite && p != Upgrade }

// ParseProfile validates a profile name.
func ParseProfile(name string) (Profile, error) {
	switch p := Profile(name); p {
	case Default, Lite, Deep, Moves, Corruption, Placement, Recovery, Upgrade:
		return p, nil
	}
	return "", fmt.Errorf("unknown profile %q: want %s, %s, %s, %s, %s, %s, %s or %s", name, Default, Lite, Deep, Moves, Corruption,
		Placement, Recovery, Upgrade)
}

// environment is the seed of everything that neither plan nor script decides.
func (p *Plan) environment() uint64 { return engine.Vary(p.Seed, p.Variation) }

// promptness bounds the time an undisturbed long poll may take once a message is available: a few round trips and syncs,
// plus the work for many concurrent clients.
func (p *Plan) promptness() time.Duration {
	way := max(p.link.Latency*3/2, p.link.FarLatency) + p.link.Jitter*5 + p.batching
	sync := p.disk.latency * 2 * 5
	work := time.Duration(1+p.disk.busy) * 5 * time.Millisecond
	return 10*way + 4*sync + 12*p.work.hop + work + p.transmission(largestResponse/2) + 20*time.Millisecond
}

// config returns the limits of a machine's replicas.
func (p *Plan) config(machine topology.NodeID) replica.Config {
	c := &p.cluster
	page := c.page
	if page > 0 {
		page += int(machine) - 1 // the state must not depend on it
	}

	return replica.Config{
		Limits: c.limits, Tick: c.tick, ElectionTicks: c.electionTicks, CallTimeout: c.callTimeout, MaxSkew: p.clock.maxSkew,
		MaxEntryBytes: c.maxEntry, MaxPendingBytes: c.maxPending, CheckpointBytes: c.checkpoint, KeepEntries: c.keep, KeepBytes: 64 << 20,
		LogCacheBytes: c.logCache, StateBatchKeys: c.batchKeys, SnapshotChunkBytes: c.chunk, PageKeys: page, RetainEntries: c.retain,
		MaxQueueBytes: p.defaultSizeLimit(), SmallQueueBytes: uint64(c.smallQueue), LinkedBodyBytes: 1,
		MaxPendingCopies: cmp.Or(uint64(c.maxPendingCopies), replica.DefaultConfig().MaxPendingCopies),
		Budget:           &budget.Budget{PendingBytes: cmp.Or(c.budget/2, 4<<20), CheckpointBytes: 64 << 20, KeepBytes: 64 << 20},
	}
}

func (p *Plan) sharding() model.Sharding { return model.Sharding{Initial: p.cluster.first()} }

// joins reports whether a node joins later instead of being a bootstrap member.
func (p *Plan) joins(id topology.NodeID) bool { return int(id) > p.cluster.nodes }

func (p *Plan) nodes() (ids []topology.NodeID) {
	for i := range p.cluster.nodes {
		ids = append(ids, topology.NodeID(i+1))
	}
	return ids
}

func (p *Plan) modelConfig() model.Config {
	l := p.cluster.limits
	return model.Config{
		Account: account, Region: region, DeletedQueueWindow: l.DeletedQueueWindow, PurgeWindow: l.PurgeWindow,
		MaxInFlight: l.MaxInFlight, DueBatch: l.DueBatch, Sharding: p.sharding(), MaxQueueBytes: p.cluster.maxQueue,
		EnforcesPolicies: p.cluster.enforces, MaxPendingCopies: p.cluster.maxPendingCopies,
	}
}

const (
	account = "000000000000"
	region  = "us-east-1"
)

// overloadDelay is how much docs/reference/capacity-rules.md lets load add to a request's timeout: 10 s of waiting and 2.5 s on a link, to
// 5 s.
func (p *Plan) overloadDelay() time.Duration { return p.cluster.callTimeout * 5 / 2 }

// clientTimeout is how long a client waits for the response to a step.
func (p *Plan) clientTimeout(s *Step) time.Duration {
	timeout := p.cluster.callTimeout + time.Second + longestWait(s.Request) + min(s.Slow, p.longestTransfer())
	if p.hasLoad() {
		timeout += p.overloadDelay()
	}
	return timeout
}

// String summarizes the plan in one line.
func (p *Plan) String() string {
	if p.Scenario != "" {
		return fmt.Sprintf("seed %d %s: only scenario %s", p.Seed, p.Profile, p.Scenario)
	}

	run := fmt.Sprintf("seed %d %s: %d nodes, %d shards, %d clients, queues %v, chaos %v", p.Seed, p.Profile, p.cluster.nodes,
		p.cluster.shards, p.work.clients, p.work.queues, p.Chaos)

	if p.StopAt > 0 {
		run += fmt.Sprintf(", stopped at %v", p.StopAt)
	}
	if p.cluster.spares > 0 {
		run += fmt.Sprintf(", %d spare nodes", p.cluster.spares)
	}
	if topics := p.work.topics.names; len(topics) > 0 {
		run += fmt.Sprintf(", topics %v", topics)
	}
	if p.hasLoad() {
		run += fmt.Sprintf(", load on %v with a budget of %d KiB", p.load.heavy, p.cluster.budget>>10)
	}

	if p.Script != nil {
		return fmt.Sprintf("%s, %d operations and %d faults in the plan", run, len(p.Script.Steps), len(p.Script.Faults))
	}
	return fmt.Sprintf("%s, faults %v", run, p.faults.names())
}
