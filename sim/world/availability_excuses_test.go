package world

import (
	"testing"
	"time"

	"sqsd/model"
	"sqsd/node/control/controller"
	"sqsd/node/daemon"
	"sqsd/node/queue"
	"sqsd/node/task/hook"
	"sqsd/node/topology"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

func TestRequestToStoppedNodeIsCountedButNotChecked(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096, "q")
	s.processes[2].crash("test")
	op := s.askAt(2, &wire.CreateQueueRequest{QueueName: "q"})
	s.Until(s.Now()+recoveryTime, func() bool { return op.ended })
	if r := s.report(nil); r.Excuses[ExcuseClient] != (ExcuseCount{1, 1}) || r.Judged+r.Excused > 0 {
		t.Errorf("%d judged, %d excused, excuses %v; want only one %q", r.Judged, r.Excused, r.Excuses, ExcuseClient)
	}
}

func TestRegistryStateExcusesOnlyARequestedDeparture(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096, "q")
	s.Until(s.Now()+recoveryTime, func() bool { return s.seen.Registry.Latest.Node(2) != nil })
	expect := func(when string, state controller.State, want bool) {
		t.Helper()
		s.on.RegistryChanged.Publish(&controller.Registry{Nodes: []controller.Node{{ID: 2, State: state}}})
		if got := s.leavers.mayLeave(2); got != want {
			t.Errorf("%s: the node may leave: %t, want %t", when, got, want)
		}
	}
	expect("without a command", controller.Leaving, false)
	s.leavers.asked[2] = true
	expect("after a command", controller.Leaving, true)
	s.on.memberCommand.Publish(memberCommand{name: "undrain", machine: s.machine(2), id: 2})
	expect("just after an undrain", controller.Active, true)
	s.Until(s.Now()+2*staleDecision, nil)
	expect("long after an undrain", controller.Active, false)
}

func TestSnapshotExcusesAnUnknownOutcomeOnlyWithAShortLog(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096, "q")
	op := s.call(t, &wire.CreateQueueRequest{QueueName: "q"})
	op.unavailable = wire.ReasonSnapshotInstalled.Err()
	leader := s.causes.shards[0].leaders[0].at
	s.causes.noteLeader(leader, 0, false)
	leader.restored[0] = s.Now()
	for keep, want := range map[uint64]bool{0: true, 1000: false} {
		s.plan.cluster.keep, s.plan.hooks = keep, nil
		if got := s.oracle.meetsShortLog(op, inquiry{from: time.Duration(op.Call), to: s.Now()}); got != want {
			t.Errorf("with %d entries kept, excused: %t, want %t", keep, got, want)
		}
	}
}

func TestTinyLimitsExcuseDelaysButNoUnknownOutcome(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096, "q")
	late := s.call(t, &wire.CreateQueueRequest{QueueName: "q"})
	lost := *late
	lost.Unknown = true
	s.Until(s.Now()+recoveryTime, nil)
	for _, c := range []struct {
		entry, chunk, timers int
		isTiny               bool
	}{{1 << 14, 2000, 100, false}, {2000, 2000, 100, true}, {1 << 14, 500, 100, true}, {1 << 14, 2000, 20, true}} {
		s.plan.cluster.maxEntry, s.plan.cluster.chunk, s.plan.cluster.limits.DueBatch = c.entry, c.chunk, c.timers
		poll := s.plan.pollLimit() > s.plan.promptness()
		delay, failure := s.oracle.isSlowedByLimits(late), s.oracle.isSlowedByLimits(&lost)
		if poll != c.isTiny || delay != c.isTiny || failure {
			t.Errorf("%+v excuses a late delivery: %t, a late response: %t, an unknown outcome: %t", c, poll, delay, failure)
		}
	}
}

func TestManyRunsAreTimed(t *testing.T) {
	const seeds = 300
	timed := 0
	for seed := range uint64(seeds) {
		if plan := NewPlan(seed, Default); plan.hasRealisticLimits() {
			timed++
		}
	}
	if timed < seeds/3 {
		t.Errorf("%d of %d runs have realistic limits, want at least a third", timed, seeds)
	}
}

func TestInjectedDelayExcusesOnlyTheAffectedStartup(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096, "q")
	op := s.call(t, &wire.CreateQueueRequest{QueueName: "q"})
	op.node.startedAt = s.Now()
	for _, c := range []struct {
		name            string
		hold            hook.Point
		heldAt, askedAt time.Duration // since the start
		wasReady, want  bool
	}{
		{"during the startup", "hold-daemon", 0, time.Second, false, true},
		{"after the first readiness", "hold-daemon", 0, time.Second, true, false},
		{"in the previous boot", "hold-daemon", -1, time.Second, false, false},
		{"long before the request", "hold-daemon", 0, time.Minute, false, false},
		{"in a task that does not decide readiness", "hold-backup", 0, time.Second, false, false},
	} {
		from := s.Now() + c.heldAt
		s.causes.all, op.node.wasReady = []*cause{{what: holdCause, hold: c.hold, at: op.node, from: from, to: from + time.Second}}, c.wasReady
		if got := s.oracle.meetsSlowStart(op, inquiry{from: s.Now() + c.askedAt, to: s.Now() + c.askedAt}); got != c.want {
			t.Errorf("a hold %s: excused: %t, want %t", c.name, got, c.want)
		}
	}
}

func TestExcusedDelayIsCountedOncePerRequest(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096, "q")
	op := s.call(t, &wire.CreateQueueRequest{QueueName: "q"})
	r := s.report(nil)
	for range 2 {
		if !r.History.Disturbed(&op.Operation, 0, op.Return) {
			t.Fatal("the first election does not excuse a delay")
		}
	}
	if got := r.Excuses[ExcuseFaultDelay].Covered; got != 1 {
		t.Errorf("the delay is counted %d times, want 1", got)
	}
}

func TestDepartureAfterUndrainIsExcusedOnlyByRecentFullDisk(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096, "q")
	p := s.machine(2)
	s.causes.note(p, nil, fullDiskCause)
	s.Until(s.Now()+catchingUp+time.Second, nil)
	s.seen.Registry.Latest = &controller.Registry{Nodes: []controller.Node{{ID: 2, State: controller.Leaving}}}
	decision := daemon.Metadata{Node: 2, Leaving: true}
	if s.leavers.noteMetadata(p, decision); s.unlessActive(2) == "" {
		t.Error("a disk that was full long ago excuses the departure")
	}
	if s.causes.note(p, nil, fullDiskCause); s.unlessActive(2) == "" {
		t.Error("a full disk excuses a departure that the node has not decided")
	}
	if s.leavers.noteMetadata(p, decision); s.unlessActive(2) != "" {
		t.Error("a node with a full disk may not leave")
	}
}

// A split takes queues from shard 1 to shard 3. Shard 0 has two transfers on the old route when it learns of that, and adds a third.
func TestTransferDelayIsExcusedOnlyWhileOldRouteDrains(t *testing.T) {
	plan := testClusterPlan(3, 4, 1<<20, 4096, "q")
	plan.cluster.later, plan.cluster.spares = 2, 0
	s := startTestCluster(t, plan)
	c := &outboxCheck{availability: s.oracle}
	settle := func(number uint64) {
		s.Until(s.Now()+time.Millisecond, nil)
		cmd := &queue.SettleCommand{To: 1, First: number, Outcomes: []queue.Outcome{queue.Forwarded}}
		c.follow(event.Command{Request: cmd, Commit: &model.Commit{}})
	}
	expect := func(when string, box outbox, want bool) {
		t.Helper()
		if got := (lateTransfers{c, &box, box.since}).followOldRoute(); got != want {
			t.Errorf("%s: excused is %t, want %t", when, got, want)
		}
	}
	const copies = 1 << 30 // see queue.Route
	old := c.outbox(0, 1)
	old.end = 2
	c.follow(event.Command{Request: &queue.RerouteCommand{Settled: 4}, Commit: &model.Commit{Request: &model.Split{Settled: true}}})
	old.end++
	expect("before the old route moves", outbox{to: 3}, false)
	settle(0)
	expect("while it moves", outbox{to: 3}, true)
	expect("if the delay began later", outbox{to: 3, since: s.Now()}, false)
	expect("on the old route itself", outbox{to: 1}, false)
	expect("to another shard's child", outbox{to: 2}, false)
	expect("from another shard", outbox{from: 2, to: 3}, false)
	expect("in the other lane", outbox{to: 3 | copies}, false)
	settle(1)
	old.since = s.Now() + time.Hour // keeps the old route's own pace out of the test
	old.busySince = old.since
	s.Until(s.Now()+s.plan.failover()-time.Millisecond, nil)
	expect("just after it has drained", outbox{to: 3}, true)
	settle(2)
	expect("a failover later, although a newer transfer has moved", outbox{to: 3}, false)
}

func TestDivergedSnapshotExcusesBoundedReplicaReplacements(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096, "q")
	d := &divergence{at: s.machine(1), sent: 5}
	expect := func(when string, shard int, want bool) {
		t.Helper()
		if got := isExcused(s.World, outvotedReplica{d, shard}); got != want {
			t.Errorf("%s: excused is %t, want %t", when, got, want)
		}
	}
	d.noteState(s.machine(2).replica(0), 6)
	expect("after a later snapshot", 0, false)
	d.noteState(s.machine(2).replica(0), 5)
	expect("after the diverged snapshot", 0, true)
	expect("in another shard", 1, false)
	d.outvoted = make([]topology.MemberID, 2*len(s.processes))
	expect("after many replacements", 0, false)
}
