package auth

import (
	"context"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"time"

	"sqsd/wire"
	"sqsd/wire/cache"
)

// Proxied is an allowed request with the headers of a proxy, on a node without --trust-forwarded.
type Proxied struct {
	AccessKey string
	Resource  wire.Resource
	Proxy     netip.Addr // the address of the connection
	// HidesAddress is set if the headers name a client at another address, and HidesPlainHTTP if only the proxy has used TLS.
	HidesAddress, HidesPlainHTTP bool
}

// IgnoredProxy describes a policy condition that has tested a proxy's connection in place of its client's. It is a part of admin.Report.
type IgnoredProxy struct {
	Address string `json:"address"`
	Key     string `json:"conditionKey"`
	Owner   string `json:"policyOf"` // such as "queue jobs"
}

// ProxyAdvice is the remedy for an [IgnoredProxy]. It is conditional, because any client can send a proxy's headers.
const ProxyAdvice = "if that address is your proxy, let clients reach the nodes only through it, and set --trust-forwarded: " +
	"see docs/proxies.md"

const (
	// proxyCheckInterval is the least time between two checks of the same caller and resource. Each check reads a policy from its shard.
	proxyCheckInterval = time.Minute
	// proxyMemory is how long a finding outlasts its latest request. A node cannot observe that a proxy is gone.
	proxyMemory = time.Hour
	// maxProxyChecks limits the checks that a node remembers.
	maxProxyChecks = 10_000
)

// ProxyWatch detects that policies test the connection of a proxy, which can admit every client behind it. It only reports, and checks in
// the background, so it neither rejects nor delays a request.
type ProxyWatch struct {
	authorizer *Authorizer
	logger     *slog.Logger
	now        func() time.Time

	mu      sync.Mutex
	checked cache.Map[Proxied, time.Time] // without the address, which a client can vary
	running int                           // checks
	latest  proxyFinding
}

type proxyFinding struct {
	IgnoredProxy
	request Proxied // as a key of ProxyWatch.checked
	at      time.Time
}

// NewProxyWatch returns a ProxyWatch that has found nothing.
func NewProxyWatch(a *Authorizer, logger *slog.Logger, now func() time.Time) *ProxyWatch {
	return &ProxyWatch{authorizer: a, logger: logger, now: now}
}

// Observe starts a check of a request's policies, unless they were checked recently or too many checks are running.
func (w *ProxyWatch) Observe(request Proxied) {
	proxy := request.Proxy
	request.Proxy = netip.Addr{}
	now := w.now()

	w.mu.Lock()
	defer w.mu.Unlock()
	checkedAt, _ := w.checked.Get(request)
	if now.Sub(checkedAt) < proxyCheckInterval || w.running == policyReaders {
		return
	}

	// A substring would retain the whole header or body.
	request.AccessKey = strings.Clone(request.AccessKey)
	request.Resource.Name = strings.Clone(request.Resource.Name)
	w.checked.Sweep(now)
	w.checked.Put(request, now, 1)
	w.checked.Trim(maxProxyChecks, nil)

	w.running++
	go w.check(request, proxy)
}

func (w *ProxyWatch) check(request Proxied, proxy netip.Addr) {
	ctx, cancel := context.WithTimeout(context.Background(), proxyCheckInterval)
	defer cancel()
	key, owner, err := w.authorizer.misledCondition(ctx, request)

	w.mu.Lock()
	defer w.mu.Unlock()
	w.running--
	switch {
	case err != nil: // a later request repeats the check
	case key != "":
		if !w.hasFinding() {
			w.logger.Warn("a policy tests the connection of a proxy instead of its clients",
				"address", proxy, "condition", key, "policyOf", owner, "advice", ProxyAdvice)
		}
		w.latest = proxyFinding{IgnoredProxy{proxy.String(), key, owner}, request, w.now()}
	case request == w.latest.request: // the condition was removed
		w.latest = proxyFinding{}
	}
}

func (w *ProxyWatch) hasFinding() bool { return w.now().Sub(w.latest.at) < proxyMemory }

// Finding returns the latest finding, or nil if there is no recent one.
func (w *ProxyWatch) Finding() *IgnoredProxy {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.hasFinding() {
		return nil
	}
	return new(w.latest.IgnoredProxy)
}

// misledCondition returns the key of a condition that tests what a request's proxy hides, and the owner of its policy. Both are empty if
// neither the caller nor the resource has such a condition.
func (a *Authorizer) misledCondition(ctx context.Context, request Proxied) (key, owner string, err *wire.Error) {
	user := a.user(request.AccessKey)
	if user.Admin {
		return "", "", nil
	}

	text, err := a.PolicyOf(ctx, request.Resource)
	if err != nil {
		return "", "", err
	}
	policy := a.cfg().Policies.Policy(text)

	for _, key := range request.hiddenKeys() {
		switch {
		case policy.HasCondition(key):
			return key, request.Resource.String(), nil
		case user.HasCondition(key):
			return key, "user " + user.Name(), nil
		}
	}
	return "", "", nil
}

// hiddenKeys returns the condition keys that have the proxy's value.
func (p Proxied) hiddenKeys() (keys []string) {
	if p.HidesAddress {
		keys = append(keys, "aws:SourceIp")
	}
	if p.HidesPlainHTTP {
		keys = append(keys, "aws:SecureTransport")
	}
	return keys
}
