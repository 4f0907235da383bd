package queue

import (
	"fmt"
	"testing"

	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

var fifoRef = wire.QueueRef{Name: "f.fifo"}

func sendToGroup(group, body string) *wire.SendMessageRequest {
	req := &wire.SendMessageRequest{QueueRef: fifoRef}
	req.MessageBody, req.MessageGroupID, req.MessageDeduplicationID = body, group, body
	return req
}

func sendForTenant(tenant, body string) *wire.SendMessageRequest {
	req := &wire.SendMessageRequest{QueueRef: testRef}
	req.MessageBody, req.MessageGroupID = body, tenant
	return req
}

func createFIFO() *wire.CreateQueueRequest {
	return &wire.CreateQueueRequest{QueueName: fifoRef.Name, Attributes: wire.Pairs{{Name: wire.AttrFIFOQueue, Value: "true"}}}
}

// fillFIFO creates a FIFO queue with a key of every FIFO-specific class.
func fillFIFO(m *Machine) {
	applyRound(m, 2000, createFIFO(), sendToGroup("a", "1"), sendToGroup("a", "2"), sendToGroup("a", "3"),
		&wire.ReceiveMessageRequest{QueueRef: fifoRef, ReceiveRequestAttemptID: "attempt"}, sendToGroup("b", "4"))
}

// Groups are written only by Flush, so a group that is created and emptied within a round leaves no record.
func TestGroupWritesAreDeferred(t *testing.T) {
	store := newMemoryStore()
	m, err := Open(store, Config{})
	if err != nil {
		t.Fatal(err)
	}
	applyRound(m, 1000, createFIFO())
	m.Begin(Stamp{Time: 1000, Limits: DefaultLimits()})
	m.Apply(sendToGroup("a", "1"), true)
	got := m.Apply(&wire.ReceiveMessageRequest{QueueRef: fifoRef}, true).Response.(*wire.ReceiveMessageResponse)
	m.Apply(&wire.DeleteMessageRequest{QueueRef: fifoRef, ReceiptHandle: got.Messages[0].ReceiptHandle}, true)
	m.Flush()
	if err := m.Check(); err != nil {
		t.Fatal(err)
	}
	for _, key := range keysOf(store) {
		if key[8] == keys.Group {
			t.Errorf("key %q was written", key)
		}
	}
}

func TestPurgeAndDeleteQueueEvictCachedGroups(t *testing.T) {
	for _, remove := range []wire.Request{&wire.DeleteQueueRequest{QueueRef: fifoRef}, &wire.PurgeQueueRequest{QueueRef: fifoRef}} {
		m, err := Open(newMemoryStore(), Config{})
		if err != nil {
			t.Fatal(err)
		}
		other := sendToGroup("other", "1")
		other.QueueRef, other.MessageDeduplicationID = wire.QueueRef{Name: "a"}, ""
		applyRound(m, 1000, &wire.CreateQueueRequest{QueueName: "a"}, createFIFO(), other, sendToGroup("g", "1"))
		before := m.groups.Len()
		if applyRound(m, 1000, remove); before != 2 || m.groups.Len() != 1 {
			t.Errorf("%s: the cache had %d groups and has %d, want 2 and 1", remove.Action(), before, m.groups.Len())
		}
	}
}

// Memory use depends on the in-flight messages, not on the number of groups or of messages that became visible again.
func TestGroupMemoryIsBounded(t *testing.T) {
	for _, ref := range []wire.QueueRef{{Name: "a"}, fifoRef} {
		m, err := Open(newMemoryStore(), Config{})
		if err != nil {
			t.Fatal(err)
		}
		applyRound(m, 1000, &wire.CreateQueueRequest{QueueName: "a"}, createFIFO())
		const groups, inFlight = 1000 + idlePages*defaultPageKeys, 10
		for i := range groups {
			req := sendToGroup(fmt.Sprint(i), fmt.Sprint(i))
			req.QueueRef = ref
			applyRound(m, 1000, req)
		}
		again := &wire.ReceiveMessageRequest{QueueRef: ref, MaxNumberOfMessages: wire.Int(10), VisibilityTimeout: wire.Int(0)}
		for range groups / 10 {
			applyRound(m, 1000, again)
		}
		applyRound(m, 1000, &wire.ReceiveMessageRequest{QueueRef: ref, MaxNumberOfMessages: wire.Int(inFlight)})
		q, _ := m.names.Get(ref.Name)
		if m.groups.Len() > idlePages*defaultPageKeys || q.inFlight.len() != inFlight || q.turns.Cached() > defaultPageKeys {
			t.Errorf("%s: %d groups are in memory, %d messages in flight, %d turns", ref.Name, m.groups.Len(), q.inFlight.len(), q.turns.Cached())
		}
		if q.visible != groups-inFlight || q.ready != groups-inFlight || q.turns.Len() != groups-inFlight {
			t.Errorf("%s: %+v, %d turns", ref.Name, q.counts, q.turns.Len())
		}
	}
}
