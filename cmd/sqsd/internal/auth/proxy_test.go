package auth

import (
	"context"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/cmd/sqsd/internal/auth/users"
	"sqsd/node/iam"
	"sqsd/wire"
)

const (
	byAddress = `"NotIpAddress": {"AWS:SourceIP": "10.0.0.0/8"}`
	byTLS     = `"Bool": {"aws:SecureTransport": "false"}`
	byName    = `"StringEquals": {"aws:username": "shop"}`
)

var viaProxy = Proxied{Resource: wire.Queue("jobs"), Proxy: netip.MustParseAddr("10.0.0.5"), HidesAddress: true}

// watched is a ProxyWatch on a cluster whose queues all have a policy with one condition.
type watched struct {
	*ProxyWatch
	condition string
	reads     int
	log       strings.Builder
	clock     time.Time
}

func newWatched(condition string) *watched {
	w := &watched{condition: condition, clock: time.Unix(1e9, 0)}
	account, logger := iam.Account{ID: "000000000000"}, slog.New(slog.NewTextHandler(&w.log, nil))
	a := New(Config{Mode: Enforce, Policies: iam.NewCache(account), Backend: w, Users: users.New(account, logger)})
	w.ProxyWatch = NewProxyWatch(a, logger, func() time.Time { return w.clock })
	return w
}

func (w *watched) Do(context.Context, wire.Request) (wire.Response, *wire.Error) {
	w.reads++
	policy := `{"Statement": {"Effect": "Deny", "Principal": "*", "Action": "sqs:*", "Condition": {` + w.condition + `}}}`
	return &wire.GetQueueAttributesResponse{Attributes: wire.Pairs{{Name: wire.AttrPolicy, Value: policy}}}, nil
}

// observeAfter advances the clock, and completes the check of a request.
func (w *watched) observeAfter(elapsed time.Duration, request Proxied) {
	w.clock = w.clock.Add(elapsed)
	w.Observe(request)
	synctest.Wait()
}

func TestProxyIsReportedOnlyIfAConditionTestsWhatItHides(t *testing.T) {
	downgraded := Proxied{Resource: viaProxy.Resource, Proxy: viaProxy.Proxy, HidesPlainHTTP: true}
	for _, c := range []struct {
		condition string
		request   Proxied
		wantKey   string
	}{
		{byAddress, viaProxy, "aws:SourceIp"},
		{byTLS, downgraded, "aws:SecureTransport"},
		{byAddress, downgraded, ""},
		{byTLS, viaProxy, ""},
		{byName, viaProxy, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWatched(c.condition)
			w.observeAfter(0, c.request)

			switch got := w.Finding(); {
			case c.wantKey == "" && (got != nil || w.log.Len() > 0):
				t.Errorf("%s: found %v, and logged %q", c.condition, got, &w.log)
			case c.wantKey != "" && (got == nil || *got != IgnoredProxy{"10.0.0.5", c.wantKey, "queue jobs"}):
				t.Errorf("%s: found %v, want %s", c.condition, got, c.wantKey)
			}
		})
	}
}

func TestBusyProxyCostsOneReadAMinuteAndOneLogLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatched(byAddress)
		for range 180 {
			w.observeAfter(time.Second, viaProxy)
		}
		if w.reads != 3 || strings.Count(w.log.String(), "--trust-forwarded") != 1 {
			t.Errorf("read the policy %d times in three minutes, and logged:\n%s", w.reads, &w.log)
		}
	})
}

func TestProxyFindingEndsWithItsCause(t *testing.T) {
	for name, end := range map[string]func(*watched){
		"the proxy is gone": func(w *watched) { w.clock = w.clock.Add(proxyMemory) },
		"the condition is gone": func(w *watched) {
			w.condition = byName
			w.observeAfter(proxyCheckInterval, viaProxy)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWatched(byAddress)
			w.observeAfter(0, viaProxy)
			end(w)
			if got := w.Finding(); got != nil {
				t.Errorf("%s: still found %v", name, got)
			}
		})
	}
}
