package queue

import (
	"fmt"
	"slices"
	"testing"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// testShard is a machine in format 4. The queue "elsewhere" belongs to shard 1, and a split moves all others there.
type testShard struct {
	*Machine
	t    *testing.T
	disk Store
}

func newTestShard(t *testing.T, shard uint32, commands ...wire.Request) testShard {
	next := func(_ string, from uint32) uint32 { return from + 1 }
	s := testShard{&Machine{config: Config{Shard: shard, ShardOf: elsewhere, NextShard: next}}, t, newMemoryStore()}
	s.reopen()
	s.do(commands...)
	return s
}

func (s *testShard) reopen() {
	var err error
	if s.Machine, err = Open(s.disk, s.config); err != nil {
		s.t.Fatal(err)
	}
}

func (s testShard) do(commands ...wire.Request) (last Result) {
	s.t.Helper()
	return s.doInFormat(codec.FormatRecovery, commands...)
}

func (s testShard) doInFormat(format codec.Format, commands ...wire.Request) (last Result) {
	s.t.Helper()
	s.Begin(Stamp{Time: 1000, Limits: DefaultLimits(), Format: byte(format)})
	for _, cmd := range commands {
		last = s.Apply(cmd, true)
	}
	s.Flush()
	if err := s.Check(); err != nil {
		s.t.Fatal(err)
	}
	return last
}

func (s testShard) wantMessages(name string, want int) {
	s.t.Helper()
	if q, exists := s.names.Get(name); !exists || q.stored() != want {
		s.t.Errorf("queue %s is %+v, want %d messages", name, q, want)
	}
}

var (
	createTarget = &wire.CreateQueueRequest{QueueName: "elsewhere"}
	createSource = &wire.CreateQueueRequest{QueueName: "a", Attributes: wire.Pairs{{
		Name: wire.AttrRedrivePolicy, Value: wire.RedrivePolicy{TargetARN: wire.QueueARN("r", "0", "elsewhere"), MaxReceiveCount: 1}.String(),
	}}}
	sendOne = &wire.SendMessageRequest{QueueRef: testRef, NewMessage: wire.NewMessage{MessageBody: "m"}}
)

// deadLetter moves one new message from "a" to "elsewhere".
func deadLetter(source, target testShard) {
	receive := &wire.ReceiveMessageRequest{QueueRef: testRef, VisibilityTimeout: wire.Int(0)}
	source.do(sendOne, receive, receive)
	got := target.do(source.NextTransfers(1, 1<<20)).Response.(*AcceptResponse)
	source.do(&SettleCommand{To: 1, First: got.First, Outcomes: got.Outcomes})
}

func TestRecoveryRenumbersTransfers(t *testing.T) {
	target := newTestShard(t, 1, createTarget)
	deadLetter(newTestShard(t, 0, createSource), target)
	survivor := newTestShard(t, 0, createSource, &RecoverCommand{Epoch: 2})
	deadLetter(survivor, target)
	if target.wantMessages("elsewhere", 2); survivor.Transfers() != 0 {
		t.Errorf("%d transfers are unsettled", survivor.Transfers())
	}
}

func TestRecoveryAcceptsTransferGap(t *testing.T) {
	source := newTestShard(t, 0, createSource)
	deadLetter(source, newTestShard(t, 1, createTarget))
	survivor := newTestShard(t, 1, createTarget, &RecoverCommand{Epoch: 2})
	deadLetter(source, survivor)
	survivor.wantMessages("elsewhere", 1)
}

// A recovered shard is repaired while a dead letter has arrived, but is not settled yet.
func TestRepairAfterRecovery(t *testing.T) {
	for _, c := range []struct{ losesEpoch, replaysSettle bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
		source, target := newTestShard(t, 0, createSource, &RecoverCommand{Epoch: 2}), newTestShard(t, 1, createTarget)
		transfer := func() *SettleCommand {
			got := target.do(source.NextTransfers(1, 1<<20)).Response.(*AcceptResponse)
			return &SettleCommand{To: 1, First: got.First, Outcomes: got.Outcomes}
		}
		receive := &wire.ReceiveMessageRequest{QueueRef: testRef, VisibilityTimeout: wire.Int(0)}
		source.do(sendOne, receive, receive)
		settle := transfer()
		if c.losesEpoch {
			source.disk.Delete(keys.InShard(nil, keys.Recovery))
			source.reopen()
		}
		if c.replaysSettle {
			source.AlignTransfers(settle)
			source.do(settle)
		}
		if err := ReconcileTransfers([]Store{source.disk, target.disk}); err != nil {
			t.Fatal(err)
		}
		if source.reopen(); source.Transfers() > 0 {
			source.do(transfer())
		}
		deadLetter(source, target)
		if target.wantMessages("elsewhere", 2); source.Transfers() != 0 {
			t.Errorf("%+v: %d transfers are unsettled", c, source.Transfers())
		}
	}
}

func TestBackupAfterRecovery(t *testing.T) {
	source, target := newTestShard(t, 0, createSource), newTestShard(t, 1, createTarget)
	deadLetter(source, target)
	for _, all := range [][]*Machine{
		{newTestShard(t, 0, createSource, &RecoverCommand{Epoch: 2}).Machine, target.Machine},
		{source.Machine, newTestShard(t, 1, createTarget, &RecoverCommand{Epoch: 2}).Machine},
	} {
		if _, err := NewBackup(all); err != nil {
			t.Error(err)
		}
	}
}

var beginSplit = []wire.Request{
	&wire.CreateQueueRequest{QueueName: "a"}, sendOne, &SplitCommand{Shards: 2, Migrate: true}, &CopyCommand{QueueName: "a"}, &FreezeCommand{},
}

func migrate(parent, child testShard) {
	chunk, _ := parent.NextChunk("", 1<<20)
	child.do(chunk)
	parent.do(&CutoverCommand{Number: chunk.Number})
}

func TestRecoveryDropsMigratedQueue(t *testing.T) {
	for kept := 1; kept <= len(beginSplit); kept++ {
		survivor := newTestShard(t, 0, beginSplit[:kept]...)
		survivor.do(&SplitCommand{Shards: 2, Migrate: true}, &RecoverCommand{Epoch: 2, Moved: []string{"a"}})
		if got := survivor.Place(sendOne); got != Migrated {
			t.Errorf("after %d commands the queue is at %v, want Migrated", kept, got)
		}
	}
}

func TestRecoveryRenumbersMigration(t *testing.T) {
	child := newTestShard(t, 1, &IngestCommand{Number: 5, Last: true})
	survivor := newTestShard(t, 0, append(beginSplit, &RecoverCommand{Epoch: 2})...)
	migrate(survivor, child)
	child.wantMessages("a", 1)
}

func TestRecoveryKeepsRecreatedQueue(t *testing.T) {
	child := newTestShard(t, 1, &wire.CreateQueueRequest{QueueName: "a"}, sendOne, sendOne)
	migrate(newTestShard(t, 0, append(beginSplit, &RecoverCommand{Epoch: 2})...), child)
	child.wantMessages("a", 2)
}

func TestRecoveryAwaitsImportUntilResumed(t *testing.T) {
	s := newTestShard(t, 0, &RecoverCommand{Epoch: 3, Empty: true}, &wire.CreateQueueRequest{QueueName: "a"})
	waiting := []wire.Request{
		&wire.GetQueueURLRequest{QueueName: "b"}, &wire.ListQueuesRequest{}, &AcceptCommand{Transfers: []Transfer{{Target: "a"}}},
		sendOne, &wire.CreateQueueRequest{QueueName: "b"}, &wire.CreateTopicRequest{Name: "t"}, &SplitCommand{Shards: 2, Migrate: true},
	}
	served := []wire.Request{
		&wire.CreateQueueRequest{Caller: Importer, QueueName: "b"}, &AcceptCommand{From: uint32(ImportRoute(1))}, &PutUsersCommand{},
		&IngestCommand{}, &BarrierCommand{}, &ResumeCommand{},
	}
	for _, req := range append(served, waiting...) {
		if got, want := s.NeedsImport(req), slices.Contains(waiting, req); got != want {
			t.Errorf("%s needs the import: %t, want %t", req.Action(), got, want)
		}
	}
	if s.do(&ResumeCommand{}); slices.ContainsFunc(waiting, s.NeedsImport) {
		t.Error("a request still needs the import after the shard was resumed")
	}
}

func TestResetImportKeepsAQueueThatASplitHasMoved(t *testing.T) {
	child := newTestShard(t, 1, &RecoverCommand{Empty: true})
	migrate(newTestShard(t, 0, beginSplit...), child)
	if res := child.doInFormat(codec.FormatImportReset, &ResetImportCommand{}); res.Err == nil || child.names.Len() != 1 {
		t.Errorf("got %+v and %d queues, want an error and the moved queue", res, child.names.Len())
	}
}

func TestResetImportDeletesInBoundedSteps(t *testing.T) {
	s := newTestShard(t, 0, &RecoverCommand{Empty: true}, &wire.CreateTopicRequest{Name: "t"},
		&AcceptCommand{From: uint32(ImportRoute(1)), Transfers: []Transfer{{Reason: Restored}}})
	for i := range maxReset {
		s.do(&wire.CreateQueueRequest{QueueName: fmt.Sprint("q", i)})
	}
	for _, want := range []int{1, 0} {
		if s.doInFormat(codec.FormatImportReset, &ResetImportCommand{}); s.names.Len()+s.topics.Len() != want || len(s.inboxes) > 0 {
			t.Errorf("got %d queues, %d topics and %d sessions, want %d in all", s.names.Len(), s.topics.Len(), len(s.inboxes), want)
		}
	}
}
