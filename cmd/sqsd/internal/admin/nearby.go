package admin

import (
	"errors"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"

	"sqsd/cmd/sqsd/internal/api/limit"
	"sqsd/cmd/sqsd/internal/cluster"
)

// trusted lets only those through who may see messages. Where requests must be signed, a program on this machine is not enough: it may be
// anybody's.
func (n *Node) trusted(h http.Handler) http.Handler {
	if !n.Unsigned {
		return owned(h)
	}
	return only(n.Trusts, "this route accepts only local requests, unless the node runs with --open-access", h)
}

// owned lets only the node's own user and root through.
func owned(h http.Handler) http.Handler {
	return only(func(r *http.Request) bool { return isAtSocket(r) && isNearby(r) },
		"this route requires the node's OS user or root: run the command on the node's machine, as that user or with sudo, "+
			"and pass --data-dir", h)
}

func only(may func(*http.Request) bool, refusal string, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !may(r) {
			http.Error(w, refusal, http.StatusForbidden)
			return
		}
		conn := limit.From(r.Context())
		conn.Hold() // backups and imports may take long
		defer conn.Rest(true)
		h.ServeHTTP(w, r)
	})
}

// Trusts says whether the sender of a request may see messages, though nothing says who it is.
func (n *Node) Trusts(r *http.Request) bool { return n.OpenAccess || isNearby(r) }

// isNearby says whether a request comes from a program of this machine that means this machine. One that came through a proxy does not,
// nor does a page of another site whose name leads here.
func isNearby(r *http.Request) bool {
	from, _, _ := net.SplitHostPort(r.RemoteAddr)
	to, _, err := net.SplitHostPort(r.Host)
	if err != nil {
		to = r.Host
	}
	return (isAtSocket(r) || cluster.IsLoopback(from)) && cluster.IsLoopback(to) &&
		r.Header.Get("X-Forwarded-For") == "" && r.Header.Get("Forwarded") == ""
}

// Socket is the socket in a data directory. Everything that operators have is there, for the node's own user and for root: who can
// open it needs no key.
func Socket(dir string) string { return filepath.Join(dir, "admin.sock") }

// ListenAtSocket makes the socket anew.
func ListenAtSocket(dir string) (net.Listener, error) {
	name := Socket(dir)
	// The data directory is locked, so the socket is that of a server that has ended.
	if err := os.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	l, err := net.Listen("unix", name)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(name, 0o600); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// isAtSocket says whether a request has come by the socket.
func isAtSocket(r *http.Request) bool {
	at, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	return at != nil && at.Network() == "unix"
}
