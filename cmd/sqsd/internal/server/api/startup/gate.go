// Package startup holds HTTP requests while a node starts.
//
// A node accepts connections as soon as its ports are open, so that it can respond to health checks while it joins its cluster or opens its
// stores. All other requests wait at a [Gate].
package startup

import (
	"net/http"
	"sync/atomic"
	"time"

	"sqsd/wire"
)

// maxWait is how long a request is held. It is shorter than the time limit for reading the body of an SQS request.
const maxWait = 30 * time.Second

// Gate holds requests until the caller opens or fails it, which it may do once. A nil Gate is open.
type Gate struct {
	open    atomic.Bool
	decided chan struct{}
}

// NewGate returns a gate that holds requests.
func NewGate() *Gate { return &Gate{decided: make(chan struct{})} }

// Open admits all waiting and future requests.
func (g *Gate) Open() {
	g.open.Store(true)
	close(g.decided)
}

// Fail rejects all waiting and future requests.
func (g *Gate) Fail() { close(g.decided) }

// IsOpen reports whether Open has been called.
func (g *Gate) IsOpen() bool { return g == nil || g.open.Load() }

// Admit waits until the gate is open, and then returns true. If it does not open in time, Admit responds with 503, which clients retry.
func (g *Gate) Admit(w http.ResponseWriter, r *http.Request) bool {
	return g.AdmitOr(w, r, func(w http.ResponseWriter, _ *http.Request, err *wire.Error) {
		http.Error(w, err.Text, err.Code.Status())
	})
}

// AdmitOr is like [Gate.Admit], but reject writes the response.
func (g *Gate) AdmitOr(w http.ResponseWriter, r *http.Request, reject func(http.ResponseWriter, *http.Request, *wire.Error)) bool {
	if g.IsOpen() {
		return true
	}

	select {
	case <-g.decided:
	case <-r.Context().Done():
	case <-time.After(maxWait):
	}
	if g.IsOpen() {
		return true
	}

	w.Header().Set("Connection", "close") // the body is unread, and the process may be about to restart
	reject(w, r, wire.ReasonStarting.Err())
	return false
}
