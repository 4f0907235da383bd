package world

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsd/model"
	"sqsd/node/backup"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// newImportingCluster has a standard and a FIFO queue with a message each, and has begun to import 250 copies at node 2.
func newImportingCluster(t *testing.T, later int) (*testCluster, *importJob) {
	t.Helper()
	plan := testClusterPlan(3, 1+later, 1<<20, 4096, "q0", "q1.fifo")
	plan.cluster.later = later
	s := startTestCluster(t, plan)
	s.call(t, &wire.CreateQueueRequest{QueueName: "q0", Tags: wire.Pairs{{Name: "team", Value: "a"}}})
	s.call(t, &wire.CreateQueueRequest{QueueName: "q1.fifo", Attributes: wire.Pairs{{Name: wire.AttrFIFOQueue, Value: "true"}}})
	s.call(t, &wire.SendMessageRequest{QueueRef: refTo("q0"), NewMessage: wire.NewMessage{MessageBody: "m-0-1"}})
	s.call(t, &wire.SendMessageRequest{
		QueueRef: refTo("q1.fifo"), NewMessage: wire.NewMessage{MessageBody: "m-0-2", MessageGroupID: "g", MessageDeduplicationID: "d"},
	})
	s.call(t, &wire.ReceiveMessageRequest{QueueRef: refTo("q0"), VisibilityTimeout: wire.Int(1)})
	s.Until(s.Now()+settling, nil)
	s.faults.inject(FaultEvent{Kind: faultImport, Node: 2, Count: 250, Duration: time.Second})
	return s, s.imports.jobs[0]
}

// finishImport waits until a backup has verified the import, and checks the run.
func (s *testCluster) finishImport(t *testing.T, i *importJob, probes ...replica.Probe) {
	t.Helper()
	if !s.Until(s.Now()+time.Minute, func() bool { return i.verified }) {
		t.Fatal("no backup has verified the import")
	}
	if v := s.finish(); v != nil {
		t.Fatal(v)
	}
	for _, name := range probes {
		if s.probes[name] == 0 {
			t.Errorf("probe %q was not hit", name)
		}
	}
}

func TestImportResumesAtAnotherNode(t *testing.T) {
	s, i := newImportingCluster(t, 0)
	s.Until(s.Now()+recoveryTime, func() bool {
		log := s.seen.Log.All
		accept, ok := log[len(log)-1].Request.(*model.Accept)
		return ok && accept.First > 0
	})
	s.faults.inject(FaultEvent{Kind: faultCrash, Node: 2, Duration: time.Second})
	s.finishImport(t, i, probeImportResumed)
}

func TestImportFollowsQueuesThroughSplit(t *testing.T) {
	s, i := newImportingCluster(t, 1)
	s.Until(s.Now()+time.Second, nil)
	s.faults.inject(FaultEvent{Kind: faultAddShards, Node: 1, Count: 2})
	s.finishImport(t, i, probeImportFollows)
}

func TestBackupThatDiffersFromImportIsViolation(t *testing.T) {
	s, i := newImportingCluster(t, 0)
	s.Until(s.Now()+time.Minute, func() bool { return i.verified })
	right := s.backups.submitted[len(s.backups.submitted)-1]
	at := slices.IndexFunc(right.Messages, func(m model.BackupMessage) bool { return isImported(m.Queue) })
	for name, spoil := range map[string]func(a *model.Backup){ // order: affects only error messages
		"missing":    func(a *model.Backup) { a.Messages = slices.Delete(a.Messages, at, at+1) },
		"duplicated": func(a *model.Backup) { a.Messages = append(a.Messages, a.Messages[at]) },
		"reordered":  func(a *model.Backup) { slices.Reverse(a.Messages[at : at+2]) },
		"no tags":    func(a *model.Backup) { a.Queues[0].Tags = nil },
	} {
		wrong := right
		wrong.Messages, wrong.Queues = slices.Clone(right.Messages), slices.Clone(right.Queues)
		if spoil(&wrong); engine.Catch(func() { s.imports.checkBackup(&wrong) }) == nil {
			t.Errorf("%s: no violation", name)
		}
	}
}

func TestSpecificationChecksImportedMessageState(t *testing.T) {
	s, i := newImportingCluster(t, 0)
	s.Until(s.Now()+time.Minute, func() bool { return i.verified })
	i.content.Messages[0].Receives++
	if v := s.finish(); v == nil || v.Message != i.content.Messages[0].ID {
		t.Errorf("the violation is %v, want one that names the message", v)
	}
}

func TestWrongImportCountsAreViolation(t *testing.T) {
	w := newWorld(quietPlan(1, 3), Options{})
	for _, c := range []struct {
		attempts, successes int
		got                 backup.Restored
		right               bool
	}{
		{1, 0, backup.Restored{Queues: 1, Counts: backup.Counts{Messages: 3}}, true},
		{2, 0, backup.Restored{Queues: 1, Counts: backup.Counts{Messages: 1, Skipped: 2}}, true},
		{2, 1, backup.Restored{Queues: 1, Counts: backup.Counts{Skipped: 3}}, true},
		{1, 0, backup.Restored{Queues: 1, Counts: backup.Counts{Messages: 2}}, false},
		{1, 0, backup.Restored{Counts: backup.Counts{Messages: 3}}, false},
		{1, 0, backup.Restored{Queues: 1, Counts: backup.Counts{Messages: 2, Skipped: 1}}, false},
		{1, 0, backup.Restored{Queues: 1, Counts: backup.Counts{Messages: 3, Orphaned: 1}}, false},
		{2, 1, backup.Restored{Queues: 1, Counts: backup.Counts{Messages: 1, Skipped: 2}}, false},
	} {
		i := &importJob{world: w, attempts: c.attempts, successes: c.successes}
		i.content = model.Backup{Queues: make([]model.BackupQueue, 1), Messages: make([]model.BackupMessage, 3)}
		if v := engine.Catch(func() { i.checkCounts(c.got, nil) }); (v == nil) != c.right {
			t.Errorf("%+v: the violation is %v", c, v)
		}
	}
}

func TestUnexplainedImportFailureIsViolation(t *testing.T) {
	s, i := newImportingCluster(t, 0)
	s.Until(s.Now()+time.Minute, func() bool { return i.verified })
	i.checkFailure(s.processes[1], s.Now(), errors.New("node 1 is low on disk space"))
	if s.findings.Outage == nil || !strings.Contains(s.findings.Outage.Error(), "sqsd import") {
		t.Errorf("the violation is %v, want one about the import", s.findings.Outage)
	}
}

func TestRepeatedImportKeepsChangedSettingsAndLiveMessages(t *testing.T) {
	s := startTestCluster(t, testClusterPlan(3, 2, 1<<20, 4096, "q0"))
	s.Until(s.Now()+settling, nil)
	s.faults.inject(FaultEvent{Kind: faultImport, Node: 2, Count: 6, State: true})
	s.finishImport(t, s.imports.jobs[0], probeRepeatedImport)
}

func TestImportJudgesAgesByClusterTime(t *testing.T) {
	s := startTestCluster(t, testClusterPlan(3, 1, 1<<20, 4096, "q0"))
	s.Until(s.Now()+settling, nil)
	wrong := s.machine(2)
	file := sealBackup(slices.Concat(
		backupLine("archive", backup.Header{Format: 2, ID: "recent", Account: account, Region: region}),
		backupLine("queue", queue.BackupQueue{Name: "q0", Attributes: wire.Pairs{}.With(wire.AttrMessageRetentionPeriod, "600")}),
		backupLine("message", queue.BackupMessage{Queue: "q0", ID: importedID(0), Sent: wrong.hardware.wall(), Body: "m-0-1"}),
	), backup.Summary{Queues: 1, Messages: 1})
	s.faults.inject(FaultEvent{Kind: faultBadClock, Node: wrong.id, Skew: time.Hour, Duration: time.Hour})
	s.Until(s.Now()+settling, nil)
	var got backup.Restored
	mustSucceed(wrong, "import", func(ctx context.Context, at *process) (err error) {
		got, err = at.daemon.Restore(ctx, bytes.NewReader(file), backup.Selection{DryRun: true}, nil)
		return err
	})
	if got.Messages != 1 {
		t.Errorf("got %+v, want one new message", got.Counts)
	}
}
