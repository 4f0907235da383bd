package queue

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// TestRepairKeepsSurvivingMessages builds random queues, deletes random keys and repairs the store. Every message whose record survived
// must then be receivable exactly once.
func TestRepairKeepsSurvivingMessages(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := newPair(t, "a", "b", "a.fifo")
		steps := []func(*rapid.T){p.create, p.set, p.purge, p.send, p.sendBatch, p.sendMany, p.receive, p.receiveMany, p.delete, p.change,
			p.advance}
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			rapid.SampledFrom(steps).Draw(t, "step")(t)
		}
		p.endRound(t)
		store := p.stores[0]
		all := records(store)
		gone := loseKeys(t, store)
		left := records(store)
		m, losses := repaired(t, store, p.config)
		isCounted := !slices.ContainsFunc(gone, func(key string) bool { return key[8] == keys.Queue || key[8] == keys.Counts })
		reported := 0
		for _, d := range losses {
			reported += d.Lost
		}
		if isCounted && reported != len(all)-len(left) {
			t.Errorf("Repair reported %+v, want %d lost messages", losses, len(all)-len(left))
		}
		if received := drain(t, m, p.clock); !maps.Equal(received, left) {
			t.Fatalf("received %v, want %v", received, left)
		}
	})
}

func TestRepairPreservesIntactStore(t *testing.T) {
	_, store := filled(t)
	before := store.hash()
	if _, losses := repaired(t, store, Config{ShardOf: elsewhere}); len(losses) > 0 || store.hash() != before {
		t.Errorf("Repair changed an intact store or reported losses: %+v", losses)
	}
}

func TestRepairToleratesAnyLostKey(t *testing.T) {
	_, store := filled(t)
	for _, key := range keysOf(store) {
		t.Run(fmt.Sprintf("%c %x", key[8], key), func(t *testing.T) {
			_, store := filled(t)
			store.Delete([]byte(key))
			_, losses := repaired(t, store, Config{ShardOf: elsewhere})
			if reported := len(losses) > 0; reported == strings.Contains("ijkpsux", key[8:9]) {
				t.Errorf("Repair reported %+v", losses)
			}
		})
	}
}

// A request starts at the first shard of the queue's name, and its redirects must lead to the repaired shard.
func TestRepairChoosesRoutableNames(t *testing.T) {
	m, store := filled(t)
	for _, q := range m.queues {
		store.Delete(keys.Numbered(nil, keys.ShardKeyspace, keys.Queue, uint64(q.id)))
	}
	next := func(name string, shard uint32) uint32 { return shard + 1 + uint32(strings.Count(name, "1")%2) }
	m, losses := repaired(t, store, Config{Shard: 2, ShardOf: func(string) uint32 { return 1 }, NextShard: next})
	if len(losses) == 0 {
		t.Fatal("Repair recovered no queue")
	}
	m.names.Scan(func(name string, _ *queue) bool {
		if next(name, 1) != 2 {
			t.Errorf("queue %s is on shard 2, but its name routes to shard %d", name, next(name, 1))
		}
		return true
	})
}

func TestRepairDoesNotReuseTaskNumbers(t *testing.T) {
	m, store := filled(t)
	failed, to := wire.QueueRef{Name: "failed"}, wire.QueueARN("r", "0", "elsewhere")
	send := &wire.SendMessageRequest{QueueRef: failed}
	start := &wire.StartMessageMoveTaskRequest{Source: failed.Name, DestinationARN: to, Destination: "elsewhere"}
	applyRound(m, 3000, &wire.CreateQueueRequest{QueueName: failed.Name}, send, start)
	applyRound(m, 4000, &TickCommand{})
	q, _ := m.names.Get(failed.Name)
	store.Delete(keys.ForTask(nil, keys.Task, uint64(q.id), q.tasks[0].number))

	m, _ = repaired(t, store, Config{ShardOf: elsewhere})
	box := m.outboxTo(1)
	applyRound(m, 5000, start, &SettleCommand{To: 1, First: box.first, Outcomes: slices.Repeat([]Outcome{Accepted}, int(box.next-box.first))})
	applyRound(m, 6000, &TickCommand{})
	if q, _ = m.names.Get(failed.Name); q.activeTask() != nil {
		t.Errorf("the new task is still active: %+v", q.tasks[0].taskProgress)
	}
}

func TestRepairEndsTasksThatAwaitLostTransfers(t *testing.T) {
	store, config := newMemoryStore(), Config{ShardOf: elsewhere}
	m, _ := repaired(t, store, config)
	send := &wire.SendMessageRequest{QueueRef: testRef}
	start := &wire.StartMessageMoveTaskRequest{Source: testRef.Name, DestinationARN: wire.QueueARN("r", "0", "elsewhere")}
	applyRound(m, 1000, &wire.CreateQueueRequest{QueueName: testRef.Name}, send, send, start)
	applyRound(m, 2000, &SettleCommand{To: 1, Outcomes: []Outcome{Rejected}})
	store.Delete(keys.ForOutboxEntry(nil, 1, 1))

	m, _ = repaired(t, store, config)
	if got := m.MoveTasks()[0].Status; got != wire.MoveTaskFailed {
		t.Errorf("the task is %s, want %s", got, wire.MoveTaskFailed)
	}
}

func TestRepairKeepsLaterTransfersOfPurgedQueue(t *testing.T) {
	store, config := newMemoryStore(), Config{ShardOf: elsewhere}
	m, _ := repaired(t, store, config)
	send := &wire.SendMessageRequest{QueueRef: testRef}
	start := &wire.StartMessageMoveTaskRequest{Source: testRef.Name, DestinationARN: wire.QueueARN("r", "0", "elsewhere")}
	reject := &SettleCommand{To: 1, Outcomes: []Outcome{Rejected}}
	applyRound(m, 1000, &wire.CreateQueueRequest{QueueName: testRef.Name}, send, start)
	applyRound(m, 2000, reject, &wire.PurgeQueueRequest{QueueRef: testRef})
	store.Delete(keys.InShard(nil, keys.Outboxes))

	m, _ = repaired(t, store, config)
	applyRound(m, 3000, send, start)
	applyRound(m, 4000, reject)
	if sum, _ := m.Total(); sum.Visible != 1 {
		t.Errorf("the queue has %d messages, want the rejected one", sum.Visible)
	}
}

func TestRepairOfLostCountersIgnoresTransfersOfOtherQueues(t *testing.T) {
	store, config := newMemoryStore(), Config{ShardOf: elsewhere}
	m, _ := repaired(t, store, config)
	start := func(source string) wire.Request {
		return &wire.StartMessageMoveTaskRequest{Source: source, DestinationARN: wire.QueueARN("r", "0", "elsewhere")}
	}
	applyRound(m, 1000, &wire.CreateQueueRequest{QueueName: "older"}, &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: "older"}})
	applyRound(m, 2000, &wire.CreateQueueRequest{QueueName: testRef.Name}, &wire.PurgeQueueRequest{QueueRef: testRef})
	applyRound(m, 3000, &wire.SendMessageRequest{QueueRef: testRef}, start(testRef.Name))
	applyRound(m, 4000, start("older"))
	applyRound(m, 5000)
	q, _ := m.names.Get(testRef.Name)
	store.Delete(keys.Numbered(nil, keys.ShardKeyspace, keys.Counts, uint64(q.id)))

	m, losses := repaired(t, store, config)
	applyRound(m, 6000, &SettleCommand{To: 1, Outcomes: []Outcome{Rejected, Rejected}})
	if sum, _ := m.Total(); sum.Visible != 2 || len(losses) != 1 {
		t.Errorf("%d messages are visible after the losses %+v, want both rejected ones", sum.Visible, losses)
	}
}

func TestRepairDoesNotReuseOriginOfTransfer(t *testing.T) {
	store := newMemoryStore()
	orphan := fillerTransfer()
	orphan.origin = 7
	newMachine(store, Config{}).put(keys.ForOutboxEntry(nil, 1, 0), orphan)

	if m, _ := repaired(t, store, Config{ShardOf: elsewhere}); ID(m.newNumber()) <= orphan.origin {
		t.Error("a new queue can get the ID of a lost one, and with it its rejected transfers")
	}
}

func TestRepairAlignsTransferNumbers(t *testing.T) {
	m, _ := repaired(t, newMemoryStore(), Config{ShardOf: elsewhere})
	for _, cmd := range []wire.Request{
		&AcceptCommand{From: 1, First: 7, Transfers: []Transfer{{Target: "gone", Reason: DeadLetter}}},
		&SettleCommand{To: 1, First: 5, Outcomes: []Outcome{Accepted, Rejected}},
		&SettleCommand{To: 1, First: 9, Outcomes: []Outcome{Accepted}},
	} {
		m.AlignTransfers(cmd)
		if applyRound(m, 1000, cmd); m.Err() != nil {
			t.Fatalf("%s: %v", cmd.Action(), m.Err())
		}
	}
}

// repaired repairs a store, opens it and checks its consistency.
func repaired(t interface{ Fatal(...any) }, store Store, config Config) (*Machine, []Corruption) {
	losses, err := Repair(store, config, func() {})
	if err != nil {
		t.Fatal("repair: ", err)
	}
	m, err := Open(store, config)
	if err == nil {
		err = m.Check()
	}
	if err != nil {
		t.Fatal("after the repair: ", err)
	}
	return m, losses
}

// loseKeys deletes random key ranges and scattered keys, and returns the deleted keys.
func loseKeys(t *rapid.T, s *memoryStore) (lost []string) {
	all := keysOf(s)
	if len(all) == 0 {
		return nil
	}
	for range rapid.IntRange(0, 3).Draw(t, "holes") {
		first := rapid.IntRange(0, len(all)-1).Draw(t, "first")
		last := rapid.IntRange(first, min(first+30, len(all)-1)).Draw(t, "last")
		lost = append(lost, all[first:last+1]...)
	}
	if rapid.Bool().Draw(t, "many") {
		for _, key := range all {
			if rapid.IntRange(0, 9).Draw(t, "lost") == 0 {
				lost = append(lost, key)
			}
		}
	}
	for _, key := range lost {
		s.Delete([]byte(key))
	}
	return lost
}

// records counts the messages that have a record, by ID.
func records(s *memoryStore) map[string]int {
	ids := map[string]int{}
	s.values.Scan(func(key, value string) bool {
		var r message
		if key[8] == keys.Message && codec.Read([]byte(value), &r) == nil {
			ids[r.id.String()]++
		}
		return true
	})
	return ids
}

// drain waits out all timeouts, then receives and deletes every message and returns the receive counts by ID. It checks
// the order within each FIFO group.
func drain(t *rapid.T, m *Machine, now wire.Time) map[string]int {
	var names []string
	m.names.Scan(func(name string, q *queue) bool {
		names = append(names, name)
		q.retention, q.redrive = never/2, redrive{} // disable expiry and dead-lettering
		m.markChanged(q)
		return true
	})
	now += wire.MaxVisibilityTimeout*second + 1
	apply := func(req wire.Request) Result {
		m.Begin(Stamp{Time: now, Limits: DefaultLimits()})
		result := m.Apply(req, true)
		m.Flush()
		if result.Err != nil || m.Err() != nil {
			t.Fatalf("%s: %v, %v", req.Action(), result.Err, m.Err())
		}
		return result
	}
	received, last := map[string]int{}, map[string]string{}
	for _, name := range names {
		ref := wire.QueueRef{Name: name}
		all := &wire.ReceiveMessageRequest{QueueRef: ref, MaxNumberOfMessages: wire.Int(10), VisibilityTimeout: wire.Int(60)}
		for more := true; more; {
			got := apply(all).Response.(*wire.ReceiveMessageResponse).Messages
			more = len(got) > 0
			for _, msg := range got {
				received[msg.MessageID]++
				group, _ := msg.Attributes.Get("MessageGroupId")
				sequence, _ := msg.Attributes.Get("SequenceNumber")
				if of := name + " " + group; sequence != "" {
					if last[of] >= sequence {
						t.Errorf("message %s of %s was received after %s", sequence, of, last[of])
					}
					last[of] = sequence
				}
				apply(&wire.DeleteMessageRequest{QueueRef: ref, ReceiptHandle: msg.ReceiptHandle})
			}
		}
	}
	return received
}
