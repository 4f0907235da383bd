package queue

import (
	"fmt"
	"testing"

	"sqsd/wire"
)

// busyShard is a machine of the newest format, for tests with many messages.
type busyShard struct {
	*Machine
	t *testing.T
}

func newBusyShard(t *testing.T) busyShard {
	m, err := Open(newMemoryStore(), Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		m.Flush()
		if err := m.Check(); err != nil {
			t.Error(err)
		}
	})
	s := busyShard{m, t}
	s.pass(second)
	return s
}

// pass begins a later entry, and checks that the clock reaches its time.
func (s busyShard) pass(d wire.Time) {
	at := s.now + d
	if s.Begin(Stamp{Time: at, Limits: DefaultLimits(), Format: newestFormat}); s.now != at {
		s.t.Fatalf("the clock stopped at %d, want %d", s.now, at)
	}
}

// fill creates a queue if necessary, and sends a message n times.
func (s busyShard) fill(name string, n int, message wire.NewMessage) *queue {
	s.Apply(&wire.CreateQueueRequest{QueueName: name}, false)
	for range n {
		s.Apply(&wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: name}, NewMessage: message}, false)
	}
	q, _ := s.names.Get(name)
	return q
}

func (s busyShard) delay(name string, n int, seconds int32) *queue {
	return s.fill(name, n, wire.NewMessage{MessageBody: "m", DelaySeconds: wire.Int(seconds)})
}

func (s busyShard) receive(name string, n, timeout int32) []wire.Message {
	req := &wire.ReceiveMessageRequest{QueueRef: wire.QueueRef{Name: name}, MaxNumberOfMessages: wire.Int(n)}
	req.VisibilityTimeout = wire.Int(timeout)
	return s.Apply(req, true).Response.(*wire.ReceiveMessageResponse).Messages
}

func TestQueuesShareTheBudgetOfAnEntry(t *testing.T) {
	s := newBusyShard(t)
	var queues []*queue
	for i := range 100 {
		queues = append(queues, s.delay(fmt.Sprint("q", i), 100, 1))
	}
	s.pass(second)
	visible := 0
	for _, q := range queues {
		visible += int(q.visible)
	}
	if want := s.limits.DueBatch + maxStep; visible != want {
		t.Errorf("one entry ended %d delays, want %d", visible, want)
	}
}

func TestNeighborOfQueueThatIsBehindIsOnTime(t *testing.T) {
	s := newBusyShard(t)
	large, small := s.delay("large", burst, 1), s.delay("small", 1000, 2)
	s.pass(second)
	if s.pass(second); !large.behind || small.visible != 1000 {
		t.Errorf("%d of the neighbor's 1000 messages are visible, beside %d that are late", small.visible, large.delayed.Len())
	}
}

func TestQueuesThatAreBehindTakeTurns(t *testing.T) {
	s := newBusyShard(t)
	s.delay("large", burst, 1)
	small := s.delay("small", 2*maxStep, 2)
	s.pass(2 * second)
	for range 3 {
		s.pass(stepInterval)
	}
	if small.behind {
		t.Errorf("after four steps, %d messages of the small queue are still delayed", small.delayed.Len())
	}
}

func TestReceivesDoNotWaitForSteps(t *testing.T) {
	s := newBusyShard(t)
	const messages = 6000
	s.delay("q", messages, 1)
	for _, cause := range []string{"delays", "timeouts"} {
		s.pass(second)
		for i := range messages / 10 {
			if got := len(s.receive("q", 10, 1)); got != 10 {
				t.Fatalf("after the %s, receive %d got %d messages", cause, i, got)
			}
		}
	}
}
