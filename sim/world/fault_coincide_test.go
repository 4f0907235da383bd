package world

import (
	"slices"
	"testing"
	"time"

	"sqsd/wire"
)

// coincidingPlan has no faults or admin commands but one backup and what that triggers.
func coincidingPlan(group ...Activity) Plan {
	p := testClusterPlan(3, 1, 1<<20, 4096, "q0")
	p.cluster.spares, p.cluster.limits.PurgeWindow = 0, 0
	p.Chaos, p.backups, p.keys = 4*time.Second, 0, 0
	p.work.clients, p.work.readers, p.work.together, p.work.think = 3, 0, 0, 20*time.Millisecond
	p.work.weights = make([]int, actions)
	p.work.weights[actSend], p.work.weights[actCreate] = 10, 1
	p.extraSteps = []FaultEvent{{At: 2 * time.Second, Kind: faultBackup, Node: 2}}
	for _, a := range group {
		p.coinciding.set(a, true)
	}
	return p
}

func TestActivityTriggersRestOfItsGroup(t *testing.T) {
	report := Run(coincidingPlan(backingUp, purging, importing, fullDisk), Options{})
	if report.Violation != nil {
		t.Fatal(report.Violation)
	}
	for _, want := range []Pair{{purging, importing}, {purging, fullDisk}, {backingUp, fullDisk}, {importing, fullDisk}} {
		if !slices.Contains(report.Overlaps, want) {
			t.Errorf("the overlaps %v lack %v", report.Overlaps, want)
		}
	}
}

func TestActivityOutsideGroupTriggersNothing(t *testing.T) {
	if report := Run(coincidingPlan(purging, importing), Options{}); len(report.Plan.Script.Faults) != 1 || len(report.Overlaps) > 0 {
		t.Errorf("the faults are %v and the overlaps %v, want only the backup", report.Plan.Script.Faults, report.Overlaps)
	}
}

func TestSavedCoincidencePlanHasSameTrace(t *testing.T) {
	skipIfShort(t)
	first := Run(coincidingPlan(backingUp, purging, bulkExpiry, leaderTransfer), Options{})
	saved, err := ParsePlan(first.Plan.Text(""))
	if err != nil {
		t.Fatal(err)
	}
	if again := Run(saved, Options{}); again.Hash != first.Hash || !slices.Equal(again.Overlaps, first.Overlaps) {
		t.Errorf("trace %016x with %v, and from the saved plan %016x with %v", first.Hash, first.Overlaps, again.Hash, again.Overlaps)
	}
}

func TestActivitiesOverlapOnlyWithinAShard(t *testing.T) {
	queues := inShards(2, "")
	s := newTestCluster(t, 3, 2, 1<<20, 4096, queues...)
	s.call(t, &wire.CreateQueueRequest{QueueName: queues[0]})
	s.Until(s.Now()+5*time.Second, nil)
	s.call(t, &wire.PurgeQueueRequest{QueueRef: refTo(queues[0])})
	shards, overlaps := s.activities.shards[:2], s.report(nil).Overlaps
	if !shards[0].current.has(purging) || !shards[1].current.has(sleep) || len(overlaps) > 0 {
		t.Errorf("the activities are %+v and the overlaps %v, want a purge in shard 0 and sleep in shard 1",
			shards, overlaps)
	}
}
