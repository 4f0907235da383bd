package chaos

import (
	"context"
	"slices"

	"sqsd/cmd/sqsd/internal/testserver/timeline"
	"sqsd/wire"
)

func (c call) send(ctx context.Context, req *wire.SendMessageRequest) (wire.Response, *wire.Error) {
	if err := c.rejection(c.unsent(req.MessageBody, 0)); err != nil {
		return nil, err
	}
	resp, err := c.node.Do(ctx, req)
	if err == nil {
		c.resend(ctx, new(*req), resp.(*wire.SendMessageResponse).MessageID, 0)
	}
	return resp, err
}

func (c call) sendBatch(ctx context.Context, req *wire.SendMessageBatchRequest) (wire.Response, *wire.Error) {
	if err := c.rejection(wholeCall); err != nil {
		return nil, err
	}

	// A FIFO queue rejects a whole batch that has a failed entry, so the node gets only the others. Later entries of the same group fail too,
	// because a retry would otherwise put the group out of order.
	rest := *req
	rest.Entries = nil
	failedGroups := map[string]bool{}
	var failed []wire.BatchResultError
	for i, e := range req.Entries {
		fails := c.failEntry(&e.Err, c.unsent(e.MessageBody, i))
		if !wire.IsFIFO(c.queue) || (!fails && !failedGroups[e.MessageGroupID]) {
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
		c.resend(ctx, &wire.SendMessageRequest{QueueRef: req.QueueRef, NewMessage: req.Entries[i].NewMessage}, sent.MessageID, i)
	}
	return result, nil
}

func (c call) publish(ctx context.Context, req *wire.PublishRequest) (wire.Response, *wire.Error) {
	t := wholeCall
	if !req.Batch {
		t = c.unsent(req.Entries[0].MessageBody, 0)
	}
	if err := c.rejection(t); err != nil {
		return nil, err
	}

	rest := *req
	rest.Entries = nil
	failedGroups := map[string]bool{}
	var kept []int
	for i, e := range req.Entries {
		var err *wire.Error
		if (req.Batch && c.failEntry(&err, c.unsent(e.MessageBody, i))) || (wire.IsFIFO(c.queue) && failedGroups[e.MessageGroupID]) {
			failedGroups[e.MessageGroupID] = true // as in sendBatch
			continue
		}
		rest.Entries = append(rest.Entries, e)
		kept = append(kept, i)
	}

	resp, err := c.node.Do(ctx, &rest)
	if err != nil {
		return nil, err
	}

	all := make([]wire.SendMessageResponse, len(req.Entries))
	for n, m := range resp.(*wire.PublishResponse).Messages {
		i := kept[n]
		all[i] = m
		if !c.resend(ctx, &wire.PublishRequest{TopicRef: req.TopicRef, Entries: req.Entries[i : i+1]}, m.MessageID, i) {
			c.resendCopies(ctx, req.Entries[i].NewMessage, m.MessageID)
		}
	}
	return &wire.PublishResponse{Messages: all}, nil
}

// resend injects the fault resent into the message that just got an ID, if that is aimed or drawn, and reports whether it did. again sends
// or publishes only that message.
func (c call) resend(ctx context.Context, again wire.Request, id string, entry int) bool {
	original := c.timelines.ByID(id)
	if wire.IsFIFO(c.queue) || original == nil {
		return false
	}

	t := c.stored(original, entry)
	aimed := c.takeAim(storeTwice, c.place) != nil
	if !aimed && !c.draws(resent, t) {
		return false
	}

	again.By().Attempt = wire.Attempt{} // or the node would recognize a retry
	duplicate := c.timelines.Resend(c.resource(), bodiesOf(again)[0], fault(resent.name, "copy of "+timeline.ShortID(id)), func() {
		c.node.Do(context.WithoutCancel(ctx), again)
	})
	newID := c.timelines.State(duplicate).ID
	if newID == "" { // the queue or topic was deleted
		return false
	}

	if detail := "stored again as " + timeline.ShortID(newID); aimed {
		c.recordAimed(original, resent.name, c.place, detail)
	} else {
		c.record(resent, t, detail)
	}
	return true
}

// resendCopies duplicates the copies of a published message whose queues are aimed at. A duplicate has the same envelope, as when SNS
// sends a copy twice.
func (c call) resendCopies(ctx context.Context, content wire.NewMessage, publishedID string) {
	if wire.IsFIFO(c.queue) {
		t, _ := c.timelines.Timeline(publishedID)
		if slices.ContainsFunc(t.Events, func(e timeline.Event) bool { return e.Kind == timeline.Deduplicated }) {
			return // the copies are those of an earlier call
		}
		content.MessageGroupID, content.MessageDeduplicationID = "", "" // a standard queue gets neither
	}

	c.run = newRun(Plan{}) // no seeded faults: the published message has drawn them
	c.kind = wire.QueueKind
	for _, m := range c.timelines.InQueues(publishedID) {
		c.queue, content.MessageSystemAttributes = c.timelines.Destination(m)
		c.resend(ctx, &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: c.queue}, NewMessage: content}, c.timelines.State(m).ID, 0)
	}
}
