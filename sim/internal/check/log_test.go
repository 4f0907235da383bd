package check

import (
	"testing"

	"sqsd/model"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// step is one command that a replica applies.
type step struct {
	node   topology.NodeID
	at     replica.Position
	cmd    wire.Request
	result queue.Result
}

func purge(name string) wire.Request {
	return &wire.PurgeQueueRequest{QueueRef: wire.QueueRef{Name: name}}
}

func TestLogCommands(t *testing.T) {
	rejected := queue.Result{Err: wire.NoSuchQueue()}
	early := place(3, 0, 2)
	early.Time = epoch
	late := place(2, 0, 1)
	late.Time += 5
	for _, c := range []struct {
		name  string
		steps []step
		want  model.Guarantee
	}{
		{"two replicas that agree", []step{
			{1, place(2, 0, 1), purge("a"), ok}, {2, place(2, 0, 1), purge("a"), ok}, {2, place(2, 1, 2), purge("b"), ok},
		}, ""},
		{"different command at the same position", []step{
			{1, place(2, 0, 1), purge("a"), ok}, {2, place(2, 0, 9), purge("b"), ok},
		}, model.Durable},
		{"a skipped command", []step{
			{1, place(2, 0, 1), purge("a"), ok}, {1, place(2, 1, 2), purge("b"), ok}, {1, place(3, 0, 3), purge("c"), ok},
			{2, place(2, 0, 1), purge("a"), ok}, {2, place(3, 0, 3), purge("c"), ok},
		}, model.Durable},
		{"another result", []step{
			{1, place(2, 0, 1), purge("a"), ok}, {2, place(2, 0, 1), purge("a"), rejected},
		}, model.Linearizable},
		{"the same command at another time", []step{
			{1, place(2, 0, 1), purge("a"), ok}, {2, late, purge("a"), ok},
		}, model.Linearizable},
		{"time stops within an entry on one replica", []step{
			{1, replica.Position{Index: 2, Time: epoch}, &queue.TickCommand{}, ok}, {2, place(2, 0, 1), purge("a"), ok}, {2, place(9, 0, 7),
				purge("b"), ok},
		}, model.Linearizable},
		{"one proposal at two positions", []step{
			{1, place(2, 0, 1), purge("a"), ok}, {1, place(3, 0, 1), purge("a"), ok},
		}, model.AtMostOnce},
		{"time goes backwards", []step{
			{1, place(2, 0, 1), purge("a"), ok}, {1, early, purge("b"), ok},
		}, model.MonotonicTime},
	} {
		expect(t, c.name, c.want, func(r *testRun) {
			for _, s := range c.steps {
				r.apply(s.node, s.at, s.cmd, s.result)
			}
		})
	}
}

func TestLogSkips(t *testing.T) {
	for _, c := range []struct {
		name string
		skip func(r *testRun)
		want model.Guarantee
	}{
		{"after a snapshot", func(r *testRun) { r.SnapshotInstalled.Publish(event.Snapshot{Replica: replicaOn(2), Index: 4}) }, ""},
		{"beyond a snapshot", func(r *testRun) { r.SnapshotInstalled.Publish(event.Snapshot{Replica: replicaOn(2), Index: 3}) }, model.Durable},
		{"after a restart", func(r *testRun) { r.ReplicaOpening.Publish(replicaOn(2)) }, ""},
	} {
		expect(t, c.name, c.want, func(r *testRun) {
			for i := range uint64(5) {
				r.apply(1, place(2+i, 0, 1+i), purge("a"), ok)
			}
			r.apply(2, place(2, 0, 1), purge("a"), ok)
			c.skip(r)
			r.apply(2, place(5, 0, 4), purge("a"), ok)
		})
	}
}

func TestLogTerms(t *testing.T) {
	secondApplies := func(term uint64) func(*testRun) {
		return func(r *testRun) {
			r.Applying.Publish(event.Entry{Replica: replicaOn(1), Index: 7, Term: 2})
			r.Applying.Publish(event.Entry{Replica: replicaOn(2), Index: 7, Term: term})
		}
	}
	expect(t, "the same entry", "", secondApplies(2))
	expect(t, "an entry of another term", model.Durable, secondApplies(3))
}

func TestDivergentReplicaResultIsViolation(t *testing.T) {
	r := newTestRun()
	for i, result := range []queue.Result{{Response: &wire.ReceiveMessageResponse{}}, {Err: wire.NoSuchQueue()}} {
		created := queue.Result{Response: &wire.CreateQueueResponse{QueueURL: "q"}}
		r.apply(voters[i], place(2, 0, 1), &wire.CreateQueueRequest{QueueName: "q"}, created)
		r.apply(voters[i], place(3, 0, 2), &wire.ReceiveMessageRequest{QueueRef: wire.QueueRef{Name: "q"}}, result)
	}
	h := model.History{Config: testConfig.Config, Commits: r.record.Log.All}
	if v := r.findings.LostByDifference(&h); v == nil || v.Guarantee != model.Linearizable || v.Queue != "q" {
		t.Errorf("a replica rejects a receive: got %v, want a violation of %s", v, model.Linearizable)
	}
}
