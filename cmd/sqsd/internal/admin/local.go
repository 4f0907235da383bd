package admin

import (
	"net"
	"net/http"

	"sqsd/cmd/sqsd/internal/api/limit"
	"sqsd/node/cluster"
	"sqsd/node/settings"
)

// trusted restricts a route to clients that may read messages. With authentication on, being local is not enough, because any OS user
// can connect to the loopback address.
func (n *Node) trusted(h http.Handler) http.Handler {
	signed, unsigned := ownerOnly(h), only(n.Trusts, "this route accepts only local requests, unless the node runs with --open-access", h)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if n.Test == nil && !isAtSocket(r) && n.Settings.View().Own.Access == settings.Unsigned { // the cluster may be stricter by now
			if err := n.Settings.Await(r.Context()); err != nil {
				http.Error(w, err.Text, http.StatusServiceUnavailable)
				return
			}
		}
		if n.Unsigned() {
			unsigned.ServeHTTP(w, r)
		} else {
			signed.ServeHTTP(w, r)
		}
	})
}

// ownerOnly restricts a route to the node's OS user and root, which are the only users that can open the admin socket.
func ownerOnly(h http.Handler) http.Handler {
	return only(func(r *http.Request) bool { return isAtSocket(r) && isLocal(r) },
		"this route requires the node's OS user or root: run the command on the node's machine, as that user or with sudo, "+
			"and pass --data-dir", h)
}

func only(may func(*http.Request) bool, message string, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !may(r) {
			http.Error(w, message, http.StatusForbidden)
			return
		}
		conn := limit.From(r.Context())
		conn.Hold() // backups and imports may take long
		defer conn.Release(true)
		h.ServeHTTP(w, r)
	})
}

// Trusts reports whether an unauthenticated request may read messages.
func (n *Node) Trusts(r *http.Request) bool { return n.OpenAccess || isLocal(r) }

// isLocal reports whether a request both comes from and is addressed to this machine. That excludes proxied requests and DNS rebinding.
func isLocal(r *http.Request) bool {
	from, _, _ := net.SplitHostPort(r.RemoteAddr)
	to, _, err := net.SplitHostPort(r.Host)
	if err != nil {
		to = r.Host
	}
	return (isAtSocket(r) || cluster.IsLoopback(from)) && cluster.IsLoopback(to) &&
		r.Header.Get("X-Forwarded-For") == "" && r.Header.Get("Forwarded") == ""
}

// APIPath is the path at which the admin socket serves the SQS and SNS APIs.
const APIPath = "/api/"

// Endpoint describes a node's SQS endpoint.
type Endpoint struct {
	URL     string `json:"url"`              // the base of queue URLs
	Address string `json:"address"`          // at which local clients reach it
	Region  string `json:"region,omitempty"` // empty if authentication is off, when clients may use any
}

func (n *Node) describeEndpoint(*http.Request) (Endpoint, error) {
	e := n.Endpoint
	if !n.Unsigned() {
		e.Region = n.Authorizer.Account().Region
	}
	return e, nil
}

// isAtSocket reports whether a request arrived on the admin socket.
func isAtSocket(r *http.Request) bool {
	at, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	return at != nil && at.Network() == "unix"
}
