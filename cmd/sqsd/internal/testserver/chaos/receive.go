package chaos

import (
	"context"
	"strconv"

	"sqsd/wire"
)

// receive is where most faults are injected.
func (c call) receive(ctx context.Context, req *wire.ReceiveMessageRequest) (wire.Response, *wire.Error) {
	if err := c.rejection(); err != nil {
		return nil, err
	}
	isStandard := !wire.IsFIFO(c.queue)
	if isStandard {
		if late := c.takeHeld(ctx, req); late != nil {
			return late, nil
		}
		if c.suffers(empty, 0) && !c.waits(ctx, req) {
			c.note(empty)
			return &wire.ReceiveMessageResponse{}, nil
		}
	}
	holds := isStandard && c.suffers(reordered, 0)
	if holds { // one more, unless that is too many
		req.MaxNumberOfMessages = wire.Int(min(wire.MaxReceiveMessages, req.MaxNumberOfMessages.Or(1)+1))
	}
	resp, err := c.node.Do(ctx, req)
	if err != nil {
		return nil, err
	}
	got := resp.(*wire.ReceiveMessageResponse)
	areFirst := c.remember(got.Messages)
	if holds {
		c.hold(got)
	}
	switch {
	case !areFirst || len(got.Messages) == 0:
	case c.suffers(lost, 0):
		c.note(lost)
		return nil, wire.Errorf(wire.InternalFailure, "The response was lost.")
	case isStandard && c.suffers(twice, 0) && c.release(ctx, got.Messages[0].ReceiptHandle):
		c.note(twice)
	}
	return got, nil
}

// remember notes which messages are delivered for the first time, and says whether all are.
func (c call) remember(messages []wire.Message) (areFirst bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	areFirst = true
	for i := range messages {
		if count, _ := messages[i].Attributes.Get("ApproximateReceiveCount"); count == "1" {
			c.first[messages[i].ReceiptHandle] = struct{}{}
		} else {
			areFirst = false
		}
	}
	return areFirst
}

// waits says whether a receive is a long poll, which finds all messages.
func (c call) waits(ctx context.Context, req *wire.ReceiveMessageRequest) bool {
	if req.WaitTimeSeconds.Set {
		return req.WaitTimeSeconds.Value > 0
	}
	return c.attribute(ctx, wire.AttrReceiveMessageWaitTime) > 0
}

// attribute is a number among the attributes of the queue.
func (c call) attribute(ctx context.Context, name string) int32 {
	resp, err := c.node.Do(ctx, &wire.GetQueueAttributesRequest{QueueRef: wire.QueueRef{Name: c.queue}})
	if err != nil {
		return 0
	}
	text, _ := resp.(*wire.GetQueueAttributesResponse).Attributes.Get(name)
	n, _ := strconv.ParseInt(text, 10, 32)
	return int32(n)
}

// hold keeps the first message of an answer back until the next receive.
func (c call) hold(got *wire.ReceiveMessageResponse) {
	if len(got.Messages) < 2 {
		return
	}
	c.note(reordered)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.held[c.queue] = got.Messages[0]
	got.Messages = got.Messages[1:]
}

// takeHeld answers a receive with the message that was kept back, if there is one and it is still there.
func (c call) takeHeld(ctx context.Context, req *wire.ReceiveMessageRequest) wire.Response {
	c.mu.Lock()
	m, found := c.held[c.queue]
	delete(c.held, c.queue)
	c.mu.Unlock()
	if !found {
		return nil
	}
	timeout := req.VisibilityTimeout
	if !timeout.Set {
		timeout = wire.Int(c.attribute(ctx, wire.AttrVisibilityTimeout))
	}
	if !c.hide(ctx, m.ReceiptHandle, timeout) {
		return nil
	}
	return &wire.ReceiveMessageResponse{Messages: []wire.Message{m}}
}

func (c call) release(ctx context.Context, handle string) bool {
	return c.hide(ctx, handle, wire.Int(0))
}

// hide changes the visibility timeout of a message, if it is still there and nobody else has it.
func (c call) hide(ctx context.Context, handle string, timeout wire.OptInt) bool {
	_, err := c.node.Do(ctx, &wire.ChangeMessageVisibilityRequest{
		QueueRef: wire.QueueRef{Name: c.queue}, ReceiptHandle: handle, VisibilityTimeout: timeout,
	})
	return err == nil
}
