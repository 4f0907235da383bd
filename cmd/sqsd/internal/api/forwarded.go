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
	"sqsd/node/settings"
	"sqsd/wire/httpapi"
)

// Forwarded says what an endpoint does with the X-Forwarded-* headers.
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

// forwardedHost is what a Host header can be: a name or an address, perhaps with a port.
var forwardedHost = regexp.MustCompile(`^([A-Za-z0-9_.-]{1,253}|\[[0-9A-Fa-f:.]{2,45}\])(:[0-9]{1,5})?$`)

// trustForwarded lets a proxy say by X-Forwarded-Proto and X-Forwarded-Host how its client addressed it: queue URLs
// begin with that, and the signed host is that one. Values that make no sense, and lists, which come from several proxies
// in a row, are ignored. X-Forwarded-For says who the client is.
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
			seen.TLS = nil // that is the proxy's
		}
		if _, err := url.Parse("http://" + host); err == nil && forwardedHost.MatchString(host) { // brackets need an address
			seen.Host = host
		}
		next.ServeHTTP(w, &seen)
	})
}

// forwardedFor is the last address of a list, perhaps with a port. That one the proxy has seen itself; those before it are what the client
// has sent.
func forwardedFor(list string) (client netip.Addr, ok bool) {
	last := strings.TrimSpace(list[strings.LastIndexByte(list, ',')+1:])
	if with, err := netip.ParseAddrPort(last); err == nil {
		return with.Addr(), true
	}
	client, err := netip.ParseAddr(last)
	return client, err == nil
}
