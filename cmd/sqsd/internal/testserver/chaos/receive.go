package chaos

import (
	"context"
	"slices"
	"strconv"

	"sqsd/cmd/sqsd/internal/testserver/timeline"
	"sqsd/wire"
)

// Details of the faults of a receive.
const (
	lostDetail = "never reached the consumer"
	heldDetail = "held back"
)

func (c call) receive(ctx context.Context, req *wire.ReceiveMessageRequest) (wire.Response, *wire.Error) {
	if err := c.rejection(wholeCall); err != nil {
		return nil, err
	}

	got := c.takeHeld(ctx, req)
	var err *wire.Error
	switch {
	case len(got) > 0:
	case !wire.IsFIFO(c.queue) && c.draws(empty, wholeCall) && !c.waits(ctx, req):
		c.record(empty, wholeCall, "")
	case c.plan.By == ByCall && c.plan.Rates != Rates{}:
		got, err = c.receiveByCall(ctx, req)
	default:
		got, err = c.receiveByMessage(ctx, req)
	}
	if err != nil {
		return nil, err
	}

	for i := range got {
		c.afterWait().duplicate(ctx, c.timelines.ByID(got[i].MessageID))
	}
	return &wire.ReceiveMessageResponse{Messages: got}, nil
}

// afterWait returns the call under the plan that applies now. A long poll that waited while a plan started must not let its messages escape
// their faults, unless the plan is ByCall and so has not counted it.
func (c call) afterWait() call {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := c.Injector.run; now.plan.By != ByCall {
		c.run = now
	} else if now != c.run {
		c.run = newRun(Plan{})
	}
	return c
}

// fetch receives from the node.
func (c call) fetch(ctx context.Context, req *wire.ReceiveMessageRequest) ([]wire.Message, *wire.Error) {
	resp, err := c.node.Do(ctx, req)
	if err != nil {
		return nil, err
	}
	return resp.(*wire.ReceiveMessageResponse).Messages, nil
}

// receiveByMessage leaves out of the response the messages that are lost or held back. The others are not affected, because it is a matter
// of timing which messages share a response.
func (c call) receiveByMessage(ctx context.Context, req *wire.ReceiveMessageRequest) ([]wire.Message, *wire.Error) {
	next := *req
	for range 2 { // the second round looks for successors of messages that were held back
		found, err := c.fetch(ctx, &next)
		if err != nil {
			return nil, err
		}

		switch got, anyLost := c.afterWait().withhold(ctx, found); {
		case len(got) > 0:
			return got, nil
		case anyLost:
			return nil, errLost()
		case len(found) == 0:
			return c.takeHeld(ctx, req), nil
		}
		next.WaitTimeSeconds = wire.Int(0)
	}
	return c.takeHeld(ctx, req), nil
}

// withhold injects the faults lost and reordered, and returns the remaining messages. In a FIFO queue, a lost message takes the rest of its
// group with it.
func (c call) withhold(ctx context.Context, found []wire.Message) (got []wire.Message, anyLost bool) {
	isFIFO := wire.IsFIFO(c.queue)
	lostGroups := map[string]bool{}
	for _, message := range found {
		m := c.timelines.ByID(message.MessageID)
		group, _ := message.Attributes.Get("MessageGroupId")
		switch {
		case c.injectRedelivery(ctx, lost, m, lostDetail):
			anyLost = true
			lostGroups[group] = isFIFO
		case lostGroups[group]:
		case !isFIFO && c.inject(reordered, c.stored(m, 0), heldDetail):
			c.hold(message)
		default:
			got = append(got, message)
		}
	}
	return got, anyLost
}

// duplicate handles the fault twice for a message that a receive is about to return.
func (c call) duplicate(ctx context.Context, m *timeline.Message) {
	if c.plan.By == ByCall {
		c.confirmDuplicate(m)
	} else if !wire.IsFIFO(c.queue) && c.injectRedelivery(ctx, twice, m, twiceDetail) {
		c.owe(m, 2)
	}
}

const twiceDetail = "will be delivered again"

// owe makes a message undeletable until clients have received it at least this many more times.
func (in *Injector) owe(m *timeline.Message, deliveries int) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.owed[m] = max(in.owed[m], deliveries)
}

// injectRedelivery is inject for the faults that cost a message a delivery. A message gets only the first of them that it draws, and none
// that would move it to the dead-letter queue.
func (c call) injectRedelivery(ctx context.Context, k kind, m *timeline.Message, detail string) bool {
	t := c.stored(m, 0)
	costly := []kind{lost, twice, undeleted}
	if first := slices.IndexFunc(costly, func(k kind) bool { return c.draws(k, t) }); first < 0 || costly[first].name != k.name {
		return false
	}

	policy, err := wire.ParseRedrivePolicy(c.attribute(ctx, wire.AttrRedrivePolicy))
	isLastReceive := err == nil && c.timelines.State(m).Receives >= int(policy.MaxReceiveCount)
	return !isLastReceive && c.record(k, t, detail)
}

// waits reports whether a receive is a long poll, which finds all messages.
func (c call) waits(ctx context.Context, req *wire.ReceiveMessageRequest) bool {
	return c.seconds(ctx, req.WaitTimeSeconds, wire.AttrReceiveMessageWaitTime) > 0
}

// seconds returns a request's parameter, or else the queue attribute that is its default.
func (c call) seconds(ctx context.Context, parameter wire.OptInt, attribute string) int32 {
	if parameter.Set {
		return parameter.Value
	}
	n, _ := strconv.ParseInt(c.attribute(ctx, attribute), 10, 32)
	return int32(n)
}

// attribute returns an attribute of the queue, or "" if there is none.
func (c call) attribute(ctx context.Context, name string) string {
	resp, err := c.node.Do(ctx, &wire.GetQueueAttributesRequest{QueueRef: wire.QueueRef{Name: c.queue}})
	if err != nil {
		return ""
	}
	text, _ := resp.(*wire.GetQueueAttributesResponse).Attributes.Get(name)
	return text
}

// hold keeps a received message for a later receive.
func (c call) hold(m wire.Message) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.held[c.queue] = append(c.held[c.queue], m)
}

// takeHeld returns the messages that were held back and are still available, latest first, and restarts their visibility timeouts.
func (c call) takeHeld(ctx context.Context, req *wire.ReceiveMessageRequest) (got []wire.Message) {
	c.mu.Lock()
	holds := len(c.held[c.queue]) > 0
	c.mu.Unlock()
	if !holds || c.attribute(ctx, wire.AttrPaused) != "" {
		return nil
	}

	for len(got) < int(req.MaxNumberOfMessages.Or(1)) {
		c.mu.Lock()
		held := c.held[c.queue]
		if len(held) == 0 {
			c.mu.Unlock()
			break
		}
		m := held[len(held)-1]
		c.held[c.queue] = held[:len(held)-1]
		c.mu.Unlock()

		if c.hide(ctx, m.ReceiptHandle, c.seconds(ctx, req.VisibilityTimeout, wire.AttrVisibilityTimeout)) {
			got = append(got, m)
		}
	}
	return got
}
