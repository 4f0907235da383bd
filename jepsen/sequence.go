package jepsen

import (
	"context"
	"fmt"
	"time"

	"sqsd/wire"
)

const (
	// One call in hangUpEvery is made twice. The first attempt disconnects after hangUpAfter, when the send has probably taken effect but has
	// not been acknowledged.
	hangUpEvery = 10
	hangUpAfter = time.Millisecond
	// lockTime is the longest visibility timeout, in seconds.
	lockTime = wire.MaxVisibilityTimeout
)

// Sequence sends messages to one group of a FIFO queue, one call at a time. It retries a send with an unknown outcome on another node, with
// the same deduplication ID.
type Sequence struct {
	// Sent lists the acknowledged messages in order.
	Sent []Sent

	client       *Client
	queue, group string
	calls        int
	lock         string // receipt handle
}

// Sent is a message with the result of its send.
type Sent struct{ Body, MessageID, Number string }

// NewSequence returns an empty sequence. Sequences of the same queue and group use the same bodies and deduplication IDs.
func NewSequence(c *Client, queue, group string) *Sequence {
	return &Sequence{client: c, queue: queue, group: group}
}

// Lock sends and receives the first message, which blocks the group until Unlock. The queue must be empty.
func (q *Sequence) Lock(ctx context.Context) error {
	if err := q.Send(ctx); err != nil {
		return err
	}

	response, err := q.client.Call(ctx, receive(q.queue, 1, lockTime))
	if err != nil {
		return err
	}

	got := response.(*wire.ReceiveMessageResponse).Messages
	if len(got) != 1 || got[0].MessageID != q.Sent[0].MessageID {
		return fmt.Errorf("received %+v, want the only message, %+v", got, q.Sent[0])
	}
	q.lock = got[0].ReceiptHandle
	return nil
}

// Unlock releases the first message.
func (q *Sequence) Unlock(ctx context.Context) error {
	_, err := q.client.Call(ctx, &wire.ChangeMessageVisibilityRequest{QueueRef: ref(q.queue), ReceiptHandle: q.lock,
		VisibilityTimeout: wire.Int(0)})
	return err
}

// Send sends the next message.
func (q *Sequence) Send(ctx context.Context) error {
	message := q.next(0)
	response, err := q.call(ctx, &wire.SendMessageRequest{QueueRef: ref(q.queue), NewMessage: message})
	if err != nil {
		return err
	}
	q.sent(&message, response.(*wire.SendMessageResponse))
	return nil
}

// SendBatch sends the next n messages with one call.
func (q *Sequence) SendBatch(ctx context.Context, n int) error {
	req := &wire.SendMessageBatchRequest{QueueRef: ref(q.queue)}
	for i := range n {
		req.Entries = append(req.Entries, wire.SendMessageBatchEntry{ID: fmt.Sprint(i), NewMessage: q.next(i)})
	}

	response, err := q.call(ctx, req)
	if err != nil {
		return err
	}

	answers := response.(*wire.SendMessageBatchResponse).Successful
	if len(answers) != n {
		return fmt.Errorf("%d of %d entries were sent", len(answers), n)
	}
	for i := range answers {
		if answers[i].ID != req.Entries[i].ID {
			return fmt.Errorf("result %d of a batch belongs to entry %s", i, answers[i].ID)
		}
		q.sent(&req.Entries[i].NewMessage, &answers[i].SendMessageResponse)
	}
	return nil
}

// next returns the unsent message at the given offset.
func (q *Sequence) next(more int) wire.NewMessage {
	name := fmt.Sprintf("%s-%d", q.group, len(q.Sent)+more)
	return wire.NewMessage{MessageBody: name, MessageGroupID: q.group, MessageDeduplicationID: name}
}

func (q *Sequence) call(ctx context.Context, req wire.Request) (wire.Response, error) {
	q.calls++
	if q.calls%hangUpEvery == 0 {
		patience := q.client.Timeout
		q.client.Timeout = hangUpAfter
		q.client.Attempt(ctx, req)
		q.client.Timeout = patience
	}
	return q.client.Call(ctx, req)
}

func (q *Sequence) sent(message *wire.NewMessage, answer *wire.SendMessageResponse) {
	q.Sent = append(q.Sent, Sent{message.MessageBody, answer.MessageID, answer.SequenceNumber})
}

// Received returns the group's messages that a client received, in order.
func (q *Sequence) Received(attempts []*Attempt, client int) (all []Sent) {
	for _, a := range attempts {
		response, ok := a.Response.(*wire.ReceiveMessageResponse)
		if !ok || a.Client != client || a.Request.(*wire.ReceiveMessageRequest).Name != q.queue {
			continue
		}
		for i := range response.Messages {
			m := &response.Messages[i]
			if group, _ := m.Attributes.Get("MessageGroupId"); group == q.group {
				number, _ := m.Attributes.Get("SequenceNumber")
				all = append(all, Sent{m.Body, m.MessageID, number})
			}
		}
	}
	return all
}

// Faults checks the sequence numbers of the sends, and that the sent messages were received exactly once and in order.
func (q *Sequence) Faults(received []Sent) (faults []error) {
	say := func(format string, args ...any) {
		if len(faults) < maxFailures {
			faults = append(faults, fmt.Errorf("group %s: "+format, append([]any{q.group}, args...)...))
		}
	}

	place := make(map[string]int, len(q.Sent))
	for i, m := range q.Sent {
		place[m.Body] = i
		if len(m.Number) != 20 {
			say("sequence number %q of %s does not have 20 digits", m.Number, m.Body)
		}
		if i > 0 && m.Number <= q.Sent[i-1].Number {
			say("inversion: %+v was sent after %+v", m, q.Sent[i-1])
		}
	}

	last := -1
	times := make([]int, len(q.Sent))
	for _, m := range received {
		i, known := place[m.Body]
		switch {
		case !known:
			say("%+v was received and never sent", m)
			continue
		case m != q.Sent[i]:
			say("%+v was received, but sent as %+v", m, q.Sent[i])
		case i < last:
			say("inversion: %s was received after %s", m.Body, q.Sent[last].Body)
		}
		last = i
		times[i]++
	}

	for i, n := range times {
		if n != 1 {
			say("%s was received %d times", q.Sent[i].Body, n)
		}
	}
	return faults
}
