package chaos

import (
	"context"
	"slices"

	"sqsd/cmd/sqsd/internal/testserver/timeline"
	"sqsd/wire"
)

func (c call) delete(ctx context.Context, req *wire.DeleteMessageRequest) (wire.Response, *wire.Error) {
	if err := c.rejection(c.handled(req.ReceiptHandle, 0)); err != nil {
		return nil, err
	}
	if c.ignoresDelete(ctx, req.ReceiptHandle, 0) {
		return wire.Empty{}, nil
	}
	return c.node.Do(ctx, req)
}

// deleteBatch forwards the entries whose deletes are not ignored, and responds for all.
func (c call) deleteBatch(ctx context.Context, req *wire.DeleteMessageBatchRequest) (wire.Response, *wire.Error) {
	if err := c.rejection(wholeCall); err != nil {
		return nil, err
	}

	rest := *req
	rest.Entries = nil
	ignored := map[string]bool{}
	for i, e := range req.Entries {
		c.failEntry(&e.Err, c.handled(e.ReceiptHandle, i))
		ignored[e.ID] = e.Err == nil && c.ignoresDelete(ctx, e.ReceiptHandle, i)
		if !ignored[e.ID] {
			rest.Entries = append(rest.Entries, e)
		}
	}

	resp, err := c.node.Do(ctx, &rest)
	if err != nil {
		return nil, err
	}

	// The ignored entries are reported as deleted too, in the order of the request.
	result := resp.(*wire.BatchResponse)
	deleted := result.Successful
	result.Successful = nil
	for _, e := range req.Entries {
		if entry := (wire.BatchResultEntry{ID: e.ID}); ignored[e.ID] || slices.Contains(deleted, entry) {
			result.Successful = append(result.Successful, entry)
		}
	}
	return result, nil
}

// ignoresDelete reports whether a delete is acknowledged without effect. The message is then visible.
func (c call) ignoresDelete(ctx context.Context, handle string, entry int) bool {
	m := c.timelines.ByHandle(handle)
	c.mu.Lock()
	isFirst := c.first[handle]
	isOwed := c.owed[m] > 0
	delete(c.first, handle)
	c.mu.Unlock()

	const detail = "delete acknowledged, but ignored"
	switch t := c.stored(m, entry); {
	case wire.IsFIFO(c.queue) || c.timelines.State(m).Queue != c.queue:
		return false
	case isOwed:
		c.timelines.Add(m, timeline.Event{Kind: timeline.DeleteIgnored, Detail: "(a duplicate is due)"})
		return c.release(ctx, handle)
	case c.plan.By == ByCall:
		return isFirst && c.draws(undeleted, t) && c.release(ctx, handle) && c.record(undeleted, t, detail)
	default:
		return c.injectRedelivery(ctx, undeleted, m, detail) && c.release(ctx, handle)
	}
}
