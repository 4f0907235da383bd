package testserver

import (
	"context"

	"sqsd/node"
	"sqsd/wire"
)

// ChangeWithoutBackoff implements chaos.Node. No request skips a queue's retry backoff, so it switches the backoff off around the change.
// The three commands share a log entry, which keeps other requests and long polls from seeing the queue without its backoff.
func (in *instance) ChangeWithoutBackoff(ctx context.Context, req *wire.ChangeMessageVisibilityRequest) (err *wire.Error) {
	e, hasBackoff := in.engine, false
	submit := func(req wire.Request, done func(node.Result)) { e.replica.Submit(&node.Call{Request: req, Done: done}) }
	setTag := func(value string) {
		submit(&wire.TagQueueRequest{QueueRef: req.QueueRef, Tags: wire.Pairs{{Name: wire.RetryBackoffTag, Value: value}}}, func(node.Result) {})
	}
	e.enter(func() {
		var tag string
		submit(&wire.ListQueueTagsRequest{QueueRef: req.QueueRef}, func(r node.Result) {
			if listed, ok := r.Response.(*wire.ListQueueTagsResponse); ok {
				tag, hasBackoff = listed.Tags.Get(wire.RetryBackoffTag)
			}
		})
		if e.work(); hasBackoff {
			setTag("off")
			submit(req, func(r node.Result) { err = r.Err })
			setTag(tag)
		}
	})
	if !hasBackoff {
		_, err = in.Do(ctx, req)
	}
	return err
}
