package world

import (
	"strings"
	"testing"
	"time"

	"sqsd/model"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// Shard 0 has the voters n1 to n3, and n1 leads it. Shard 1 has n3 to n5. A request for shard 0 reaches n2 and fails within a second.
func TestExcusesForFailedRequest(t *testing.T) {
	const sent, old = 100 * time.Second, 10 * time.Second
	const recent = sent - 100*time.Millisecond
	var w *World
	var q inquiry
	fault := func(what causeType, from, to time.Duration, machines ...int) {
		c := cause{what: what, at: w.processes[machines[0]-1], from: from, to: to}
		if len(machines) > 1 {
			c.peer = w.processes[machines[1]-1]
		}
		w.causes.add(c)
	}
	lasting := func(what causeType, machines ...int) { fault(what, old, engine.Forever, machines...) }
	frames := func(n int, from topology.NodeID, request bool) {
		for range n {
			w.causes.shards[0].lost = append(w.causes.shards[0].lost, lostFrame{from, 1, sent, sent, request})
		}
	}
	served := func() {
		q.resumes = true
		write := model.Operation{Call: int64(recent), Return: int64(recent), At: &model.Position{}}
		w.causes.noteServed(&operation{node: q.entry, Operation: write})
	}
	round := new(testClusterPlan(5, 2, 1<<20, 4096)).electionRound()
	offered := func(to int, at, crashed time.Duration) { // n3 crashes, and n1 keeps leading
		w.causes.shards[0].offers, q.resumes = []offer{{w.processes[to-1], at}}, true
		fault(pauseCause, crashed, engine.Forever, 3)
	}
	for _, c := range []struct {
		name    string
		record  func()
		excused bool
	}{
		{"no fault", func() {}, false},
		{"an election without a fault", func() { w.causes.shards[0].splitVotes = []time.Duration{recent} }, false},
		{"a recent crash of the leader", func() { fault(pauseCause, recent, engine.Forever, 1) }, true},
		{"a crash that ended long ago", func() { fault(pauseCause, old, 2*old, 1) }, false},
		{"a crash after the response", func() { fault(pauseCause, sent+2*time.Second, engine.Forever, 1) }, false},
		{"a recent crash in another shard", func() { fault(pauseCause, recent, engine.Forever, 4) }, false},
		{"a lost quorum in another shard", func() { lasting(pauseCause, 4); lasting(pauseCause, 5) }, false},
		{"an old fault of a follower", func() { lasting(pauseCause, 3) }, false},
		{"a follower fails as it is offered leadership", func() { offered(3, recent, recent) }, true},
		{"it fails as another one is offered leadership", func() { offered(2, recent, recent) }, false},
		{"it had failed long before the offer", func() { offered(3, sent, sent-round-1) }, false},
		{"the offer had expired before the request", func() { offered(3, sent-round-1, recent) }, false},
		{"the offer came after the response", func() { offered(3, sent+time.Second+1, sent+time.Second) }, false},
		{"a lost quorum", func() { lasting(pauseCause, 1); lasting(pauseCause, 3) }, true},
		{"a follower is down and the other one lags", func() { lasting(pauseCause, 3); lasting(lagCause, 2) }, true},
		{"a slow leader", func() { lasting(slowCPUCause, 1) }, true},
		{"a slow follower", func() { lasting(slowCPUCause, 3) }, false},
		{"an old partition between followers", func() { lasting(partitionCause, 2, 3) }, false},
		{"the entry node cannot reach the leader", func() { lasting(partitionCause, 1, 2) }, true},
		{"the load balancer could have avoided that node", func() { lasting(partitionCause, 1, 2); q.balanced = true }, false},
		{"a quorum is low on space for a send", func() { lasting(lowDiskCause, 1); lasting(lowDiskCause, 3); q.send = true }, true},
		{"a quorum is low on space for a delete", func() { lasting(lowDiskCause, 1); lasting(lowDiskCause, 3) }, false},
		{"a graceful shutdown of the leader", func() { fault(shutdownCause, recent, engine.Forever, 1); q.resumes = true }, false},
		{"the same with packet loss", func() { fault(shutdownCause, recent, engine.Forever, 1); q.resumes = true; frames(1, 3, false) }, true},
		{"the leader's clock is skewed", func() { lasting(skewCause, 1, 2) }, true},
		{"it has served a write nevertheless", func() { lasting(skewCause, 1, 2); served() }, false},
		{"a delete after space was freed", func() { fault(fullDiskCause, old, sent-time.Second, 1); served() }, false},
		{"a send after space was freed", func() { fault(fullDiskCause, old, sent-time.Second, 1); served(); q.send = true }, true},
		{"a slow transfer", func() { lasting(slowTransferCause, 1) }, true},
		{"a slow transfer that the request does not await", func() { lasting(slowTransferCause, 1); q.local = true }, false},
		{"one lost raft frame", func() { frames(1, 3, false) }, false},
		{"one lost raft frame before a late poll", func() { frames(1, 3, false); q.delay = true }, true},
		{"many lost raft frames", func() { frames(manyFrames, 3, false) }, true},
		{"a lost request frame of the entry node", func() { frames(1, 2, true) }, true},
		{"a lost request frame of another node", func() { frames(1, 3, true) }, false},
	} {
		plan := testClusterPlan(5, 2, 1<<20, 4096)
		w = newWorld(plan, Options{})
		for _, p := range w.cluster() {
			p.open = true
		}
		w.causes.noteVoters(0, []topology.NodeID{1, 2, 3})
		w.causes.noteVoters(1, []topology.NodeID{3, 4, 5})
		w.causes.noteLeader(w.processes[0], 0, true)
		q = inquiry{from: sent, to: sent + time.Second, entry: w.processes[1]}
		c.record()
		if cause := w.causes.find(0, q); (cause != "") != c.excused {
			t.Errorf("%s: the cause is %q, want one: %t", c.name, cause, c.excused)
		}
	}
}

func TestExcusesExpire(t *testing.T) {
	const sent = 100 * time.Second
	w := newWorld(testClusterPlan(3, 1, 1<<20, 4096), Options{})
	n1, n2, n3 := w.machine(1), w.machine(2), w.machine(3)
	w.causes.noteLeader(n1, 0, true)
	expect := func(when string, entry *process, want Excuse) {
		t.Helper()
		if got := w.causes.find(0, inquiry{from: sent, to: sent + time.Second, entry: entry, resumes: true}); got != want {
			t.Errorf("%s: the excuse is %q, want %q", when, got, want)
		}
	}
	early := sent - w.plan.failover()
	w.causes.add(cause{what: lagCause, at: n2, from: early, to: early + 1})
	w.causes.add(cause{what: lagCause, at: n3, from: early + 2, to: early + 3})
	expect("two replicas lagged in turn", n2, "")
	w.causes.add(cause{what: pauseCause, at: n3, from: early + 4, to: early + 5})
	expect("after a pause of the other follower", n2, "")
	w.causes.add(cause{what: pauseCause, at: n1, from: early + 6, to: early + 7})
	expect("after a pause of the leader", n2, ExcuseFailover)
	write := model.Operation{Call: int64(sent - 2), Return: int64(sent - 1), At: &model.Position{}}
	w.causes.noteServed(&operation{node: n2, Operation: write})
	expect("after a write through the same node", n2, "")
	expect("after a write through another node", n3, ExcuseEntryNode)
	w.causes.add(cause{what: pauseCause, at: n1, from: sent, to: engine.Forever})
	expect("after a new fault", n2, ExcuseFailover)
}

func TestFailureWithoutFaultViolatesLiveness(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096, "q")
	s.call(t, &wire.CreateQueueRequest{QueueName: "q"})
	s.Until(s.Now()+5*time.Second, nil)
	collect(s.World) // no frame arrives, and the fault record has no entry for that
	op := s.ask(&wire.PurgeQueueRequest{QueueRef: refTo("q")})
	s.Until(s.Now()+recoveryTime, func() bool { return op.ended })
	if v := s.findings.Outage; v == nil || v.Queue != "q" || !strings.Contains(v.Text.String(), "PurgeQueue") {
		t.Fatalf("the violation is %v, want one that names the request and its queue", v)
	}
	if words := s.findings.Outage.Text.Fixed(); !strings.Contains(words, "failed with") {
		t.Errorf("a sweep would title its group %q, without the symptom", words)
	}
}
