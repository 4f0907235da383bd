package fanout

import (
	"cmp"
	"context"

	"sqsd/wire"
	"sqsd/wire/filter"
)

// checkNewFilter rejects a filter policy that AWS rejects, unless its subscription already has it: earlier releases stored such policies,
// and programs repeat their Subscribe at every start. Validation cannot make that exception, and the state machine's results are frozen.
func (b *Backend) checkNewFilter(ctx context.Context, req wire.Request) *wire.Error {
	var text, id, endpoint string
	var isLenient bool
	switch req := req.(type) {
	case *wire.SubscribeRequest:
		endpoint = req.Endpoint
		isLenient = req.Lenient || req.ID != "" // only an import sets the ID
		text, _ = req.Attributes.Get(wire.AttrFilterPolicy)
	case *wire.SetSubscriptionAttributesRequest:
		id = req.ID
		isLenient = req.Lenient
		text, _ = req.Attributes.Get(wire.AttrFilterPolicy)
	}
	if text == "" {
		return nil
	}

	p, invalid := filter.Parse(text)
	if invalid == nil && !isLenient {
		invalid = p.CheckStrictly()
	}
	if invalid == nil {
		return nil
	}

	attributes, err := b.storedAttributes(ctx, wire.TopicRef{Name: req.Resource().Name}, id, endpoint)
	stored, _ := attributes.Get(wire.AttrFilterPolicy)
	failed := err != nil && err.Code != wire.NotFound
	if failed || filter.Equal(stored, text) || filter.Equal(filter.WithLegacyMember(stored), text) {
		return err
	}

	rejection := wire.Invalid("Attributes", "%s: %v.", wire.AttrFilterPolicy, invalid)
	if err != nil { // the caller may not be allowed to know
		return cmp.Or(wire.CheckTopicExists(ctx, b.Next, req), rejection)
	}
	return rejection
}

// keepDeliveryPolicy lets a client repeat a Subscribe with the completed delivery policy that it has read. The state machine compares it
// with the stored text.
func (b *Backend) keepDeliveryPolicy(ctx context.Context, req *wire.SubscribeRequest) {
	given, _ := req.Attributes.Get(wire.AttrDeliveryPolicy)
	if given == "" || req.ID != "" {
		return
	}

	attributes, _ := b.storedAttributes(ctx, wire.TopicRef{Name: req.Name}, "", req.Endpoint) // the Subscribe reports its own error
	stored, _ := attributes.Get(wire.AttrDeliveryPolicy)
	if wire.CompleteDeliveryPolicy(stored) == wire.CompleteDeliveryPolicy(given) {
		req.Attributes = req.Attributes.With(wire.AttrDeliveryPolicy, stored)
	}
}

// storedAttributes returns the attributes of the subscription with an ID or, if that is empty, with an endpoint.
func (b *Backend) storedAttributes(ctx context.Context, topic wire.TopicRef, id, endpoint string) (wire.Pairs, *wire.Error) {
	_, _, queue, _ := wire.ParseARN(endpoint)
	for next := (wire.PageRequest{Size: wire.Int(wire.TopicPageSize)}); id == ""; {
		resp, err := b.Next.Do(ctx, &wire.ListSubscriptionsByTopicRequest{TopicRef: topic, PageRequest: next})
		if err != nil {
			return nil, err
		}

		page := resp.(*wire.Page)
		for _, key := range page.Keys {
			_, listed, arn := wire.ParseSubscriptionKey(key)
			if _, _, name, _ := wire.ParseARN(arn); name == queue {
				id = listed
			}
		}
		next.After = page.Next
		if id == "" && page.Next == "" {
			return nil, nil
		}
	}

	resp, err := b.Next.Do(ctx, &wire.GetSubscriptionAttributesRequest{SubscriptionRef: wire.SubscriptionRef{TopicRef: topic, ID: id}})
	if err != nil {
		return nil, err
	}
	return resp.(*wire.PairsResponse).Pairs, nil
}
