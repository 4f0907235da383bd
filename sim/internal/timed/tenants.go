package timed

import (
	"slices"

	"sqsd/model/invariants"
	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// In the tenant scenario, consumers share a fair queue in which one tenant has slow jobs. The clients of a run rarely hold many
// messages of one tenant while another has a backlog. Requests do not overlap here, so the invariants can check most turns against the
// manual. In half of the scenarios, an operator keeps changing what the tenants share.

// ProbeSlowTenant is the coverage probe of the tenant scenario.
const ProbeSlowTenant replica.Probe = "scenario: a slow tenant beside quiet ones"

type tenantScenario struct {
	*client
	tenants []string // the first is the slow one
	jobs    []job
	timeout int32
	// operator decides when the wire.FairShareTag changes.
	operator engine.Random
}

// job is a delivery on which a consumer is working.
type job struct {
	handle string
	ends   wire.Time
}

// CheckTenants runs the tenant scenario and ends the run at a violation. It requires [engine.SeedRaft].
func (t Scenario) CheckTenants() {
	engine.SwitchRaft(engine.NewByteStream(t.Seed, "tenant elections"))
	r := engine.NewRandom(t.Seed, "tenant trial")
	c := &tenantScenario{
		client:  &client{cluster: newCluster(t, r, engine.OneOf(r, 1, 3)), random: r, queue: "fair"},
		tenants: []string{"a", "b", ""}, timeout: engine.OneOf[int32](r, 15, 90),
		operator: engine.NewRandom(t.Seed, "tenant operator"),
	}
	r.Shuffle(len(c.tenants), func(i, j int) { c.tenants[i], c.tenants[j] = c.tenants[j], c.tenants[i] })

	c.verify(func() {
		c.createQueue()
		c.work()
		if vs := invariants.Check(&c.history); len(vs) > 0 {
			panic(engine.Stop{Violation: vs[0]})
		}
		t.Probe(ProbeSlowTenant)
	})
}

func (c *tenantScenario) createQueue() {
	limits := replica.DefaultConfig().Limits
	c.history.Config.MaxInFlight = limits.MaxInFlight
	c.history.Config.DueBatch = limits.DueBatch
	for _, n := range c.replicas {
		n.config.Limits.MaxInFlight = limits.MaxInFlight
		n.config.Limits.DueBatch = limits.DueBatch
		n.open()
	}
	c.awaitLeaders()

	c.next(&wire.CreateQueueRequest{
		QueueName:  c.queue,
		Attributes: wire.Pairs{{Name: wire.AttrMessageRetentionPeriod, Value: engine.OneOf(c.random, "60", "600")}},
		Tags:       engine.OneOf(c.random, nil, wire.Pairs{{Name: wire.RetryBackoffTag, Value: "3s max=9s"}}),
	})
}

// next sends a request in a millisecond of its own, so that the history shows its order.
func (c *tenantScenario) next(req wire.Request) *call {
	c.sleepUntil(c.now + 1)
	return c.do(req)
}

func (c *tenantScenario) work() {
	const (
		seconds            = 90
		slowBacklog        = 20 // messages
		operatorPercent    = 50 // of scenarios
		changeSharePercent = 12 // per second
		restartPercent     = 3  // per second
	)

	r := c.random
	consumers := r.Between(6, 14)
	batch := engine.OneOf(r, 1, 1, 5)
	changesShare := c.operator.Chance(operatorPercent)
	for range slowBacklog {
		c.sendFor(c.tenants[0])
	}

	for range seconds {
		for range 2 {
			if len(c.jobs) < consumers {
				c.startJobs(r.Between(1, batch))
			}
			c.sendFor(engine.OneOf(r, c.tenants...))
		}

		if changesShare && c.operator.Chance(changeSharePercent) {
			c.changeShare()
		}
		if r.Chance(restartPercent) {
			c.restart()
		}

		c.sleepUntil(c.now + second)
		c.jobs = slices.DeleteFunc(c.jobs, c.attend)
	}
}

func (c *tenantScenario) changeShare() {
	value := engine.OneOf(c.operator, "deliveries", "deliveries", "consumers", "")
	if value == "" {
		c.next(&wire.UntagQueueRequest{QueueRef: c.ref(), TagKeys: wire.Names{wire.FairShareTag}})
		return
	}
	c.next(&wire.TagQueueRequest{QueueRef: c.ref(), Tags: wire.Pairs{{Name: wire.FairShareTag, Value: value}}})
}

func (c *tenantScenario) sendFor(tenant string) {
	message := wire.NewMessage{MessageBody: c.unique("job "), MessageGroupID: tenant}
	c.next(&wire.SendMessageRequest{QueueRef: c.ref(), NewMessage: message})
}

func (c *tenantScenario) startJobs(n int) {
	req := &wire.ReceiveMessageRequest{QueueRef: c.ref(), MaxNumberOfMessages: wire.Int(int32(n)), VisibilityTimeout: wire.Int(c.timeout)}
	for _, m := range inspect.Received(c.next(req).Response) {
		seconds := c.random.Between(0, 4)
		if tenant, _ := m.Attributes.Get("MessageGroupId"); tenant == c.tenants[0] {
			seconds = c.random.Between(10, 30)
		}
		c.jobs = append(c.jobs, job{m.ReceiptHandle, c.now + wire.Time(seconds)*second})
	}
}

// attend reports whether a job has ended. Most succeed, some fail, and a few are abandoned. A running one may send a heartbeat.
func (c *tenantScenario) attend(j job) (hasEnded bool) {
	const heartbeatPercent = 3                    // of running jobs
	const successPercent, failurePercent = 80, 17 // of ended jobs
	change := func(seconds int32) {
		c.next(&wire.ChangeMessageVisibilityRequest{QueueRef: c.ref(), ReceiptHandle: j.handle, VisibilityTimeout: wire.Int(seconds)})
	}

	switch n := c.random.IntN(100); {
	case c.now < j.ends:
		if n < heartbeatPercent {
			change(c.timeout)
		}
		return false
	case n < successPercent:
		c.next(&wire.DeleteMessageRequest{QueueRef: c.ref(), ReceiptHandle: j.handle})
	case n < successPercent+failurePercent:
		change(0)
	}
	return true
}
