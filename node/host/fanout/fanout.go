// Package fanout does the work of topics that needs a message's plaintext: it evaluates filter policies when a message is published, and
// builds the envelope when it is received. It runs on the node that serves the request, above encryption, so no replica reads a message.
package fanout

import (
	"context"
	"slices"
	"time"

	"sqsd/node/admission/flow"
	"sqsd/node/task/hook"
	"sqsd/wire"
	"sqsd/wire/filter"
)

// Backend is a [wire.Backend] that adds filters and envelopes to another one. The zero value needs only Next.
type Backend struct {
	Next  wire.Backend
	Hooks hook.Func // set only by the simulator
	// Elapsed returns the monotonic time. If it is nil, the filters of deleted topics stay cached until the cache is full, and the attempts
	// of a Publish do not count towards its deadline.
	Elapsed func() time.Duration

	cache filterCache
}

// filterSet is a parsed [wire.FiltersResponse]. It is immutable.
type filterSet struct {
	digest   uint64
	policies []*filter.Policy
	onBody   []bool
	paths    filter.Paths
	bytes    int // estimated memory
}

// maxAttempts limits the attempts of a Publish whose topic's filters keep changing.
const maxAttempts = 5

// Do implements wire.Backend.
func (b *Backend) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	if publish, ok := req.(*wire.PublishRequest); ok {
		return b.publish(ctx, publish)
	}
	if err := b.checkNewFilter(ctx, req); err != nil {
		return nil, err
	}
	if subscribe, ok := req.(*wire.SubscribeRequest); ok {
		b.keepDeliveryPolicy(ctx, subscribe)
	}

	resp, err := b.Next.Do(ctx, req)
	switch got := resp.(type) {
	case *wire.ReceiveMessageResponse:
		for i := range got.Messages {
			got.Messages[i].Unwrap()
		}
	case *wire.PeekResponse:
		for i := range got.Messages {
			if m := &got.Messages[i]; !m.Undecryptable {
				m.Message.Unwrap()
			}
		}
	}
	return resp, err
}

// publish evaluates the cached filters and submits the request. If the cache is stale, the shard returns the current filters instead of
// publishing, and publish retries with those.
//
// Only the shard's leader can authorize a request and check its size, and it does both before it returns filters. A request without a
// grant in the cache is therefore submitted as if the topic had no filters, and costs no evaluation if the leader rejects it.
func (b *Backend) publish(ctx context.Context, req *wire.PublishRequest) (resp wire.Response, err *wire.Error) {
	defer func() {
		if err == nil {
			return
		}
		isRejected := err.Code.SenderFault() && err.Code != wire.RequestThrottled
		// A client that always disconnects before its denial arrives must lose its grant too.
		if isRejected || ctx.Err() != nil {
			b.cache.revoke(req)
		}
	}()

	filters := b.cache.granted(req)
	if filters != nil && b.Hooks.Fires(hook.FilterMiss) {
		filters = nil
	}

	arrived := b.now() - req.Waited // all attempts share the request's clock
	for range maxAttempts {
		var filtered *wire.PublishRequest
		if filtered, err = filters.apply(ctx, req); err != nil {
			return nil, err
		}

		filtered.Waited = b.now() - arrived
		resp, err = b.Next.Do(ctx, filtered)
		current, isStale := resp.(*wire.FiltersResponse)
		if !isStale {
			return resp, err
		}

		if filters, err = b.adoptFilters(req, current); err != nil {
			return nil, err
		}
		req.Waited = b.now() - arrived
	}
	return nil, wire.ReasonFiltersChanging.Err()
}

func (b *Backend) now() time.Duration {
	if b.Elapsed == nil {
		return 0
	}
	return b.Elapsed()
}

// adoptFilters parses and caches the filters that the shard has returned.
func (b *Backend) adoptFilters(req *wire.PublishRequest, current *wire.FiltersResponse) (_ *filterSet, err *wire.Error) {
	filters := b.cache.filters(req.Name)
	if filters == nil || filters.digest != current.Digest {
		if filters, err = parse(current); err != nil {
			return nil, err
		}
	}

	b.cache.grant(req, filters, b.now())
	return filters, nil
}

func parse(resp *wire.FiltersResponse) (*filterSet, *wire.Error) {
	s := &filterSet{digest: resp.Digest}
	for _, f := range resp.Filters {
		p, err := filter.Parse(f.Policy)
		if err != nil {
			return nil, wire.ReasonUnsupportedFilter.Err(err)
		}
		s.policies = append(s.policies, p)
		s.onBody = append(s.onBody, f.OnBody)
		s.bytes += len(f.Policy) + p.Overhead()
	}
	s.paths = filter.PathsOf(s.policies...)
	return s, nil
}

// inputBytes returns the size of the text that the filters read.
func (s *filterSet) inputBytes(req *wire.PublishRequest) int {
	bytes := req.Size()
	if !slices.Contains(s.onBody, true) {
		for i := range req.Entries {
			bytes -= len(req.Entries[i].MessageBody)
		}
	}
	if slices.ContainsFunc(s.policies, (*filter.Policy).IsLegacy) {
		return 2 * bytes // each set of rules decodes it
	}
	return bytes
}

// apply returns a copy of a request that lists the filters which reject each message.
func (s *filterSet) apply(ctx context.Context, req *wire.PublishRequest) (*wire.PublishRequest, *wire.Error) {
	if s == nil || len(s.policies) == 0 {
		return req, nil
	}

	memory, err := flow.ClientOf(ctx).AdmitFiltersAfter(ctx, req.Waited, req.Resource().Key(), s.inputBytes(req))
	if err != nil {
		return nil, err
	}
	defer memory.Release()

	filtered := *req
	filtered.Filters = s.digest
	filtered.Entries = slices.Clone(req.Entries)
	for i := range filtered.Entries {
		e := &filtered.Entries[i]
		inputs := wire.FilterInputs{Entry: e, Paths: s.paths}
		for j := 0; j < len(s.policies) && ctx.Err() == nil; j++ {
			if p := s.policies[j]; !inputs.For(p, s.onBody[j]).Matches(ctx, p) {
				e.Excluded = append(e.Excluded, uint32(j))
			}
		}
	}

	if ctx.Err() != nil {
		return nil, wire.ReasonFilteringCanceled.Err()
	}
	return &filtered, nil
}
