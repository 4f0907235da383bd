package queue

import (
	"testing"

	"sqsd/node/codec"
	"sqsd/wire"
)

func statusOf(m *Machine, name string) (found Status) {
	m.Statuses("", func(s Status) bool {
		if s.Name == name {
			found = s
		}
		return s.Name != name
	})
	return found
}

func TestStatisticsCounters(t *testing.T) {
	m := openMachine(t)
	fifo := createFIFO()
	fifo.Attributes = fifo.Attributes.With(wire.AttrRedrivePolicy, redriveTo("d.fifo", 1))
	dead := createFIFO()
	dead.QueueName = "d.fifo"
	got := applyRound(m, 1000, dead, fifo,
		sendToGroup("a", "one"), sendToGroup("a", "one"), sendToGroup("b", "two"), sendToGroup("c", "three"),
		&wire.ReceiveMessageRequest{QueueRef: fifoRef}).Response.(*wire.ReceiveMessageResponse)
	applyRound(m, 1000, &wire.DeleteMessageRequest{QueueRef: fifoRef, ReceiptHandle: got.Messages[0].ReceiptHandle},
		&wire.ReceiveMessageRequest{QueueRef: fifoRef, VisibilityTimeout: wire.Int(0)})
	applyRound(m, 2000, &wire.ReceiveMessageRequest{QueueRef: fifoRef, MaxNumberOfMessages: wire.Int(10)})
	want := Status{Name: fifoRef.Name, InFlight: 1, Bytes: 3, Retention: 4 * 24 * 3600 * second, DeadLetterQueue: "d.fifo", Next: 4,
		MaximumSize: wire.MaxMessageBytes, MaxReceives: 1, Statistics: Statistics{
			Sent: 4, Received: 3, Deleted: 1, SentBytes: 3 + 3 + 3 + 5, Duplicates: 1, DeadLettered: 1,
		}}
	if s := statusOf(m, fifoRef.Name); s != want || m.Oldest(fifoRef.Name) != 1000 {
		t.Errorf("%+v, want %+v", s, want)
	}
	if s := statusOf(m, "d.fifo"); s.Visible != 1 || s.Sent != 0 || m.Oldest("d.fifo") != 2000 {
		t.Errorf("dead letters: %+v", s)
	}
	applyRound(m, 2000+14*24*3600*second)
	if s := statusOf(m, fifoRef.Name); s.Expired != 1 || m.Oldest(fifoRef.Name) != 0 {
		t.Errorf("after all messages expired: got %+v", s)
	}
}

func TestStatusCountsReadyGroupsAndReportsTheQuota(t *testing.T) {
	m := openMachine(t)
	applyRound(m, 1000, createFIFO(), sendToGroup("a", "1"), sendToGroup("a", "2"), sendToGroup("b", "3"), sendToGroup("b", "4"),
		&wire.ReceiveMessageRequest{QueueRef: fifoRef})
	if s := statusOf(m, fifoRef.Name); s.ReadyGroups != 1 || s.AtQuota {
		t.Errorf("with one of two groups blocked: got %+v", s)
	}
	limits := DefaultLimits()
	limits.MaxInFlight = 1
	m.Begin(Stamp{Time: 1000, Limits: limits})
	if s := statusOf(m, fifoRef.Name); !s.AtQuota {
		t.Errorf("with a quota of 1: got %+v", s)
	}
}

func TestStatisticsCountExpiredDeadLetter(t *testing.T) {
	m := openMachine(t)
	receive := &wire.ReceiveMessageRequest{QueueRef: testRef, VisibilityTimeout: wire.Int(0)}
	apply := func(at wire.Time, commands ...wire.Request) {
		m.Begin(Stamp{Time: at, Limits: DefaultLimits(), Format: byte(codec.Format2)})
		for _, cmd := range commands {
			m.Apply(cmd, false)
		}
		m.Flush()
	}
	apply(1000, &wire.CreateQueueRequest{QueueName: "dead", Attributes: wire.Pairs{{Name: wire.AttrMessageRetentionPeriod, Value: "60"}}},
		&wire.CreateQueueRequest{QueueName: testRef.Name, Attributes: wire.Pairs{{Name: wire.AttrRedrivePolicy, Value: redriveTo("dead", 1)}}},
		&wire.SendMessageRequest{QueueRef: testRef, NewMessage: wire.NewMessage{MessageBody: "one"}})
	apply(61_000, receive, receive)
	if from, to := statusOf(m, testRef.Name), statusOf(m, "dead"); from.DeadLettered != 1 || to.Expired != 1 || to.Visible != 0 {
		t.Errorf("got source %+v and target %+v, want one dead letter that expired", from, to)
	}
}

func TestStatisticsSurvivePurgeAndRestart(t *testing.T) {
	store := newMemoryStore()
	m, err := Open(store, Config{})
	if err != nil {
		t.Fatal(err)
	}
	applyRound(m, 1000, createFIFO(), sendToGroup("a", "one"), &wire.PurgeQueueRequest{QueueRef: fifoRef})
	if m, err = Open(store, Config{}); err != nil {
		t.Fatal(err)
	}
	if s := statusOf(m, fifoRef.Name); s.Sent != 1 || s.Visible != 0 {
		t.Errorf("%+v", s)
	}
}

func TestTotalIncludesDeletedQueues(t *testing.T) {
	m := openMachine(t)
	send := &wire.SendMessageRequest{QueueRef: testRef, NewMessage: wire.NewMessage{MessageBody: "one"}}
	applyRound(m, 1000, &wire.CreateQueueRequest{QueueName: testRef.Name}, send, send, &wire.DeleteQueueRequest{QueueRef: testRef},
		createFIFO(), sendToGroup("a", "one"))
	sum, queues := m.Total()
	if queues != 1 || sum.Visible != 1 || sum.Sent != 3 || sum.SentBytes != 9 {
		t.Errorf("%d queues, %+v", queues, sum)
	}
}
