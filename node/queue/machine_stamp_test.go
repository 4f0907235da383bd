package queue

import (
	"fmt"
	"testing"

	"sqsd/wire"
)

func TestExpiryLimitPerLogEntryIsSharedAcrossQueues(t *testing.T) {
	const queues, batch = 10, 3
	for group, cost := range map[string]int{"": 1, "g": maxStep / maxStepGrouped} {
		m, limits := newMachine(newMemoryStore(), Config{}), DefaultLimits()
		limits.DueBatch = batch * cost
		for i := range wire.Time(queues) {
			q := wire.QueueRef{Name: fmt.Sprint("q", i)}
			m.Begin(Stamp{Time: 1000 + i, Limits: limits, Format: newestFormat})
			m.Apply(&wire.CreateQueueRequest{QueueName: q.Name}, true)
			m.Apply(&wire.SendMessageRequest{QueueRef: q, NewMessage: wire.NewMessage{MessageGroupID: group}}, true)
		}
		m.Begin(Stamp{Time: wire.MaxRetentionSeconds * second, Limits: limits, Format: newestFormat})
		m.Flush()
		if sum, _ := m.Total(); sum.Visible != queues-2*batch { // the timers and one step
			t.Errorf("group %q: %d messages remain, want %d", group, sum.Visible, queues-2*batch)
		}
	}
}

func TestDeadLetterWithFutureTimestampIsClampedToLocalTime(t *testing.T) {
	m := newMachine(newMemoryStore(), Config{})
	letter := Transfer{Source: "ahead", Target: testRef.Name, Reason: DeadLetter, record: message{header: header{sent: 9000, due: 9000}}}
	applyRound(m, 1000, &wire.CreateQueueRequest{QueueName: testRef.Name}, &AcceptCommand{From: 1, Transfers: []Transfer{letter}})
	got := m.Read(&wire.PeekRequest{QueueRef: testRef}).Response.(*wire.PeekResponse).Messages[0]
	if sent, _ := got.Message.Attributes.Get("SentTimestamp"); sent != "1000" || got.State != wire.Visible {
		t.Errorf("got %+v, want a visible message that was sent at 1000", got)
	}
}

func TestClockStepMovesReportedRetentionStart(t *testing.T) {
	m := newMachine(newMemoryStore(), Config{})
	send := &wire.SendMessageRequest{QueueRef: testRef, NewMessage: wire.NewMessage{MessageBody: "a"}}
	applyRound(m, 1000, &wire.CreateQueueRequest{QueueName: testRef.Name}, send)
	m.Begin(Stamp{Time: 9000, Limits: DefaultLimits(), Format: newestFormat, ExpiryDeferral: &ExpiryDeferral{RestartedAt: 9000}})
	m.Flush()
	got := m.Read(&wire.PeekRequest{QueueRef: testRef}).Response.(*wire.PeekResponse).Messages[0]
	if start, _ := got.Message.RetentionStart(); start != 9000 {
		t.Errorf("the retention period starts at %d, want 9000", start)
	}
}

func TestStampSpacesOutTheStepsOfAMoveTask(t *testing.T) {
	m := newMachine(newMemoryStore(), Config{})
	applyRound(m, 1000, &wire.CreateQueueRequest{QueueName: testRef.Name}, &wire.CreateQueueRequest{QueueName: "target"})
	for range 10 {
		applyRound(m, 1000, &wire.SendMessageRequest{QueueRef: testRef, NewMessage: wire.NewMessage{MessageBody: "a"}})
	}
	applyRound(m, 1000, &wire.StartMessageMoveTaskRequest{
		Source: testRef.Name, Destination: "target", DestinationARN: wire.QueueARN("r", wire.DefaultAccount, "target"),
		MaxNumberOfMessagesPerSecond: wire.Int(10),
	})

	target, _ := m.Lookup("target")
	for _, entry := range []struct {
		time, nextStep wire.Time
		moved          int
	}{{1500, 2000, 1}, {1999, 3000, 1}, {2100, 0, 3}} {
		m.Begin(Stamp{Time: entry.time, Limits: DefaultLimits(), Format: newestFormat, NextTaskStep: entry.nextStep})
		if m.Flush(); m.Visible(target) != entry.moved {
			t.Errorf("at %d, the task has moved %d messages, want %d", entry.time, m.Visible(target), entry.moved)
		}
	}
}
