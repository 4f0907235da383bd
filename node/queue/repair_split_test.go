package queue

import (
	"slices"
	"testing"

	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// splitRepair is a parent and its new shard, to which every queue migrates.
type splitRepair struct {
	t           *testing.T
	stores      [2]*memoryStore
	shards      [2]*Machine
	replay      [2]Replay
	quarantined []string // the bodies that were quarantined
}

// newSplitRepair creates queues whose two messages have the queue's name as their body, and announces the split.
func newSplitRepair(t *testing.T, queues ...string) *splitRepair {
	s := &splitRepair{t: t, stores: [2]*memoryStore{newMemoryStore(), newMemoryStore()}}
	s.repair(0)
	s.repair(1)
	for _, name := range queues {
		send := &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: name}, NewMessage: wire.NewMessage{MessageBody: name}}
		applyRound(s.shards[0], 1000, &wire.CreateQueueRequest{QueueName: name}, send, send)
	}
	applyRound(s.shards[0], 1000, &SplitCommand{Shards: 2, Migrate: true})
	applyRound(s.shards[1], 1000, &SplitCommand{Shards: 2})
	return s
}

func (s *splitRepair) repair(shard uint32, lostKeys ...[]byte) {
	for _, key := range lostKeys {
		s.stores[shard].Delete(key)
	}
	next := func(name string, shard uint32) uint32 {
		if len(name) > 1 && name[len(name)-1] != '1' { // leave a name for each recovered queue
			return 2
		}
		return shard + 1
	}
	s.shards[shard], _ = repaired(s.t, s.stores[shard], Config{Shard: shard, ShardOf: func(string) uint32 { return 0 }, NextShard: next})
	s.replay[shard] = Replay{Quarantine: func(orphan Orphan) { s.quarantined = append(s.quarantined, orphan.record.body) }}
	s.replay[shard].Begin(s.shards[shard])
	s.replay[shard].Watch(s.shards[shard])
}

func splitKey() []byte { return keys.InShard(nil, keys.Split) }

func (s *splitRepair) catalogKey(name string) []byte {
	q, _ := s.shards[0].names.Get(name)
	return keys.Numbered(nil, keys.ShardKeyspace, keys.Queue, uint64(q.id))
}

// redo replays commands on a repaired shard.
func (s *splitRepair) redo(shard int, commands ...wire.Request) {
	m := s.shards[shard]
	for _, cmd := range commands {
		s.replay[shard].Note(m, Stamp{Time: 1000}, cmd)
		m.AlignTransfers(cmd)
		if applyRound(m, 1000, cmd); m.Err() != nil {
			s.t.Fatalf("%s: %v", cmd.Action(), m.Err())
		}
	}
}

// ingest copies a queue in one chunk, and returns the chunk.
func (s *splitRepair) ingest(name string) *IngestCommand {
	applyRound(s.shards[0], 1000, &CopyCommand{QueueName: name}, &FreezeCommand{})
	chunk, _ := s.shards[0].NextChunk("", 1<<20)
	applyRound(s.shards[1], 1000, chunk)
	return chunk
}

func (s *splitRepair) migrate(name string) {
	applyRound(s.shards[0], 1000, &CutoverCommand{Number: s.ingest(name).Number})
}

func (s *splitRepair) reconcile() {
	if err := ReconcileSplits(s.shards[:], []*Replay{&s.replay[0], &s.replay[1]}, func(uint32) uint32 { return 0 }); err != nil {
		s.t.Fatal(err)
	}
}

func (s *splitRepair) want(shard int, messages int, queues ...string) {
	s.t.Helper()
	m := s.shards[shard]
	sum, _ := m.Total()
	if err := m.Check(); err != nil || sum.Visible != messages || !slices.Equal(m.Summary().Queues, queues) {
		s.t.Errorf("shard %d has %d messages in %q, %v; want %d in %q", shard, sum.Visible, m.Summary().Queues, err, messages, queues)
	}
}

func TestReplayCutsOverWithoutSplitRecord(t *testing.T) {
	s := newSplitRepair(t, "a", "b")
	s.migrate("a")
	s.repair(0, splitKey())
	s.redo(0, &CopyCommand{QueueName: "b"}, &FreezeCommand{}, &CutoverCommand{Number: 2})
	s.want(0, 0)
}

func TestReplayCutsOverAfterMigrationOfLostQueue(t *testing.T) {
	s := newSplitRepair(t, "a", "b")
	s.repair(0, s.catalogKey("a"))
	s.redo(0, &CopyCommand{QueueName: "a"}, &FreezeCommand{}, &CutoverCommand{Number: 1})
	s.redo(0, &CopyCommand{QueueName: "b"}, &FreezeCommand{}, &CutoverCommand{Number: 2})
	s.want(0, 2, "recovered-2-2")
}

func TestRepairDoesNotFreezeRecoveredQueue(t *testing.T) {
	s := newSplitRepair(t, "a")
	applyRound(s.shards[0], 1000, &CopyCommand{QueueName: "a"}, &FreezeCommand{})
	s.repair(0, s.catalogKey("a"))
	s.redo(0, &CutoverCommand{Number: 1})
	applyRound(s.shards[0], 2000+wire.MaxRetentionSeconds*second)
	s.want(0, 0, "recovered-2-2")
}

func TestReplayContinuesIngestWithoutSplitRecord(t *testing.T) {
	s := newSplitRepair(t, "a")
	applyRound(s.shards[0], 1000, &CopyCommand{QueueName: "a"}, &FreezeCommand{})
	first, _ := s.shards[0].NextChunk("", 1)
	rest, _ := s.shards[0].NextChunk(first.Until, 1<<20)
	applyRound(s.shards[1], 1000, first)
	s.repair(1, splitKey())
	s.redo(1, rest)
	if _, exists := s.shards[1].Lookup("a"); !exists {
		t.Error("the queue has not arrived")
	}
	if sum, _ := s.shards[1].Total(); sum.Visible != 2 {
		t.Errorf("the new shard has %d messages, want 2", sum.Visible)
	}
}

func TestReplayIgnoresRepeatedIngestWithoutSplitRecord(t *testing.T) {
	s := newSplitRepair(t, "a")
	chunk := s.ingest("a")
	s.repair(1, splitKey())
	s.redo(1, chunk)
	s.want(1, 2, "a")
}

func TestReconcileQuarantinesStaleCopyOfMigratedQueue(t *testing.T) {
	s := newSplitRepair(t, "a")
	s.ingest("a")
	s.repair(0, splitKey())
	s.reconcile()
	s.want(0, 0)
	s.want(1, 2, "a")
	if place := s.shards[0].place("a"); place != Migrated || !slices.Equal(s.quarantined, []string{"a", "a"}) {
		t.Errorf("the queue's place is %d, and %q are quarantined", place, s.quarantined)
	}
}

func TestReconcileDoesNotReuseMigrationNumbers(t *testing.T) {
	for _, isCopying := range []bool{false, true} {
		s := newSplitRepair(t, "a", "b")
		s.migrate("a")
		if s.repair(0, splitKey()); isCopying {
			s.redo(0, &CopyCommand{QueueName: "b"})
		}
		s.reconcile()
		s.migrate("b")
		s.want(1, 4, "a", "b")
	}
}

func TestReconcileRestartsCopyOfRepairedQueue(t *testing.T) {
	s := newSplitRepair(t, "a")
	chunks := s.chunks("a")
	applyRound(s.shards[1], 1000, chunks[0])
	q, _ := s.shards[0].names.Get("a")
	s.repair(0, keys.Numbered(nil, q.keyspace, keys.Message, 1))
	s.reconcile()
	for after, done := chunks[0].Until, false; !done; {
		chunk, _ := s.shards[0].NextChunk(after, 1)
		has := applyRound(s.shards[1], 1000, chunk).Response.(*IngestResponse)
		after, done = has.After, has.Ingested == chunk.Number || s.shards[1].Err() != nil
	}
	s.want(1, 1, "a")
}

// chunks freezes a queue and returns its copy with one key per chunk.
func (s *splitRepair) chunks(name string) (all []*IngestCommand) {
	applyRound(s.shards[0], 1000, &CopyCommand{QueueName: name}, &FreezeCommand{})
	for after := ""; len(all) == 0 || !all[len(all)-1].Last; after = all[len(all)-1].Until {
		chunk, _ := s.shards[0].NextChunk(after, 1)
		all = append(all, chunk)
	}
	return all
}

// A restart announces the split again, and the parent repeats the first chunk to find out how far the copy is.
func TestReplayContinuesIngestAfterSplitRestartWithoutSplitRecord(t *testing.T) {
	for name, before := range map[string]func(s *splitRepair) wire.Request{
		"announcement": func(*splitRepair) wire.Request { return &SplitCommand{Shards: 2} },
		"shorter chunk": func(s *splitRepair) wire.Request {
			chunk, _ := s.shards[0].NextChunk("", 1)
			return chunk
		},
		"longer chunk": func(s *splitRepair) wire.Request {
			chunk, _ := s.shards[0].NextChunk("", 1<<20)
			chunk.Last, chunk.Catalog, chunk.Counts = false, "", ""
			return chunk
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSplitRepair(t, "a")
			send := &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: "a"}, NewMessage: wire.NewMessage{MessageBody: "last"}}
			applyRound(s.shards[0], 1000, send)
			chunks := s.chunks("a")
			applyRound(s.shards[1], 1000, chunks[0], chunks[1])
			s.repair(1, splitKey())
			s.redo(1, before(s))
			for _, chunk := range chunks[2:] {
				s.redo(1, chunk)
			}
			receive := &wire.ReceiveMessageRequest{QueueRef: send.QueueRef, MaxNumberOfMessages: wire.Int(10)}
			got, _ := applyRound(s.shards[1], 1000, receive).Response.(*wire.ReceiveMessageResponse)
			if got == nil || len(got.Messages) == 0 || got.Messages[len(got.Messages)-1].Body != "last" {
				t.Fatalf("received %+v from the migrated queue, want its last message", got)
			}
			for _, m := range got.Messages {
				applyRound(s.shards[1], 1000, &wire.DeleteMessageRequest{QueueRef: send.QueueRef, ReceiptHandle: m.ReceiptHandle})
			}
			s.want(1, 2, "a", "recovered-1-1")
		})
	}
}

func deletionOf(name string) wire.Request {
	return &wire.DeleteQueueRequest{QueueRef: wire.QueueRef{Name: name}}
}

func TestRepeatedIngestDoesNotReviveDeletedQueue(t *testing.T) {
	for _, isLogged := range []bool{false, true} {
		s := newSplitRepair(t, "a")
		chunk := s.ingest("a")
		if !isLogged {
			applyRound(s.shards[1], 1000, deletionOf("a"))
		}
		if s.repair(1, splitKey()); isLogged {
			s.redo(1, deletionOf("a"))
		}
		s.redo(1, chunk)
		s.want(1, 0)
	}
}

// Without its split record, the parent cannot tell which queue the logged cutover removes.
func TestReconcileDropsStaleCopyOfDeletedQueue(t *testing.T) {
	s := newSplitRepair(t, "a")
	chunk := s.ingest("a")
	s.repair(0, splitKey())
	s.redo(0, &CutoverCommand{Number: chunk.Number})
	applyRound(s.shards[1], 1000, deletionOf("a"))
	s.reconcile()
	s.want(0, 0)
}
