// Package cold is the scenario in which many consumers return to a backlog that has left the cache of a slow volume. It checks G14: no
// event loop waits for the device, no leader changes, no outcome is unknown, a neighbour in the same shard is served, and the backlog
// drains. Alternatively the leader's reads hang, and another node must take over.
//
// The backlog is too large for the checkers of a run, so the scenario has its own replicas and timeline. They have no observer, and
// therefore read only what they do in production.
//
// Blind spots: the scenario has no topics, splits, snapshots or large messages.
package cold

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/follow"
	"sqsd/sim/internal/simdisk"
	"sqsd/wire"
)

const (
	// stepLimit bounds each stage. The slower volume can read the backlogs three times meanwhile.
	stepLimit = 30 * time.Second
	// electionTime allows for a few split votes.
	electionTime = 6 * time.Second

	neighbourMessages = 200
	neighbourInterval = 100 * time.Millisecond // between its requests
)

// The volumes of docs/reference/performance.md.
var (
	FastVolume = simdisk.Device{Latency: time.Millisecond, IOPS: 3000}
	SlowVolume = simdisk.Device{Latency: 5 * time.Millisecond, IOPS: 500}
)

// size is that of a scenario. Each of the first shards has one backlog, with its own messages and consumers.
type size struct {
	shards, backlogs, messages, consumers int
	neighbourLimit                        time.Duration // bounds a request for the neighbour
}

var (
	// The neighbour may wait for 250 reads of the slower volume.
	oneBacklog = size{shards: 2, backlogs: 1, messages: 3000, consumers: 150, neighbourLimit: 500 * time.Millisecond}
	// The neighbour's shard takes turns with all others, and its request may need several. Each size would occupy the slower volume for
	// longer than that, if all shards read at once.
	manyBacklogs = map[Backlog]size{
		deadLetters: {shards: 48, backlogs: 48, messages: 200, consumers: 20, neighbourLimit: 1500 * time.Millisecond},
		redrive:     {shards: 48, backlogs: 48, messages: 500, consumers: 100, neighbourLimit: 3 * time.Second},
		expiry:      {shards: 48, backlogs: 48, messages: 1000, neighbourLimit: 3 * time.Second},
	}
)

// Plan describes a scenario.
type Plan struct {
	Seed       uint64
	Backlog    Backlog
	ManyShards bool // dozens of shards have the backlog, which is one of HeavyBacklogs
	Device     simdisk.Device
	Hangs      bool        // the leader's reads never complete
	Log        *follow.Log // may be nil
}

type scenario struct {
	Plan
	size
	*engine.Engine
	random     engine.Random
	config     replica.Config
	machines   []*machine
	stored     map[string]bool   // the bodies of the backlog that are not deleted yet
	operations model.OperationID // the latest
}

// Run executes the scenario, and adds it to a run's trace. It reports a violation with [engine.Violate].
func (p Plan) Run(trace *engine.Trace) {
	t := &scenario{
		Plan: p, Engine: engine.New(nil), random: engine.NewRandom(p.Seed, "cold backlog"), config: replica.DefaultConfig(),
		stored: map[string]bool{}, size: oneBacklog,
	}
	if p.ManyShards {
		t.size = manyBacklogs[p.Backlog]
	}

	p.Log.Attach(t.Now, nil)
	t.start()
	neighbour := t.createQueue(0, "neighbour", nil)
	t.fill(neighbour, neighbourMessages, 0)
	clear(t.stored)
	resume := t.prepareBacklogs()

	if terms := t.terms(); p.Hangs {
		t.hangLeader(resume)
	} else {
		t.useNeighbour(neighbour)
		resume()
		t.await("the backlog does not drain", func() bool { return len(t.stored) == 0 })
		if !slices.Equal(terms, t.terms()) {
			t.violate(model.GracefulOverload, "load alone caused an election")
		}
	}

	trace.Hash(engine.KindPhase, 0, t.Trace.Sum())
}

func (t *scenario) start() {
	t.JitterSeed = t.Seed
	engine.SwitchRaft(engine.NewByteStream(t.Seed, "cold elections"))

	disks := &simdisk.Env{
		Engine: t.Engine, Seed: t.Seed, Device: t.Device, Misused: func(err error) { t.violate(model.NoSilentCorruption, "%v", err) },
	}
	peers := []topology.NodeID{1, 2, 3}
	t.machines = lists.Map(peers, func(id topology.NodeID) *machine { return t.newMachine(disks, id, peers) })
	t.sleep(2 * electionTime) // the preferred leaders take over, and upgrade the format
}

func (t *scenario) terms() (all []uint64) {
	for _, m := range t.machines {
		for _, r := range m.replicas {
			all = append(all, r.BasicStatus().Term)
		}
	}
	return all
}

func (t *scenario) hangLeader(resume func()) {
	leader := t.machines[slices.IndexFunc(t.machines, (*machine).leads)]
	leader.disk.ReadsHangUntil = t.Now() + time.Hour
	resume()

	isReplaced := func() bool { return !leader.leads() && slices.ContainsFunc(t.machines, (*machine).leads) }
	if limit := t.config.CallTimeout + electionTime; !t.Until(t.Now()+limit, isReplaced) {
		t.violate(model.Live, "no other node leads %v after the leader's reads began to hang", limit)
	}
}

// useNeighbour keeps sending and receiving single messages. Those that it receives are cold too.
func (t *scenario) useNeighbour(ref wire.QueueRef) {
	req := engine.OneOf[wire.Request](t.random,
		&wire.ReceiveMessageRequest{QueueRef: ref}, &wire.SendMessageRequest{QueueRef: ref, NewMessage: wire.NewMessage{MessageBody: "m"}})

	served := false
	id := t.call(req, func(wire.Response) { served = true })
	t.After(t.neighbourLimit, func() {
		if !served {
			t.violate(model.GracefulOverload, "a light queue was starved: %s, operation %d, took over %v", req.Action(), id, t.neighbourLimit)
		}
	})

	t.After(neighbourInterval, func() { t.useNeighbour(ref) })
}

// call begins an operation.
func (t *scenario) call(req wire.Request, then func(wire.Response)) model.OperationID {
	t.operations++
	t.attempt(t.operations, req, then)
	return t.operations
}

// attempt sends a request to any node, and retries it while it is rejected for overload.
func (t *scenario) attempt(id model.OperationID, req wire.Request, then func(wire.Response)) {
	m := engine.OneOf(t.random, t.machines...)
	c := &replica.Call{Request: req}
	c.Done = func(r replica.Result) {
		c.Memory.Release()
		switch {
		case r.Err == nil:
			then(r.Response)
		case r.Err.Reason().IsOverload():
			t.attempt(id, req, then)
		case !t.Hangs:
			t.violate(model.GracefulOverload, "%s, operation %d, failed with %q", req.Action(), id, r.Err.Text)
		}
	}

	t.Log.Request(m.id, int(id), c)
	m.post(linkLatency, func() { m.replicas[t.shardOf(req.Resource().Key())].Submit(c) })
}

// do sends requests concurrently, and waits for their responses.
func (t *scenario) do(requests ...wire.Request) []wire.Response {
	responses := make([]wire.Response, len(requests))
	left := len(requests)
	for i, req := range requests {
		t.call(req, func(r wire.Response) {
			responses[i] = r
			left--
		})
	}
	t.await("a request is not served", func() bool { return left == 0 })
	return responses
}

func (t *scenario) await(otherwise string, done func() bool) {
	if !t.Until(t.Now()+stepLimit, done) {
		t.violate(model.GracefulOverload, "%s within %v", otherwise, stepLimit)
	}
}

func (t *scenario) sleep(d time.Duration) { t.Until(t.Now()+d, nil) }

func (t *scenario) violate(g model.Guarantee, format string, args ...any) {
	if t.ManyShards { // The format is the cause. With its own, a finding about this scenario does not excuse the others.
		format += ", with cold backlogs in many shards (%s)"
	} else {
		format += ", with a cold backlog (%s)"
	}
	engine.Violate(g, "", format+" at %d IOPS", append(args, t.Backlog, t.Device.IOPS)...)
}
