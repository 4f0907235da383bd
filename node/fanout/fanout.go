// Package fanout does the work of topics that needs a message's plaintext: it evaluates filter policies when a message is published, and
// builds the envelope when it is received. It runs on the node that serves the request, above encryption, so no replica reads a message.
package fanout

import (
	"context"
	"slices"
	"sync"

	"sqsd/wire"
	"sqsd/wire/filter"
)

// Backend is a [wire.Backend] that adds filters and envelopes to another one. The zero value needs only Next.
type Backend struct {
	Next wire.Backend

	mu      sync.Mutex
	filters map[string]*filterSet // cached filters by topic name; a topic without an entry is assumed to have none
	bytes   int                   // approximate size of the cached policies
}

// filterSet is a parsed [wire.FiltersResponse].
type filterSet struct {
	digest   uint64
	policies []*filter.Policy
	onBody   []bool
	bytes    int
}

const (
	// maxCachedBytes limits the size of the cache. After an eviction, a topic's next Publish needs one extra round trip.
	maxCachedBytes = 16 << 20
	// maxRounds limits the attempts of a Publish whose topic's filters keep changing.
	maxRounds = 5
)

// Do implements wire.Backend.
func (b *Backend) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	if publish, ok := req.(*wire.PublishRequest); ok {
		return b.publish(ctx, publish)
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
func (b *Backend) publish(ctx context.Context, req *wire.PublishRequest) (wire.Response, *wire.Error) {
	filters := b.cached(req.Name)
	for range maxRounds {
		resp, err := b.Next.Do(ctx, filters.apply(req))
		current, isStale := resp.(*wire.FiltersResponse)
		if !isStale {
			return resp, err
		}
		if filters, err = parse(current); err != nil {
			return nil, err
		}
		b.store(req.Name, filters)
	}
	return nil, wire.Errorf(wire.ServiceUnavailable, "The topic's filter policies keep changing. The message was not published; retry.")
}

func (b *Backend) cached(topic string) *filterSet {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.filters[topic]
}

func (b *Backend) store(topic string, filters *filterSet) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if old := b.filters[topic]; old != nil {
		b.bytes -= old.bytes
	}
	if b.bytes += filters.bytes; b.filters == nil || b.bytes > maxCachedBytes {
		b.filters, b.bytes = map[string]*filterSet{}, filters.bytes
	}
	b.filters[topic] = filters
}

func parse(resp *wire.FiltersResponse) (*filterSet, *wire.Error) {
	s := &filterSet{digest: resp.Digest, bytes: wire.MaxTopicNameLength}
	for _, f := range resp.Filters {
		p, err := filter.Parse(f.Policy)
		if err != nil {
			return nil, wire.Errorf(wire.ServiceUnavailable, "This node cannot evaluate a filter policy of the topic: %v. Upgrade it.", err)
		}
		s.policies, s.onBody, s.bytes = append(s.policies, p), append(s.onBody, f.OnBody), s.bytes+len(f.Policy)
	}
	return s, nil
}

// apply returns a copy of a request that lists the filters which reject each message.
func (s *filterSet) apply(req *wire.PublishRequest) *wire.PublishRequest {
	if s == nil || len(s.policies) == 0 {
		return req
	}
	filtered := *req
	filtered.Filters, filtered.Entries = s.digest, slices.Clone(req.Entries)
	for i := range filtered.Entries {
		e, inputs := &filtered.Entries[i], map[bool]any{}
		for j, p := range s.policies {
			onBody := s.onBody[j]
			if _, decoded := inputs[onBody]; !decoded {
				inputs[onBody] = e.FilterInput(onBody)
			}
			if !p.Matches(inputs[onBody]) {
				e.Excluded = append(e.Excluded, uint32(j))
			}
		}
	}
	return &filtered
}
