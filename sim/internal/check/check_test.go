package check

import (
	"cmp"
	"testing"
	"time"

	"sqsd/model"
	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

const epoch wire.Time = 1_000_000

// testRun is a cluster of three intact machines, whose events the test publishes.
type testRun struct {
	event.Bus
	findings Findings
	record   *Record
	now      time.Duration
}

var voters = []topology.NodeID{1, 2, 3}

func (r *testRun) Now() time.Duration                         { return r.now }
func (*testRun) MachineOf(id topology.NodeID) topology.NodeID { return id }
func (*testRun) HasLostData(topology.NodeID) bool             { return false }
func (*testRun) HasForked(event.Replica) bool                 { return false }
func (*testRun) IsRecovering() bool                           { return false }
func (*testRun) ClockError() time.Duration                    { return 0 }
func (*testRun) Probe(replica.Probe)                          {}

var testConfig = Config{
	Config: model.Config{DueBatch: 4, MaxInFlight: 100, Sharding: model.Sharding{Initial: 1}},
	Epoch:  epoch, Machines: 3, CallTimeout: 5 * time.Second,
}

func newTestRun() *testRun {
	r := &testRun{}
	r.record = Start(testConfig, r, &r.Bus, &r.findings)
	return r
}

// expect runs events on a new cluster as a subtest. They must violate the guarantee, or none if it is empty.
func expect(t *testing.T, name string, want model.Guarantee, events func(r *testRun)) {
	t.Run(name, func(t *testing.T) {
		r := newTestRun()
		v := engine.Catch(func() { events(r) })
		if v = cmp.Or(v, r.findings.Difference); (v == nil && want != "") || (v != nil && v.Guarantee != want) {
			t.Errorf("got violation %v, want %q", v, want)
		}
	})
}

func replicaOn(machine topology.NodeID) event.Replica { return event.Replica{Machine: machine} }

func place(index uint64, sub uint32, seq uint64) replica.Position {
	return replica.Position{Index: index, Sub: sub, Time: epoch + wire.Time(index), Proposer: 1, Boot: 7, Seq: seq}
}

var ok = queue.Result{Response: wire.Empty{}}

func command(machine topology.NodeID, at replica.Position, req wire.Request, result queue.Result) event.Command {
	return event.Command{Replica: replicaOn(machine), At: at, Request: req, Result: result, Commit: &model.Commit{
		At: inspect.ModelPosition(at), Format: byte(codec.NewestFormat), Request: inspect.ModelCommand(req, nil),
		Response: inspect.ModelResponse(result.Response), Err: result.Err,
	}}
}

func (r *testRun) apply(machine topology.NodeID, at replica.Position, req wire.Request, result queue.Result) {
	r.Applied.Publish(command(machine, at, req, result))
}
