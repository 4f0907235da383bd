package queue

import (
	"strconv"
	"testing"

	"sqsd/wire"
)

// TestQuotas covers the quotas of sqs-semantics part 8 that are too large for a script, or that sqsd does not enforce. Requests share one
// timestamp, so they would exceed any rate limit.
func TestQuotas(t *testing.T) {
	if testing.Short() {
		t.Skip("fills queues to their quotas")
	}
	t.Run("in flight, standard", func(t *testing.T) {
		m := openMachine(t)
		applyRound(m, 1, &wire.CreateQueueRequest{QueueName: "a"})
		m.Begin(Stamp{Time: 1, Limits: DefaultLimits()})
		for i := range 120_001 {
			m.Apply(&wire.SendMessageRequest{QueueRef: testRef, NewMessage: wire.NewMessage{MessageBody: strconv.Itoa(i)}}, false)
		}
		wantReceived(t, m, testRef, 120_000)
		if r := m.Apply(&wire.ReceiveMessageRequest{QueueRef: testRef}, true); r.Err == nil || r.Err.Code != wire.OverLimit {
			t.Errorf("a short poll returned %+v", r)
		}
		long := &wire.ReceiveMessageRequest{QueueRef: testRef, WaitTimeSeconds: wire.Int(1)}
		if r := m.Apply(long, true); r.Err != nil || len(r.Response.(*wire.ReceiveMessageResponse).Messages) != 0 {
			t.Errorf("a long poll returned %+v", r)
		}
	})
	t.Run("in flight, FIFO", func(t *testing.T) {
		m := openMachine(t)
		applyRound(m, 1, createFIFO())
		m.Begin(Stamp{Time: 1, Limits: DefaultLimits()})
		for i := range 120_001 {
			m.Apply(sendToGroup(strconv.Itoa(i), strconv.Itoa(i)), false)
		}
		wantReceived(t, m, fifoRef, 120_000)
		if r := m.Apply(&wire.ReceiveMessageRequest{QueueRef: fifoRef}, true); r.Err != nil ||
			len(r.Response.(*wire.ReceiveMessageResponse).Messages) != 0 {
			t.Errorf("a short poll returned %+v", r)
		}
	})
	t.Run("FIFO rate", func(t *testing.T) {
		m := openMachine(t)
		applyRound(m, 1, createFIFO())
		for i := range 4000 { // use one group, since AWS limits each group even in high-throughput mode
			if r := applyRound(m, 1, sendToGroup("g", strconv.Itoa(i))); r.Err != nil {
				t.Fatalf("send %d: %v", i, r.Err)
			}
		}
		for i := range 400 {
			receive := &wire.ReceiveMessageRequest{QueueRef: fifoRef, VisibilityTimeout: wire.Int(0)}
			if r := applyRound(m, 1, receive); r.Err != nil || len(r.Response.(*wire.ReceiveMessageResponse).Messages) != 1 {
				t.Fatalf("receive %d: %+v", i, r)
			}
		}
	})
	t.Run("tagging calls", func(t *testing.T) {
		m := openMachine(t)
		applyRound(m, 1, &wire.CreateQueueRequest{QueueName: "a"})
		for i := range 100 {
			if r := applyRound(m, 1, &wire.TagQueueRequest{QueueRef: testRef, Tags: wire.Pairs{{Name: "k", Value: "v"}}}); r.Err != nil {
				t.Fatalf("call %d: %v", i, r.Err)
			}
		}
	})
	t.Run("move tasks", moveTasksWithoutLimit)
	t.Run("queues", queuesWithoutLimit)
}

func queuesWithoutLimit(t *testing.T) {
	const supported = 100_000
	m, commands := openMachine(t), []wire.Request{}
	for i := range supported + 1 {
		commands = append(commands, &wire.CreateQueueRequest{QueueName: "q" + strconv.Itoa(i)})
	}
	applyRound(m, 1000, commands...)
	if _, queues := m.Total(); queues != supported+1 {
		t.Errorf("the shard has %d of %d queues", queues, supported+1)
	}
}

// moveTasksWithoutLimit exceeds AWS's limits on the number of move tasks per account and on a task's duration.
func moveTasksWithoutLimit(t *testing.T) {
	const hours, sources = 37, 101
	m := openMachine(t)
	target := wire.QueueARN("us-east-1", wire.DefaultAccount, "a")
	applyRound(m, 1, &wire.CreateQueueRequest{QueueName: "a"})
	for i := range sources {
		name := "d" + strconv.Itoa(i)
		ref := wire.QueueRef{Name: name}
		applyRound(m, 1, &wire.CreateQueueRequest{QueueName: name})
		m.Begin(Stamp{Time: 1, Limits: DefaultLimits()})
		for range map[bool]int{true: hours*3600 + 1, false: 1}[i == 0] {
			m.Apply(&wire.SendMessageRequest{QueueRef: ref, NewMessage: wire.NewMessage{MessageBody: "b"}}, false)
		}
		r := m.Apply(&wire.StartMessageMoveTaskRequest{
			Source: name, SourceARN: wire.QueueARN("us-east-1", wire.DefaultAccount, name), Destination: "a", DestinationARN: target,
			MaxNumberOfMessagesPerSecond: wire.Int(1),
		}, true)
		if r.Err != nil {
			t.Fatalf("task %d: %v", i+1, r.Err)
		}
	}
	for m.Now() < 1+hours*3600*second {
		applyRound(m, 1+hours*3600*second) // each entry runs a bounded number of steps
	}
	q, _ := m.names.Get("d0")
	if task := q.tasks[0]; task.status != taskRunning || task.moved != hours*3600 {
		t.Errorf("after %d hours the task is %s, %d messages moved", hours, taskStatusNames[task.status], task.moved)
	}
}

func openMachine(t testing.TB) *Machine {
	t.Helper()
	m, err := Open(newMemoryStore(), Config{})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// wantReceived receives until the response is empty, and checks the total number of messages.
func wantReceived(t *testing.T, m *Machine, queue wire.QueueRef, want int) {
	t.Helper()
	receive := &wire.ReceiveMessageRequest{QueueRef: queue, MaxNumberOfMessages: wire.Int(10), WaitTimeSeconds: wire.Int(1)}
	for got := 0; ; {
		messages := m.Apply(receive, true).Response.(*wire.ReceiveMessageResponse).Messages
		if got += len(messages); len(messages) == 0 {
			if got != want {
				t.Errorf("received %d messages, want %d", got, want)
			}
			return
		}
	}
}
