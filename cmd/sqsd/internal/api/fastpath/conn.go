package fastpath

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"
)

// bufferBytes has room for the head of any plain request, and for a small body.
const bufferBytes = 8 << 10

// conn is a connection whose requests have all been plain so far.
type conn struct {
	net.Conn
	l    *Listener
	in   *bufio.Reader
	busy atomic.Bool // there is a request
	head head
	req  *http.Request // the latest, whose memory the next one uses again
	body body
	out  response
}

func newConn(accepted net.Conn, l *Listener) *conn {
	c := &conn{Conn: accepted, l: l, in: bufio.NewReaderSize(accepted, bufferBytes)}
	c.body.conn, c.out.conn = c, c
	c.head.header = http.Header{}
	r := &http.Request{
		Method: http.MethodPost, URL: &url.URL{}, Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: c.head.header, Body: &c.body,
		RemoteAddr: accepted.RemoteAddr().String(),
	}
	c.req = r.WithContext(l.cfg.Context(context.Background(), accepted))
	return c
}

// serve answers requests until the connection ends, or one is not plain.
func (c *conn) serve() {
	for first := true; ; first = false {
		c.busy.Store(false)
		c.l.cfg.Idle(c.Conn)
		if c.l.isClosed() || c.SetReadDeadline(time.Now().Add(c.l.cfg.Timeout)) != nil {
			break
		}
		if _, err := c.in.Peek(1); err != nil {
			break
		}
		c.SetWriteDeadline(time.Now().Add(c.l.cfg.Timeout)) // from now on, however long there was nothing to do
		c.busy.Store(true)
		if !first {
			c.skipLines()
		}
		if !c.readHead() {
			c.l.fallBack(c)
			return
		}
		if !c.respond() {
			break
		}
	}
	if c.body.left > 0 {
		time.Sleep(linger)
	}
	c.Close()
}

// linger is how long a client has to read an answer that came before it had sent all of its request. Closing the connection then may
// take the answer with it.
const linger = 500 * time.Millisecond

// skipLines passes over up to two empty lines behind a body, which some old clients send.
func (c *conn) skipLines() {
	text, _ := c.in.Peek(4)
	c.in.Discard(len(text) - len(bytes.TrimLeft(text, "\r\n")))
}

var endOfHead = []byte("\r\n\r\n")

// readHead reads the head of a request that has begun. If it returns false, nothing was taken from the connection.
func (c *conn) readHead() (plain bool) {
	text, _ := c.in.Peek(c.in.Buffered())
	end := bytes.Index(text, endOfHead)
	if end < 0 || !c.head.read(text[:end]) {
		return false
	}
	_, err := c.in.Discard(end + len(endOfHead))
	return err == nil
}

// respond lets the handler answer a request. It returns false if the connection is to end.
func (c *conn) respond() (more bool) {
	defer func() { _ = recover() }()
	r := c.req
	r.URL.Path, r.RequestURI, r.Host, r.ContentLength = c.head.path, c.head.path, c.head.host, c.head.length
	c.body.left, c.body.gone = c.head.length, nil
	if c.l.cfg.Waits(r) {
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		r, c.body.gone = r.WithContext(ctx), cancel
	}
	if int64(c.in.Buffered()) < r.ContentLength {
		c.SetReadDeadline(time.Now().Add(c.l.cfg.BodyTimeout))
	}
	c.out.reset()
	c.l.cfg.Handler.ServeHTTP(&c.out, r)
	c.body.stopWatching()
	return c.out.end() && c.body.skip()
}

// bufferedConn is a connection with buffered input.
type bufferedConn struct {
	net.Conn
	in *bufio.Reader
}

// NetConn is for those who look for the connection below.
func (h *bufferedConn) NetConn() net.Conn { return h.Conn }

func (h *bufferedConn) Read(p []byte) (int, error) {
	if h.in == nil {
		return h.Conn.Read(p)
	}
	n, err := h.in.Read(p)
	if h.in.Buffered() == 0 {
		h.in = nil
	}
	return n, err
}

// body is that of the request.
type body struct {
	conn    *conn
	left    int64
	gone    func()        // called when the client has gone; nil if nobody wants to know
	watched chan struct{} // closed when nobody looks for that any more; nil if nobody does
}

func (b *body) Read(p []byte) (n int, err error) {
	if b.left > 0 {
		n, err = b.conn.in.Read(p[:min(int64(len(p)), b.left)])
		if b.left -= int64(n); err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		return n, err
	}
	if b.gone != nil && b.watched == nil {
		b.watch()
	}
	return 0, io.EOF
}

// Close implements io.Closer.
func (b *body) Close() error { return nil }

// watch waits for the next request or the end of the connection, while the handler is busy.
func (b *body) watch() {
	b.conn.SetReadDeadline(time.Now().Add(b.conn.l.cfg.Timeout))
	b.watched = make(chan struct{})
	go func() {
		defer close(b.watched)
		if _, err := b.conn.in.Peek(1); err != nil {
			b.gone()
		}
	}()
}

// longAgo ends whatever waits.
var longAgo = time.Unix(1, 0)

func (b *body) stopWatching() {
	if b.watched == nil {
		return
	}
	b.conn.SetReadDeadline(longAgo)
	<-b.watched
	b.watched = nil
}

// maxSkip is how much of a body that nobody wanted is read all the same: clients that send a message with a wrong key have to come to the
// answer that says so.
const maxSkip = 2 << 20

// skip passes over what the handler has not read.
func (b *body) skip() bool {
	if b.left == 0 {
		return true
	}
	if b.left > maxSkip || b.conn.SetReadDeadline(time.Now().Add(b.conn.l.cfg.Timeout)) != nil {
		return false
	}
	_, err := b.conn.in.Discard(int(b.left))
	return err == nil
}
