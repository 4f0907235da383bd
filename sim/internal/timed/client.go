package timed

import (
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// The chances of the client's choices.
const (
	fifoPercent     = 55 // of scenarios
	limitsPercent   = 40 // of scenarios, which use limitFeatures
	gracefulPercent = 60 // of restarts
)

// client sends the scenario's requests one at a time, but does not wait for long polls. It also decides when time passes.
type client struct {
	*cluster
	random    engine.Random
	isFIFO    bool
	hasLimits bool // it uses limitFeatures
	// queue is the subject of the next requests. other takes its dead letters, and sometimes they change places.
	queue, other string
	weights      []int // by feature
	aimed        []int // by state: how often the client has aimed at it

	calls      []*call // by ID
	open       []*call
	deliveries []delivery
	crashedAt  wire.Time
	serial     int // makes bodies and IDs unique
}

// call is a request and its result.
type call struct {
	model.Operation
	sentAt  wire.Time
	feature string // the feature that it uses, if any
	first   *call  // the attempt that took effect, if this call retries one
	retries int
}

type delivery struct {
	handle string
	by     *call
}

func newClient(t Scenario) *client {
	r := engine.NewRandom(t.Seed, "timed states")
	nodes := engine.OneOf(r, 1, 1, 3)
	c := &client{cluster: newCluster(t, r, nodes), random: r, isFIFO: r.Chance(fifoPercent), aimed: make([]int, len(states))}
	c.queue = c.name(fmt.Sprint("timed-", r.IntN(10)))
	c.other = c.name("timed-other")

	c.weights = lists.Map(commonFeatures, func(f feature) int { return f.weight * engine.OneOf(r, 1, 2, 6) })
	c.hasLimits = engine.NewRandom(t.Seed, "timed limits").Chance(limitsPercent)
	if c.hasLimits {
		c.weights = append(c.weights, lists.Map(limitFeatures, func(f feature) int { return f.weight })...)
	}
	return c
}

// wait returns how long a request may wait for messages.
func (o *call) wait() wire.Time {
	if r, ok := o.Request.(*wire.ReceiveMessageRequest); ok {
		return wire.Time(r.WaitTimeSeconds.Or(0)) * second
	}
	return 0
}

// isStored reports whether the call has succeeded through a command in the log.
func (o *call) isStored() bool { return o.Succeeded() && o.At != nil && !o.At.Read }

func mustValidate(req wire.Request) {
	if err := wire.Validate(req); err != nil {
		panic(fmt.Sprintf("invalid request %s: %v", inspect.Request(req), err))
	}
}

// do sends a new request.
func (c *client) do(req wire.Request) *call {
	mustValidate(req)
	if wire.IsSend(req) { // with number 2, the first attempt was lost on its way
		id := len(c.calls) + 1
		req.By().Attempt = wire.Attempt{Call: uint64(id), Number: engine.OneOf[uint8](c.random, 1, 1, 2), Via: uint32(id)}
	}
	return c.submit(req, nil)
}

// submit begins a call, and waits for the response unless it is a long poll.
func (c *client) submit(req wire.Request, first *call) *call {
	o := c.begin(req, first)
	c.await("a request has no response", func() bool { return o.wait() > 0 || !o.Unknown })
	return o
}

// begin hands a request to any node.
func (c *client) begin(req wire.Request, first *call) *call {
	o := &call{sentAt: c.now, first: first}
	o.Operation = model.Operation{ID: len(c.calls), Call: int64(elapsed(c.now)), Return: model.Never, Request: req, Unknown: true}
	c.calls = append(c.calls, o)
	c.open = append(c.open, o)

	n := c.member(engine.OneOf(c.random, c.nodes...), c.shardOf(req))
	submitted := &replica.Call{Request: req, Done: func(r replica.Result) { c.finish(o, r) }}
	c.Log.Request(n.config.Node, o.ID, submitted)
	n.post(func() { n.Submit(submitted) })
	return o
}

func (c *client) finish(o *call, r replica.Result) {
	c.Trace.Hash(engine.KindResponse, uint64(c.now), xxhash.Sum64String(inspect.Result(r.Response, r.Err)))

	isRejected := r.Err != nil && r.Err.Code == wire.ServiceUnavailable
	reason := r.Err.Reason()
	isAtLimit := reason == wire.ReasonQueueSizeLimit || reason == wire.ReasonDeadLetterLimit || reason == wire.ReasonSubscriberLimit
	if isRejected && !isAtLimit {
		o.violate(model.Live, "%s failed with %q", o.Request.Action(), r.Err.Text)
	}

	c.open = slices.DeleteFunc(c.open, func(other *call) bool { return other == o })
	o.Unknown = false
	o.Return = int64(elapsed(c.now))
	o.Response = r.Response
	o.Err = r.Err
	if r.At != (replica.Position{}) {
		o.At = new(inspect.ModelPosition(r.At))
	}

	if !isRejected && !o.isRecognized() {
		c.history.Operations = append(c.history.Operations, o.Operation)
	}
	received := inspect.Received(r.Response)
	for i := range received {
		c.deliveries = append(c.deliveries, delivery{received[i].ReceiptHandle, o})
	}

	switch {
	case o.isStored() && (o.At.Time < o.sentAt || o.At.Time > c.now):
		o.violate(model.MonotonicTime, "a request from %d to %d took effect at queue time %d", o.sentAt, c.now, o.At.Time)
	case o.Err == nil && len(received) == 0 && c.now < o.sentAt+o.wait():
		o.violate(model.PromptDelivery, "a long poll returned empty after %d of %d ms", int64(c.now-o.sentAt), int64(o.wait()))
	}
}

func (o *call) violate(g model.Guarantee, format string, args ...any) {
	panic(engine.Stop{Violation: model.NewViolation(model.ByMonitor, g, o.Request.Resource().Key(), "", format, args...).By(o.ID)})
}

// await lets time pass until a condition holds.
func (c *client) await(symptom string, done func() bool) {
	const limit = 30 * second
	start := c.now
	for c.settle(); !done(); c.settle() {
		if c.now > start+limit {
			v := model.NewViolation(model.ByMonitor, model.Live, "", "", symptom+" after %d ms", int64(limit))
			panic(engine.Stop{Violation: v.By(lists.Map(c.open, func(o *call) int { return o.ID })...)})
		}
		c.setTime(c.nextWake())
	}
}

func (c *client) awaitPolls() {
	c.await("a long poll has no response", func() bool { return len(c.open) == 0 })
}

// sleepUntil leaves the work of that instant undone, so that the next request may meet it. While no request is open the replicas sleep too,
// like a suspended machine, and then find all their timers overdue.
func (c *client) sleepUntil(at wire.Time) {
	for c.now < at {
		c.settle()
		if len(c.open) > 0 {
			c.setTime(min(at, c.nextWake()))
		} else {
			c.setTime(at)
		}
	}
}

// setTime advances the time of a settled cluster. A long poll that keeps waiting claims that its queue has nothing to receive until then,
// so the specification checks it as an empty receive in the preceding millisecond.
func (c *client) setTime(at wire.Time) {
	for _, o := range c.open {
		if o.wait() == 0 {
			continue
		}
		if at > o.sentAt+o.wait() {
			o.violate(model.PromptDelivery, "a long poll outlasts its wait time of %d ms", int64(o.wait()))
		}

		req := *o.Request.(*wire.ReceiveMessageRequest)
		latest := c.latest[c.shardOf(o.Request)]
		until := int64(elapsed(at - 1))
		req.ReceiveRequestAttemptID = ""
		c.history.Operations = append(c.history.Operations, model.Operation{
			ID: o.ID, Call: until, Return: until, Request: &req, Response: &wire.ReceiveMessageResponse{},
			At: &model.Position{Shard: latest.Shard, Index: latest.Index, Time: latest.Time, Read: true},
		})
	}

	c.now = at
}

// restart restarts one node or all of them, gracefully or not, so that timed states are read from the stores or pass to another leader.
func (c *client) restart() {
	c.awaitPolls()

	nodes := engine.OneOf(c.random, c.nodes, []topology.NodeID{engine.OneOf(c.random, c.nodes...)})
	isGraceful := c.random.Chance(gracefulPercent)
	c.Log.Printf(0, "nodes %v restart, gracefully: %t", nodes, isGraceful)
	if !isGraceful {
		c.crashedAt = c.now
	}

	for _, n := range c.replicas {
		if !slices.Contains(nodes, n.config.Node) {
			continue
		}
		if isGraceful {
			n.Close()
		}
		n.open()
	}

	c.awaitLeaders()
}

func (c *client) awaitLeaders() { c.await("a shard has no leader", c.isServing) }
