package sqsdtest

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"time"
)

// memoryURL is the endpoint of a server without a port. The domain is reserved, so a client with another transport reaches nothing.
const memoryURL = "http://sqsd.invalid"

// inBubble reports whether the caller runs inside testing/synctest. That package has no such function, but documents that its clock starts
// at midnight UTC on 2000-01-01.
func inBubble() bool { return time.Now().UTC().Year() == 2000 }

// memoryTransport calls a handler on the client's goroutine. Unlike a socket, it lets the clock of testing/synctest advance while a long
// poll waits.
type memoryTransport struct {
	handler http.Handler
	closed  atomic.Bool
}

var errStopped = errors.New("sqsdtest: the server has stopped because its test has ended")

// RoundTrip implements [http.RoundTripper].
func (m *memoryTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	served := r.Clone(r.Context())
	if served.Body == nil {
		served.Body = http.NoBody
	}
	defer served.Body.Close()
	served.Host = r.URL.Host
	served.RemoteAddr = "127.0.0.1:0"
	served.RequestURI = r.URL.RequestURI()

	if err := m.failure(r); err != nil {
		return nil, err
	}

	w := httptest.NewRecorder()
	m.handler.ServeHTTP(w, served)
	if err := m.failure(r); err != nil {
		return nil, err
	}

	resp := w.Result()
	resp.Request = r
	return resp, nil
}

// failure returns the error with which a connection would fail.
func (m *memoryTransport) failure(r *http.Request) error {
	if m.closed.Load() {
		return errStopped
	}
	return r.Context().Err()
}
