package fastpath

import (
	"context"
	"net"
	"net/http"
	"sync"
)

// Listener serves simple requests itself. Accept returns only the connections that need net/http.
type Listener struct {
	net.Listener
	server     *http.Server
	mayBlock   func(*http.Request) bool
	fallbacks  chan net.Conn
	acceptErrs chan error
	closed     chan struct{}
	once       sync.Once

	mu      sync.Mutex
	conns   map[*conn]struct{}
	serving sync.WaitGroup // counts the goroutines of conns
}

// Listen starts serving the connections of l, which may be a TLS listener that does not offer HTTP/2. The caller passes the result to
// server.Serve.
//
// The server needs a Handler, which must log its own panics, ConnContext, all four timeouts, and ConnState, which the fast path calls only
// with StateIdle. mayBlock reports whether a request may block for long: its context is canceled when the client disconnects.
func Listen(l net.Listener, server *http.Server, mayBlock func(*http.Request) bool) *Listener {
	fast := &Listener{
		Listener: l, server: server, mayBlock: mayBlock,
		fallbacks: make(chan net.Conn), acceptErrs: make(chan error), closed: make(chan struct{}), conns: map[*conn]struct{}{},
	}
	go fast.acceptLoop()
	return fast
}

func (l *Listener) acceptLoop() {
	for {
		accepted, err := l.Listener.Accept()
		if err == nil {
			l.startConn(newConn(accepted, l))
			continue
		}

		select {
		case l.acceptErrs <- err: // the caller of Accept decides whether to retry
		case <-l.closed:
			return
		}
	}
}

// Accept returns the next connection that needs net/http.
func (l *Listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.fallbacks:
		return c, nil
	case err := <-l.acceptErrs:
		return nil, err
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close stops accepting connections and unblocks Accept. It does not close established connections.
func (l *Listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return l.Listener.Close()
}

// Shutdown closes idle connections immediately, and active ones after their response or when ctx is done. The caller must call Close
// first.
func (l *Listener) Shutdown(ctx context.Context) error {
	done := make(chan struct{})
	go func() {
		l.serving.Wait()
		close(done)
	}()

	l.forEachConn(func(c *conn) {
		if !c.busy.Load() {
			c.Close()
		}
	})

	select {
	case <-done:
		return nil
	case <-ctx.Done():
		l.forEachConn(func(c *conn) { c.Close() })
		return ctx.Err()
	}
}

func (l *Listener) forEachConn(f func(*conn)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.conns {
		f(c)
	}
}

func (l *Listener) isClosed() bool {
	select {
	case <-l.closed:
		return true
	default:
		return false
	}
}

func (l *Listener) startConn(c *conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns[c] = struct{}{}
	l.serving.Go(func() {
		defer l.removeConn(c)
		c.serve()
	})
}

func (l *Listener) removeConn(c *conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.conns, c)
}

// fallBack passes a connection to Accept.
func (l *Listener) fallBack(c net.Conn) {
	select {
	case l.fallbacks <- c:
	case <-l.closed:
		c.Close()
	}
}
