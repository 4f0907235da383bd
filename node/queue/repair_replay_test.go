package queue

import (
	"testing"

	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// The repair of one queue shifts the random numbers that other queues draw during the replay.
func TestReplayMatchesOriginalTokens(t *testing.T) {
	send := &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: "corrupt"}}
	receive := &wire.ReceiveMessageRequest{QueueRef: wire.QueueRef{Name: "intact"}, VisibilityTimeout: wire.Int(0)}
	for _, c := range []struct {
		name  string
		entry []wire.Request
		used  int // index of the receive whose handle the delete uses
		want  int
	}{
		{"single receive", []wire.Request{send, receive}, 1, 0},
		{"first of two receives", []wire.Request{receive, receive, send}, 0, 1},
		{"second of two receives", []wire.Request{receive, receive, send}, 1, 0},
		{"second of two shifted receives", []wire.Request{send, receive, receive}, 2, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			create := func(m *Machine) {
				m.Begin(Stamp{Time: 1000, Limits: DefaultLimits()})
				m.Apply(&wire.CreateQueueRequest{QueueName: "intact"}, true)
				m.Apply(&wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: "intact"}}, true)
			}
			at := Stamp{Time: 2000, Seed: [16]byte{1}, Limits: DefaultLimits()}

			first := newMachine(newMemoryStore(), Config{})
			create(first)
			first.Apply(&wire.CreateQueueRequest{QueueName: "corrupt"}, true)
			first.Begin(at)
			var handle string
			for i, cmd := range c.entry {
				if r := first.Apply(cmd, true); i == c.used {
					handle = r.Response.(*wire.ReceiveMessageResponse).Messages[0].ReceiptHandle
				}
			}

			again, replay := newMachine(newMemoryStore(), Config{}), &Replay{}
			create(again)
			again.Begin(at)
			remove := &wire.DeleteMessageRequest{QueueRef: wire.QueueRef{Name: "intact"}, ReceiptHandle: handle}
			for _, cmd := range append(c.entry, remove) {
				replay.Note(again, at, cmd)
				again.Apply(cmd, true)
			}
			if q, _ := again.names.Get("intact"); q.stored() != c.want {
				t.Errorf("%d messages are stored, want %d", q.stored(), c.want)
			}
		})
	}
}

// The original queue, whose attributes are lost, may have rejected the first of two sends with the same deduplication ID.
func TestReplayKeepsDistinctMessagesWithSameDeduplicationID(t *testing.T) {
	m, replay := newMachine(newMemoryStore(), Config{}), &Replay{Recreated: []string{"q.fifo"}}
	create := createFIFO()
	create.QueueName = "q.fifo"
	applyRound(m, 1000, create)
	for _, body := range []string{"rejected", "accepted", "accepted"} {
		send := sendToGroup("g", body)
		send.Name, send.MessageDeduplicationID = "q.fifo", "same"
		replay.Note(m, Stamp{Time: 2000}, send)
		applyRound(m, 2000, send)
	}
	if q, _ := m.names.Get("q.fifo"); q.stored() != 2 {
		t.Errorf("%d messages are stored, want 2", q.stored())
	}
}

// The new shard loses a key of a partially ingested queue.
func TestReplayRepairsIngestedQueue(t *testing.T) {
	nextShard := func(string, uint32) uint32 { return 1 }
	parent := newMachine(newMemoryStore(), Config{NextShard: nextShard, ShardOf: func(string) uint32 { return 0 }})
	applyRound(parent, 1000, &wire.CreateQueueRequest{QueueName: "q"})
	for range 3 {
		applyRound(parent, 1000, &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: "q"}, NewMessage: wire.NewMessage{MessageGroupID: "g"}})
	}
	applyRound(parent, 1000, &SplitCommand{Shards: 2, Migrate: true})
	applyRound(parent, 1000, &CopyCommand{QueueName: "q"})
	applyRound(parent, 1000, &FreezeCommand{})

	store := newMemoryStore()
	m, after := newMachine(store, Config{Shard: 1}), ""
	for isComplete := false; !isComplete; {
		chunk, _ := parent.NextChunk(after, 1)
		if after, isComplete = chunk.Until, chunk.Last; isComplete {
			for _, key := range keysOf(store) {
				if key[8] == keys.Message || key[8] == keys.Turn {
					store.Delete([]byte(key))
					break
				}
			}
			(&Replay{}).Note(m, Stamp{Time: 2000}, chunk)
		}
		applyRound(m, 2000, chunk)
	}
	if q, exists := m.names.Get("q"); !exists || q.stored() != 2 {
		t.Fatal("the ingested queue is missing or does not have 2 messages")
	}
	if err := m.Check(); err != nil {
		t.Error(err)
	}
}

func TestReplayIgnoresHandleFromAnEarlierEntry(t *testing.T) {
	m, replay := newMachine(newMemoryStore(), Config{}), &Replay{}
	receive := &wire.ReceiveMessageRequest{QueueRef: testRef, VisibilityTimeout: wire.Int(0)}
	got := applyRound(m, 1000, &wire.CreateQueueRequest{QueueName: testRef.Name}, &wire.SendMessageRequest{QueueRef: testRef}, receive)
	stale := got.Response.(*wire.ReceiveMessageResponse).Messages[0].ReceiptHandle
	at := Stamp{Time: 2000, Seed: [16]byte{1}, Limits: DefaultLimits()}
	m.Begin(at)
	for _, cmd := range []wire.Request{receive, &wire.DeleteMessageRequest{QueueRef: testRef, ReceiptHandle: stale}} {
		replay.Note(m, at, cmd)
		m.Apply(cmd, true)
	}
	if q, _ := m.names.Get(testRef.Name); q.stored() != 1 {
		t.Error("the stale handle deleted the message")
	}
}
