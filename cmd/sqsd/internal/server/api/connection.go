package api

import (
	"context"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"sqsd/cmd/sqsd/internal/server/api/fastpath"
	"sqsd/cmd/sqsd/internal/server/api/limit"
	"sqsd/cmd/sqsd/internal/server/api/socket"
	"sqsd/node/admission/flow"
	"sqsd/wire"
)

// connection connects a client's socket to flow control. It lies below TLS, and outlasts the move from the fast path to net/http. Only the
// goroutine that serves the connection uses its fields, unless noted.
type connection struct {
	*limit.Conn
	e *Endpoint
	// body accounts for request bodies and responses, and header for large headers.
	body, header *flow.Client
	cancel       context.CancelFunc // ends the current request and all later ones

	// calls serializes the calls of a bundle where they use the fields below.
	calls sync.Mutex

	identity      string        // the verified access key of the latest decoded request, if any
	previous      wire.Resource // of the latest request that named one
	unsentLimited bool

	// The current request.
	request     *http.Request // as the SQS handler sees it, with the address of a proxy's client
	headerRead  atomic.Bool   // net/http's background read also loads it
	discarding  atomic.Bool   // its body was rejected; loaded like headerRead
	headerBytes int
	watcher     fastpath.Watcher // nil under net/http, which watches every request that it has read
	holder      string           // the client whose share the request uses, if any
	admitting   bool             // the request asks for memory, and part of it is unread
	watchDone   chan struct{}    // closed when the goroutine that watches an admission exits; nil if there is none
	waited      bool             // for its admission
}

// listener wraps the connections that it accepts.
type listener struct {
	*limit.Listener
	e *Endpoint
}

func (l listener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	c := &connection{Conn: limit.Of(conn), e: l.e}
	c.body, c.header = l.e.cfg.Flow.NewClient(c), l.e.cfg.Flow.NewClient(c)
	return c, nil
}

// unwrap returns the connection below TLS and the fast path's buffer.
func unwrap(conn net.Conn) *connection {
	if c, ok := conn.(*connection); ok {
		return c
	}
	return unwrap(conn.(interface{ NetConn() net.Conn }).NetConn())
}

type connectionKey struct{}

func connectionOf(ctx context.Context) *connection {
	c, _ := ctx.Value(connectionKey{}).(*connection)
	return c
}

// connContext is the http.Server's ConnContext. The fast path calls it, and net/http calls it again if it takes over.
func connContext(ctx context.Context, conn net.Conn) context.Context {
	c := unwrap(conn)
	ctx = context.WithValue(flow.WithClient(limit.Context(ctx, c.Conn), c.body), connectionKey{}, c)
	ctx, c.cancel = context.WithCancel(ctx)
	if fallback, ok := conn.(fastpath.Fallback); ok {
		fallback.OnRead(func(bytes int) { c.admitHeader(ctx, bytes) })
	}
	return ctx
}

// connState is the http.Server's ConnState.
func connState(conn net.Conn, state http.ConnState) {
	if state == http.StateIdle || state == http.StateClosed {
		c := unwrap(conn)
		c.header.End(true)
		c.headerBytes = 0
		c.headerRead.Store(false)
	}
}

// Read paces the start of each request, and the TLS handshake. It also paces rejected bodies, which no pool limits: uploads that began to
// wait together are rejected together.
func (c *connection) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if _, isPolled := c.tcp().(*net.TCPConn); isPolled && n > 0 && (!c.headerRead.Load() || c.discarding.Load()) {
		c.e.pace(c.previous)
	}
	return n, err
}

// begin reports that a request's header has been read.
func (c *connection) begin(r *http.Request) {
	c.headerRead.Store(true)
	c.discarding.Store(false)
	c.header.Received()
	c.watcher, _ = r.Body.(fastpath.Watcher)
}

func (c *connection) tcp() net.Conn { return c.Conn.Conn }

// Watch implements flow.Conn.
func (c *connection) Watch() {
	switch {
	case c.admitting && c.watchDone == nil:
		c.SetReadDeadline(time.Time{})
		c.watchDone = make(chan struct{})
		go func() {
			defer close(c.watchDone)
			if socket.AwaitHangUp(c.tcp()) {
				c.cancel()
			}
		}()
	case !c.admitting && c.watcher != nil:
		c.watcher.Watch()
	}
}

// admit runs an admission. If that had to wait, the read timeout starts again.
func (c *connection) admit(timeout time.Duration, admission func() *wire.Error) *wire.Error {
	c.admitting = true
	err := admission()
	c.admitting = false

	c.waited = c.watchDone != nil
	if c.waited {
		c.SetReadDeadline(time.Unix(1, 0)) // interrupts the goroutine
		<-c.watchDone
		c.watchDone = nil
		c.SetReadDeadline(time.Now().Add(timeout))
	}
	return err
}

// Abort implements flow.Conn. It bypasses TLS, whose Close would write to the client.
func (c *connection) Abort() {
	socket.ResetOnClose(c.tcp())
	c.CloseNow()
}
