package chaos

import (
	"context"
	"slices"

	"sqsd/cmd/sqsd/internal/testserver/timeline"
	"sqsd/wire"
)

func (c call) send(ctx context.Context, req *wire.SendMessageRequest) (wire.Response, *wire.Error) {
	if err := c.rejection(c.unsent(c.queue, req.MessageBody, 0)); err != nil {
		return nil, err
	}
	resp, err := c.node.Do(ctx, req)
	if err == nil {
		c.storeAgain(ctx, &req.QueueRef, &req.NewMessage, resp.(*wire.SendMessageResponse).MessageID, 0)
	}
	return resp, err
}

func (c call) sendBatch(ctx context.Context, req *wire.SendMessageBatchRequest) (wire.Response, *wire.Error) {
	if err := c.rejection(wholeCall); err != nil {
		return nil, err
	}
	// A FIFO queue rejects a whole batch that has a failed entry, so the node gets only the others. Later entries of the same group fail too,
	// because a retry would otherwise put the group out of order.
	rest, failedGroups := *req, map[string]bool{}
	rest.Entries = nil
	var failed []wire.BatchResultError
	for i, e := range req.Entries {
		fails := c.failEntry(&e.Err, c.unsent(c.queue, e.MessageBody, i))
		if !wire.IsFIFO(c.queue) || !fails && !failedGroups[e.MessageGroupID] {
			rest.Entries = append(rest.Entries, e)
			continue
		}
		failedGroups[e.MessageGroupID] = true
		failed = append(failed, wire.BatchResultError{ID: e.ID, Code: errEntry().Code.Query(), Message: errEntry().Text})
	}
	resp, err := c.node.Do(ctx, &rest)
	if err != nil {
		return nil, err
	}
	result := resp.(*wire.SendMessageBatchResponse)
	result.Failed = append(result.Failed, failed...)
	for _, sent := range result.Successful {
		i := slices.IndexFunc(req.Entries, func(e wire.SendMessageBatchEntry) bool { return e.ID == sent.ID })
		c.storeAgain(ctx, &req.QueueRef, &req.Entries[i].NewMessage, sent.MessageID, i)
	}
	return result, nil
}

// storeAgain injects the fault resent into a message that was just stored under an ID, if that is aimed or drawn.
func (c call) storeAgain(ctx context.Context, queue *wire.QueueRef, content *wire.NewMessage, id string, entry int) {
	original := c.timelines.ByID(id)
	if wire.IsFIFO(c.queue) || original == nil {
		return
	}
	t := c.stored(original, entry)
	aimed := c.takeAim(storeTwice, c.place) != nil
	if !aimed && !c.draws(resent, t) {
		return
	}
	again := &wire.SendMessageRequest{QueueRef: *queue, NewMessage: *content}
	again.Attempt = wire.Attempt{} // or the node would recognize a retry
	copied := c.timelines.Copy(c.queue, content.MessageBody, fault(resent.name, "copy of "+timeline.ShortID(id)), func() {
		c.node.Do(context.WithoutCancel(ctx), again)
	})
	copyID := c.timelines.State(copied).ID
	if copyID == "" { // the queue was deleted
		return
	}
	if detail := "stored again as " + timeline.ShortID(copyID); aimed {
		c.recordAimed(original, resent.name, c.place, detail)
	} else {
		c.record(resent, t, detail)
	}
}

// publish injects faults into a Publish. They concern the call, because a message has a timeline only once a queue has it.
func (c call) publish(ctx context.Context, req *wire.PublishRequest) (wire.Response, *wire.Error) {
	if err := c.rejection(wholeCall); err != nil {
		return nil, err
	}
	rest, failedGroups := *req, map[string]bool{}
	rest.Entries = nil
	var kept []int
	for i, e := range req.Entries {
		if req.Batch && c.inject(partial, target{entry: i}, "") || wire.IsFIFO(c.queue) && failedGroups[e.MessageGroupID] {
			failedGroups[e.MessageGroupID] = true // as in sendBatch
			continue
		}
		rest.Entries, kept = append(rest.Entries, e), append(kept, i)
	}
	resp, err := c.node.Do(ctx, &rest)
	if err != nil {
		return nil, err
	}
	all := make([]wire.SendMessageResponse, len(req.Entries))
	for i, m := range resp.(*wire.PublishResponse).Messages {
		all[kept[i]] = m
	}
	return &wire.PublishResponse{Messages: all}, nil
}
