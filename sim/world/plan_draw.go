package world

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/node/queue"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/simnet"
	"sqsd/wire"
)

// NewPlan draws the plan of a seed.
func NewPlan(seed uint64, profile Profile) Plan {
	p := drawWithoutLoad(seed, profile, drawDense(engine.NewRandom(seed, "dense"), profile))
	for _, l := range workloads {
		if l.draw != nil {
			l.draw(&p, engine.NewRandom(seed, l.stream))
		}
	}
	p.timesFailover = !p.faultFree
	p.scenarios = !p.faultFree && p.Profile.hasScenarios()
	return p
}

// drawWithoutLoad draws the part of a plan that precedes the draws of the workloads, such as the burst of workload_load.go. A dense run has
// most optional features at once, on few queues (plan_dense.go).
//
// The name of a random stream never changes, or its seeds would produce other runs. Some names therefore differ from their features'.
func drawWithoutLoad(seed uint64, profile Profile, dense bool) Plan {
	const faultFreePercent = 20
	r := engine.NewRandom(seed, "plan")
	p := Plan{Seed: seed, Profile: profile, dense: dense}

	p.cluster = drawCluster(r, profile)
	p.cluster.page = oneOf(engine.NewRandom(seed, "pages"), 0, 2, 3, 10)
	p.link = drawLink(r)
	if profile != Lite {
		drawUneven(&p.link, engine.NewRandom(seed, "links"), &p.cluster)
	}

	p.disk = diskPlan{latency: oneOf(r, 100*time.Microsecond, time.Millisecond, 8*time.Millisecond), late: r.Chance(50)}
	p.disk.busy = oneOf(engine.NewRandom(seed, "busy"), 0, 0, 10, 30)
	p.clock = clockPlan{maxSkew: 500 * time.Millisecond, drift: oneOf(r, 0, 100, 10_000)}
	p.clock.skew = oneOf(r, 0, 10*time.Millisecond, 200*time.Millisecond)

	p.work = drawWork(r, profile)
	p.drawDenseQueues(engine.NewRandom(seed, "dense queues"))
	if profile != Lite {
		p.work.drawReaders(engine.NewRandom(seed, "watchers"))
	}
	p.work.balanced = oneOf(engine.NewRandom(seed, "balanced"), 0, 30, 90)

	p.batching = oneOf(r, 0, 20*time.Microsecond, 500*time.Microsecond)
	p.drawLength(r)
	p.core = drawCore(engine.NewRandom(seed, "core"), p.cluster.nodes) // a majority whose faults end first
	p.faults = drawFaults(r, profile, p.cluster.nodes)
	p.drawSparse(engine.NewRandom(seed, "sparse"))                              // few, long faults on a reliable network
	p.faults.drawEcho(engine.NewRandom(seed, "echo"), profile, p.cluster.nodes) // old frames arrive again after a restart

	switch profile {
	case Lite:
		p.Chaos = r.Duration(5*time.Second, 10*time.Second)
		p.quiet = 0
		p.idle = idlePlan{}
	case Upgrade:
		p.Chaos = r.Duration(12*time.Second, 15*time.Second)
		p.quiet = 0
		p.idle = idlePlan{}
	case Deep:
		p.Chaos = p.Chaos*3 - 2*(p.idle.until-p.idle.from)
	}

	if profile != Lite {
		p.drawRecreate(engine.NewRandom(seed, "swap")) // a period in which a queue is repeatedly deleted and recreated
		p.drawSolo(engine.NewRandom(seed, "hush"))     // a period in which one client has a shard to itself
		if p.solo.until == 0 {                         // backups and key rotation advance the queue time
			p.backups = oneOf(engine.NewRandom(seed, "backups"), 0, time.Second, 5*time.Second)
			p.keys = oneOf(engine.NewRandom(seed, "keys"), 0, 100*time.Millisecond, 2*time.Second)
		}
	}

	p.clock.drift = min(p.clock.drift, int((p.clock.maxSkew-p.clock.skew)*1_000_000/p.Chaos)) // healthy clocks must stay within their bound
	if profile == Recovery {
		p.drawDisaster(engine.NewRandom(seed, "disaster"))
	} else if r.Chance(faultFreePercent) && profile != Corruption && profile != Upgrade {
		p.makeFaultFree(r)
	}

	p.drawDenseWork(engine.NewRandom(seed, "dense work"))
	p.drawTopics(engine.NewRandom(seed, "topics"))
	p.drawChanges(seed)
	if p.link.FarZones != "" {
		p.cluster.placement.zones = 3
	}
	p.extraSteps = slices.Concat(p.extraSteps, p.machineSteps(), p.hangSteps())
	return p
}

// Most bugs show in a run's first seconds, so many short runs find more of them than fewer long ones. A feature that needs
// more time extends the run when it is drawn.
const (
	longRunPercent = 10
	waitingPercent = 25 // the runs that may wait for messages to expire, which costs as much as the faults
)

// drawLength draws how long the faults last, and the periods in which the cluster is idle.
func (p *Plan) drawLength(r engine.Random) {
	const idlePercent = 15
	const extraMovesIdlePercent = 15
	p.Chaos = r.Duration(5*time.Second, 9*time.Second)
	if r.Chance(longRunPercent) || p.Profile == Deep {
		p.Chaos = drawLongChaos(r)
	}
	p.settle = 3500 * time.Millisecond
	if !r.Chance(waitingPercent) && p.Profile != Deep {
		return
	}

	if r.Chance(p.byDensity(15, 60)) {
		p.quiet = retention + 2*time.Second
	}
	if r.Chance(idlePercent) || (p.Profile == Moves && r.Chance(extraMovesIdlePercent)) {
		p.idle.from = r.Duration(p.Chaos/3, p.Chaos*2/3)
		p.idle.until = p.idle.from + p.drawIdleTime(r)
		p.drawExpiry(p.Seed)
		p.Chaos += p.idle.until - p.idle.from
		p.clock.drift = min(p.clock.drift, 100) // healthy clocks must stay within their bound
	}
}

const shortestLongChaos = 12 * time.Second

func drawLongChaos(r engine.Random) time.Duration {
	return r.Duration(shortestLongChaos, 26*time.Second)
}

// drawChanges draws the changes to the cluster: binaries, shards, members and addresses.
func (p *Plan) drawChanges(seed uint64) {
	if p.Profile == Recovery { // drawDisaster has decided the rest
		p.drawCrossing(engine.NewRandom(seed, "crossing"))
		p.drawSizes(engine.NewRandom(seed, "sizes"))
		return
	}

	if p.Profile == Placement {
		p.drawPlacement(engine.NewRandom(seed, "placement"))
	}

	if p.Profile != Lite {
		p.drawSplits(engine.NewRandom(seed, "splits"))
		p.drawCrossing(engine.NewRandom(seed, "crossing"))
		p.drawUpgrade(engine.NewRandom(seed, "upgrade"))
		p.drawMembers(engine.NewRandom(seed, "members"))
		if p.cluster.spares > 0 || p.faults.has(func(k *faultKind) bool { return k.rare }) {
			p.core = nil // the majority may change, or lose data
		}

		p.drawMoving(engine.NewRandom(seed, "moving"))
		p.drawSizes(engine.NewRandom(seed, "sizes"))
		p.drawOutage(engine.NewRandom(seed, "outage"))
		p.drawMaintenance(engine.NewRandom(seed, "maintenance"))
		p.drawCoincidence(engine.NewRandom(seed, "coincidence"))
		p.extraSteps = append(p.importSteps(), p.controlSteps()...)
		p.drawTargeted(engine.NewRandom(seed, "targeted"))
	}
}

// drawSplits adds shards during some runs, and during all runs of the Placement profile.
func (p *Plan) drawSplits(r engine.Random) {
	const (
		movedQueuePercent   = 75
		slowTransferPercent = 75
		slowSplitPercent    = 60
	)

	if !p.drawsSplits(r) {
		return
	}

	p.cluster.later = r.Between(1, 3)
	p.cluster.shards += p.cluster.later

	for i, name := range p.work.queues {
		if !r.Chance(movedQueuePercent) {
			continue
		}
		p.work.queues[i] = p.cluster.nameToLeave(name)
		if p.recreate.queue == name {
			p.recreate.queue = p.work.queues[i]
		}
	}

	if p.Profile == Moves && !p.faultFree && r.Chance(slowTransferPercent) {
		p.cluster.slowTransfer = r.Duration(100*time.Millisecond, time.Second)
	}

	// Simulated queues are short. Small, slow chunks let requests and faults arrive while one is copied.
	if r.Chance(slowSplitPercent) {
		p.cluster.slowSplit = r.Duration(20*time.Millisecond, 150*time.Millisecond)
		if !p.hasFarLinks() {
			p.cluster.chunk = min(p.cluster.chunk, 500)
		}
	}
}

// drawsSplits decides whether a run adds shards.
func (p *Plan) drawsSplits(r engine.Random) bool {
	const unsplitRecoveryPercent = 40
	switch {
	case p.Profile == Corruption || p.solo.until != 0:
		return false
	case r.Chance(p.byDensity(25, 55)):
		return true
	case p.Profile == Recovery: // these runs get a second chance
		return !r.Chance(unsplitRecoveryPercent)
	}
	return p.Profile == Placement
}

// nameToLeave returns a variant of a queue name that a split moves to another shard.
func (c *clusterPlan) nameToLeave(like string) string {
	s := model.Sharding{Initial: c.first()}
	return variantOf(like, func(name string) bool { return s.Owner(name, c.shards) != s.First(name) })
}

// variantOf returns the first variant of a queue name that fits.
func variantOf(like string, fits func(name string) bool) string {
	for i := 0; ; i++ {
		name := strings.Replace(like, "q", fmt.Sprintf("q%d-", i), 1)
		if fits(name) {
			return name
		}
	}
}

// drawIdleTime draws an idle period that ends about when messages or deduplication IDs expire. The latter takes five minutes, which costs a
// Placement run as much as five ordinary ones.
func (p *Plan) drawIdleTime(r engine.Random) time.Duration {
	chance := p.byDensity(50, 10)
	if p.Profile == Placement {
		chance = 15
	}
	if slices.ContainsFunc(p.work.queues, wire.IsFIFO) && r.Chance(chance) {
		return dedup + r.Duration(-600*time.Millisecond, 400*time.Millisecond)
	}
	return retention + r.Duration(-4*time.Second, 2*time.Second)
}

// drawExpiry tunes some idle periods to the expiry of messages.
func (p *Plan) drawExpiry(seed uint64) {
	p.drawExpiring(engine.NewRandom(seed, "edge"))
	p.drawPiling(engine.NewRandom(seed, "pile"))
}

// drawExpiring ends some idle periods while messages expire in sequence. It ensures that there are many, and that all can be received.
func (p *Plan) drawExpiring(r engine.Random) {
	const expiringPercent = 40
	if p.dense || p.Profile == Moves || p.idle.until-p.idle.from > dedup/2 || !r.Chance(expiringPercent) {
		return
	}

	p.idle.expiring = true
	p.idle.until = p.idle.from + retention - beforeIdle
	p.cluster.limits.MaxInFlight = queue.DefaultLimits().MaxInFlight

	w := &p.work
	w.redriven = 0
	w.grouped = min(w.grouped, 20)
	for _, a := range []action{actDeleteQueue, actPurge, actStartTask} {
		w.weights[a] = 0
	}
	w.clients = max(w.clients, 30)
	w.setThinkTime()
}

// drawPiling builds a backlog before some idle periods. Clients then shorten the retention period, which takes many steps to apply.
func (p *Plan) drawPiling(r engine.Random) {
	const pilingPercent = 30
	if p.idle.expiring || !r.Chance(pilingPercent) {
		return
	}
	p.idle.piling = true
	p.idle.until = max(p.idle.until, p.idle.from+retention+beforeIdle)
	p.work.batch = wire.MaxBatchEntries
	p.cluster.limits.DueBatch = min(p.cluster.limits.DueBatch, 20)
}

func drawLink(r engine.Random) simnet.Config {
	return simnet.Config{
		Latency:     oneOf(r, 200*time.Microsecond, time.Millisecond, 5*time.Millisecond),
		Jitter:      oneOf(r, 100*time.Microsecond, time.Millisecond, 10*time.Millisecond),
		Loss:        oneOf(r, 0, 0, 5, 30, 100),
		Duplication: oneOf(r, 0, 0, 10, 100),
		Ordered:     r.Chance(50),
	}
}

// drawUneven makes some links and frames slower than others.
func drawUneven(l *simnet.Config, r engine.Random, c *clusterPlan) {
	const farZonesPercent = 25
	l.Far = oneOf(r, 0, 0, 20, 60)
	l.Tail = oneOf(r, 0, 0, 2, 20)
	l.Bandwidth = oneOf(r, 0, 0, 0, 200_000, 1_000_000)
	far := 20 * l.Latency
	if l.Far < 60 && r.Chance(farZonesPercent) { // three equal sites, or two near ones and a far one
		l.Far = 0
		l.FarZones = oneOf(r, "abc", "abc", "a", "b")
		far = r.Duration(10*time.Millisecond, 40*time.Millisecond)
	} else if l.Far == 0 {
		return
	}

	// Each snapshot chunk and each entry takes a round trip, so with tiny ones a snapshot would take a minute.
	c.chunk = max(c.chunk, 2000)
	c.maxEntry = 1 << 16
	// A call that first queries another shard takes up to 16 one-way trips.
	c.callTimeout = 3 * time.Second
	// Limit a round trip to a fifth of the shortest election timeout. No leader would last on a slower network.
	l.FarLatency = min(far, time.Duration(c.electionTicks)*c.tick/10)
}

// makeFaultFree removes everything that could delay a response.
func (p *Plan) makeFaultFree(r engine.Random) {
	const longPollsPercent = 60
	p.faultFree = true
	p.core = nil
	p.work.loss = 0

	if r.Chance(longPollsPercent) {
		// Many clients wait for few messages.
		clear(p.work.weights)
		p.work.weights[actPoll] = 60
		p.work.weights[actSendBatch] = 6
		p.work.weights[actDelete] = 3
		p.work.weights[actSend] = 10
		p.work.weights[actChange] = oneOf(r, 0, 5)
	}

	clear(p.faults.weights)
	healthy := simnet.Config{Latency: p.link.Latency, Jitter: p.link.Jitter, Ordered: p.link.Ordered}
	if p.link.FarZones != "" { // distance is no fault
		healthy.FarZones, healthy.FarLatency = p.link.FarZones, p.link.FarLatency
	}
	p.link = healthy

	p.disk.busy = min(p.disk.busy, 10)
	p.cluster.limits.DueBatch = queue.DefaultLimits().DueBatch
	p.cluster.maxEntry = 1 << 16
	p.cluster.maxPending = 1 << 20
	p.cluster.chunk = max(p.cluster.chunk, 2000)
}

func drawCluster(r engine.Random, profile Profile) clusterPlan {
	c := clusterPlan{
		nodes:         1 + r.Pick([]int{10, 5, 56, 12, 11, 4, 2}), // quorum rules that agree for three nodes differ for other sizes
		shards:        oneOf(r, 1, 1, 2, 3),
		tick:          oneOf(r, 50*time.Millisecond, 100*time.Millisecond),
		electionTicks: r.Between(4, 10),
		callTimeout:   oneOf(r, 1500*time.Millisecond, 3*time.Second),
		maxEntry:      oneOf(r, 300, 2000, 1<<16),
		maxPending:    oneOf(r, 4500, 1<<18, 1<<20),
		checkpoint:    oneOf(r, 1000, 4000, 20_000, 1<<20),
		keep:          uint64(oneOf(r, 0, 0, 3, 30, 1000)),
		chunk:         oneOf(r, 200, 2000, 1<<16),
		batchKeys:     oneOf(r, 5, 50, 1000),
		logCache:      oneOf(r, 0, 500, 1<<20),
		limits: queue.Limits{
			DeletedQueueWindow: int64(oneOf(r, 0, 0, 500, 3000)),
			PurgeWindow:        int64(oneOf(r, 0, 0, 500, 3000)),
			MaxInFlight:        oneOf(r, 3, 20, 120_000),
			DueBatch:           oneOf(r, 4, 20, 100, 4096),
		},
	}

	switch profile {
	case Lite:
		c.nodes = 3
	case Corruption, Upgrade:
		c.nodes = oneOf(r, 3, 3, 3, 4, 5)
	case Moves, Recovery:
		c.shards = oneOf(r, 1, 2, 3, 3)
	case Placement:
		c.nodes = r.Between(3, 5)
		c.shards = r.Between(2, 4)
	}
	return c
}

func drawWork(r engine.Random, profile Profile) workPlan {
	const redrivePercent = 70
	w := workPlan{
		clients:   oneOf(r, 4, 6, 8, 10, 14, 30),
		batch:     oneOf(r, 3, 10),
		hop:       oneOf(r, 100*time.Microsecond, 2*time.Millisecond),
		loss:      oneOf(r, 0, 0, 10, 50),
		impatient: oneOf(r, 0, 0, 20, 200),
		foreign:   oneOf(r, 0, 10, 40),
		groups:    oneOf(r, 1, 2, 3, 4, 4, 300),
		grouped:   oneOf(r, 0, 0, 20, 100),
		repeated:  oneOf(r, 0, 10, 40),
		redriven:  oneOf(r, 0, 0, 0, 30, 70),
	}

	queues := r.Between(1, 4)
	switch profile {
	case Deep:
		w.clients *= 2
	case Moves, Recovery:
		queues = r.Between(2, 4)
		w.redriven = oneOf(r, 30, 60)
		w.grouped = oneOf(r, 0, 50, 100)
	case Placement:
		queues = r.Between(2, 5)
		w.redriven = oneOf(r, 0, 40)
	}

	w.queues = drawQueues(r, queues)
	w.setThinkTime()
	w.beat = oneOf(r, 100*time.Millisecond, 500*time.Millisecond)
	w.together = oneOf(r, 0, 20, 70)

	w.weights = drawWeights(r)
	if profile == Moves || (profile == Recovery && r.Chance(redrivePercent)) {
		// Messages are received until they are dead-lettered, and dead-letter queues are deleted and recreated.
		w.weights[actDelete] = oneOf(r, 0, 5, 25)
		w.weights[actDeleteBatch] = 0
		w.weights[actDeleteQueue] = oneOf(r, 0, 1, 4)
		w.weights[actCreate] = 12
		w.weights[actStartTask] = oneOf(r, 3, 10)
		w.weights[actCancelTask] = oneOf(r, 1, 5)
		w.weights[actSetAttributes] = oneOf(r, 6, 12)
		w.weights[actPurge] = oneOf(r, 0, 1, 4)
	}

	if w.redriven == 0 {
		w.weights[actStartTask] = 0
	} else {
		w.weights[actSetAttributes] = max(w.weights[actSetAttributes], 3)
	}
	return w
}

// setThinkTime yields about 150 requests per second over all clients, so that all runs take similar time.
func (w *workPlan) setThinkTime() { w.think = time.Duration(w.clients) * 7 * time.Millisecond }

const countersEvery = 300 * time.Millisecond

// drawReaders adds clients that keep running while all others wait for a slow node.
func (w *workPlan) drawReaders(r engine.Random) {
	w.readers = oneOf(r, 0, 0, 12)
	if w.readers > 0 {
		w.clients += w.readers
		w.think = w.think * 5 / 4 // readers send a fifth of all requests
	}
}

// drawQueues names the queues of a run: standard ones, FIFO ones, or some of each.
func drawQueues(r engine.Random, n int) []string {
	fifo := oneOf(r, 0, 0, 50, 100)
	var names []string
	for i := range n {
		name := fmt.Sprintf("q%d", i)
		if r.Chance(fifo) {
			name += ".fifo"
		}
		names = append(names, name)
	}
	return names
}

// drawWeights draws the relative frequency of each action. Every run has sends, receives and deletes; any other action may be missing.
func drawWeights(r engine.Random) []int {
	weights := make([]int, actions)
	usual := [actions]int{
		actCreate: 4, actDeleteQueue: 1, actURL: 2, actList: 2, actAttributes: 6, actSetAttributes: 3, actPurge: 1,
		actSend: 30, actSendBatch: 10, actReceive: 20, actPoll: 15, actDelete: 25, actDeleteBatch: 6, actChange: 10, actChangeBatch: 5,
		actTag: 1, actUntag: 1, actTags: 1, actPermit: 1, actForbid: 1, actSources: 1, actStartTask: 3, actCancelTask: 1, actTasks: 2,
		actPeek: 2,
	}

	for a := range weights {
		weights[a] = usual[a] * oneOf(r, 0, 1, 2, 2, 2, 8)
	}

	for _, a := range []action{actSend, actReceive, actDelete} {
		weights[a] = max(weights[a], usual[a])
	}
	// Deleted queues must be recreated.
	weights[actCreate] = max(weights[actCreate], 2*weights[actDeleteQueue])
	return weights
}

func oneOf[T any](r engine.Random, values ...T) T { return engine.OneOf(r, values...) }

// drawSizes draws the size limit of queues, and the size below which they accept sends on low disks.
func (p *Plan) drawSizes(r engine.Random) {
	const limitPercent = 8
	const extraTopicLimitPercent = 20
	if p.faultFree || p.solo.until != 0 {
		return
	}
	if r.Chance(limitPercent) || (len(p.work.topics.names) > 0 && r.Chance(extraTopicLimitPercent)) {
		p.cluster.maxQueue = oneOf(r, 300, 3000)
	}
	if p.faults.has(func(k *faultKind) bool { return k == faultLowSpace || k == faultAllLow }) {
		p.cluster.smallQueue = oneOf(r, 0, 300, 3000)
	}
}
