package chaos

import (
	"context"

	"sqsd/wire"
)

func (c call) changeVisibility(ctx context.Context, req *wire.ChangeMessageVisibilityRequest) (wire.Response, *wire.Error) {
	if err := c.rejection(c.handled(req.ReceiptHandle, 0)); err != nil {
		return nil, err
	}
	defer c.releaseIfOwed(ctx, req.ReceiptHandle)
	return c.node.Do(ctx, req)
}

func (c call) changeVisibilityBatch(ctx context.Context, req *wire.ChangeMessageVisibilityBatchRequest) (wire.Response, *wire.Error) {
	if err := c.rejection(wholeCall); err != nil {
		return nil, err
	}
	for i := range req.Entries {
		e := &req.Entries[i]
		c.failEntry(&e.Err, c.handled(e.ReceiptHandle, i))
		defer c.releaseIfOwed(ctx, e.ReceiptHandle)
	}
	return c.node.Do(ctx, req)
}

// countDeliveries notes that a client has got messages, and makes those visible again that must be delivered once more.
func (in *Injector) countDeliveries(ctx context.Context, messages []wire.Message) {
	for i := range messages {
		m := in.timelines.ByID(messages[i].MessageID)
		in.mu.Lock()
		in.owed[m]--
		if in.owed[m] <= 0 {
			delete(in.owed, m)
		}
		in.mu.Unlock()
		in.releaseIfOwed(ctx, messages[i].ReceiptHandle)
	}
}

// releaseIfOwed keeps a message visible while a duplicate delivery is due, whatever its consumer does.
func (in *Injector) releaseIfOwed(ctx context.Context, handle string) {
	m := in.timelines.ByHandle(handle)
	in.mu.Lock()
	isOwed := in.owed[m] > 0
	in.mu.Unlock()
	if isOwed {
		in.release(ctx, handle)
	}
}

// release makes a message visible now. A duplicate is not the retry of a failed delivery, so it does not wait for the retry backoff.
func (in *Injector) release(ctx context.Context, handle string) bool {
	return in.change(ctx, handle, 0, wire.VisibilityExact)
}

// hide changes the visibility timeout of a message, which any retry backoff follows.
func (in *Injector) hide(ctx context.Context, handle string, seconds int32) bool {
	if seconds == 0 {
		return in.change(ctx, handle, 0, "")
	}
	// The queue may treat a change without a mode as a retry. The first mode sets the timeout, and the second adds the backoff.
	return in.change(ctx, handle, seconds, wire.VisibilityExact) && in.change(ctx, handle, seconds, wire.VisibilityExtend)
}

// change runs a visibility change that is part of a fault. It fails if the message is gone or was received again.
func (in *Injector) change(ctx context.Context, handle string, seconds int32, mode wire.VisibilityMode) (ok bool) {
	m := in.timelines.ByHandle(handle)
	if m == nil {
		return false
	}

	req := mode.Request(wire.QueueRef{Name: in.timelines.State(m).Queue}, handle, seconds)
	in.timelines.Muted(m, func() {
		resp, err := in.node.Do(ctx, req)
		ok = err == nil && len(resp.(*wire.BatchResponse).Failed) == 0
	})
	return ok
}
