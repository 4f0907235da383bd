package api

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"strings"

	"sqsd/cmd/sqsd/internal/api/limit"
	"sqsd/cmd/sqsd/internal/auth"
	"sqsd/node/settings"
	"sqsd/wire/httpapi"
)

// Forwarded selects how an endpoint treats the X-Forwarded-* headers.
type Forwarded uint8

// The treatments of the headers.
const (
	IgnoreForwarded Forwarded = iota
	TrustForwarded
	// DoubtForwarded rejects requests that have them, because either reading could satisfy a policy's condition by mistake.
	DoubtForwarded
)

func (e *Endpoint) forwarded(next http.Handler) http.Handler {
	trusting := trustForwarded(next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch mode := e.front.Load().forwarded; {
		case mode == TrustForwarded:
			trusting.ServeHTTP(w, r)
		case mode == DoubtForwarded && (r.Header["X-Forwarded-For"] != nil || r.Header["X-Forwarded-Proto"] != nil):
			w.Header().Set("Connection", "close") // the body is unread
			httpapi.Reject(w, r, settings.Unavailable(errors.New("this node's --trust-forwarded differs from the cluster's: run sqsd doctor")))
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// forwardedHost matches a valid Host header: a name or an address, with an optional port.
var forwardedHost = regexp.MustCompile(`^([A-Za-z0-9_.-]{1,253}|\[[0-9A-Fa-f:.]{2,45}\])(:[0-9]{1,5})?$`)

// trustForwarded takes the scheme and host that a proxy's client used from X-Forwarded-Proto and X-Forwarded-Host. They determine queue
// URLs and the signed host. It ignores invalid values, and lists, which come from chained proxies. X-Forwarded-For identifies the client.
func trustForwarded(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		scheme, host := r.Header.Get("X-Forwarded-Proto"), r.Header.Get("X-Forwarded-Host")
		seen := *r

		if by := r.Header.Values("X-Forwarded-For"); len(by) > 0 {
			client, ok := forwardedFor(by[len(by)-1])
			if !ok {
				http.Error(w, "X-Forwarded-For must end with an IP address", http.StatusBadRequest)
				return
			}
			seen = *r.WithContext(context.WithValue(r.Context(), forwardedKey{}, limit.Client(client)))
			seen.RemoteAddr = client.String()
		}

		seen.URL = new(url.URL)
		*seen.URL = *r.URL
		if scheme == "http" || scheme == "https" {
			seen.URL.Scheme = scheme
		}
		if scheme == "http" {
			seen.TLS = nil // it describes the proxy's connection
		}
		if _, err := url.Parse("http://" + host); err == nil && forwardedHost.MatchString(host) { // brackets need an address
			seen.Host = host
		}

		next.ServeHTTP(w, &seen)
	})
}

// forwardedFor returns the last address of a list, which may have a port. The proxy observed that address itself; the client supplied the
// earlier ones.
func forwardedFor(list string) (client netip.Addr, ok bool) {
	last := strings.TrimSpace(list[strings.LastIndexByte(list, ',')+1:])
	if with, err := netip.ParseAddrPort(last); err == nil {
		return with.Addr(), true
	}
	client, err := netip.ParseAddr(last)
	return client, err == nil
}

// reportProxied passes a request to Config.OnProxied if policies saw the connection of its proxy in place of the client's. It skips failed
// requests, so that a client without access cannot raise a warning.
func (e *Endpoint) reportProxied(r *http.Request, c *httpapi.Observed) {
	front := e.front.Load()
	if e.cfg.OnProxied == nil || c.Err != nil || front.forwarded != IgnoreForwarded || !front.sqs.Policies {
		return
	}

	proxied := auth.Proxied{HidesAddress: hidesAddress(r), HidesPlainHTTP: r.TLS != nil && r.Header.Get("X-Forwarded-Proto") == "http"}
	if !proxied.HidesAddress && !proxied.HidesPlainHTTP {
		return
	}

	proxied.AccessKey = c.Caller
	proxied.Resource = resourceOf(c)
	proxied.Proxy = httpapi.NewAccess(r).Address
	e.cfg.OnProxied(proxied)
}

// hidesAddress reports whether a request says that its client has another address than its connection. A sidecar hides nothing, because
// it shares its client's address.
func hidesAddress(r *http.Request) bool {
	lists := r.Header["X-Forwarded-For"]
	if lists == nil {
		lists = r.Header["X-Real-Ip"]
	}
	if len(lists) == 0 {
		return r.Header["Forwarded"] != nil
	}

	client, ok := forwardedFor(lists[len(lists)-1])
	return ok && !client.IsLoopback() && client.Unmap() != httpapi.NewAccess(r).Address
}
