package queue

import (
	"math"
	"testing"

	"sqsd/node/codec"
	"sqsd/wire"
)

// splitWithTransfers is a parent whose queue "leaving" belongs to the new shard 2. Its transfers to the queue "remote" never settle.
type splitWithTransfers struct {
	t             *testing.T
	parent, child *Machine
	stamp         Stamp
}

func newSplitWithTransfers(t *testing.T) *splitWithTransfers {
	config := Config{Account: wire.DefaultAccount, Region: "r"}
	config.ShardOf = func(name string) uint32 { return map[string]uint32{"remote": 1}[name] }
	config.NextShard = func(name string, shard uint32) uint32 {
		if name == "leaving" && shard == 0 {
			return 2
		}
		return math.MaxUint32
	}
	open := func(shard uint32) *Machine {
		config.Shard = shard
		m, err := Open(newMemoryStore(), config)
		if err != nil {
			t.Fatal(err)
		}
		return m
	}

	stamp := Stamp{Time: 1e12, Limits: DefaultLimits(), Format: byte(codec.FormatMigratedTasks)}
	return &splitWithTransfers{t, open(0), open(2), stamp}
}

func (s *splitWithTransfers) do(m *Machine, req wire.Request) {
	s.t.Helper()
	s.stamp.Time += 100
	m.Begin(s.stamp)
	res := m.Apply(req, true)
	m.Flush()
	if res.Err != nil || m.Err() != nil {
		s.t.Fatalf("%s: %v, %v", req.Action(), res.Err, m.Err())
	}
}

func TestWaitingMoveTaskResumesAfterMigration(t *testing.T) {
	s := newSplitWithTransfers(t)
	s.stamp.Limits.MaxInFlight = 1 // the first task fills the outbox
	for _, name := range []string{"staying", "leaving"} {
		s.do(s.parent, &wire.CreateQueueRequest{QueueName: name})
		s.do(s.parent, &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: name}, NewMessage: wire.NewMessage{MessageBody: "text"}})
		s.do(s.parent, &wire.StartMessageMoveTaskRequest{Source: name, Destination: "remote", DestinationARN: s.parent.arn("remote")})
	}

	s.do(s.parent, &SplitCommand{Shards: 3, Migrate: true})
	s.do(s.parent, &CopyCommand{QueueName: "leaving"})
	s.do(s.parent, &FreezeCommand{})
	chunk, _ := s.parent.NextChunk("", 1<<20)
	s.do(s.child, chunk)
	s.do(s.child, &TickCommand{})

	if s.child.Transfers() != 1 {
		t.Errorf("the task has moved nothing: %+v", s.child.MoveTasks())
	}
}

// To know that a queue has no transfers, the leader must read them all.
func TestMigrationWaitsForLongOutbox(t *testing.T) {
	s := newSplitWithTransfers(t)
	ref := wire.QueueRef{Name: "staying"}
	policy := wire.RedrivePolicy{TargetARN: s.parent.arn("remote"), MaxReceiveCount: 1}
	s.do(s.parent, &wire.CreateQueueRequest{QueueName: ref.Name, Attributes: wire.Pairs{}.With(wire.AttrRedrivePolicy, policy.String())})
	s.do(s.parent, &wire.CreateQueueRequest{QueueName: "leaving"})
	s.do(s.parent, &SplitCommand{Shards: 3, Migrate: true})
	for range maxScannedTransfers + 1 {
		s.do(s.parent, &wire.SendMessageRequest{QueueRef: ref, NewMessage: wire.NewMessage{MessageBody: "text"}})
		s.do(s.parent, &wire.ReceiveMessageRequest{QueueRef: ref, VisibilityTimeout: wire.Int(0)})
		s.do(s.parent, &wire.ReceiveMessageRequest{QueueRef: ref})
	}

	if _, next := s.parent.PendingMigrations(); next != "" {
		t.Errorf("queue %s starts to migrate beside %d transfers", next, s.parent.Transfers())
	}
	s.do(s.parent, &CopyCommand{QueueName: "leaving"})
	if s.parent.CanFreeze() {
		t.Errorf("the queue can be frozen beside %d transfers", s.parent.Transfers())
	}

	s.do(s.parent, &SettleCommand{To: 1, Outcomes: []Outcome{Accepted}})
	if !s.parent.CanFreeze() {
		t.Errorf("the queue still waits beside %d transfers", s.parent.Transfers())
	}
}
