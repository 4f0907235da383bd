package chaos

import (
	"context"
	"slices"

	"sqsd/wire"
)

func (c call) delete(ctx context.Context, req *wire.DeleteMessageRequest) (wire.Response, *wire.Error) {
	if err := c.rejection(); err != nil {
		return nil, err
	}
	if c.keeps(ctx, req.ReceiptHandle, 0) {
		return wire.Empty{}, nil
	}
	return c.node.Do(ctx, req)
}

// deleteBatch deletes those entries that do not suffer, and answers for all.
func (c call) deleteBatch(ctx context.Context, req *wire.DeleteMessageBatchRequest) (wire.Response, *wire.Error) {
	if err := c.rejection(); err != nil {
		return nil, err
	}
	answer, kept := &wire.BatchResponse{}, map[string]bool{}
	deleted := *req
	deleted.Entries = nil
	for i := range req.Entries {
		e := &req.Entries[i]
		c.failEntry(&e.Err, i)
		if kept[e.ID] = e.Err == nil && c.keeps(ctx, e.ReceiptHandle, i); !kept[e.ID] {
			deleted.Entries = append(deleted.Entries, *e)
		}
	}
	if len(deleted.Entries) > 0 {
		resp, err := c.node.Do(ctx, &deleted)
		if err != nil {
			return nil, err
		}
		answer = resp.(*wire.BatchResponse)
	}
	successful := answer.Successful
	answer.Successful = nil
	for i := range req.Entries {
		entry := wire.BatchResultEntry{ID: req.Entries[i].ID}
		if kept[entry.ID] || slices.Contains(successful, entry) {
			answer.Successful = append(answer.Successful, entry)
		}
	}
	return answer, nil
}

// keeps says whether a message stays though it is deleted. It is visible again then.
func (c call) keeps(ctx context.Context, handle string, entry int) bool {
	c.mu.Lock()
	_, isFirst := c.first[handle]
	delete(c.first, handle)
	c.mu.Unlock()
	if !isFirst || wire.IsFIFO(c.queue) || !c.suffers(undeleted, entry) || !c.release(ctx, handle) {
		return false
	}
	c.note(undeleted)
	return true
}
