package api

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"sqsd/cmd/sqsd/internal/server/api/limit"
	"sqsd/node/settings"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// Forwarded selects how an endpoint treats the X-Forwarded-* headers.
type Forwarded uint8

// The treatments of the headers.
const (
	// NoticeForwarded believes only that there is a proxy, so policies do not take its connection for the client's.
	NoticeForwarded Forwarded = iota
	// IgnoreForwarded lets policies test the connection, even if it is a proxy's.
	IgnoreForwarded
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

// access implements httpapi.Config.Access.
func (f Forwarded) access(r *http.Request) *wire.Access {
	a := httpapi.NewAccess(r)
	if f == IgnoreForwarded {
		return a
	}

	isReplaced := r.Context().Value(forwardedKey{}) != nil // by trustForwarded
	if !isReplaced && hidesAddress(r.Header, a.Address) {
		a.Address = netip.Addr{}
	}
	if r.Header.Get("X-Forwarded-Proto") == "http" {
		a.Secure = false
	}
	return a
}

// ConsoleAccess returns what policies know about a client of the admin endpoint. It never trusts a proxy's headers, because
// --trust-forwarded says only that a proxy guards the SQS endpoint.
func (e *Endpoint) ConsoleAccess(r *http.Request) *wire.Access {
	return e.front.Load().forwarded.access(r)
}

// hidesAddress reports whether a request's headers say that its client may have another address than its connection. A sidecar hides
// nothing, because it shares its client's address. Every entry counts, because a client can add its own to those of a proxy.
func hidesAddress(h http.Header, connection netip.Addr) bool {
	for _, list := range slices.Concat(h["X-Forwarded-For"], h["X-Real-Ip"]) {
		for entry := range strings.SplitSeq(list, ",") {
			client, _ := forwardedFor(entry)
			if !client.IsLoopback() && client.Unmap() != connection {
				return true
			}
		}
	}
	return h["Forwarded"] != nil
}
