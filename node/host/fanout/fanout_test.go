package fanout

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsd/wire"
	"sqsd/wire/cache"
)

const arnPrefix, simplePolicy = "arn:aws:sqs:us-east-1:000000000000:", `{"k":["a"]}`

// leader serves a topic to which queue "old" subscribes with a filter policy.
type leader struct {
	policy    string
	err       *wire.Error // the response to a Publish, if set
	evaluated []bool      // whether each Publish had the results of filters
}

func (l *leader) Do(_ context.Context, req wire.Request) (wire.Response, *wire.Error) {
	switch req := req.(type) {
	case *wire.PublishRequest:
		if l.evaluated = append(l.evaluated, req.Filters != 0); l.err == nil && req.Filters == 0 {
			return &wire.FiltersResponse{Digest: 1, Filters: []wire.Filter{{Policy: l.policy, OnBody: true}}}, nil
		}
	case *wire.ListSubscriptionsByTopicRequest:
		if req.After == "" {
			return &wire.Page{Next: "second page"}, nil
		}
		return &wire.Page{Keys: []string{wire.SubscriptionKey("t", "id", arnPrefix+"old")}}, nil
	case *wire.GetSubscriptionAttributesRequest:
		return &wire.PairsResponse{Pairs: wire.Pairs{{Name: wire.AttrFilterPolicy, Value: l.policy}}}, nil
	}
	return nil, l.err
}

func newPublish() *wire.PublishRequest {
	req := &wire.PublishRequest{Entries: []wire.PublishEntry{{NewMessage: wire.NewMessage{MessageBody: `{"k":"a"}`}, Size: 9}}}
	req.Name, req.Identity, req.Access = "t", "key", &wire.Access{Allowed: true}
	return req
}

// afterOnePublish returns a backend that has cached the filters.
func afterOnePublish(t *testing.T) (*Backend, *leader) {
	l := &leader{policy: simplePolicy}
	b := &Backend{Next: l}
	b.Do(t.Context(), newPublish())
	l.wantEvaluated(t, false, true)
	return b, l
}

func (l *leader) wantEvaluated(t *testing.T, want ...bool) {
	t.Helper()
	if !slices.Equal(l.evaluated, want) {
		t.Errorf("requests with evaluated filters: got %v, want %v", l.evaluated, want)
	}
	l.evaluated = nil
}

func TestFiltersAreNotEvaluatedBeforeLeaderAcceptsPublish(t *testing.T) {
	for name, change := range map[string]func(*wire.PublishRequest){
		"unsigned":        func(r *wire.PublishRequest) { r.Identity = "" },
		"other key":       func(r *wire.PublishRequest) { r.Identity = "other" },
		"other address":   func(r *wire.PublishRequest) { r.Access.Address = netip.IPv6Loopback() },
		"lost its policy": func(r *wire.PublishRequest) { r.Access.Allowed = false },
		"too large": func(r *wire.PublishRequest) {
			r.Entries = append(r.Entries, wire.PublishEntry{Size: wire.DefaultTopicMessageSize})
		},
	} {
		t.Run(name, func(t *testing.T) {
			b, l := afterOnePublish(t)
			req := newPublish()
			change(req)
			l.err = wire.Errorf(wire.AccessDenied, "rejected")
			b.Do(t.Context(), req)
			l.wantEvaluated(t, false)
		})
	}
}

func TestKnownPublisherNeedsOneRoundTrip(t *testing.T) {
	b, l := afterOnePublish(t)
	req := newPublish()
	req.Entries[0].Size = wire.DefaultTopicMessageSize
	b.Do(t.Context(), req)
	l.wantEvaluated(t, true)
}

func TestRejectionRevokesGrantButOverloadDoesNot(t *testing.T) {
	for code, keepsGrant := range map[wire.Code]bool{
		wire.AccessDenied: false, wire.InvalidParameterValue: false, wire.ServiceUnavailable: true, wire.RequestThrottled: true,
	} {
		b, l := afterOnePublish(t)
		l.err = wire.Errorf(code, "rejected")
		b.Do(t.Context(), newPublish())
		b.Do(t.Context(), newPublish())
		l.wantEvaluated(t, true, keepsGrant)
	}
}

func TestCanceledPublishIsNotSubmitted(t *testing.T) {
	b, l := afterOnePublish(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := b.Do(ctx, newPublish()); err == nil {
		t.Error("the Publish succeeded")
	}
	l.wantEvaluated(t)
}

// slowLeader takes a second for each attempt, after which its filters have changed.
type slowLeader struct {
	now    time.Duration
	waited []time.Duration
}

func (l *slowLeader) Do(_ context.Context, req wire.Request) (wire.Response, *wire.Error) {
	l.now, l.waited = l.now+time.Second, append(l.waited, req.By().Waited/time.Second)
	return &wire.FiltersResponse{Digest: uint64(l.now), Filters: []wire.Filter{{Policy: simplePolicy}}}, nil
}

func TestPublishWaitTimeAccumulatesAcrossRoundTrips(t *testing.T) {
	l, req := &slowLeader{now: time.Hour}, newPublish()
	req.Waited = 3 * time.Second
	(&Backend{Next: l, Elapsed: func() time.Duration { return l.now }}).Do(t.Context(), req)
	if want := []time.Duration{3, 4, 5, 6, 7}; !slices.Equal(l.waited, want) {
		t.Errorf("the attempts had waited for %d seconds, want %d", l.waited, want)
	}
}

func TestCacheEvictsFiltersAndGrants(t *testing.T) {
	var c filterCache
	req, filters := newPublish(), &filterSet{bytes: maxFilterBytes/10 - entryBytes}
	for i := range maxGrantBytes / entryBytes * 3 / 2 {
		req.Name = fmt.Sprint(i)
		if c.grant(req, filters, 0); c.topics.Len() != min(i+1, 10) || c.grants.Size() > maxGrantBytes || c.granted(req) == nil {
			t.Fatalf("after grant %d, the cache has %d topics and %d grants", i, c.topics.Len(), c.grants.Len())
		}
	}
}

func TestCacheForgetsShortLivedTopics(t *testing.T) {
	const perSweep = 10
	var now time.Duration
	b := &Backend{Next: &leader{policy: simplePolicy}, Elapsed: func() time.Duration { return now }}
	most := 0
	for i := range 10 * perSweep {
		req := newPublish()
		req.Name, now = fmt.Sprint(i), now+cache.SweepInterval/perSweep
		b.Do(t.Context(), req)
		most = max(most, b.cache.topics.Len(), b.cache.grants.Len())
	}
	if most != 2*perSweep {
		t.Errorf("the cache had up to %d topics, want %d", most, 2*perSweep)
	}
}

func TestStrictRulesApplyOnlyToNewPolicies(t *testing.T) {
	for members, cause := range map[string]string{
		strings.Repeat(`{"wildcard":"a*"},`, 11) + "1": "121 points",
		`{"cidr":"192.0.2.7/32"}`:                      "one address",
		`{"cidr":"2001:db8::7/128"}`:                   "one address",
		`{"anything-but":["a",1]}`:                     "only strings",
	} {
		wantRejectedOnlyIfNew(t, `{"k":[`+members+`]}`, cause)
	}
}

func wantRejectedOnlyIfNew(t *testing.T, stored, cause string) {
	change := func(policy string) wire.SubscriptionChange {
		return wire.SubscriptionChange{Attributes: wire.Pairs{{Name: wire.AttrFilterPolicy, Value: policy}}}
	}
	same, other, ref := change(" "+stored), change(strings.ReplaceAll(stored, "k", "j")), wire.SubscriptionRef{ID: "id"}
	b := &Backend{Next: &leader{policy: stored}}
	for req, accepted := range map[wire.Request]bool{
		&wire.SubscribeRequest{Endpoint: arnPrefix + "new", SubscriptionChange: change(simplePolicy)}: true,
		&wire.SubscribeRequest{Endpoint: arnPrefix + "new", SubscriptionChange: same}:                 false,
		&wire.SubscribeRequest{Endpoint: arnPrefix + "new", SubscriptionChange: same, ID: "imported"}: true,
		&wire.SubscribeRequest{Endpoint: arnPrefix + "old", SubscriptionChange: same}:                 true,
		&wire.SetSubscriptionAttributesRequest{SubscriptionRef: ref, SubscriptionChange: same}:        true,
		&wire.SetSubscriptionAttributesRequest{SubscriptionRef: ref, SubscriptionChange: other}:       false,
		newPublish(): true,
	} {
		if _, err := b.Do(t.Context(), req); (err == nil) != accepted || (err != nil && !strings.Contains(err.Text, cause)) {
			t.Errorf("%+v: got %v, want accepted = %t", req, err, accepted)
		}
	}
}

// BenchmarkOrdinaryPublish evaluates ten simple filters for a small message.
func BenchmarkOrdinaryPublish(b *testing.B) {
	filters, _ := parse(&wire.FiltersResponse{Filters: slices.Repeat([]wire.Filter{{Policy: simplePolicy, OnBody: true}}, 10)})
	req, ctx := newPublish(), b.Context()
	for b.Loop() {
		filters.apply(ctx, req)
	}
}
