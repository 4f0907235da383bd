package fastpath

import (
	"context"
	"net"
	"net/http"
	"sync"
	"time"
)

// Config configures a [Listener]. All fields are required.
type Config struct {
	// Handler serves plain requests. A response without Content-Length closes the connection, and so does a panic, which the handler must
	// log.
	Handler http.Handler
	// Waits reports whether a request may block for long. Such a request's context is canceled when the client disconnects.
	Waits func(*http.Request) bool
	// Context is that of a connection's requests, as http.Server.ConnContext makes it.
	Context func(context.Context, net.Conn) context.Context
	// Idle is told of a connection when nothing is left of its latest request, as http.Server.ConnState with StateIdle.
	Idle func(net.Conn)
	// Timeout is how long a connection may wait for a request, and then take to have its answer. BodyTimeout is for the rest of a body
	// that does not come at once.
	Timeout, BodyTimeout time.Duration
}

// Listener serves plain requests itself. Accept returns only the connections that need net/http.
type Listener struct {
	net.Listener
	cfg     Config
	unusual chan net.Conn
	failed  chan error
	closed  chan struct{}
	once    sync.Once

	mu    sync.Mutex
	conns map[*conn]struct{}
	ended sync.WaitGroup // connections
}

// Listen starts serving the connections of l.
func Listen(l net.Listener, cfg Config) *Listener {
	all := &Listener{
		Listener: l, cfg: cfg, unusual: make(chan net.Conn), failed: make(chan error), closed: make(chan struct{}), conns: map[*conn]struct{}{},
	}
	go all.run()
	return all
}

func (l *Listener) run() {
	for {
		accepted, err := l.Listener.Accept()
		if err == nil {
			l.begin(newConn(accepted, l))
			continue
		}
		select {
		case l.failed <- err: // who accepts decides whether to go on
		case <-l.closed:
			return
		}
	}
}

// Accept waits for a connection that has a request which is not plain.
func (l *Listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.unusual:
		return c, nil
	case err := <-l.failed:
		return nil, err
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close ends Accept. Connections go on.
func (l *Listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return l.Listener.Close()
}

// Shutdown ends the connections: at once where there is no request, and else after the answer, or when ctx ends. The listener must
// be closed.
func (l *Listener) Shutdown(ctx context.Context) error {
	ended := make(chan struct{})
	go func() {
		l.ended.Wait()
		close(ended)
	}()
	l.each(func(c *conn) {
		if !c.busy.Load() {
			c.Close()
		}
	})
	select {
	case <-ended:
		return nil
	case <-ctx.Done():
		l.each(func(c *conn) { c.Close() })
		return ctx.Err()
	}
}

func (l *Listener) each(f func(*conn)) {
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

func (l *Listener) begin(c *conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns[c] = struct{}{}
	l.ended.Go(func() {
		defer l.end(c)
		c.serve()
	})
}

func (l *Listener) end(c *conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.conns, c)
}

// fallBack passes a connection, with its buffered input, to Accept.
func (l *Listener) fallBack(c *conn) {
	select {
	case l.unusual <- &bufferedConn{c.Conn, c.in}:
	case <-l.closed:
		c.Close()
	}
}
