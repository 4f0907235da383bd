package queue

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"sqsd/node/access/iam"
	"sqsd/wire"
)

// workShard is the state on which a scenario of TestWorkIsBounded runs. Its queue has, in send order:
//
//	a stuck message, which stays in flight
//	a deleted message
//	whatever the dimension adds
//	spareMessages visible messages
//
// One message awaits its redelivery. The queue has a dead-letter queue, which is not in use yet, and subscribes to a topic.
type workShard struct {
	meter
	q, dead        wire.QueueRef
	topic          wire.TopicRef
	stuck, deleted string // receipt handles
	policies       *iam.Cache
	serial         int
}

const (
	spareMessages = 100
	// dueSeconds is when the delays, timeouts and backoffs of all dimensions end.
	dueSeconds = 600
)

func newWorkShard(t *testing.T, queue string, covered map[string]bool, grow func(*workShard)) *workShard {
	s := &workShard{meter: meter{t: t, clock: goldenSent, rows: map[string]work{}, covered: covered}, policies: iam.NewCache(iam.Account{})}
	s.restart()
	s.q, s.dead, s.topic = s.create(queue), s.create("dead-"+queue), s.subscribeTo("topic")
	s.send(1, s.inGroup("stuck"))
	s.stuck = s.receive(1, wire.MaxVisibilityTimeout)[0]
	s.send(1, s.plain)
	s.deleted = s.handles(s.attempt("deleted"))[0]
	s.delete(s.deleted)
	grow(s)
	s.send(spareMessages, s.plain)
	s.receive(1, 0)
	return s
}

func (s *workShard) unique() string {
	s.serial++
	return strconv.Itoa(s.serial)
}

func onePair(name string, value any) wire.Pairs {
	return wire.Pairs{{Name: name, Value: fmt.Sprint(value)}}
}

func arnOf(q wire.QueueRef) string { return wire.QueueARN("r", "0", q.Name) }

// The kinds of messages.

// plain has no group in a standard queue, and its own in a FIFO queue.
func (s *workShard) plain() wire.NewMessage {
	if wire.IsFIFO(s.q.Name) {
		return s.inOwnGroup()
	}
	return wire.NewMessage{MessageBody: "body"}
}

func (s *workShard) inOwnGroup() wire.NewMessage { return s.inGroup(s.unique())() }

func (s *workShard) inGroup(group string) func() wire.NewMessage {
	return func() wire.NewMessage {
		return wire.NewMessage{MessageBody: "body", MessageGroupID: group, MessageDeduplicationID: s.unique()}
	}
}

func (s *workShard) delayed() wire.NewMessage {
	m := s.plain()
	m.DelaySeconds = wire.Int(dueSeconds)
	return m
}

// Requests.

func (s *workShard) sending(n int, kind func() wire.NewMessage) wire.Request {
	req := &wire.SendMessageBatchRequest{QueueRef: s.q}
	for range n {
		req.Entries = append(req.Entries, wire.SendMessageBatchEntry{NewMessage: kind()})
	}
	return req
}

func (s *workShard) receiving(n int, seconds int32) *wire.ReceiveMessageRequest {
	return &wire.ReceiveMessageRequest{QueueRef: s.q, MaxNumberOfMessages: wire.Int(int32(n)), VisibilityTimeout: wire.Int(seconds)}
}

func (s *workShard) attempt(id string) *wire.ReceiveMessageRequest {
	return &wire.ReceiveMessageRequest{QueueRef: s.q, ReceiveRequestAttemptID: id}
}

func (s *workShard) deleting(handles ...string) wire.Request {
	req := &wire.DeleteMessageBatchRequest{QueueRef: s.q}
	for _, h := range handles {
		req.Entries = append(req.Entries, wire.DeleteMessageBatchEntry{ReceiptHandle: h})
	}
	return req
}

func (s *workShard) returning(handles ...string) wire.Request {
	req := &wire.ChangeMessageVisibilityBatchRequest{QueueRef: s.q}
	for _, h := range handles {
		req.Entries = append(req.Entries, wire.ChangeMessageVisibilityBatchEntry{ReceiptHandle: h})
	}
	return req
}

func (s *workShard) extending(handle string, seconds int32) wire.Request {
	return &wire.ChangeMessageVisibilityRequest{QueueRef: s.q, ReceiptHandle: handle, VisibilityTimeout: wire.Int(seconds)}
}

func (s *workShard) setting(attribute string, value any) wire.Request {
	return &wire.SetQueueAttributesRequest{QueueRef: s.q, Attributes: onePair(attribute, value)}
}

// discarding discards the first ten messages after a position.
func (s *workShard) discarding(after uint64) wire.Request {
	req := &wire.DiscardRequest{QueueRef: s.q}
	for _, m := range s.must(&wire.PeekRequest{QueueRef: s.q, After: after}).(*wire.PeekResponse).Messages {
		req.Messages = append(req.Messages, wire.MessageRef{Position: m.Position, ID: m.Message.MessageID})
	}
	return req
}

// arriving transfers n dead letters from another shard, which were sent before all other messages.
func (s *workShard) arriving(n int) *AcceptCommand {
	box := s.inboxFrom(1)
	cmd := &AcceptCommand{From: 1, First: box.next()}
	for range n {
		r := message{header: header{sent: goldenSent - second, group: s.plain().MessageGroupID}, body: "x"}
		cmd.Transfers = append(cmd.Transfers, Transfer{Source: "elsewhere", Target: s.q.Name, Reason: DeadLetter, record: r})
	}
	return cmd
}

func (s *workShard) publishing() *wire.PublishRequest {
	return &wire.PublishRequest{TopicRef: s.topic, Entries: []wire.PublishEntry{{NewMessage: s.plain()}}}
}

// Actions, whose work is recorded only inside meter.count.

func (s *workShard) create(name string, attributes ...wire.Pair) wire.QueueRef {
	if wire.IsFIFO(name) {
		attributes = append(attributes, wire.Pair{Name: wire.AttrFIFOQueue, Value: "true"})
	}
	s.must(&wire.CreateQueueRequest{QueueName: name, Attributes: attributes})
	return wire.QueueRef{Name: name}
}

func (s *workShard) subscribeTo(newTopic string) wire.TopicRef {
	topic := wire.TopicRef{Name: newTopic}
	s.must(&wire.CreateTopicRequest{Name: newTopic})
	s.must(&wire.SubscribeRequest{TopicRef: topic, ID: "id", Endpoint: wire.QueueARN("r", "0", standardQueue)})
	return topic
}

func (s *workShard) send(n int, kind func() wire.NewMessage) { s.must(s.sending(n, kind)) }

func (s *workShard) delete(handles ...string) { s.must(s.deleting(handles...)) }

func (s *workShard) handles(receive wire.Request) (all []string) {
	for _, m := range s.must(receive).(*wire.ReceiveMessageResponse).Messages {
		all = append(all, m.ReceiptHandle)
	}
	return all
}

func (s *workShard) receive(n int, seconds int32) (handles []string) {
	return s.handles(s.receiving(n, seconds))
}

// inFlight sends n messages and receives them.
func (s *workShard) inFlight(n int, kind func() wire.NewMessage) (handles []string) {
	s.send(n, kind)
	return s.receive(n, dueSeconds)
}

// receiveUntil receives and returns messages until n of them have had a matching receive count.
func (s *workShard) receiveUntil(n int, matches func(receives int) bool) {
	for n > 0 {
		text, _ := s.must(s.receiving(1, 0)).(*wire.ReceiveMessageResponse).Messages[0].Attributes.Get("ApproximateReceiveCount")
		if receives, _ := strconv.Atoi(text); matches(receives) {
			n--
		}
	}
}

func (s *workShard) arrive(n int) {
	for ; n > 0; n -= maxTransfers {
		s.must(s.arriving(min(n, maxTransfers)))
	}
}

// untilEmpty counts each call of consume until no message is receivable.
func (s *workShard) untilEmpty(row string, consume func()) {
	for id, _ := s.Lookup(s.q.Name); s.Visible(id) > 0; {
		s.count(row, consume)
	}
}

// authorize evaluates the policies of the first n queues, as a leader does for each request.
func (s *workShard) authorize(n int) {
	s.Statuses("", func(q Status) bool {
		s.policies.AllowsCopy("topic", q.Name, q.Policy, time.UnixMilli(int64(s.clock)))
		n--
		return n > 0
	})
}
