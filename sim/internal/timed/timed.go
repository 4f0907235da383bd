// Package timed is the scenario of timed states, such as a delay or a visibility timeout. Its client sends requests that are stamped one
// millisecond before the end of a state, exactly at it, and one millisecond after it. The client also retries its requests after other
// features have acted on their queue.
//
// The cluster of a run cannot do that: its latencies and clocks blur every instant, and five idle minutes cost as much as a whole run. The
// scenario therefore has its own replicas, with exact clocks and no latency, and skips idle time. The specification checks their history
// without any tolerance.
//
// The scenarios in access.go and tenants.go use such replicas too.
//
// To add a timed state, add a row to the table in states.go. To add a feature, add a row to that in requests.go.
//
// Blind spots: the scenario has no splits, snapshots, backups, filters, old formats or holds of expiry, and its only faults are restarts.
package timed

import (
	"cmp"
	"time"

	"sqsd/model/lists"
	"sqsd/model/spec"
	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/follow"
	"sqsd/wire"
)

// Scenario describes one scenario. A longer scenario begins like a shorter one with the same seed.
type Scenario struct {
	Seed uint64
	// Ends is the number of ends at which the client aims.
	Ends int
	// LongDelays adds delays of over 15 minutes.
	LongDelays bool
	Trace      *engine.Trace
	Log        *follow.Log // may be nil
	Probe      func(replica.Probe)
}

// Run executes the scenario and ends the run at a violation. It requires [engine.SeedRaft].
func (t Scenario) Run() {
	engine.SwitchRaft(engine.NewByteStream(t.Seed, "timed elections"))
	c := newClient(t)

	c.verify(func() {
		c.setUp()
		for range t.Ends {
			c.wander()
			c.aim()
		}
		c.awaitPolls()
		c.reuseKeys()
	})
}

// verify runs a scenario. It ends the run with the first violation of the specification, or else the one that stopped the scenario.
func (c *client) verify(scenario func()) {
	stopped := engine.Catch(scenario)
	for _, open := range c.open {
		c.history.Operations = append(c.history.Operations, open.Operation)
	}

	if v := cmp.Or(append(spec.Replay(&c.history), stopped)...); v != nil {
		panic(engine.Stop{Violation: v})
	}
}

// Probes lists the coverage probes: each instant around the end of each state, and each kind of retry after each feature.
func Probes() (all []replica.Probe) {
	for _, s := range states {
		all = append(all, lists.Map(instants, s.probe)...)
	}

	for _, kind := range retryKinds {
		for _, f := range features {
			all = append(all, kind.probe(f.name))
		}
	}
	return all
}

const second wire.Time = 1000

// elapsed returns the time since the start of the scenario.
func elapsed(t wire.Time) time.Duration { return time.Duration(t-engine.Epoch) * time.Millisecond }
