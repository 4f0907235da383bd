package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/cmd/sqsd/internal/queuefile"
	"sqsd/wire"
)

// This file implements provision.Server on the node's backend, as far as startup needs it.

// do retries a request until it succeeds, fails permanently or for a final reason, or ctx ends. Every request here is idempotent.
func (f *queueFileLoader) do(ctx context.Context, req wire.Request, final ...wire.Reason) (wire.Response, error) {
	for {
		resp, err := f.try(ctx, req, final...)
		if !errors.Is(err, copies.ErrTryAgain) {
			return resp, err
		}
	}
}

// try makes one attempt of do. After a temporary failure it pauses, and returns [copies.ErrTryAgain].
func (f *queueFileLoader) try(ctx context.Context, req wire.Request, final ...wire.Reason) (wire.Response, error) {
	resp, err := f.backend.Do(ctx, req)
	switch {
	case err == nil:
		return resp, nil
	case err.Code.SenderFault() && err.Code != wire.QueueDeletedRecently && err.Code != wire.RequestThrottled,
		slices.Contains(final, err.Reason()):
		return nil, err
	case !f.waiting:
		f.waiting = true
		r := req.Resource()
		f.logger.Info("cannot create the queues from the queue file yet; retrying", r.Kind.String(), r.Name, "reason", err)
	}

	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(againAfter):
		return nil, copies.ErrTryAgain
	}
}

func hasCode(err error, code wire.Code) bool {
	rejected, ok := errors.AsType[*wire.Error](err)
	return ok && rejected.Code == code
}

// pairs returns the attributes or tags that a request reads.
func (f *queueFileLoader) pairs(ctx context.Context, req wire.Request) (wire.Pairs, error) {
	resp, err := f.do(ctx, req)
	switch resp := resp.(type) {
	case *wire.GetQueueAttributesResponse:
		return resp.Attributes, nil
	case *wire.ListQueueTagsResponse:
		return resp.Tags, nil
	case *wire.PairsResponse:
		return resp.Pairs, nil
	}
	return nil, err
}

func (f *queueFileLoader) AtOnce() int { return 1 }

func (f *queueFileLoader) Get(ctx context.Context, id queuefile.ID, withTags bool) (_ *queuefile.Definition, err error) {
	var attributes, tags wire.Request
	switch q, topic := (wire.QueueRef{QueueURL: id.Queue, Name: id.Queue}), (wire.TopicRef{Name: id.Topic}); {
	case id.IsQueue():
		attributes, tags = &wire.GetQueueAttributesRequest{QueueRef: q}, &wire.ListQueueTagsRequest{QueueRef: q}
	case id.IsTopic():
		attributes, tags = &wire.GetTopicAttributesRequest{TopicRef: topic}, &wire.ListTopicTagsRequest{TopicRef: topic}
	default:
		if err := f.listSubscriptions(ctx, topic); err != nil || f.subscriptionIDs[id.Topic][id.Queue] == "" {
			return nil, err
		}
		ref := wire.SubscriptionRef{TopicRef: topic, ID: f.subscriptionIDs[id.Topic][id.Queue]}
		attributes = &wire.GetSubscriptionAttributesRequest{SubscriptionRef: ref}
	}

	d := &queuefile.Definition{ID: id}
	if d.Attributes, err = f.pairs(ctx, attributes); err == nil && withTags && tags != nil {
		d.Tags, err = f.pairs(ctx, tags)
	}
	if hasCode(err, wire.QueueDoesNotExist) || hasCode(err, wire.NotFound) {
		return nil, nil
	}
	if id.IsQueue() {
		d.ResolveExtensions()
	}
	return d, err
}

// listSubscriptions fills in the subscriptionIDs of a topic, once.
func (f *queueFileLoader) listSubscriptions(ctx context.Context, topic wire.TopicRef) error {
	if f.subscriptionIDs[topic.Name] != nil {
		return nil
	}

	ids := map[string]string{}
	for next := (wire.PageRequest{Size: wire.Int(wire.TopicPageSize)}); ; {
		resp, err := f.do(ctx, &wire.ListSubscriptionsByTopicRequest{TopicRef: topic, PageRequest: next})
		if err != nil {
			return err
		}

		page := resp.(*wire.Page)
		for _, key := range page.Keys {
			_, id, endpoint := wire.ParseSubscriptionKey(key)
			_, _, name, _ := wire.ParseARN(endpoint)
			ids[name] = id
		}

		next.After = page.Next
		if page.Next == "" {
			f.subscriptionIDs[topic.Name] = ids
			return nil
		}
	}
}

func (f *queueFileLoader) Create(ctx context.Context, d *queuefile.Definition) error {
	if f.rules.Enforcement != copies.Unenforced {
		if err := f.file.Account.CheckRestrictions(d.Resource(), d.Get(wire.AttrPolicy)); err != nil {
			return fmt.Errorf("its Policy: %w", err)
		}
	}

	var req wire.Request
	switch {
	case d.IsQueue():
		req = &wire.CreateQueueRequest{QueueName: d.Queue, Attributes: d.Attributes, Tags: d.Tags}
	case d.IsTopic():
		req = &wire.CreateTopicRequest{Name: d.Topic, Attributes: d.Attributes, Tags: d.Tags}
	default:
		req, _ = d.SubscribeRequest(f.file.Account) // the file is validated
	}

	_, err := f.do(ctx, req, wire.ReasonQueueQuota) // the rest of the file must not wait for one prefix
	if hasCode(err, wire.QueueNameExists) {         // another node has created it, and added its grants
		return nil
	}
	return err
}

// Update sets attributes of a queue. Startup changes nothing else.
func (f *queueFileLoader) Update(ctx context.Context, change *queuefile.Definition) error {
	send := f.do
	if _, isGrant := change.Attributes.Get(wire.AttrPolicy); isGrant { // the editor retries, from the latest policy
		send = f.try
	}

	ref := wire.QueueRef{QueueURL: change.Queue, Name: change.Queue}
	_, err := send(ctx, &wire.SetQueueAttributesRequest{QueueRef: ref, Attributes: change.Attributes})
	return err
}
