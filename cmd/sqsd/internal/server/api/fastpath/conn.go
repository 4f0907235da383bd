package fastpath

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"sync/atomic"
	"time"
)

// bufferBytes is the size of the read buffer, and thus the limit of a simple request's header.
const bufferBytes = 8 << 10

// conn is a connection whose requests have all been simple so far.
type conn struct {
	net.Conn
	l    *Listener
	in   *bufio.Reader
	busy atomic.Bool // a request is in progress, so Shutdown waits for it
	head head
	// req is reused for every request. It starts as a copy of template, because a handler may parse a form into it or replace its body.
	req, template http.Request
	body          body
	out           response
	// cancel ends the context of the current request and all later ones.
	cancel context.CancelFunc
	// writableAt is when the write deadline was last set.
	writableAt time.Time
}

func newConn(accepted net.Conn, l *Listener) *conn {
	c := &conn{Conn: accepted, l: l, in: bufio.NewReaderSize(accepted, bufferBytes)}
	c.body.conn, c.out.conn = c, c
	c.head.header = http.Header{}

	r := &http.Request{
		Method: http.MethodPost, URL: &url.URL{}, Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: c.head.header, Body: &c.body,
		RemoteAddr: accepted.RemoteAddr().String(),
	}

	ctx, cancel := context.WithCancel(l.server.ConnContext(context.Background(), accepted))
	c.template = *r.WithContext(ctx)
	c.cancel = cancel
	return c
}

// serve handles requests until the connection ends or a request is not simple.
func (c *conn) serve() {
	defer c.cancel()
	if !c.handshake() {
		// A tls.Conn returns the same error again, so net/http logs it and responds to a client that speaks plain HTTP.
		c.l.fallBack(c.Conn)
		return
	}

	server := c.l.server
	headerDeadline := time.Now().Add(server.ReadHeaderTimeout)
	for first := true; ; first = false {
		c.busy.Store(false)
		server.ConnState(c.Conn, http.StateIdle)
		deadline := headerDeadline // as in net/http, the idle timeout applies only between requests
		if !first {
			deadline = time.Now().Add(server.IdleTimeout)
		}
		if c.l.isClosed() || c.SetReadDeadline(deadline) != nil {
			break
		}

		c.body.awaitWatcher()
		if _, err := c.in.Peek(1); err != nil {
			break
		}
		if time.Since(c.writableAt) > server.WriteTimeout/100 { // moving a deadline for every request is measurably slower
			c.writableAt = time.Now()
			c.SetWriteDeadline(c.writableAt.Add(server.WriteTimeout))
		}

		c.busy.Store(true)
		if !first {
			c.skipEmptyLines()
			headerDeadline = time.Time{}
		}
		if !c.readHead() {
			c.l.fallBack(c.withInput(headerDeadline))
			return
		}

		if !c.respond() {
			break
		}
	}

	if c.body.remaining > 0 {
		time.Sleep(linger)
	}
	c.Close()
}

// handshake completes the TLS handshake, if the connection has one, and reports whether it succeeded.
func (c *conn) handshake() bool {
	secure, ok := c.Conn.(*tls.Conn)
	if !ok {
		return true
	}

	c.SetDeadline(time.Now().Add(c.l.server.ReadHeaderTimeout))
	if secure.Handshake() != nil {
		return false
	}
	c.template.TLS = new(secure.ConnectionState())
	return c.SetDeadline(time.Time{}) == nil
}

// linger delays the close after a response to an incompletely read request. Closing a socket with unread input sends a TCP reset, which
// can discard the response before the client reads it. A listener of package limit then drains that input, except in a shutdown.
const linger = 500 * time.Millisecond

// skipEmptyLines skips up to two empty lines after a body, which some old clients send.
func (c *conn) skipEmptyLines() {
	text, _ := c.in.Peek(4)
	c.in.Discard(len(text) - len(bytes.TrimLeft(text, "\r\n")))
}

var endOfHead = []byte("\r\n\r\n")

// headWait is how long the rest of a header may take to arrive. TCP segments and TLS records often split the long header of a signed
// request. A slower or malformed header goes to net/http.
const headWait = 100 * time.Millisecond

// readHead reads the header of a request whose first byte has arrived. If it returns false, it has consumed no input.
func (c *conn) readHead() (simple bool) {
	for searched := 0; ; {
		text, _ := c.in.Peek(c.in.Buffered())
		from := max(0, searched-len(endOfHead))
		if end := bytes.Index(text[from:], endOfHead); end >= 0 {
			if !c.head.parse(text[:from+end]) {
				return false
			}
			_, err := c.in.Discard(from + end + len(endOfHead))
			return err == nil
		}

		if !bytes.HasPrefix(text, []byte("POST ")) {
			return false
		}
		if searched == 0 {
			c.SetReadDeadline(time.Now().Add(headWait))
		}
		searched = len(text)
		if _, err := c.in.Peek(searched + 1); err != nil { // also if the buffer is full
			return false
		}
	}
}

// respond runs the handler and writes its response. It reports whether the connection can be reused.
func (c *conn) respond() (keepAlive bool) {
	defer func() { _ = recover() }() // the handler logs its own panics; the connection closes
	c.req = c.template
	r := &c.req
	r.URL.Path = c.head.path
	r.RequestURI = c.head.path
	r.Host = c.head.host
	r.ContentLength = c.head.length
	c.body.remaining = c.head.length
	c.body.failed = false
	c.body.mayBlock = c.l.mayBlock(r)
	if int64(c.in.Buffered()) < r.ContentLength {
		c.SetReadDeadline(time.Now().Add(c.l.server.ReadTimeout))
	}

	c.out.reset()
	c.l.server.Handler.ServeHTTP(&c.out, r)
	if c.out.finish() != nil {
		return false
	}

	if c.out.drainBody {
		c.body.skip()
	}
	return !c.out.closeAfter
}

// body is the current request's body. Invariant: while watchDone is not nil, remaining is 0 and only the watcher reads the connection.
type body struct {
	conn      *conn
	remaining int64         // unread bytes
	failed    bool          // a read failed, so the next request cannot be found
	mayBlock  bool          // the request is watched once it has been read
	watchDone chan struct{} // closed when the watcher exits; nil if none was started
}

func (b *body) Read(p []byte) (n int, err error) {
	if b.remaining > 0 {
		n, err = b.conn.in.Read(p[:min(int64(len(p)), b.remaining)])
		b.remaining -= int64(n)
		if b.remaining == 0 {
			return n, nil // TLS can return the last bytes together with the error of an alert that follows them, such as close_notify
		}
		if err == io.EOF {
			b.remaining = 0
			return n, io.ErrUnexpectedEOF
		}
		b.failed = err != nil
		return n, err
	}

	if b.mayBlock {
		b.Watch()
	}
	return 0, io.EOF
}

// Close implements io.Closer.
func (b *body) Close() error { return nil }

// Watcher is implemented by the body of a request on the fast path.
type Watcher interface {
	// Watch cancels the request's context if the client disconnects. It does nothing if part of the body is unread, or if the
	// request is already watched.
	Watch()
}

// Watch implements Watcher. Its goroutine exits, without consuming input, if more input arrives.
func (b *body) Watch() {
	if b.remaining > 0 || b.watchDone != nil {
		return
	}

	b.conn.SetReadDeadline(time.Time{})
	b.watchDone = make(chan struct{})
	go func() {
		defer close(b.watchDone)
		if _, err := b.conn.in.Peek(1); err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			b.conn.cancel()
		}
	}()
}

// awaitWatcher returns when the watcher, if any, has seen input, a disconnect or the read deadline. Its read thus doubles as the wait for
// the next request, which is cheaper than interrupting it.
func (b *body) awaitWatcher() {
	if b.watchDone != nil {
		<-b.watchDone
		b.watchDone = nil
	}
}

// skip discards what the handler has not read. Many clients read no response, such as a rejected signature, until they have sent the body.
func (b *body) skip() bool {
	if b.remaining == 0 {
		return true
	}
	if b.conn.SetReadDeadline(time.Now().Add(b.conn.l.server.ReadTimeout)) != nil {
		return false
	}

	n, err := b.conn.in.Discard(int(b.remaining))
	b.remaining -= int64(n)
	return err == nil
}
