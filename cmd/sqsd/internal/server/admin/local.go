package admin

import (
	"net"
	"net/http"

	"sqsd/cmd/sqsd/internal/server/api/limit"
	"sqsd/node/settings"
)

// trusted restricts a route to clients that may read messages. With authentication on, being local is not enough, because any OS user
// can connect to the loopback address.
func (n *Node) trusted(h http.Handler) http.Handler {
	signed, unsigned := ownerOnly(h), only(n.Trusts, n.Trust.rule(), h)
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

// listing restricts a route that names queues, topics or quotas. Unlike [Node.trusted], it does not wait for the cluster's settings,
// because the operator of the last survivor needs to know what is unavailable.
func (n *Node) listing(h http.Handler) http.Handler {
	h = limitListing(h)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case n.maySeeNames(r):
			h.ServeHTTP(w, r)
		case n.Unsigned():
			http.Error(w, n.Trust.rule(), http.StatusForbidden)
		default:
			http.Error(w, ownerRule, http.StatusForbidden)
		}
	})
}

// maySeeNames reports whether a client may learn the names of all queues, topics and quotas.
func (n *Node) maySeeNames(r *http.Request) bool {
	if n.Unsigned() {
		return n.Trusts(r)
	}
	return isOwner(r)
}

const ownerRule = "this route requires the node's OS user or root: run the command on the node's machine, as that user or with sudo, " +
	"and pass --data-dir"

// ownerOnly restricts a route to the node's OS user and root, which are the only users that can open the admin socket.
func ownerOnly(h http.Handler) http.Handler { return only(isOwner, ownerRule, h) }

func isOwner(r *http.Request) bool { return isAtSocket(r) && isLocal(r) }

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
