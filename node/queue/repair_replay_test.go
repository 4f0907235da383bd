package queue

import (
	"testing"

	"sqsd/wire"
)

// A repair of one queue changes which random numbers the others get.
func TestTheLogFindsMessagesByTheTokensThatItKnows(t *testing.T) {
	send := &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: "damaged"}}
	receive := &wire.ReceiveMessageRequest{QueueRef: wire.QueueRef{Name: "sound"}, VisibilityTimeout: wire.Int(0)}
	for _, c := range []struct {
		name  string
		entry []wire.Request
		used  int // command whose handle the delete has
		want  int
	}{
		{"the only receipt", []wire.Request{send, receive}, 1, 0},
		{"the first of two", []wire.Request{receive, receive, send}, 0, 1},
		{"the second of two", []wire.Request{receive, receive, send}, 1, 0},
		{"the second of two, of which the repair moves both", []wire.Request{send, receive, receive}, 2, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			create := func(m *Machine) {
				m.Begin(Stamp{Time: 1000, Limits: DefaultLimits()})
				m.Apply(&wire.CreateQueueRequest{QueueName: "sound"}, true)
				m.Apply(&wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: "sound"}}, true)
			}
			at := Stamp{Time: 2000, Seed: [16]byte{1}, Limits: DefaultLimits()}

			first := newMachine(newMemoryStore(), Config{})
			create(first)
			first.Apply(&wire.CreateQueueRequest{QueueName: "damaged"}, true)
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
			remove := &wire.DeleteMessageRequest{QueueRef: wire.QueueRef{Name: "sound"}, ReceiptHandle: handle}
			for _, cmd := range append(c.entry, remove) {
				replay.Note(again, at, cmd)
				again.Apply(cmd, true)
			}
			if q, _ := again.names.Get("sound"); q.stored() != c.want {
				t.Errorf("%d messages are stored, want %d", q.stored(), c.want)
			}
		})
	}
}

// The first of two sends with an id may have been refused when the queue still had its record.
func TestARemadeQueueTakesAnotherMessageWithTheSameID(t *testing.T) {
	m, replay := newMachine(newMemoryStore(), Config{}), &Replay{Recreated: []string{"q.fifo"}}
	create := createFIFO()
	create.QueueName = "q.fifo"
	round(m, 1000, create)
	for _, body := range []string{"refused", "taken", "taken"} {
		send := sendToGroup("g", body)
		send.Name, send.MessageDeduplicationID = "q.fifo", "same"
		replay.Note(m, Stamp{Time: 2000}, send)
		round(m, 2000, send)
	}
	if q, _ := m.names.Get("q.fifo"); q.stored() != 2 {
		t.Errorf("%d messages are stored, want 2", q.stored())
	}
}

// The state of the new shard is damaged after the first part of a queue has come.
func TestAQueueArrivesWithoutWhatWasLostOnTheWay(t *testing.T) {
	nextShard := func(string, uint32) uint32 { return 1 }
	parent := newMachine(newMemoryStore(), Config{NextShard: nextShard, ShardOf: func(string) uint32 { return 0 }})
	round(parent, 1000, &wire.CreateQueueRequest{QueueName: "q"})
	for range 3 {
		round(parent, 1000, &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: "q"}, NewMessage: wire.NewMessage{MessageGroupID: "g"}})
	}
	round(parent, 1000, &SplitCommand{Shards: 2, Migrate: true})
	round(parent, 1000, &CopyCommand{QueueName: "q"})
	round(parent, 1000, &FreezeCommand{})

	store := newMemoryStore()
	m, after := newMachine(store, Config{Shard: 1}), ""
	for isWhole := false; !isWhole; {
		part, _ := parent.NextChunk(after, 1)
		if after, isWhole = part.Until, part.Last; isWhole {
			for _, key := range keysOf(store) {
				if key[8] == classMessage || key[8] == classTurn {
					store.Delete([]byte(key))
					break
				}
			}
			(&Replay{}).Note(m, Stamp{Time: 2000}, part)
		}
		round(m, 2000, part)
	}
	if q, exists := m.names.Get("q"); !exists || q.stored() != 2 {
		t.Fatal("no queue with 2 messages has come")
	}
	if err := m.Check(); err != nil {
		t.Error(err)
	}
}
